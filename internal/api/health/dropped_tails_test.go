package health

import (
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
