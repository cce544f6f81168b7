package node

import (
	"slices"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
)

// HeldTo returns the applied end of this node's replica of a partition, or -1 without one.
func (b *Broker) HeldTo(topic wire.UUID, index int32) int64 {
	found, code := b.core.Store.Follow(topic, index)
	if code != wire.ErrNone {
		return -1
	}
	return found.Log.View().End
}

// Whole reports whether this node's replica of a partition lacks nothing between its start and its end.
func (b *Broker) Whole(topic wire.UUID, index int32) bool {
	found, code := b.core.Store.Follow(topic, index)
	return code == wire.ErrNone && found.Log.Whole()
}

// Reached reports whether another node has let this one in since it started. That node then knows of this start.
func (b *Broker) Reached(node int32) bool {
	links := b.core.Store.Links()
	return links != nil && slices.ContainsFunc(links.Numbers(), func(n peer.Numbers) bool {
		return n.Node == node && slices.ContainsFunc(n.Streams, func(s peer.StreamNumbers) bool { return s.Connections > 0 })
	})
}

// Newest is the newest image of the catalog that this node has, for who watches the cluster from outside.
func Newest(b *Broker) *catalog.Image { return store.Newest(b.core.Store) }

// Stage is how far a partition is on its way into one of this node's shards or out of it, for who watches from outside. leads says
// that this node leads the shard; the place is nil where there is none.
func Stage(b *Broker, in uint64, id partition.ID) (place *shard.Place, leads bool) {
	return store.Look(b.core.Store, in, id)
}

// Transfer moves the leadership of a partition to another node, with all partitions that share its shard. With -1 it goes to
// the replica that is nearest to have everything. Transfer returns false when this node does not lead the partition. It does
// not wait for the outcome.
func (b *Broker) Transfer(topic wire.UUID, index, to int32) bool {
	found, code := b.core.Store.Lookup(topic, index)
	if code != wire.ErrNone {
		return false
	}
	found.Shard.Transfer(to)
	return true
}
