package groups

import (
	"time"

	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/group/kind"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/partition/queue"
)

// SetLeaders gives the coordinators of share groups their access to the partitions' leaders. It must precede the start.
func (s *Service) SetLeaders(leaders share.Leaders) { s.leaders = leaders }

// subscriptionCall and subscriptionResult are the peer call behind Subscription. Group is not a string, because JSON would alter
// an ID that is not UTF-8.
type (
	subscriptionCall struct {
		Group     []byte
		Topic     [16]byte
		Partition int32
	}
	subscriptionResult struct {
		Subscription share.Subscription
		Error        wire.ErrorCode
	}
)

// subscriptionBackoff is the pause before a coordinator that is unavailable is tried again.
const subscriptionBackoff = 50 * time.Millisecond

// Subscription implements share.Coordinators. It fails with COORDINATOR_NOT_AVAILABLE if no coordinator responds by the deadline.
func (s *Service) Subscription(key share.Key, deadline host.Instant) (share.Subscription, wire.ErrorCode) {
	clock := s.broker.Host.Clock
	for q := (&subscriptionCall{[]byte(key.Group), key.Topic, key.Partition}); ; clock.Sleep(subscriptionBackoff) {
		r := s.findSubscription(q, deadline)
		if r.Error == wire.ErrNone || r.Error == wire.ErrGroupIdNotFound || r.Error == wire.ErrUnknownTopicId {
			return r.Subscription, r.Error
		}
		if _, stopping := s.stopping.Try(); stopping || clock.Now().Add(subscriptionBackoff) >= deadline {
			return share.Subscription{}, wire.ErrCoordinatorNotAvailable
		}
	}
}

// findSubscription makes one attempt to ask the group's coordinator.
func (s *Service) findSubscription(q *subscriptionCall, deadline host.Instant) subscriptionResult {
	leader, code := s.coordinatorOf(string(q.Group), deadline)
	switch {
	case code != wire.ErrNone:
		return subscriptionResult{Error: code}
	case leader == s.broker.Config.NodeID:
		return s.localSubscription(q, deadline)
	}
	r, ok := core.CallPeer[subscriptionResult](s.broker, leader, callSubscription, q, deadline)
	if !ok {
		return subscriptionResult{Error: wire.ErrCoordinatorNotAvailable}
	}
	return r
}

// coordinatorOf returns the broker that coordinates a group. GROUP_ID_NOT_FOUND means that no group exists yet.
func (s *Service) coordinatorOf(groupID string, deadline host.Instant) (int32, wire.ErrorCode) {
	b := s.broker
	topic, ok := b.Store.Catalog().Topic(core.OffsetsTopic)
	if !ok {
		image, code := b.Cluster.ReadCatalog(deadline)
		if code != wire.ErrNone {
			return -1, wire.ErrCoordinatorNotAvailable
		}
		if topic, ok = image.Topic(core.OffsetsTopic); !ok {
			return -1, wire.ErrGroupIdNotFound
		}
	}
	partitions := s.Partitions() // the topic may have more
	if partitions == 0 || partitions > len(topic.Partitions) {
		return -1, wire.ErrCoordinatorNotAvailable
	}
	leader, _, _, ok := b.Cluster.PartitionLeader(topic, int(group.PartitionOf(groupID, int32(partitions))))
	if !ok {
		return -1, wire.ErrCoordinatorNotAvailable
	}
	return leader, wire.ErrNone
}

// coordinates confirms that this broker is a group's coordinator.
func (s *Service) coordinates(groupID string, deadline host.Instant) bool {
	shard := s.shard(groupID)
	if shard == nil {
		return false
	}
	read, ok := shard.ReadIndex().GetUntil(deadline)
	return ok && read.Error == wire.ErrNone
}

func (s *Service) serveSubscription(received host.Instant, q *subscriptionCall) subscriptionResult {
	return s.localSubscription(q, received.Add(s.broker.ReadIndexTimeout()))
}

// localSubscription confirms the leadership first: a deposed coordinator could name the start of a queue that was deleted since.
func (s *Service) localSubscription(q *subscriptionCall, deadline host.Instant) subscriptionResult {
	if !s.coordinates(string(q.Group), deadline) {
		return subscriptionResult{Error: wire.ErrNotCoordinator}
	}
	r := s.askKind(string(q.Group), &sharegroup.Subscription{Topic: q.Topic, Partition: q.Partition}, deadline)
	if r.Error != wire.ErrNone {
		return subscriptionResult{Error: r.Error}
	}
	start := r.Body.(sharegroup.Start)
	return subscriptionResult{Subscription: share.Subscription{Epoch: queue.Epoch(start.Epoch), Start: start.Offset}}
}

// deliverPending delivers a group's unconfirmed orders before a handler responds. The coordinator repeats those that fail.
func (s *Service) deliverPending(c *core.Request, groupID string, deadline host.Instant) {
	defer c.EndWait(c.BeginWait())
	if r := s.askKind(groupID, &sharegroup.Pending{}, deadline); r.Error == wire.ErrNone {
		s.deliver(r.Body.(sharegroup.Orders), deadline)
	}
}

// deliver sends orders to the leaders of their partitions, and tells the coordinator which were applied.
func (s *Service) deliver(orders sharegroup.Orders, deadline host.Instant) {
	if len(orders.List) == 0 || s.leaders == nil {
		return
	}
	type call struct {
		epoch  kind.Position
		closes bool
	}
	var calls []call
	lists := map[call][]sharegroup.Order{}
	for _, o := range orders.List {
		c := call{o.Epoch, o.Start < 0}
		if lists[c] = append(lists[c], o); len(lists[c]) == 1 {
			calls = append(calls, c)
		}
	}
	// The calls run concurrently, so that an unavailable partition does not use up the time of the others.
	tasks := s.broker.Host.Tasks
	results := make([]*host.Future[[]wire.ErrorCode], len(calls))
	for i, c := range calls {
		var keys []share.Key
		var starts []int64
		for _, o := range lists[c] {
			keys, starts = append(keys, share.Key{Group: orders.GroupID, Topic: o.Topic, Partition: o.Partition}), append(starts, o.Start)
		}
		result := host.NewFuture[[]wire.ErrorCode](tasks)
		results[i] = result
		tasks.Go("node.share-state-call", func() {
			if c.closes {
				result.Set(s.leaders.Close(keys, queue.Epoch(c.epoch), deadline))
			} else {
				result.Set(s.leaders.Reset(keys, starts, queue.Epoch(c.epoch), deadline))
			}
		})
	}
	confirm := &sharegroup.Confirm{}
	for i, c := range calls {
		for j, code := range results[i].Get() {
			if code == wire.ErrNone {
				confirm.Done = append(confirm.Done, lists[c][j])
			}
		}
	}
	s.askKind(orders.GroupID, confirm, s.broker.Host.Clock.Now().Add(s.broker.ReadIndexTimeout()))
}

// work starts the work that a group has emitted.
func (s *Service) work(work any) {
	orders, deadline := work.(sharegroup.Orders), s.broker.Host.Clock.Now().Add(sharegroup.OrderTimeout)
	s.broker.Host.Tasks.Go("node.share-state-update", func() { s.deliver(orders, deadline) })
}
