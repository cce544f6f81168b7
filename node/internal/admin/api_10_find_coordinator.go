package admin

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
)

// shareKeyType is the key type of share groups, which Kafka rejects without a message while they are disabled.
const shareKeyType int8 = 2

// findCoordinator answers which broker coordinates a group: the one that leads the group's partition of the topic of
// committed offsets. It makes that topic when it is not there yet, and answers only when that can be used.
//
// Versions: 1 asks for kinds of coordinators, 4 for many keys at once, 6 for share groups. Below the level that has
// transactions, to who asks for their coordinator the answer is UNSUPPORTED_VERSION with a sentence: clients take that as
// final, where COORDINATOR_NOT_AVAILABLE would make a transactional producer try for a minute for nothing. The same is
// answered by InitProducerId. Other kinds are INVALID_REQUEST, as in Kafka.
func (s *Service) findCoordinator(c *core.Request, q *wire.FindCoordinatorRequest) wire.Message {
	b := s.broker
	a := wire.NewFindCoordinatorResponse()
	keys := q.CoordinatorKeys
	if c.Version < 4 {
		keys = []string{q.Key}
	}
	kind, known := b.CoordinatorType(q.KeyType)
	denied := make(map[string]wire.ErrorCode, len(keys))
	ready := false // nobody makes a topic of coordinators whom none would answer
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
			if f.ErrorCode, f.ErrorMessage = denied[key], new(string); c.Version < 4 {
				f.ErrorMessage = core.AuthorizationMessage(f.ErrorCode)
			}
			return f
		}
		if code != wire.ErrNone {
			c.NoteUnavailable()
			return f
		}
		e, ok := coordinatorOf(c, image, present, &kind, key)
		if f.NodeId, f.Host, f.Port = e.NodeID, e.Host, e.Port; !ok {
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
