package sharegroup

import (
	"maps"
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

// checkAdmin refuses to change the offsets of a group that has members or is of another kind.
func (g *group) checkAdmin(env *kind.Env, creates bool) kind.Outcome {
	switch {
	case g.id == "":
		return kind.Refuse(wire.ErrInvalidGroupId, "The group id is invalid.")
	case !env.Exists && (!creates || env.Rival != kind.NoRival):
		return kind.NotFound(env, Name)
	case len(g.members) > 0:
		return kind.Refuse(wire.ErrNonEmptyGroup, "The group is not empty.")
	}
	return kind.Outcome{}
}

// putOrders writes topics with new orders. The handler makes the first attempt to deliver them.
func (g *group) putOrders(env *kind.Env, out *kind.Outcome, changed map[wire.UUID]*topicState) {
	g.putTopics(out, changed)
	out.Accepted = func() { g.scheduleOrders(env, OrderTimeout) }
}

// AlterOffsets sets the start offsets of an empty group, which it creates if necessary. There is no reply body.
type AlterOffsets struct {
	request
	Offsets []Offset
}

// Offset is a new start offset of an existing partition. A negative one lets share.auto.offset.reset decide again.
type Offset struct {
	Topic     kind.Topic
	Partition int32
	Start     int64
}

// Evaluate implements kind.Request.
func (r *AlterOffsets) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	out := g.checkAdmin(env, true)
	if out.Refused() || len(r.Offsets) == 0 {
		return out
	}
	if !env.Exists {
		out.Put(kind.GroupKey(keyGroup, g.id), &wire.ShareGroupMetadataValue{Epoch: g.Epoch})
	}
	changed, orders := map[wire.UUID]*topicState{}, map[wire.UUID]map[int32]order{}
	for _, o := range r.Offsets {
		id := wire.UUID(o.Topic.ID)
		if changed[id] == nil {
			t := *g.topic(id)
			t.name, changed[id], orders[id] = o.Topic.Name, &t, map[int32]order{}
			for _, old := range t.orders {
				orders[id][old.partition] = old
			}
		}
		orders[id][o.Partition] = order{partition: o.Partition, epoch: env.Position, start: max(o.Start, StartByConfig), pending: true}
	}
	for _, id := range sortedIDs(changed) {
		changed[id].orders = nil
		for _, p := range slices.Sorted(maps.Keys(orders[id])) {
			changed[id].orders = append(changed[id].orders, orders[id][p])
		}
		if topic, exists := env.Cluster.TopicByID(id); exists {
			changed[id].subscribeIfReset(env.Position, topic.Partitions)
		}
	}
	g.putOrders(env, &out, changed)
	return out
}

// subscribeIfReset subscribes to a topic whose partitions all have a start offset, so that those added later get a
// queue too. It is for a state that is not stored yet.
func (t *topicState) subscribeIfReset(epoch kind.Position, partitions int32) {
	if t.partitions == 0 && len(t.known()) >= int(partitions) {
		t.epoch, t.initial, t.partitions = epoch, partitions, partitions
	}
}

// closed returns the state of a topic whose queues are all to be deleted. That includes partitions that were added since a member
// last subscribed, because Subscription lets their leaders open queues.
func (g *group) closed(env *kind.Env, id wire.UUID) *topicState {
	old := g.topics[id]
	topic, _ := env.Cluster.TopicByID(id)
	count := max(topic.Partitions, old.partitions)
	if n := len(old.orders); n > 0 {
		count = max(count, old.orders[n-1].partition+1)
	}
	t := &topicState{name: old.name}
	for p := range count {
		t.orders = append(t.orders, order{partition: p, epoch: env.Position, start: startDeleted, pending: true})
	}
	return t
}

// DeleteOffsets deletes the queues of an empty group in some topics. The reply is a []bool that reports for each topic whether
// the group had any.
type DeleteOffsets struct {
	request
	Topics []wire.UUID
}

// Evaluate implements kind.Request.
func (r *DeleteOffsets) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	out := g.checkAdmin(env, false)
	if out.Refused() {
		return out
	}
	had, changed := make([]bool, len(r.Topics)), map[wire.UUID]*topicState{}
	for i, id := range r.Topics {
		if had[i] = g.topics[id] != nil; had[i] && changed[id] == nil {
			changed[id] = g.closed(env, id)
		}
	}
	g.putOrders(env, &out, changed)
	out.Reply = had
	return out
}

// Delete removes the group at once. Its orders remain until they are confirmed.
func (g *group) Delete(env *kind.Env) kind.Outcome {
	var out kind.Outcome
	changed := map[wire.UUID]*topicState{}
	for _, id := range sortedIDs(g.topics) {
		changed[id] = g.closed(env, id)
	}
	g.putOrders(env, &out, changed)
	out.Put(kind.GroupKey(keyTarget, g.id), nil)
	out.Put(kind.GroupKey(keyGroup, g.id), nil)
	return out
}

// ListQueues requests the partitions in which a group may have queues, as a []TopicQueues sorted by topic ID. The list is empty if
// there is no such share group.
type ListQueues struct{ request }

// TopicQueues lists the queues of a group in one topic.
type TopicQueues struct {
	Topic      wire.UUID
	Partitions []int32
	// Ordered has the start offsets that leaders have not confirmed yet, by partition. They are -1 for queues being deleted.
	Ordered map[int32]int64
	// HTTP is set if HTTP workers may hold locks in them without a member.
	HTTP bool
}

// Evaluate implements kind.Request.
func (*ListQueues) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	g := of.(*group)
	var list []TopicQueues
	for _, id := range sortedIDs(g.topics) {
		t := *g.topics[id]
		if t.partitions > 0 { // a subscription includes the partitions that were added since
			topic, _ := env.Cluster.TopicByID(id)
			t.partitions = max(t.partitions, topic.Partitions)
		}
		q := TopicQueues{Topic: id, Partitions: t.known(), Ordered: map[int32]int64{}, HTTP: t.http}
		for _, o := range t.orders {
			if o.pending {
				q.Ordered[o.partition] = max(o.start, -1)
			}
		}
		if len(q.Partitions) > 0 {
			list = append(list, q)
		}
	}
	return kind.Outcome{Reply: list}
}
