package group

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"millrace/node/group/sharegroup"
)

// checkCharges compares the charge of each group with a count of its state. Every call of a world is followed by it.
func (w *world) checkCharges() {
	c := w.c
	if !c.groups.elected || c.groups.count() > 100 {
		return
	}
	ids := append(sortedKeys(c.journal.charges.groups), c.journal.image.groupIDs()...)
	for _, id := range append(ids, sortedKeys(c.groups.classic)...) {
		want := groupBytes
		if topics := c.journal.image.offsets[id]; topics != nil {
			want += len(id) + topicBytes*len(topics)
			for _, partitions := range topics {
				for _, v := range partitions {
					want += offsetBytes + len(v.metadata)
				}
			}
		}
		if !c.groups.has(id) {
			if c.journal.touches(id) || c.operations.busy(id) {
				continue
			}
			want = 0
		}
		if got := c.journal.charges.groups[id].bytes; got != int64(want) {
			panic(fmt.Sprintf("got a charge of %d for the group %q, want %d", got, id, want))
		}
	}
}

func commitAs(principal, groupID string, partition int32, metadata string) *OffsetCommitRequest {
	return &OffsetCommitRequest{
		GroupID: groupID, Generation: -1, Retention: -1, Principal: principal,
		Topics: []CommitTopic{{Topic: "t", Partitions: []CommitPartition{{Partition: partition, Metadata: metadata}}}},
	}
}

func TestGroupsAreChargedToTheirFirstClient(t *testing.T) {
	const first = groupBytes + topicBytes + offsetBytes + 1
	w := newWorld(DefaultConfig())
	w.handle(w.c.Elect(w.time()))
	for _, step := range []struct {
		name    string
		request Request
		want    map[string]int64
	}{
		{"a new group", commitAs("alice", "a", 0, ""), map[string]int64{"alice": first}},
		{"another client", commitAs("bob", "a", 1, "xy"), map[string]int64{"alice": offsetBytes + 2}},
		{"the same offset", commitAs("bob", "a", 1, "xy"), nil},
		{"the broker's own", commitAs("", "b", 0, ""), map[string]int64{"": first}},
		{"its first client", commitAs("bob", "b", 0, ""), map[string]int64{"": -first, "bob": first}},
		{"a failed join", &JoinRequest{GroupID: "c", Principal: "carol"}, nil},
		{"a deletion", &DeleteRequest{GroupIDs: []string{"b"}}, map[string]int64{"bob": -first}},
		{"the name again", commitAs("carol", "b", 0, ""), map[string]int64{"carol": first}},
	} {
		w.ask(step.request)
		if got := w.c.TakeCharges(); !maps.Equal(got, step.want) {
			t.Errorf("%s: got the charges %v, want %v", step.name, got, step.want)
		}
	}
}

func TestReplayFindsTheCreators(t *testing.T) {
	const bytes = groupBytes + topicBytes + offsetBytes + 1
	w := newWorld(DefaultConfig())
	record := func(groupID string) Record {
		r, err := offsetRecord(offsetKey{groupID, "t", 0}, committed{expireMillis: -1})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	for offset, r := range []struct {
		Record
		Producer
	}{
		{record("a"), Producer{Creator: "alice"}},
		{record("a"), NoProducer},
		{record("b"), Producer{Creator: "bob"}},
		{offsetTombstone(offsetKey{"b", "t", 0}), NoProducer},
		{record("b"), NoProducer},
		{record("c"), Producer{ID: 7, Transactional: true, Creator: "carol"}},
	} {
		if err := w.c.Apply(int64(offset), r.Producer, r.Record); err != nil {
			t.Fatal(err)
		}
	}
	w.c.ApplyMarker(7, false)
	w.handle(w.c.Elect(w.time()))
	got, want := w.c.TakeCharges(), map[string]int64{"alice": bytes, "": bytes}
	if kept := len(w.c.journal.charges.groups); !maps.Equal(got, want) || kept != 2 {
		t.Errorf("got the charges %v of %d groups, want %v of two", got, kept, want)
	}
}

func TestWhichRequestsAddState(t *testing.T) {
	w := newWorld(DefaultConfig())
	w.handle(w.c.Elect(w.time()))
	w.ask(commitAs("alice", "a", 0, ""))
	for _, c := range []struct {
		name    string
		request Request
		want    string
	}{
		{"a first commit", commitAs("bob", "b", 0, ""), "creates for bob"},
		{"a later commit", commitAs("bob", "a", 0, "short"), ""},
		{"another partition", commitAs("bob", "a", 1, ""), "enlarges for alice"},
		{"long metadata", commitAs("bob", "a", 0, strings.Repeat("x", 4000)), "enlarges for alice"},
		{"a queue", &KindRequest{GroupID: "b", Body: &sharegroup.Subscribe{}, Principal: "bob"}, "creates for bob"},
		{"a description", &KindRequest{GroupID: "b", Body: &sharegroup.Describe{}, Principal: "bob"}, ""},
		{"a mirror's queue", &KindRequest{GroupID: "b", Body: &sharegroup.AlterOffsets{}}, ""},
		{"a mirror's commit", commitAs("", "a", 1, ""), ""},
		{"a leaving member", &ConsumerHeartbeatRequest{GroupID: "b", MemberEpoch: -1, Principal: "bob"}, ""},
	} {
		got := ""
		if principal, creates := w.c.Creates(c.request); creates {
			got = "creates for " + principal
		} else if principal, enlarges := w.c.Enlarges(c.request); enlarges {
			got = "enlarges for " + principal
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
