package core

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// ClusterState provides the leadership and liveness of the cluster. *store.Set implements it; tests substitute it.
type ClusterState interface {
	// PartitionLeader returns the last known leader of a partition, with its epoch and ISR. It returns false if none is known or
	// the leader is unreachable.
	PartitionLeader(t *catalog.Topic, index int) (node, epoch int32, inSync []int32, ok bool)
	// FormerISR returns the replicas that were in sync just before a leadership transfer, until the new leader has had
	// time to confirm them.
	FormerISR(t *catalog.Topic, index int) []int32
	// IntendedReplicas returns the replicas of a partition that has lost some in a rescue, including those.
	IntendedReplicas(t *catalog.Topic, index int) []int32
	// EligibleReplicas returns the replicas that could lead a partition without an accepted loss.
	EligibleReplicas(t *catalog.Topic, index int) []int32
	// LastEpoch returns the highest known leader epoch of a partition, even if it has no leader.
	LastEpoch(t *catalog.Topic, index int) int32
	// Alive reports whether a broker was recently reachable. The local broker always is.
	Alive(node int32) bool
	// Controller returns the leader of the catalog, or -1 if none is known.
	Controller() int32
	// Lookup finds a partition that this broker leads, Follow one of which it has any replica.
	Lookup(topic [16]byte, index int32) (store.Partition, wire.ErrorCode)
	Follow(topic [16]byte, index int32) (store.Partition, wire.ErrorCode)
	// LookupCached is Lookup for a fetch session.
	LookupCached(c *store.LookupCache, t *catalog.Topic, index int32) (store.Partition, wire.ErrorCode)
	// Watch wakes w whenever leadership, liveness or the hosted partitions may have changed, until Unwatch.
	Watch(w host.Waiter)
	Unwatch(w host.Waiter)
	// ReadCatalog returns an image with every change that was acknowledged before the call.
	ReadCatalog(deadline host.Instant) (*catalog.Image, wire.ErrorCode)
	// Quorum returns the replication progress of the controller quorum.
	Quorum(deadline host.Instant) (store.Quorum, wire.ErrorCode)
	// ElectPreferred transfers the leadership of a partition, and of all others in its shard, to its first replica.
	ElectPreferred(t *catalog.Topic, index int, deadline host.Instant) (wire.ErrorCode, string)
}

// View is the cluster as this broker presents it to clients.
type View struct {
	ClusterState
	*Settings
}

// Leadership is the leader, ISR and offline replicas of a partition, as reported to clients.
type Leadership struct {
	Leader, Epoch             int32
	Replicas, InSync, Offline []int32
	Error                     wire.ErrorCode
}

// Leadership returns the locally known state without waiting. present is the result of LiveBrokers.
func (v *View) Leadership(present []int32, t *catalog.Topic, index int) Leadership {
	replicas := t.Partitions[index].Replicas
	if int(t.Partitions[index].Wants) > len(replicas) {
		replicas = v.IntendedReplicas(t, index)
	}
	l := Leadership{Leader: -1, Epoch: -1, Replicas: replicas, Error: wire.ErrLeaderNotAvailable}
	node, epoch, inSync, ok := v.PartitionLeader(t, index)
	isPresent := func(node int32) bool {
		_, found := slices.BinarySearch(present, node)
		return found
	}
	if ok && isPresent(node) {
		l.Leader, l.Epoch, l.Error = node, epoch, wire.ErrNone
		if len(inSync) < len(replicas) {
			former := slices.Clone(v.FormerISR(t, index))
			inSync = slices.Concat(inSync, slices.DeleteFunc(former, func(node int32) bool { return !isPresent(node) }))
		}
	} else {
		// There is no ISR without a leader: report the replicas that could lead.
		inSync = slices.DeleteFunc(slices.Clone(v.EligibleReplicas(t, index)), func(node int32) bool { return !isPresent(node) })
	}
	for _, node := range replicas { // in the order in which Kafka lists them
		if !isPresent(node) {
			l.Offline = append(l.Offline, node)
		}
		if node == l.Leader || slices.Contains(inSync, node) {
			if l.InSync == nil {
				l.InSync = make([]int32, 0, len(replicas))
			}
			l.InSync = append(l.InSync, node)
		}
	}
	return l
}

