package node

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
)

// Kinds of coordinators.
const (
	groupCoordinator       int8 = 0
	transactionCoordinator int8 = 1
	shareCoordinator       int8 = 2
)

// noCoordinator is what clients are told when nobody can coordinate a group.
const noCoordinator = "groups and their offsets need a majority of the brokers, and of the replicas of " + offsetsTopic

// findCoordinator answers which broker coordinates a group: the one that leads the group's partition of the topic of
// committed offsets. It makes that topic when it is not there yet, and answers only when that can be used.
//
// Versions: 1 asks for kinds of coordinators, 4 for many keys at once, 6 for share groups. Below the level that has
// transactions, to who asks for their coordinator the answer is UNSUPPORTED_VERSION with a sentence: clients take that as
// final, where COORDINATOR_NOT_AVAILABLE would make a transactional producer try for a minute for nothing. The same is
// answered by InitProducerId. Other kinds are INVALID_REQUEST, as in Kafka.
func (b *Broker) findCoordinator(c *call, q *wire.FindCoordinatorRequest) wire.Message {
	a := wire.NewFindCoordinatorResponse()
	keys := q.CoordinatorKeys
	if c.Version < 4 {
		keys = []string{q.Key}
	}
	denied := make(map[string]wire.ErrorCode, len(keys))
	ready := false // nobody makes a topic of coordinators whom none would answer
	for _, key := range keys {
		denied[key] = c.deniedCoordinator(q.KeyType, key)
		ready = ready || denied[key] == wire.ErrNone
	}
	code, message := wire.ErrNone, ""
	if ready {
		code, message = b.coordinatorReady(c, q.KeyType)
	}
	image := b.set.Catalog()
	present := b.cluster.present(image)
	one := func(key string) wire.FindCoordinatorResponseCoordinator {
		f := wire.NewFindCoordinatorResponseCoordinator()
		f.Key, f.ErrorCode, f.NodeId, f.Port, f.ErrorMessage = key, code, -1, -1, &message
		if denied[key] != wire.ErrNone {
			if f.ErrorCode, f.ErrorMessage = denied[key], new(string); c.Version < 4 {
				f.ErrorMessage = denial(f.ErrorCode)
			}
			return f
		}
		if code != wire.ErrNone {
			c.unavailable()
			return f
		}
		e, ok := c.coordinator(image, present, q.KeyType, key)
		if f.NodeId, f.Host, f.Port = e.node, e.host, e.port; !ok {
			f.ErrorCode, f.NodeId, f.Port = wire.ErrCoordinatorNotAvailable, -1, -1
			f.ErrorMessage = text(noCoordinator)
			c.unavailable()
		}
		return f
	}
	if c.Version >= 4 {
		for _, key := range q.CoordinatorKeys {
			a.Coordinators = append(a.Coordinators, one(key))
		}
		return a
	}
	f := one(q.Key)
	a.ErrorCode, a.ErrorMessage, a.NodeId, a.Host, a.Port = f.ErrorCode, f.ErrorMessage, f.NodeId, f.Host, f.Port
	if f.ErrorCode == wire.ErrNone {
		a.ErrorMessage = text("NONE") // as Kafka's brokers say
	}
	return a
}

// deniedCoordinator is the error of a client that may not know of a group or transactional id.
func (c *call) deniedCoordinator(kind int8, key string) wire.ErrorCode {
	switch kind {
	case groupCoordinator:
		return c.denied(onGroup(access.Describe, key))
	case transactionCoordinator:
		return c.denied(onTransactions(access.Describe, key))
	}
	return wire.ErrNone // there is no other coordinator
}

func (b *Broker) coordinatorReady(c *call, kind int8) (wire.ErrorCode, string) {
	switch kind {
	case groupCoordinator:
	case transactionCoordinator:
		if b.transactional() {
			return b.ensureTransactionsTopic(c), ""
		}
		return wire.ErrUnsupportedVersion, noTransactions(b.set.Level())
	case shareCoordinator:
		return wire.ErrInvalidRequest, ""
	default:
		return wire.ErrInvalidRequest, malformedRequest
	}
	if code := b.ensureOffsetsTopic(c); code != wire.ErrNone {
		return code, noCoordinator
	}
	return wire.ErrNone, ""
}

// coordinator is the broker that coordinates a group, or the transactions of an id; false when none does now.
func (c *call) coordinator(image *catalog.Image, present []int32, kind int8, id string) (endpoint, bool) {
	b := c.broker
	name, n := offsetsTopic, b.groups.partitions()
	if kind == transactionCoordinator {
		name, n = transactionsTopic, b.transactions.service.Current().Len()
	}
	topic, ok := image.Topic(name)
	if !ok || n == 0 || n > len(topic.Partitions) {
		return endpoint{}, false
	}
	l := b.cluster.leadership(present, topic, int(group.PartitionOf(id, int32(n))))
	registered, ok := image.Broker(l.leader)
	if !ok {
		return endpoint{}, false
	}
	return c.endpoint(registered)
}
