package health

import (
	"fmt"
	"testing"
)

// TestStopBlockers checks what keeps broker 1 from stopping, for one partition.
func TestStopBlockers(t *testing.T) {
	all := []int32{1, 2, 3}
	for _, c := range []struct {
		name                  string
		members, minInSync    int
		running, inSync, full []int32
		problem, blocker      string
	}{
		{"in sync", 3, 2, all, all, nil, "", ""},
		{"another is behind", 3, 1, all, []int32{1, 2}, nil, "under-replicated", "majority"},
		{"itself is behind", 3, 2, all, []int32{2, 3}, nil, "under-replicated", ""},
		{"behind, but needed for the majority", 3, 2, []int32{1, 2}, []int32{2}, nil, "under-min-isr", "majority"},
		{"already down", 3, 3, []int32{2, 3}, []int32{2, 3}, nil, "under-min-isr", ""},
		{"no leader", 3, 1, []int32{1}, nil, nil, "offline", "majority"},
		{"all must be in sync", 3, 3, all, all, nil, "", "min-isr unavoidable"},
		{"five, one is behind", 5, 4, []int32{1, 2, 3, 4, 5}, []int32{1, 2, 3, 4}, nil, "under-replicated", "min-isr"},
		{"one replica", 1, 2, []int32{1}, []int32{1}, nil, "", "single-replica unavoidable"},
		{"one replica elsewhere", 1, 1, []int32{2}, []int32{2}, nil, "", ""},
		{"two replicas", 2, 1, []int32{1, 2}, []int32{1, 2}, nil, "", "majority unavoidable"},
		{"another disk is full", 3, 1, all, all, []int32{2}, "", "disk-full"},
		{"its own disk is full", 3, 1, all, all, []int32{1}, "", ""},
	} {
		h := Check{Full: c.full}
		h.AddBroker(1, BrokerState{Up: true})
		r := Redundancy{Members: c.members, Running: c.running, InSync: c.inSync, Led: c.inSync != nil}
		h.AddPartition(TopicPartition{"t", 0}, r, c.members, c.minInSync)
		if got := h.Result(); problemKinds(got.Problems) != c.problem || problemKinds(got.Brokers[0].Blockers) != c.blocker ||
			got.Healthy != (c.problem == "") || got.Brokers[0].CanStop != (c.blocker == "") {
			t.Errorf("%s: got %+v, want the problem %q and the blocker %q", c.name, got, c.problem, c.blocker)
		}
	}
}

func problemKinds(problems []Problem) (kinds string) {
	for _, p := range problems {
		kinds += p.Kind
		if p.Unavoidable {
			kinds += " unavoidable"
		}
	}
	return kinds
}

// TestQuorumBlockers has three voters, of which 3 is behind, and broker 4 without a vote.
func TestQuorumBlockers(t *testing.T) {
	for led, want := range map[bool]string{true: "[false false true true]", false: "[false false false false]"} {
		var h Check
		for node := range int32(4) {
			h.AddBroker(node+1, BrokerState{Up: true})
		}
		h.AddQuorum(Redundancy{Members: 3, Running: []int32{1, 2, 3}, InSync: []int32{1, 2}, Led: led}, false)
		var got []bool
		for _, b := range h.Result().Brokers {
			got = append(got, b.CanStop)
		}
		if fmt.Sprint(got) != want || h.Healthy {
			t.Errorf("with a leader %v: can stop %v and healthy %v, want %s and false", led, got, h.Healthy, want)
		}
	}
}
