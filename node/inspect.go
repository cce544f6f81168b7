package node

import (
	"slices"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/partition/remote"
)

// HeldTo returns the applied end of this node's replica of a partition, or -1 without one.
func (b *Broker) HeldTo(topic wire.UUID, index int32) int64 {
	found, code := partsOf(b).core.Store.Follow(topic, index)
	if code != wire.ErrNone {
		return -1
	}
	return found.Log.View().End
}

// Whole reports whether the local replica of a partition has no gaps between its start and its end.
func (b *Broker) Whole(topic wire.UUID, index int32) bool {
	found, code := partsOf(b).core.Store.Follow(topic, index)
	return code == wire.ErrNone && found.Log.Whole()
}

// Reached reports whether a peer has accepted a connection from this broker since it started, and so knows of this start.
func (b *Broker) Reached(node int32) bool {
	links := partsOf(b).core.Store.Links()
	return links != nil && slices.ContainsFunc(links.Numbers(), func(n peer.Numbers) bool {
		return n.Node == node && slices.ContainsFunc(n.Streams, func(s peer.StreamNumbers) bool { return s.Connections > 0 })
	})
}

// Backlog is what waits for a broker's disk, in bytes, and how often the broker has lost a leadership.
type Backlog struct {
	// Queued waits for the segment writers. InFlight is in entries that are not both applied and durable.
	Queued, QueuedLimit, InFlight int64
	// TimedOut counts the leaderships that were lost without a transfer.
	TimedOut int64
}

// BacklogOf returns a broker's Backlog, for an observer that runs on its host.
func BacklogOf(b *Broker) Backlog {
	set := partsOf(b).core.Store
	memory, n := set.Memory(), set.Metrics()
	return Backlog{
		Queued: memory.Queued, QueuedLimit: memory.QueuedLimit, InFlight: n.InflightBytes.Load(),
		TimedOut: n.LostBy[shard.LostByNoQuorum].Load() + n.LostBy[shard.LostByElection].Load(),
	}
}

// Newest returns the broker's newest catalog image, for external observers.
func Newest(b *Broker) *catalog.Image { return partsOf(b).core.Store.PeekCatalog() }

// PeekGroups describes the groups that a simulated broker coordinates. It reads the coordinators' memory without
// synchronization, so it must not be called on a broker whose tasks are running.
func PeekGroups(b *Broker) []group.Overview { return partsOf(b).features.groups.PeekGroups() }

// Queues returns the applied queues of the local replica of a partition, for external observers.
func Queues(b *Broker, topic wire.UUID, index int32) (*queue.Set, wire.ErrorCode) {
	found, code := partsOf(b).core.Store.Follow(topic, index)
	if code != wire.ErrNone {
		return nil, code
	}
	return found.Shard.Queues(found.ID), wire.ErrNone
}

// Stage returns the state of a partition's migration into or out of a local shard, for external observers. place is nil if the
// shard does not hold the partition; leads is set if this broker leads the shard.
func Stage(b *Broker, in uint64, id partition.ID) (place *shard.Place, leads bool) {
	return partsOf(b).core.Store.PeekPartition(in, id)
}

// PeerAbsent reports whether the broker considers the other replica of a shard of two absent, for external observers.
func PeerAbsent(b *Broker, in uint64) bool { return partsOf(b).core.Store.PeekPair(in).PeerAbsent }

// DroppedTail reports whether the broker's replica of a shard may lack its last writes, for external observers.
func DroppedTail(b *Broker, in uint64) bool { return partsOf(b).core.Store.PeekPair(in).DroppedTail }

// Transfer transfers the leadership of a partition, and of all others in its shard, to another broker; -1 selects the most
// up-to-date replica. It returns false if this broker is not the leader, and does not wait for the outcome.
func (b *Broker) Transfer(topic wire.UUID, index, to int32) bool {
	found, code := partsOf(b).core.Store.Lookup(topic, index)
	if code != wire.ErrNone {
		return false
	}
	partsOf(b).core.Store.Transfer(found.Shard.ID(), to)
	return true
}

// RemoteList returns what the local replica of a partition lists in the object store, for external observers.
func RemoteList(b *Broker, id partition.ID) *remote.List {
	at, code := partsOf(b).core.Store.Follow(id.Topic, id.Index)
	if code != wire.ErrNone {
		return nil
	}
	return at.Log.View().Remote
}

// RemoteCacheBytes returns the memory of cold reads on a broker with an object store. Only its own tasks may call it.
func RemoteCacheBytes(b *Broker) int64 {
	bytes, _ := partsOf(b).core.RemoteCache.Usage()
	return bytes
}

// AdminTransport returns the transport for admin calls from the broker's own process. They bypass authorization and the
// audit log.
//
//go:noinline
func AdminTransport(b *Broker) func(payload []byte) ([]byte, error) {
	return partsOf(b).core.ServeAdmin
}
