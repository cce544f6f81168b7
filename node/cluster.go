package node

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// cluster is what the broker asks about the other nodes and who leads. *store.Set answers it; tests make answers up.
type cluster interface {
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

// view is what this node makes of the cluster: what clients are told about the others, and which partitions they find here.
type view struct {
	cluster
	*settings
}

// leadership is who leads a partition and which replicas are in sync or gone, as clients are told.
type leadership struct {
	leader, epoch   int32
	inSync, offline []int32
	code            wire.ErrorCode
}

// leadership asks what is known here: it is never waited for. present is what the function of that name says.
func (v *view) leadership(present []int32, t *catalog.Topic, index int) leadership {
	replicas := t.Partitions[index].Replicas
	l := leadership{leader: -1, epoch: -1, code: wire.ErrLeaderNotAvailable}
	node, epoch, inSync, ok := v.PartitionLeader(t, index)
	if ok && slices.Contains(present, node) {
		l.leader, l.epoch, l.code = node, epoch, wire.ErrNone
	} else {
		inSync = present // without a leader nobody decides who is in sync: those that could lead are shown
	}
	for _, node := range replicas { // in the order in which Kafka lists them
		if !slices.Contains(present, node) {
			l.offline = append(l.offline, node)
		}
		if node == l.leader || slices.Contains(inSync, node) {
			l.inSync = append(l.inSync, node)
		}
	}
	return l
}

// findLeader bounds how long an answer that tells who leads waits for that to be known. An election is quicker, and a
// client that is told nothing looks for the leader itself, with pauses that are longer.
const findLeader = 500 * time.Millisecond

// awaitLeader is leadership that waits until somebody leads, or until the deadline. A partition that is on its way to other brokers
// is led where the catalog says by then.
func (c *call) awaitLeader(t *catalog.Topic, index int, deadline host.Instant) leadership {
	defer c.endWait(c.beginWait())
	b := c.broker
	b.cluster.Watch(c.waiter)
	defer b.cluster.Unwatch(c.waiter)
	b.set.WatchCatalog(c.waiter)
	defer b.set.UnwatchCatalog(c.waiter)
	var l leadership
	waitUntil(c.waiter, deadline, c.ending, func() bool {
		image := b.set.Catalog()
		if now, ok := image.TopicByID(t.ID); ok && index < len(now.Partitions) {
			t = now
		}
		l = b.cluster.leadership(b.cluster.present(image), t, index)
		return l.leader >= 0 || b.alone()
	})
	return l
}

// present lists the nodes that clients may be sent to, by id: they are registered, not fenced, and were heard of lately.
func (v *view) present(image *catalog.Image) []int32 {
	var list []int32
	for _, r := range image.Brokers.All {
		if r.Node == v.config.NodeID || !r.Fenced && v.Alive(r.Node) {
			list = append(list, r.Node)
		}
	}
	return list
}

// freshRead bounds how long a read waits to be the newest.
const freshRead = time.Second

// newestCatalog is the catalog with every change that was answered before, by whichever node. When its leader does not
// say so in time it is what is known here, which is more use to who asks than no answer.
func (c *call) newestCatalog() *catalog.Image {
	b := c.broker
	if !b.alone() {
		defer c.endWait(c.beginWait())
		image, code := b.cluster.ReadCatalog(c.now().Add(freshRead))
		if code == wire.ErrNone {
			return image
		}
	}
	return b.set.Catalog()
}

// decidingCatalog is the catalog for who decides on it whether a change can be made: with every change that was answered
// before. Unlike newestCatalog it does not do with less.
func (c *call) decidingCatalog(deadline host.Instant) (*catalog.Image, catalog.Result) {
	b := c.broker
	if b.alone() {
		return b.set.Catalog(), catalog.Result{}
	}
	defer c.endWait(c.beginWait())
	image, code := b.cluster.ReadCatalog(deadline)
	if code != wire.ErrNone {
		return nil, catalog.Result{Error: code, Message: "the leader of the catalog did not answer in time"}
	}
	return image, catalog.Result{}
}

// controller is the node that clients are told to send changes to. Any does, since all forward them.
func (v *view) controller() int32 {
	if node := v.Controller(); node >= 0 {
		return node
	}
	return v.config.NodeID
}

// address is what a client on this connection is told to connect to for this node.
func (c *call) address() (name string, port int32) {
	addr := c.Connection.LocalAddr
	if l := c.broker.listenerOf(c.Connection); l.Advertise != "" {
		addr = l.Advertise
	}
	name, port, err := splitAddress(addr)
	if err != nil {
		return addr, 0
	}
	return name, port
}

// endpoint is a broker as clients see it.
type endpoint struct {
	node   int32
	host   string
	port   int32
	rack   string
	fenced bool
}

// endpoints lists the brokers that the client can reach, by id.
func (c *call) endpoints(image *catalog.Image) []endpoint {
	var list []endpoint
	for _, b := range image.Brokers.All {
		if e, ok := c.endpoint(b); ok {
			list = append(list, e)
		}
	}
	return list
}

// endpoint is where the client finds a broker: at the listener with the name of the one by which it came here. False when the
// broker has none.
func (c *call) endpoint(b *catalog.Broker) (endpoint, bool) {
	e := endpoint{node: b.Node, rack: b.Rack, fenced: b.Fenced}
	if b.Node == c.broker.config.NodeID && c.broker.alone() {
		e.host, e.port = c.address()
		return e, true
	}
	name := c.broker.listenerOf(c.Connection).Name
	for _, l := range b.Listeners {
		if l.Name == name {
			e.host, e.port = l.Host, int32(l.Port)
			return e, true
		}
	}
	return e, false
}

// withoutListener takes leaders away that the client cannot reach by its listener, as Kafka does.
func (c *call) withoutListener(image *catalog.Image, topics []wire.MetadataResponseTopic) {
	var beyond []int32
	for _, b := range image.Brokers.All {
		if _, ok := c.endpoint(b); !ok {
			beyond = append(beyond, b.Node)
		}
	}
	if beyond == nil {
		return
	}
	code := wire.ErrListenerNotFound
	if c.Version < 6 {
		code = wire.ErrLeaderNotAvailable
	}
	for _, t := range topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; slices.Contains(beyond, p.LeaderId) {
				p.LeaderId, p.ErrorCode = -1, code
			}
		}
	}
}

