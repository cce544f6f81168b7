package shares

import (
	"errors"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/remote"
)

// leastRead is the smallest reservation of response memory that is worth a read.
const leastRead = 4 << 10

// read reads the batches of an item's plan, as far as the limits of the response allow.
func (f *fetch) read(item *fetchItem) {
	switch complete := f.readPlan(item); {
	case !complete:
	case item.plan.ReadKeys.Len() > 0:
		f.readKeys(item)
	case item.delayed > 0 && !item.config.Ordered: // an ordered queue learns timestamps with the keys
		f.scanAhead(item)
	}
	if item.plan.Delivers(&item.read) == 0 {
		f.release(item)
	}
}

// readPlan reports whether it has read the whole plan.
func (f *fetch) readPlan(item *fetchItem) bool {
	for _, d := range item.plan.Deliveries {
		for max(item.read.End, d.First) < d.End {
			if !f.readRange(item, share.Span{First: max(item.read.End, d.First), End: d.End}, d.Count > 1) {
				return false
			}
		}
	}
	return true
}

// readRange reads the batches of a span that lie in one segment. It returns false if the item can take no more.
// again is set if the span was delivered before.
func (f *fetch) readRange(item *fetchItem, s share.Span, again bool) bool {
	if f.outOfFiles {
		return false
	}
	memory := f.Connection.Share()
	room := max(f.maxBytes-f.bytes, 0)
	reserved := memory.Reserve(max(room, leastRead))
	if reserved < leastRead {
		memory.Give(reserved)
		f.crowded, f.full = true, true
		return false
	}
	r, err := item.queue.at.Log.ReadSpan(s.First, s.End, int(min(reserved, room)), f.bytes == 0, item.config.Committed)
	var out selection
	if err == nil {
		if out, err = f.inspect(item, r, s.First, again); err != nil {
			r.Release()
		}
	}
	if err != nil {
		memory.Give(reserved)
		f.readFailed(item, s.First, err)
		return false
	}
	memory.Give(reserved - server.InMemory(out.parts))
	item.read.End = r.Next
	item.readRemote = item.readRemote || s.First < r.View.LocalStart
	if r.Bytes == 0 {
		r.Release()
		f.full = f.full || r.Next < s.End
		return false
	}
	if out.borrows {
		item.ranges = append(item.ranges, r)
		f.outOfFiles = r.OverFileLimit()
		f.full = f.full || f.outOfFiles
	} else {
		r.Release()
	}
	item.parts = append(item.parts, out.parts...)
	for _, p := range out.parts {
		item.bytes += p.Size()
		f.bytes += p.Size()
	}
	return true
}

// readFailed handles an error of the log. What was read before it is delivered, and the next fetch meets the error.
func (f *fetch) readFailed(item *fetchItem, offset int64, err error) {
	loading, cold := errors.AsType[*remote.Loading](err)
	item.loading = loading
	switch {
	case cold && remote.Unreadable(loading.Failure):
		if view := item.queue.at.Log.View(); view.LogStart <= offset && offset < view.LocalStart {
			item.badExtent = share.Span{First: offset, End: min(view.Remote.From(offset)[0].End, view.LocalStart)}
		}
	case cold && !loading.Permanent():
		f.crowded = true
	case item.bytes > 0 || errors.Is(err, partition.ErrOffsetOutOfRange): // the log start has moved: the next round begins there
	case errors.Is(err, partition.ErrDropped):
		item.code = wire.ErrNotLeaderOrFollower
	case errors.Is(err, partition.ErrMissing) && item.queue.at.Shard.CanRepair(item.queue.at.ID):
		item.unreadable = true
	default:
		item.code = wire.ErrKafkaStorageError
	}
}

// release frees what was read for an item.
func (f *fetch) release(item *fetchItem) {
	f.Connection.Share().Give(server.InMemory(item.parts))
	for _, r := range item.ranges {
		r.Release()
	}
	f.bytes -= item.bytes
	item.ranges, item.parts, item.bytes = nil, nil, 0
}
