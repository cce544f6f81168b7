package health

import (
	"fmt"
	"strings"
	"testing"
)

func TestAdviceGivesUpNoRunningBroker(t *testing.T) {
	if got := OfWaitingReplica(1, []int32{2, 3}, []int32{2}).Action; strings.Contains(got, "--lost") {
		t.Errorf("got %q while broker 2 runs, want no --lost", got)
	}
	if got := OfWaitingReplica(1, []int32{2, 3}, nil).Action; !strings.Contains(got, "--lost 2,3") {
		t.Errorf("got %q while both are down, want --lost 2,3", got)
	}
}

func TestAdviceLeadsToNewestVoter(t *testing.T) {
	got := OfWaitingQuorum([]int32{1}, []int32{3}).Action
	for _, want := range []string{"--dry-run` on each", "newest metadata", "dropped no write"} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

func TestWaitingPartitionsAreListedOnce(t *testing.T) {
	replicas := map[string][]int32{"a": {1, 2, 3}, "b": {1, 2, 3}, "single": {3}}
	const waits = "no leader, since broker 1 waits for broker 3"
	for _, c := range []struct{ offline, waiting, want string }{
		{"a b", "a b", waits + " [a-0 b-0];"},
		{"a b single", "a b", "no leader [single-0];" + waits + " [a-0 b-0];"},
		{"a", "b", "no leader [a-0];" + waits + " [b-0];"},
		{"a b", "", "no leader [a-0 b-0];"},
	} {
		var h Check
		for topic := range strings.FieldsSeq(c.offline) {
			h.AddPartition(TopicPartition{topic, 0}, Redundancy{}, len(replicas[topic]), 1)
		}
		for topic := range strings.FieldsSeq(c.waiting) {
			TopicPartition{topic, 0}.AddTo(&h.Problems, OfWaitingReplica(1, []int32{3}, nil))
		}
		h.ListOfflineOnce(func(p TopicPartition) []int32 { return replicas[p.Topic] })
		var got strings.Builder
		for _, p := range h.Problems {
			fmt.Fprintf(&got, "%s %v;", p.Message, p.Examples)
		}
		if got.String() != c.want {
			t.Errorf("%q offline and %q waiting: got %q, want %q", c.offline, c.waiting, got.String(), c.want)
		}
	}
}