// LeaderWait limits how long a response waits for a leader to name. An election is faster, and a client without a hint backs off
// for longer.
const LeaderWait = 500 * time.Millisecond

// AwaitLeader is View.Leadership, but waits until there is a leader or until the deadline. It follows a partition that is
// reassigned meanwhile.
func (c *Request) AwaitLeader(t *catalog.Topic, index int, deadline host.Instant) Leadership {
	defer c.EndWait(c.BeginWait())
	b := c.Broker
	b.Cluster.Watch(c.Waiter)
	defer b.Cluster.Unwatch(c.Waiter)
	b.Store.WatchCatalog(c.Waiter)
	defer b.Store.UnwatchCatalog(c.Waiter)
	var l Leadership
	waitUntil(c.Waiter, deadline, c.Closing, func() bool {
		image := b.Store.Catalog()
		if now, ok := image.TopicByID(t.ID); ok && index < len(now.Partitions) {
			t = now
		}
		l = b.Cluster.Leadership(b.Cluster.LiveBrokers(image), t, index)
		return l.Leader >= 0 || b.Standalone()
	})
	return l
}

// LiveBrokers returns the sorted ids of the brokers that clients may be sent to: registered, unfenced and reachable.
func (v *View) LiveBrokers(image *catalog.Image) []int32 {
	var list []int32
	for _, r := range image.Brokers.All {
		if r.Node == v.Config.NodeID || (!r.Fenced && v.Alive(r.Node)) {
			list = append(list, r.Node)
		}
	}
	return list
}

// ReadIndexTimeout returns how long a read waits for confirmation that it is current.
func (b *Broker) ReadIndexTimeout() time.Duration { return b.Store.PeerWait(time.Second) }

// LatestCatalog returns an image with every change that any broker has acknowledged. If the controller does not respond in time,
// it falls back to the local image.
func (c *Request) LatestCatalog() *catalog.Image {
	b := c.Broker
	if !b.Standalone() {
		defer c.EndWait(c.BeginWait())
		image, code := b.Cluster.ReadCatalog(c.Now().Add(b.ReadIndexTimeout()))
		if code == wire.ErrNone {
			return image
		}
	}
	return b.Store.Catalog()
}

// LinearizableCatalog is LatestCatalog without the fallback. Use it to validate a change.
func (c *Request) LinearizableCatalog(deadline host.Instant) (*catalog.Image, catalog.Result) {
	b := c.Broker
	if b.Standalone() {
		return b.Store.Catalog(), catalog.Result{}
	}
	defer c.EndWait(c.BeginWait())
	image, code := b.Cluster.ReadCatalog(deadline)
	if code != wire.ErrNone {
		return nil, catalog.Result{Error: code, Message: "the controller did not respond in time"}
	}
	return image, catalog.Result{}
}

// ControllerID returns the broker that clients should send changes to. Any broker works, since all forward them.
func (v *View) ControllerID() int32 {
	if node := v.Controller(); node >= 0 {
		return node
	}
	return v.Config.NodeID
}

// ReadReplica returns the replica that a client in a rack should fetch from, or -1 for the leader, which is the caller. Like
// Kafka's RackAwareReplicaSelector, it chooses the leader if that is in the rack or no in-sync replica is.
func (v *View) ReadReplica(image *catalog.Image, t *catalog.Topic, index int32, rack string) int32 {
	if !v.rackAware || rack == v.Config.Rack {
		return -1
	}
	_, _, inSync, ok := v.PartitionLeader(t, int(index))
	if !ok {
		return -1
	}
	var list []int32
	for _, node := range t.Partitions[index].Replicas {
		r, registered := image.Broker(node)
		if registered && node != v.Config.NodeID && r.Rack == rack && !r.Fenced && slices.Contains(inSync, node) && v.Alive(node) {
			list = append(list, node)
		}
	}
	if len(list) == 0 {
		return -1
	}
	return list[int(index)%len(list)] // spread the load over the rack's replicas
}
