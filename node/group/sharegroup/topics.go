package sharegroup

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"millrace/net/wire"
	"millrace/node/group/kind"
)

// StartByConfig is the start offset of a queue that begins where share.auto.offset.reset says.
const StartByConfig = -1

// startDeleted is the start offset of an order that deletes a queue.
const startDeleted = -2

// topicState is what the coordinator has decided about a group's queues in one topic. It is immutable, and the value of a
// keyTopic record.
type topicState struct {
	name string
	// A member first subscribed at epoch, when the topic had initial partitions. partitions is their number when a member last
	// subscribed. Both are 0 if there is no subscription, and initial is 0 for a topic that was created after it.
	// Partitions from initial on start at their first record.
	epoch               kind.Position
	initial, partitions int32
	orders              []order // sorted by partition
	// http is set once the group has had a member of the HTTP server, whose locks can outlast it. It is stored from
	// feature level 11 on, as a last byte.
	http bool
}

// order is the last order for a partition. One that deletes the queue is forgotten when it is confirmed.
type order struct {
	partition int32
	epoch     kind.Position
	start     int64 // an offset, StartByConfig or startDeleted
	pending   bool
}

// orderBytes is the encoded size of an order.
const orderBytes = 4 + 12 + 8 + 1

func (t *topicState) SetDefaults() { *t = topicState{} }

func (t *topicState) Encode(w *wire.Writer, _ int16) {
	w.String(t.name)
	w.Int32(t.epoch.LeaderEpoch)
	w.Int64(t.epoch.Offset)
	w.Int32(t.initial)
	w.Int32(t.partitions)
	for _, o := range t.orders {
		w.Int32(o.partition)
		w.Int32(o.epoch.LeaderEpoch)
		w.Int64(o.epoch.Offset)
		w.Int64(o.start)
		w.Bool(o.pending)
	}
	if t.http {
		w.Bool(true)
	}
}

func (t *topicState) Decode(r *wire.Reader, _ int16) {
	position := func() kind.Position { return kind.Position{LeaderEpoch: r.Int32(), Offset: r.Int64()} }
	*t = topicState{name: r.String(), epoch: position(), initial: r.Int32(), partitions: r.Int32()}
	for r.Err() == nil && r.Remaining() >= orderBytes {
		t.orders = append(t.orders, order{partition: r.Int32(), epoch: position(), start: r.Int64(), pending: r.Bool()})
	}
	if r.Err() == nil && r.Remaining() > 0 {
		t.http = r.Bool()
	}
}

func (t *topicState) order(partition int32) (order, bool) {
	at, ok := slices.BinarySearchFunc(t.orders, partition, func(o order, p int32) int { return cmp.Compare(o.partition, p) })
	if !ok {
		return order{}, false
	}
	return t.orders[at], true
}

// known returns the partitions in which the group has a queue or may open one, in ascending order.
func (t *topicState) known() []int32 {
	var list []int32
	for p := range t.partitions {
		list = append(list, p)
	}
	for _, o := range t.orders {
		if o.partition >= t.partitions && o.start != startDeleted {
			list = append(list, o.partition)
		}
	}
	return list
}

// topic returns the state of a topic, which may be the zero value.
func (g *group) topic(id wire.UUID) *topicState {
	if t := g.topics[id]; t != nil {
		return t
	}
	return &topicState{}
}

func sortedIDs[V any](m map[wire.UUID]V) []wire.UUID {
	var ids []wire.UUID
	for id := range m {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, func(a, b wire.UUID) int { return bytes.Compare(a[:], b[:]) })
	return ids
}

func (g *group) applyTopic(key kind.Key, value []byte) error {
	id, err := hex.DecodeString(key.Name)
	if err != nil || len(id) != len(wire.UUID{}) {
		return fmt.Errorf("record of share group %q has the invalid topic ID %q", g.id, key.Name)
	}
	t := &topicState{}
	if err := kind.Decode(key, value, t); err != nil {
		return err
	}
	g.topics[wire.UUID(id)] = t
	if value == nil {
		delete(g.topics, wire.UUID(id))
	}
	g.checked = nil // the assignable partitions may have changed
	return nil
}

