package store

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// rollWait is how long a filler waits for the replica beside it to apply the roll that begins a move, looking every rollLook.
	rollWait = 200 * time.Millisecond
	rollLook = 2 * time.Millisecond
)

// rollFrom is the size from which a move rolls the segment being written; 0 when no broker keeps the partition, so that none could link it.
func (o *Options) rollFrom(m *catalog.Move) int64 {
	if !slices.ContainsFunc(m.Replicas, func(node int32) bool { return slices.Contains(m.Was, node) }) {
		return 0
	}
	return o.LinkBytes
}

// links says that a source is the shard that the partition leaves on this very node.
func (f *filler) links(from fillSource) bool { return from.number != 0 && from.node == f.set.o.Node }

// leaving is the partition in such a source.
func (f *filler) leaving(j *fillJob, from fillSource) (*shard.Place, bool) {
	at, ok := f.set.shards.Load().Get(ordered.Int(from.shard))
	if !ok {
		return nil, false
	}
	return at.Held(j.id)
}

// awaitLinkable waits until the source's large files before an offset are rolled and in a checkpoint. What does not get there soon is copied.
func (f *filler) awaitLinkable(j *fillJob, from fillSource, end int64) {
	if f.set.Catalog().Fence(from.shard) != nil { // it applies nothing any more
		return
	}
	clock := f.set.host.Clock
	for deadline := clock.Now().Add(rollWait); !f.set.stopped(); clock.Sleep(rollLook) {
		place, ok := f.leaving(j, from)
		if !ok || place.Log.View().Linkable(end, f.set.o.LinkBytes) {
			return
		}
		if place.Number >= from.number || clock.Now() >= deadline {
			_ = f.set.checkpointer.take(clock.Now().Add(fillCall)) // without it the files are copied
			return
		}
	}
}

// link fills from such a source without copying. false says that this cannot be.
func (f *filler) link(j *fillJob, fill *partition.Fill, from fillSource, file *partition.SegmentInfo) (bool, error) {
	place, ok := f.leaving(j, from)
	if !ok {
		return false, nil
	}
	linked, err := fill.Link(place.Log, *file)
	if !linked || err != nil {
		return false, err
	}
	taken, err := f.hand(j, fill)
	if err == nil && !taken {
		err = errRefused
	}
	f.set.numbers.Linked.Add(file.Bytes)
	return true, err
}
