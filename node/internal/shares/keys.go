package shares

import (
	"bytes"
	"errors"
	"fmt"

	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

// errBarrier ends readKeys at a batch that cannot be inspected.
var errBarrier = errors.New("the keys of a batch cannot be read")

// ordered reports whether the queue is open and keeps the order of each key.
func (q *ledQueue) ordered() bool { return q.state.Config().Ordered && q.state.Applied() != nil }

// readKeys reads the keys that an item's plan asks for, in whole batches. After an error the item has those before it.
func (f *fetch) readKeys(item *fetchItem) {
	from, keys := item.plan.ReadKeys.First, &item.keys
	keys.End = from
	r, err := item.queue.at.Log.ReadSpan(from, item.plan.ReadKeys.End, scanBytes, true, item.config.Committed)
	if err != nil {
		f.keysFailed(item, err)
		return
	}
	defer r.Release()
	item.readRemote = item.readRemote || from < r.View.LocalStart
	aborted := item.aborted(r, from)
	err = r.Batches(from, func(h *batch.Header, load loader) error {
		s := share.Span{First: max(h.BaseOffset, keys.End), End: h.LastOffset() + 1}
		switch {
		case s.Len() <= 0 || s.End > r.Next || (s.First > keys.End && r.Plain(from)): // the checksum does not cover the base offset
			return partition.ErrCorrupt
		case h.Control() || h.Count == 0 || item.applied.NextUnfinished(s.First) >= s.End:
		case isAborted(h, aborted):
			keys.Abort(s)
		default:
			if err := f.readBatchKeys(item, s, load); err != nil {
				return err
			}
		}
		keys.End = s.End
		return nil
	})
	if err == nil {
		keys.End = r.Next
	} else if !errors.Is(err, errBarrier) {
		f.keysFailed(item, err)
	}
}

func (f *fetch) keysFailed(item *fetchItem, err error) {
	item.corruptKeys = errors.Is(err, partition.ErrCorrupt) || errors.Is(err, partition.ErrMissing)
	f.readFailed(item, item.keys.End, err)
}

// readBatchKeys adds the keys of a batch, whose offsets from the first that is wanted are s, or makes it the barrier.
func (f *fetch) readBatchKeys(item *fetchItem, s share.Span, load loader) error {
	b, err := load()
	if err != nil {
		return err
	}
	keys := &item.keys
	found := keys.Records
	err = f.service.withRecords(b, func(records *batch.Records, _ *batch.Coders) error {
		for r := new(batch.Record); records.Next(r); {
			keyed := share.KeyedRecord{Offset: r.Offset, Key: share.HashKey(r.Key)}
			if item.early(r.Timestamp) {
				keyed.Due = item.clock.due(r.Timestamp)
			}
			if r.Offset >= s.First {
				found = append(found, keyed)
			}
		}
		return records.Err()
	})
	if err != nil {
		keys.End, keys.Barrier = s.First, s
		return errBarrier
	}
	keys.Records = found
	return nil
}

// skipCompacted archives the offsets of a batch, within s, whose records compaction has removed. It returns how many of
// them were planned. Such offsets can be all that a fetch acquires, and librdkafka never acknowledges that.
//
// The whole batch is searched, so that a removed backlog does not take a write for each record. An ordered queue first
// looks at the planned offsets alone, which it has cached.
func (f *fetch) skipCompacted(item *fetchItem, h *batch.Header, s share.Span, load loader) (planned int64) {
	spans, _ := item.plan.Within(s)
	if item.config.Ordered && len(f.removed(item, h, load, spans)) == 0 {
		return 0
	}
	for _, gap := range f.removed(item, h, load, []share.Span{s}) {
		item.read.Skip(gap, queue.Gap)
		_, n := item.plan.Within(gap)
		planned += n
	}
	return planned
}

// removed returns the parts of some ascending spans in which a batch has no records. It returns none if the batch cannot be read.
func (f *fetch) removed(item *fetchItem, h *batch.Header, load loader, spans []share.Span) (gaps []share.Span) {
	selectRecords, err := f.openBatch(item, h, load, spans)
	if err != nil {
		return nil
	}
	var present []int64
	_, err = selectRecords(spans[len(spans)-1].End, func(offset, _ int64) bool {
		present = append(present, offset)
		return false
	})
	if err != nil {
		return nil
	}
	for _, s := range spans {
		for ; len(present) > 0 && present[0] < s.End; present = present[1:] {
			if present[0] > s.First {
				gaps = append(gaps, share.Span{First: s.First, End: present[0]})
			}
			s.First = max(s.First, present[0]+1)
		}
		if s.Len() > 0 {
			gaps = append(gaps, s)
		}
	}
	return gaps
}

// learn gives an ordered queue the keys that a turn has read, whether or not the turn delivers. It runs in the leader task.
func (l *leader) learn(q *ledQueue, t *turn) {
	l.batchesUntil = l.now.Add(batchesKept)
	if q.ended {
		return
	}
	if t.corruptKeys {
		q.corrupt = obstacle{fmt.Sprintf("no records from offset %d on are delivered: their keys are corrupt or missing on the leader's disk, "+
			"until they are repaired or another replica leads", t.keys.End), l.now}
	} else if t.keys.End > t.plan.ReadKeys.First {
		q.corrupt = obstacle{}
	}
	l.update(q)
	if w := q.state.Learn(&t.plan, &t.keys, l.now); w != nil {
		l.store(q, w, nil)
	}
}

// defaultKeyBudget is the memory of all key indexes of a broker that has no memory limit.
const defaultKeyBudget = 128 << 20

// shareKeyBudget divides the broker's budget among the indexes. Each applies its allowance with its next update.
func (l *leader) shareKeyBudget() {
	var demands []int64
	for _, q := range l.all {
		if !q.ended && q.ordered() {
			demands = append(demands, q.state.KeyDemand())
		}
	}
	l.keyAllowance = share.KeyAllowance(l.keyBudget, demands)
}

// KeyAt returns the key of a record, or nil if it has none or cannot be read now. It does not wait for the object store.
func (s *Service) KeyAt(log *partition.Log, offset int64) (key []byte) {
	r, err := log.Read(offset, 1, true)
	if err != nil {
		return nil
	}
	defer r.Release()
	_ = r.Batches(offset, func(_ *batch.Header, load loader) error {
		b, err := load()
		if err != nil {
			return err
		}
		return s.withRecords(b, func(records *batch.Records, _ *batch.Coders) error {
			for record := new(batch.Record); records.Next(record) && record.Offset <= offset; {
				if record.Offset == offset {
					key = bytes.Clone(record.Key)
				}
			}
			return nil
		})
	})
	return key
}