// leaders collects the brokers that an answer names as leaders, each once (KIP-951).
type leaders []endpoint

// add notes a leader and says whether clients may be told.
func (l *leaders) add(c *call, image *catalog.Image, node int32) bool {
	if node < 0 {
		return false
	}
	if slices.ContainsFunc(*l, func(e endpoint) bool { return e.node == node }) {
		return true
	}
	registered, ok := image.Broker(node)
	if !ok {
		return false
	}
	e, ok := c.endpoint(registered)
	if ok {
		*l = append(*l, e)
	}
	return ok
}

// readReplica is the node that a client of a rack should read a partition from, -1 when that is the leader, which asks. As
// Kafka's RackAwareReplicaSelector does, it stays with the leader when that is in the rack, or nobody in sync is.
func (v *view) readReplica(image *catalog.Image, t *catalog.Topic, index int32, rack string) int32 {
	if !v.rackAware || rack == v.config.Rack {
		return -1
	}
	_, _, inSync, ok := v.PartitionLeader(t, int(index))
	if !ok {
		return -1
	}
	var list []int32
	for _, node := range t.Partitions[index].Replicas {
		r, registered := image.Broker(node)
		if registered && node != v.config.NodeID && r.Rack == rack && !r.Fenced && slices.Contains(inSync, node) && v.Alive(node) {
			list = append(list, node)
		}
	}
	if len(list) == 0 {
		return -1
	}
	return list[int(index)%len(list)] // so that the replicas of one rack share the work
}
