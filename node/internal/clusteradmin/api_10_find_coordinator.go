package clusteradmin

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
)

// shareKeyType is the key type of share groups, which Kafka rejects without a message while they are disabled.
const shareKeyType int8 = 2

// findCoordinator returns the coordinator of a key: the leader of the key's partition in the internal topic of its
// core.CoordinatorType. It creates that topic if necessary and waits until it is usable.
//
// Versions: 1 adds key types, 4 batches of keys, 6 share groups. Below the feature level of transactions, their key type gets
// UNSUPPORTED_VERSION with a message, as does InitProducerId. Clients treat that as fatal, whereas COORDINATOR_NOT_AVAILABLE
// would make a producer retry for a minute. Unregistered key types get INVALID_REQUEST, as in Kafka.
func (s *Service) findCoordinator(c *core.Request, q *wire.FindCoordinatorRequest) wire.Message {
	b := s.broker
	a := wire.NewFindCoordinatorResponse()
	keys := q.CoordinatorKeys
	if c.Version < 4 {
		keys = []string{q.Key}
	}
	kind, known := b.CoordinatorType(q.KeyType)
	denied := make(map[string]wire.ErrorCode, len(keys))
	ready := false // an unauthorized client must not create the topic
	for _, key := range keys {
		if known {
			denied[key] = c.Authorize(core.On(kind.Resource, access.Describe, key))
		}
		ready = ready || denied[key] == wire.ErrNone
	}
	code, message := wire.ErrNone, ""
	switch {
	case !ready:
	case known:
		code, message = kind.Prepare(c)
	case q.KeyType == shareKeyType:
		code = wire.ErrInvalidRequest
	default:
		code, message = wire.ErrInvalidRequest, core.MalformedRequestMessage
	}
	image := b.Store.Catalog()
	present := b.Cluster.LiveBrokers(image)
	one := func(key string) wire.FindCoordinatorResponseCoordinator {
		f := wire.NewFindCoordinatorResponseCoordinator()
		f.Key, f.ErrorCode, f.NodeId, f.Port, f.ErrorMessage = key, code, -1, -1, &message
		if denied[key] != wire.ErrNone {
			f.ErrorCode, f.ErrorMessage = denied[key], new(string)
			if c.Version < 4 {
				f.ErrorMessage = core.AuthorizationMessage(f.ErrorCode)
			}
			return f
		}
		if code != wire.ErrNone {
			c.NoteUnavailable()
			return f
		}
		e, ok := coordinatorOf(c, image, present, &kind, key)
		f.NodeId, f.Host, f.Port = e.NodeID, e.Host, e.Port
		if !ok {
			f.ErrorCode, f.NodeId, f.Port = wire.ErrCoordinatorNotAvailable, -1, -1
			f.ErrorMessage = core.NullString(groups.NoCoordinator)
			c.NoteUnavailable()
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
		a.ErrorMessage = core.NullString("NONE") // as Kafka's brokers say
	}
	return a
}

// coordinatorOf returns the broker that coordinates a key, or false if there is none at the moment.
func coordinatorOf(c *core.Request, image *catalog.Image, present []int32, kind *core.CoordinatorType, key string) (core.Endpoint, bool) {
	n := kind.Partitions()
	topic, ok := image.Topic(kind.Topic)
	if !ok || n == 0 || n > len(topic.Partitions) {
		return core.Endpoint{}, false
	}
	l := c.Broker.Cluster.Leadership(present, topic, int(kind.PartitionOf(key, int32(n))))
	registered, ok := image.Broker(l.Leader)
	if !ok {
		return core.Endpoint{}, false
	}
	return c.Endpoint(registered)
}
