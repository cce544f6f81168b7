package shares

import (
	"errors"
	"slices"
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/share"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
	"millrace/partition/remote"
)

const (
	// leastRead is the smallest reservation of response memory that is worth a read.
	leastRead = 4 << 10
	// maxInspected limits the decompressed size of a batch whose timestamps are read. A larger one waits for its latest.
	maxInspected = 16 << 20
	// maxDelay limits how long a record waits before its timestamp is compared with the wall clock again, which may have jumped.
	maxDelay = 10 * time.Minute
)

// read reads the batches of an item's plan, as far as the limits of the response allow.
func (f *fetch) read(item *fetchItem) {
	for _, d := range item.plan.Deliveries {
		for max(item.read.End, d.First) < d.End {
			if !f.readRange(item, share.Span{First: max(item.read.End, d.First), End: d.End}, d.Count > 1) {
				f.dropIfEmpty(item)
				return
			}
		}
	}
	f.dropIfEmpty(item)
}

func (f *fetch) dropIfEmpty(item *fetchItem) {
	if item.plan.Delivers(&item.read) == 0 {
		f.release(item)
	}
}

// readRange reads the batches of a span that lie in one segment. It returns false if the item can take no more.
// again is set if the span was delivered before.
func (f *fetch) readRange(item *fetchItem, s share.Span, again bool) bool {
	memory := f.Connection.Share()
	room := max(f.maxBytes-f.bytes, 0)
	reserved := memory.Reserve(max(room, leastRead))
	if reserved < leastRead {
		memory.Give(reserved)
		f.crowded, f.full = true, true
		return false
	}
	r, err := item.queue.at.Log.ReadSpan(s.First, s.End, int(min(reserved, room)), f.bytes == 0, item.config.Committed)
	if err == nil {
		if err = f.inspect(item, r, s.First, again); err != nil {
			r.Release()
		}
	}
	if err != nil {
		memory.Give(reserved)
		f.readFailed(item, err)
		return false
	}
	memory.Give(reserved - server.InMemory(r.Parts))
	item.read.End = r.Next
	if r.Bytes == 0 {
		r.Release()
		f.full = f.full || r.Next < s.End
		return false
	}
	item.ranges = append(item.ranges, r)
	item.bytes += int64(r.Bytes)
	f.bytes += int64(r.Bytes)
	return true
}

// readFailed handles an error of the log. What was read before it is delivered, and the next fetch meets the error.
func (f *fetch) readFailed(item *fetchItem, err error) {
	switch loading, cold := errors.AsType[*remote.Loading](err); {
	case cold && !loading.Permanent():
		f.crowded = true
	case item.bytes > 0 || errors.Is(err, partition.ErrOffsetOutOfRange): // the log start has moved: the next round begins there
	case errors.Is(err, partition.ErrDropped):
		item.code = wire.ErrNotLeaderOrFollower
	case errors.Is(err, partition.ErrMissing) && len(item.queue.at.Shard.Members()) > 1:
		item.unreadable = true
	default:
		item.code = wire.ErrKafkaStorageError
	}
}

// release frees what was read for an item.
func (f *fetch) release(item *fetchItem) {
	for _, r := range item.ranges {
		f.Connection.Share().Give(server.InMemory(r.Parts))
		r.Release()
	}
	f.bytes -= item.bytes
	item.ranges, item.bytes = nil, 0
}

// inspect notes the offsets of a range that must not be delivered: those without a record, aborted records under
// read_committed, and records whose timestamp has not come.
//
// A transaction marker is delivered, as in Kafka: clients acknowledge it as a gap, and Java reports its offset to the commit
// callback. It is not delivered again, so that it never reaches the delivery limit and the dead letter topic.
func (f *fetch) inspect(item *fetchItem, r *partition.Range, from int64, again bool) error {
	wall := f.Broker.Host.Clock.Wall().UnixMilli()
	early := item.config.ByTimestamp && r.View.MaxTimestamp > wall
	if r.Plain(from) && !early {
		return nil
	}
	var aborted []partition.AbortedTransaction
	if item.config.Committed {
		aborted = r.Aborted(from)
	}
	next := from
	err := r.Batches(from, func(h *batch.Header, load func() ([]byte, error)) error {
		s := share.Span{First: max(h.BaseOffset, from), End: h.LastOffset() + 1}
		item.read.Skip(share.Span{First: next, End: s.First}, queue.Gap)
		next = s.End
		holds := func(t partition.AbortedTransaction) bool {
			return t.ProducerID == h.ProducerID && t.First <= h.BaseOffset && h.BaseOffset < t.Marker
		}
		switch {
		case h.Control() && !again:
		case h.Control() || h.Count == 0:
			item.read.Skip(s, queue.Gap)
		case h.Transactional() && slices.ContainsFunc(aborted, holds):
			item.read.Skip(s, queue.Aborted)
		case early && h.MaxTimestamp > wall:
			return f.delayEarly(item, h, s, load)
		}
		return nil
	})
	if err == nil {
		item.read.Skip(share.Span{First: next, End: r.Next}, queue.Gap)
	}
	return err
}

// delayEarly delays the records of a batch, within s, whose timestamps lie in the future.
func (f *fetch) delayEarly(item *fetchItem, h *batch.Header, s share.Span, load func() ([]byte, error)) error {
	wall, now := f.Broker.Host.Clock.Wall().UnixMilli(), f.Now()
	due := func(timestamp int64) host.Instant {
		return now.Add(time.Duration(min(timestamp-wall, maxDelay.Milliseconds())) * time.Millisecond)
	}
	if h.Count == 1 || h.LogAppendTime() {
		item.read.Delay(s, due(h.MaxTimestamp))
		return nil
	}
	whole, err := load()
	if err != nil {
		return err
	}
	f.Broker.Host.Tasks.Compute("shares.timestamps", len(whole), func() {
		coders := f.service.coders.Get()
		defer f.service.coders.Put(coders)
		records, err := batch.Read(whole, coders, maxInspected)
		var record batch.Record
		for err == nil && records.Next(&record) {
			if record.Offset >= s.First && record.Timestamp > wall {
				item.read.Delay(share.Span{First: record.Offset, End: record.Offset + 1}, due(record.Timestamp))
			}
		}
		if err != nil || records.Err() != nil {
			item.read.Delay(s, due(h.MaxTimestamp))
		}
	})
	return nil
}