// putTopics writes the changed states of topics, and Kafka's summary of all of them. A state without content is removed.
func (g *group) putTopics(out *kind.Outcome, changed map[wire.UUID]*topicState) {
	if len(changed) == 0 {
		return
	}
	all := maps.Clone(g.topics)
	for _, id := range sortedIDs(changed) {
		key, t := kind.NamedKey(keyTopic, g.id, hex.EncodeToString(id[:])), changed[id]
		if t.partitions == 0 && len(t.orders) == 0 {
			delete(all, id)
			out.Put(key, nil)
		} else {
			all[id] = t
			out.Put(key, t)
		}
	}
	if len(all) == 0 {
		out.Put(kind.GroupKey(keyPartitions, g.id), nil)
		return
	}
	var summary wire.ShareGroupStatePartitionMetadataValue
	for _, id := range sortedIDs(all) {
		if known := all[id].known(); len(known) > 0 {
			summary.InitializedTopics = append(summary.InitializedTopics,
				wire.ShareGroupStatePartitionMetadataValueTopicPartitionsInfo{TopicId: id, TopicName: all[id].name, Partitions: known})
		} else {
			summary.DeletingTopics = append(summary.DeletingTopics,
				wire.ShareGroupStatePartitionMetadataValueTopicInfo{TopicId: id, TopicName: all[id].name})
		}
	}
	out.Put(kind.GroupKey(keyPartitions, g.id), &summary)
}

// subscribe records the topics and partitions that the group did not have, and with http that HTTP workers read them.
func (g *group) subscribe(env *kind.Env, out *kind.Outcome, topics []kind.Topic, http bool) {
	changed := map[wire.UUID]*topicState{}
	for _, topic := range topics {
		t := g.topic(topic.ID)
		if t.partitions < topic.Partitions || t.name != topic.Name || (http && !t.http) {
			changed[topic.ID] = g.subscribed(env, topic)
			changed[topic.ID].http = t.http || http
		}
	}
	g.putTopics(out, changed)
}

// subscribed returns a copy of a topic's state that has all its partitions.
func (g *group) subscribed(env *kind.Env, topic kind.Topic) *topicState {
	t := *g.topic(topic.ID)
	if t.partitions == 0 {
		t.epoch, t.initial = env.Position, topic.Partitions
		if g.awaited(topic.Name) {
			t.initial = 0
		}
	}
	t.name, t.partitions = topic.Name, max(t.partitions, topic.Partitions)
	return &t
}

// awaited reports whether a stored member subscribes to a topic. If the group has no state for that topic, it was
// created after the subscription, and all its records are meant for the group.
func (g *group) awaited(topic string) bool {
	return slices.ContainsFunc(g.memberIDs(), func(id string) bool { return slices.Contains(g.members[id].topics, topic) })
}

// assignable returns the partitions of a topic that have no unconfirmed order.
func (g *group) assignable(topic kind.Topic) []int32 {
	t := g.topic(topic.ID)
	var list []int32
	for p := range topic.Partitions {
		if o, _ := t.order(p); !o.pending {
			list = append(list, p)
		}
	}
	return list
}

func (g *group) Topics() []kind.Topic {
	var list []kind.Topic
	for _, id := range sortedIDs(g.topics) {
		list = append(list, kind.Topic{ID: id, Name: g.topics[id].name, Partitions: g.topics[id].partitions})
	}
	return list
}

// DropTopics needs no orders: a queue is deleted with its partition.
func (g *group) DropTopics(_ *kind.Env, topics []kind.Topic) kind.Outcome {
	changed := map[wire.UUID]*topicState{}
	for _, t := range topics {
		changed[t.ID] = &topicState{}
	}
	var out kind.Outcome
	g.putTopics(&out, changed)
	return out
}

// Subscription asks where a queue begins. The reply is a [Start]. It fails with GROUP_ID_NOT_FOUND, or with UNKNOWN_TOPIC_ID if the
// group has neither subscribed to the topic nor altered the partition's offset since its offsets were last deleted.
type Subscription struct {
	request
	Topic     wire.UUID
	Partition int32
}

// Start is the offset at which a queue begins, or StartByConfig, and the epoch of that decision.
type Start struct {
	Epoch  kind.Position
	Offset int64
}

// Evaluate implements kind.Request.
func (r *Subscription) Evaluate(env *kind.Env, of kind.Group) kind.Outcome {
	t := of.(*group).topic(r.Topic)
	switch o, ordered := t.order(r.Partition); {
	case !env.Exists:
		return kind.NotFound(env, Name)
	case ordered && o.start >= 0:
		return kind.Outcome{Reply: Start{o.epoch, o.start}}
	case ordered && o.start == StartByConfig:
		// The order closes the old queue. The new one must be newer, or a repetition would close it too. The next offset belongs to
		// the same operation, which wrote at least two records.
		o.epoch.Offset++
		return kind.Outcome{Reply: Start{o.epoch, StartByConfig}}
	case t.partitions == 0:
		return kind.Outcome{Error: wire.ErrUnknownTopicId}
	case r.Partition >= t.initial:
		return kind.Outcome{Reply: Start{t.epoch, 0}}
	}
	return kind.Outcome{Reply: Start{t.epoch, StartByConfig}}
}
