package store

import (
	"maps"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// awaitTimeout limits one call that waits for a peer to create the partitions that it leads.
const awaitTimeout = time.Second

// AwaitTopic waits until every partition of the topic has been created and has a known leader. For partitions without
// an in-sync local replica it asks their leaders. It returns false at the deadline, or if the topic is deleted or the
// node stops.
//
// A producer pipelines batches. If a partition appeared in the middle of them, the first would be rejected, and a later
// one accepted as the start of the producer's sequence.
func (s *Set) AwaitTopic(topic *catalog.Topic, deadline host.Instant) bool {
	return s.awaitTopic(topic, deadline, func(leader int32) bool { return s.askTopicsReady(leader, []*catalog.Topic{topic}, deadline) })
}

// AwaitTopics is AwaitTopic for many topics, and asks each leader about many at once. It reports whether all are ready.
func (s *Set) AwaitTopics(topics []*catalog.Topic, deadline host.Instant) bool {
	ready := true
	awaitEach := func(topics []*catalog.Topic) {
		for _, t := range topics {
			ready = s.AwaitTopic(t, deadline) && ready
		}
	}
	if len(topics) <= 1 {
		awaitEach(topics)
		return ready
	}
	// A leader reports only on the shards that it leads at that time, so all leaders must be known before any is asked.
	led := map[int32][]*catalog.Topic{}
	for _, t := range topics {
		ready = s.awaitTopic(t, deadline, func(leader int32) bool {
			led[leader] = append(led[leader], t)
			return true
		}) && ready
	}
	for _, leader := range slices.Sorted(maps.Keys(led)) {
		for batch := range slices.Chunk(led[leader], maxBatchCommands) {
			if s.host.Clock.Now() >= deadline {
				return false
			}
			if !s.askTopicsReady(leader, batch, deadline) {
				awaitEach(batch)
			}
		}
	}
	return ready
}

// awaitTopic is AwaitTopic with a function that reports whether a peer has created the partitions that it leads.
func (s *Set) awaitTopic(topic *catalog.Topic, deadline host.Instant, created func(leader int32) bool) bool {
	w := s.host.Tasks.NewWaiter()
	s.changes.Add(w)
	defer s.changes.Remove(w)
	s.WatchCatalog(w)
	defer s.UnwatchCatalog(w)
	next := 0 // all partitions with index < next are ready
	var asked map[int32]bool
	for {
		now, ok := s.Catalog().TopicByID(topic.ID)
		if !ok || len(now.Partitions) < len(topic.Partitions) { // the topic was deleted meanwhile
			return false
		}
		topic = now
		ask := int32(-1)
		for ; next < len(topic.Partitions); next++ {
			ready, leader := s.partitionReady(topic, next)
			if ready || asked[leader] {
				continue
			}
			ask = leader
			break
		}
		switch {
		case next == len(topic.Partitions):
			return true
		case ask >= 0 && created(ask):
			if asked == nil {
				asked = map[int32]bool{}
			}
			asked[ask] = true
		default:
			woken := w.WaitUntil(min(deadline, s.host.Clock.Now().Add(retryAfter)))
			timedOut := !woken && s.host.Clock.Now() >= deadline
			if timedOut || s.tasks.StoppedOrFailed() {
				return false
			}
		}
	}
}

// partitionReady reports whether a partition has a leader and exists in a local shard. If not, leader is the node to
// ask about it, or -1 if the caller has to wait.
func (s *Set) partitionReady(topic *catalog.Topic, index int) (ready bool, leader int32) {
	id := topic.Partitions[index].Shard
	if topic.Partitions[index].Unborn {
		return false, -1
	}
	led, ok := s.Leader(id)
	ok = ok && !led.Offline
	shard, hosted := s.shards.Load().Get(ordered.Int(id))
	if hosted {
		_, held := shard.Held(partition.ID{Topic: topic.ID, Index: int32(index)})
		if held || !ok || slices.Contains(led.InSync, s.o.Node) {
			return ok && held, -1
		}
		return false, led.Node // the local replica lags, so ask the leader
	}
	listed, known := s.Catalog().Shard(id)
	if !ok || !known {
		return false, -1
	}
	if _, member := listed.Member(s.o.Node, s.identity.Directory); member {
		return false, -1 // the local replica of the shard has not started yet
	}
	return false, led.Node
}

// askTopicsReady reports whether a peer has created all partitions of the topics that it leads.
func (s *Set) askTopicsReady(node int32, topics []*catalog.Topic, deadline host.Instant) bool {
	request := []byte{peercall.Version}
	for _, t := range topics {
		request = append(request, t.ID[:]...)
	}
	response, err := s.peers.Call(node, peercall.TopicReady, request, min(deadline, s.peers.Deadline(awaitTimeout)))
	if err != nil {
		return false
	}
	defer response.Release()
	return len(response.Bytes()) == 1 && response.Bytes()[0] == 1
}

// serveTopicReady waits until this node has created all partitions of some topics that it leads. It responds with 1, or
// with 0 after awaitTimeout.
func (h handler) serveTopicReady(request []byte) ([]byte, error) {
	s := h.set
	f := peercall.FieldsOf(request)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	ids := []catalog.ID{f.ID()}
	for len(f.Left) > 0 && len(ids) < maxBatchCommands {
		ids = append(ids, f.ID())
	}
	if err := f.Done(); err != nil {
		return nil, err
	}
	w := s.host.Tasks.NewWaiter()
	s.changes.Add(w)
	defer s.changes.Remove(w)
	if s.tasks.Until(w, s.host.Clock.Now().Add(awaitTimeout), func() bool {
		for ; len(ids) > 0; ids = ids[1:] {
			if topic, ok := s.Catalog().TopicByID(ids[0]); !ok || !hostsLedPartitions(s.shards.Load(), topic) {
				return false
			}
		}
		return true
	}) {
		return []byte{1}, nil
	}
	return []byte{0}, nil
}

// hostsLedPartitions reports whether the shards that this node leads have created all their partitions of a topic.
func hostsLedPartitions(shards *shardMap, topic *catalog.Topic) bool {
	for i, p := range topic.Partitions {
		if shard, hosted := shards.Get(ordered.Int(p.Shard)); hosted && shard.Status().Serving {
			if _, held := shard.Held(partition.ID{Topic: topic.ID, Index: int32(i)}); !held {
				return false
			}
		}
	}
	return true
}
