package shares

import (
	"time"

	"millrace/net/wire"
	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

// lookaheadBytes limits what one Lookahead reads, since open pages repeat their requests.
const lookaheadBytes = 1 << 20

// Lookahead completes statuses with the delayed records that no fetch has reached, of which the leader knows nothing.
// It runs in the task of a request, changes no queue, and reads nothing from the object store.
type Lookahead struct {
	service *Service
	budget  int
}

// NewLookahead returns a Lookahead for the statuses of one response.
func (s *Service) NewLookahead() *Lookahead { return &Lookahead{service: s, budget: lookaheadBytes} }

// AddDelayed counts the unread records that wait for their timestamps, and advances status.Unread. With listed, it also
// adds their ranges.
func (a *Lookahead) AddDelayed(key share.Key, status *QueueStatus, listed bool) {
	if !status.Open || !status.Config.ByTimestamp {
		return
	}
	var last RangeStatus
	unread := share.Span{First: max(status.Unread, status.LogStart), End: status.End}
	status.Unread = a.scan(key, status, unread, func(r RangeStatus) {
		status.Delayed += r.End - r.First
		continues := last.End == r.First && last.DueIn == r.DueIn
		last = r
		switch {
		case !listed:
		case continues && status.MoreRanges == 0:
			status.Ranges[len(status.Ranges)-1].End = r.End
		case continues:
		case len(status.Ranges) == maxRanges:
			status.MoreRanges++
		default:
			status.Ranges = append(status.Ranges, r)
		}
	})
}

// CheckOffset corrects the status of one offset that seems ready for its first delivery, if its timestamp lies ahead.
func (a *Lookahead) CheckOffset(key share.Key, status *QueueStatus, offset int64) {
	if !status.Open || !status.Config.ByTimestamp || offset < status.Start || offset >= status.End {
		return
	}
	for _, r := range status.Ranges {
		if r.State != queue.Available || r.Count > 0 || r.DueIn > 0 || r.BehindKey {
			return
		}
	}
	a.scan(key, status, share.Span{First: offset, End: offset + 1}, func(r RangeStatus) {
		status.Ranges = []RangeStatus{r}
	})
}

// scan visits the early records of a span, and returns the offset at which the budget or an error has stopped it.
func (a *Lookahead) scan(key share.Key, status *QueueStatus, span share.Span, visit func(RangeStatus)) int64 {
	at, code := a.service.broker.Store.Lookup(key.Topic, key.Partition)
	if code != wire.ErrNone || span.First < at.Log.View().LocalStart {
		return span.First
	}
	now := a.service.broker.Host.Clock.Wall().UnixMilli()
	note := func(s share.Span, timestamp int64) {
		first, end := max(s.First, span.First), min(s.End, span.End)
		if timestamp > now && first < end {
			ahead := time.Duration(min(timestamp-now, maxDelay.Milliseconds())) * time.Millisecond
			r := queue.Range{First: first, End: end, State: queue.Available}
			visit(RangeStatus{Range: r, DueIn: ahead, ByTimestamp: true})
		}
	}
	for span.First < span.End && a.budget > 0 {
		r, err := at.Log.ReadSpan(span.First, span.End, a.budget, true, status.Config.Committed)
		if err != nil {
			break
		}
		var aborted []partition.AbortedTransaction
		if status.Config.Committed {
			aborted = r.Aborted(span.First)
		}
		err = r.Batches(span.First, func(h *batch.Header, load loader) error {
			if h.MaxTimestamp <= now || h.Control() || isAborted(h, aborted) {
				return nil
			}
			return a.eachTimestamp(h, load, note)
		})
		next := max(r.Next, span.First+1)
		a.budget -= max(r.Bytes, ageReadBytes)
		r.Release()
		if err != nil {
			break
		}
		span.First = next
	}
	return span.First
}

// eachTimestamp visits the offsets of a batch with their timestamps.
func (a *Lookahead) eachTimestamp(h *batch.Header, load loader, visit func(share.Span, int64)) error {
	end := h.LastOffset() + 1
	if oneTimestamp(h) {
		visit(share.Span{First: h.BaseOffset, End: end}, h.MaxTimestamp)
		return nil
	}
	b, err := load()
	if err != nil {
		return err
	}
	a.budget -= int(h.Count) // compression must not multiply the work
	_, err = a.service.selectRecords(b, end, func(offset, timestamp int64) bool {
		visit(share.Span{First: offset, End: offset + 1}, timestamp)
		return false
	})
	return err
}
