package records

import (
	"millrace/net/wire"
	"millrace/node/shard"
	"millrace/node/store"
)

// Positions beyond the applied end.
//
// Such a position is undecided: either it is wrong, or this replica lags. OFFSET_OUT_OF_RANGE makes consumers reset, so
// it needs a ReadIndex that proves the replica up to date. An empty response is unsafe too: the log could grow past a
// wrong position, and the consumer would skip the records before it.
//
// The fetch therefore waits for the ReadIndex, whatever its min_bytes, max_wait_ms and other partitions are. A position
// that is still undecided after Broker.ReadIndexTimeout gets a retriable error.

// locate checks the client's offset and last fetched epoch against the applied log. It sets beyond while that cannot be
// decided.
func (f *fetchRun) locate(item *fetchItem) {
	want := item.want
	item.beyond = want.offset > item.view.End || want.lastEpoch > item.at.LeaderEpoch
	if item.beyond {
		item.beyond = !f.barrier.Passed(item.at.Shard) || !acceptsRecords(item.at)
		item.view = item.log.View() // the ReadIndex may have passed after the previous view was taken
	}
	if item.view.Dropped {
		item.code, item.log = f.droppedError(item), nil
		return
	}
	if item.beyond {
		return
	}
	if want.lastEpoch < 0 {
		if want.offset > item.view.End {
			item.code, item.log = wire.ErrOffsetOutOfRange, nil
		}
		return
	}
	epoch, end := epochEnd(item.at, want.lastEpoch)
	switch {
	case end < 0:
		item.code, item.log = wire.ErrOffsetOutOfRange, nil
	case epoch < want.lastEpoch || end < want.offset:
		item.diverges, item.divergesEpoch, item.divergesEnd, item.log = true, epoch, end, nil
	}
}

// acceptsRecords reports whether the partition is still unsealed in its shard, as far as this replica has applied.
// After a seal it continues in another shard, which the local catalog may not show yet; the log end is then not the
// partition's end. The ReadIndex comes first, so everything that it covers precedes a seal that is not applied by
// now.
func acceptsRecords(p store.Partition) bool {
	place, here := p.Shard.Held(p.ID)
	return here && place.Lives()
}

// undecided reports whether the partition has neither a valid position nor an error.
func (item *fetchItem) undecided() bool { return item.beyond && item.log != nil }

// confirm starts a ReadIndex for each shard with an undecided position.
func (f *fetchRun) confirm() {
	for i := range f.items {
		if item := &f.items[i]; item.undecided() {
			item.readIndex = f.barrier.Add(item.at.Shard)
			item.readIndex.Watch(f.req.Waiter)
			f.confirmBy = f.req.Now().Add(f.req.Broker.ReadIndexTimeout())
		}
	}
}

// awaitsConfirmation reports whether a ReadIndex may soon decide a position.
func (f *fetchRun) awaitsConfirmation() bool {
	for i := range f.items {
		item := &f.items[i]
		if !item.undecided() || f.hasOverdueRead(item.at.Shard) {
			continue
		}
		if item.readIndex == nil || inFlight(item.readIndex) {
			return true
		}
	}
	return false
}

// recordOverdueReads keeps the timed-out ReadIndex requests with the connection. Until they finish, its fetches do not
// delay records for those shards: one shard without a quorum would otherwise limit a consumer to one fetch a second.
func (f *fetchRun) recordOverdueReads() {
	for i := range f.items {
		item := &f.items[i]
		if !item.undecided() || f.req.Now() < f.confirmBy {
			continue
		}
		k := f.service.clients.Of(f.req.Client)
		if k.overdueReads == nil {
			k.overdueReads = map[uint64]*shard.Pending{}
		}
		k.overdueReads[item.at.Shard.ID()] = item.readIndex
	}
}

func (f *fetchRun) hasOverdueRead(s *shard.Shard) bool {
	return inFlight(f.service.clients.Of(f.req.Client).overdueReads[s.ID()])
}

// inFlight reports whether a ReadIndex has started and not finished.
func inFlight(readIndex *shard.Pending) bool {
	if readIndex == nil {
		return false
	}
	_, done := readIndex.Try()
	return !done
}
