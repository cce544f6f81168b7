package group

import (
	"testing"

	"millrace/net/wire"
)

// topicWorld is a coordinator whose group g commits offsets of partition 0 of topic t.
type topicWorld struct {
	*world
	t *testing.T
	// old and recreated both have a topic t, with different ids.
	old, recreated *testCluster
}

func newTopicWorld(t *testing.T) *topicWorld {
	w := &topicWorld{world: newWorld(DefaultConfig()), t: t, old: (*testCluster)(nil).with("t", 1)}
	w.recreated = w.old.with("t", 0).with("t", 1)
	w.failOver(w.old)
	return w
}

// failOver elects a new coordinator that has this metadata, and returns what CheckTopics says.
func (w *topicWorld) failOver(cluster *testCluster) bool {
	w.cluster = cluster
	if err := w.restart(); err != nil {
		w.t.Fatal(err)
	}
	return w.c.CheckTopics()
}

func (w *topicWorld) response(r Request) (response Response) {
	w.seen = func(_ uint64, _ Request, a Response) { response = a }
	w.ask(r)
	return response
}

func commitTo(cluster *testCluster, offset int64, transaction *Transaction) *OffsetCommitRequest {
	return &OffsetCommitRequest{GroupID: "g", Generation: -1, Retention: -1, Transaction: transaction,
		Topics: []CommitTopic{{Topic: "t", TopicID: cluster.topics["t"].ID, Partitions: []CommitPartition{{Offset: offset}}}}}
}

// want fetches the offset by name, with all of the group's, and as lag metrics do.
func (w *topicWorld) want(when string, offset int64, code ErrorCode) {
	w.t.Helper()
	for _, all := range []bool{false, true} {
		a := w.response(&OffsetFetchRequest{GroupID: "g", All: all, MemberEpoch: -1,
			Topics: []FetchTopic{{Topic: "t", Partitions: []int32{0}}}}).(*OffsetFetchResponse)
		got := int64(-1)
		if len(a.Topics) > 0 {
			got = a.Topics[0].Partitions[0].Offset
		}
		if got != offset || a.Error != code {
			w.t.Errorf("%s (all: %v): offset %d with %v, want %d with %v", when, all, got, a.Error, offset, code)
		}
	}
	if seen := w.response(&ObserveRequest{Most: 10}).(*ObserveResponse); (len(seen.Offsets) == 1) != (offset >= 0) || seen.Omitted != 0 {
		w.t.Errorf("%s: observed %+v, want offset %d", when, seen, offset)
	}
}

func TestTopicRecreatedDuringFailover(t *testing.T) {
	w := newTopicWorld(t)
	w.ask(commitTo(w.old, 500, nil))
	if w.failOver(w.old) {
		t.Error("CheckTopics asks for metadata although all topics exist")
	}
	if !w.failOver(w.recreated) {
		t.Fatal("CheckTopics misses the offset of the old topic")
	}
	w.want("before the metadata is confirmed", -1, wire.ErrCoordinatorLoadInProgress)
	w.hold = true
	w.ask(&TopicsDeletedRequest{Current: true})
	w.failOne(wire.ErrRequestTimedOut)
	w.want("after the tombstone failed", -1, wire.ErrNone)
	w.hold = false
	w.ask(&TopicsDeletedRequest{Current: true})
	if w.failOver(w.recreated) {
		t.Error("the offset of the old topic is still in the log")
	}
}

func TestCoordinatorWithOldMetadataKeepsOffsets(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		w := newTopicWorld(t)
		w.failOver(w.recreated)
		w.ask(commitTo(w.recreated, 7, nil))
		w.failOver(w.old)
		if deleted { // it sees the deletion before the creation
			w.c.SetCluster(w.old.with("t", 0), false)
			w.ask(&TopicsDeletedRequest{Topics: []string{"t"}})
		}
		w.want("with old metadata", -1, wire.ErrCoordinatorLoadInProgress)
		w.c.SetCluster(w.recreated, true)
		w.ask(&TopicsDeletedRequest{Topics: []string{"t"}})
		w.ask(&TopicsDeletedRequest{Current: true})
		w.want("with current metadata", 7, wire.ErrNone)
	}
}

func TestLateCommitForDeletedTopic(t *testing.T) {
	w := newTopicWorld(t)
	w.c.SetCluster(w.recreated, true)
	w.ask(commitTo(w.recreated, 7, nil))
	a := w.response(commitTo(w.old, 500, nil)).(*OffsetCommitResponse)
	if got := a.Topics[0].Partitions[0].Error; got != wire.ErrUnknownTopicOrPartition {
		t.Errorf("the commit got %v, want UNKNOWN_TOPIC_OR_PARTITION", got)
	}
	w.want("after the late commit", 7, wire.ErrNone)
}

func TestPendingOffsetsOfRecreatedTopic(t *testing.T) {
	w := newTopicWorld(t)
	w.ask(commitTo(w.old, 500, &Transaction{ProducerID: 1}))
	w.c.SetCluster(w.recreated, true)
	w.ask(commitTo(w.recreated, 7, &Transaction{ProducerID: 2}))
	w.ask(&TopicsDeletedRequest{Current: true})
	w.ask(&EndTransactionRequest{ProducerID: 1, Commit: true})
	w.want("after the old topic's transaction", -1, wire.ErrNone)
	w.ask(&EndTransactionRequest{ProducerID: 2, Commit: true})
	w.want("after the new topic's transaction", 7, wire.ErrNone)
}
