package core

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// ClusterState is what the broker asks about the other nodes and who leads. *store.Set answers it; tests make answers up.
type ClusterState interface {
	// PartitionLeader is who leads a partition as far as this node has heard: with its epoch and the replicas in sync.
	// False when nobody is known to, or who was known is gone.
	PartitionLeader(t *catalog.Topic, index int) (node, epoch int32, inSync []int32, ok bool)
	// LastEpoch is the newest leader epoch of a partition that this node has heard of, whether somebody leads or not.
	LastEpoch(t *catalog.Topic, index int) int32
	// Alive says that a node was heard of lately; this one always is.
	Alive(node int32) bool
	// Controller is the node that leads the catalog, -1 when none is known.
	Controller() int32
	// Lookup finds a partition that this node leads, Follow one that it has a replica of, leading or not.
	Lookup(topic [16]byte, index int32) (store.Partition, wire.ErrorCode)
	Follow(topic [16]byte, index int32) (store.Partition, wire.ErrorCode)
	// Watch wakes w when who leads, who is alive or what is here may have changed, until Unwatch.
	Watch(w host.Waiter)
	Unwatch(w host.Waiter)
	// ReadCatalog is the catalog with every change that was answered before the call.
	ReadCatalog(deadline host.Instant) (*catalog.Image, wire.ErrorCode)
	// Quorum tells how far the replicas of the catalog are.
	Quorum(deadline host.Instant) (store.Quorum, wire.ErrorCode)
	// ElectPreferred makes the first of a partition's replicas lead it, with all partitions of its shard.
	ElectPreferred(t *catalog.Topic, index int, deadline host.Instant) (wire.ErrorCode, string)
}

// View is what this node makes of the cluster: what clients are told about the others, and which partitions they find here.
type View struct {
	ClusterState
	*Settings
}

// Leadership is who leads a partition and which replicas are in sync or gone, as clients are told.
type Leadership struct {
	Leader, Epoch   int32
	InSync, Offline []int32
	Error           wire.ErrorCode
}

// Leadership asks what is known here: it is never waited for. present is what the function of that name says.
func (v *View) Leadership(present []int32, t *catalog.Topic, index int) Leadership {
	replicas := t.Partitions[index].Replicas
	l := Leadership{Leader: -1, Epoch: -1, Error: wire.ErrLeaderNotAvailable}
	node, epoch, inSync, ok := v.PartitionLeader(t, index)
	if ok && slices.Contains(present, node) {
		l.Leader, l.Epoch, l.Error = node, epoch, wire.ErrNone
	} else {
		inSync = present // without a leader nobody decides who is in sync: those that could lead are shown
	}
	for _, node := range replicas { // in the order in which Kafka lists them
		if !slices.Contains(present, node) {
			l.Offline = append(l.Offline, node)
		}
		if node == l.Leader || slices.Contains(inSync, node) {
			l.InSync = append(l.InSync, node)
		}
	}
	return l
}

// LeaderWait bounds how long an answer that tells who leads waits for that to be known. An election is quicker, and a
// client that is told nothing looks for the leader itself, with pauses that are longer.
const LeaderWait = 500 * time.Millisecond

// AwaitLeader is leadership that waits until somebody leads, or until the deadline. A partition that is on its way to other brokers
// is led where the catalog says by then.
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

// LiveBrokers lists the nodes that clients may be sent to, by id: they are registered, not fenced, and were heard of lately.
func (v *View) LiveBrokers(image *catalog.Image) []int32 {
	var list []int32
	for _, r := range image.Brokers.All {
		if r.Node == v.Config.NodeID || !r.Fenced && v.Alive(r.Node) {
			list = append(list, r.Node)
		}
	}
	return list
}

// ReadIndexTimeout bounds how long a read waits to be the newest.
const ReadIndexTimeout = time.Second

// LatestCatalog is the catalog with every change that was answered before, by whichever node. When its leader does not
// say so in time it is what is known here, which is more use to who asks than no answer.
func (c *Request) LatestCatalog() *catalog.Image {
	b := c.Broker
	if !b.Standalone() {
		defer c.EndWait(c.BeginWait())
		image, code := b.Cluster.ReadCatalog(c.Now().Add(ReadIndexTimeout))
		if code == wire.ErrNone {
			return image
		}
	}
	return b.Store.Catalog()
}

// LinearizableCatalog is the catalog for who decides on it whether a change can be made: with every change that was answered
// before. Unlike LatestCatalog it does not do with less.
func (c *Request) LinearizableCatalog(deadline host.Instant) (*catalog.Image, catalog.Result) {
	b := c.Broker
	if b.Standalone() {
		return b.Store.Catalog(), catalog.Result{}
	}
	defer c.EndWait(c.BeginWait())
	image, code := b.Cluster.ReadCatalog(deadline)
	if code != wire.ErrNone {
		return nil, catalog.Result{Error: code, Message: "the leader of the catalog did not answer in time"}
	}
	return image, catalog.Result{}
}

// ControllerID is the node that clients are told to send changes to. Any does, since all forward them.
func (v *View) ControllerID() int32 {
	if node := v.Controller(); node >= 0 {
		return node
	}
	return v.Config.NodeID
}

// ReadReplica is the node that a client of a rack should read a partition from, -1 when that is the leader, which asks. As
// Kafka's RackAwareReplicaSelector does, it stays with the leader when that is in the rack, or nobody in sync is.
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
	return list[int(index)%len(list)] // so that the replicas of one rack share the work
}
