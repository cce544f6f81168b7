package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
)

// TestSpread spreads partitions over brokers and counts what each has afterwards, and how many replicas had to be copied.
func TestSpread(t *testing.T) {
	racked := []planBroker{{id: 1, rack: "a"}, {id: 2, rack: "a"}, {id: 3, rack: "b"}, {id: 4, rack: "b"}}
	plain := []planBroker{{id: 1}, {id: 2}, {id: 3}, {id: 4}}
	for name, c := range map[string]struct {
		partitions int
		now        []int32
		brokers    []planBroker
		to         []int32
		copies     int
		want       string
	}{
		"all on one, over four":     {8, []int32{1}, plain, nil, 0, "replicas [2 2 2 2] leaders [2 2 2 2] copied 6"},
		"one more broker":           {8, []int32{1, 2, 3}, plain, nil, 0, "replicas [6 6 6 6] leaders [2 2 2 2] copied 6"},
		"one to three":              {5, []int32{1}, plain, []int32{1, 2, 3}, 3, "replicas [5 5 5 0] leaders [2 2 1 0] copied 10"},
		"away from two":             {4, []int32{1, 2}, plain, []int32{1, 3, 4}, 0, "replicas [3 0 2 3] leaders [1 0 1 2] copied 5"},
		"fewer copies":              {4, []int32{1, 2, 3}, plain, nil, 2, "replicas [2 2 2 2] leaders [1 1 1 1] copied 2"},
		"racks are kept apart":      {4, []int32{1, 3}, racked, nil, 0, "replicas [2 2 2 2] leaders [1 1 1 1] copied 4"},
		"nothing for who is down":   {4, []int32{1}, []planBroker{{id: 1}, {id: 2, down: true}, {id: 3}}, nil, 2, "replicas [4 0 4 0] leaders [2 0 2 0] copied 4"},
		"what is even stays":        {4, []int32{4, 2, 1, 3}, plain, nil, 0, "replicas [4 4 4 4] leaders [1 1 1 1] copied 0"},
		"more copies than brokers":  {1, []int32{1}, plain, nil, 5, "too few brokers for t-0 to have 5 replicas"},
		"replicas that are no more": {1, []int32{9, 1}, plain, []int32{1, 2}, 0, "replicas [1 1 0 0] leaders [1 0 0 0] copied 1"},
	} {
		now := map[TopicPartition][]int32{}
		for i := range c.partitions {
			now[TopicPartition{"t", int32(i)}] = c.now
		}
		then, err := spread(now, c.brokers, c.to, c.copies)
		if err != nil {
			if err.Error() != c.want {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		replicas, leaders, copied := make([]int, 4), make([]int, 4), 0
		for p, list := range then {
			leaders[list[0]-1]++
			racks := map[string]bool{}
			for i, b := range list {
				replicas[b-1]++
				racks[c.brokers[min(int(b), len(c.brokers))-1].rack] = true
				if !slices.Contains(c.now, b) {
					copied++
				}
				if slices.Contains(list[:i], b) {
					t.Errorf("%s: %v has %v", name, p, list)
				}
			}
			if c.brokers[0].rack != "" && len(racks) != 2 {
				t.Errorf("%s: %v is in one rack: %v", name, p, list)
			}
		}
		if got := fmt.Sprintf("replicas %v leaders %v copied %d", replicas, leaders, copied); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestPlanNeedsDiskSpace plans for a broker whose disk is too small.
func TestPlanNeedsDiskSpace(t *testing.T) {
	p := TopicPartition{"t", 0}
	a := &assignments{replicas: map[TopicPartition][]int32{p: {1}}, bytes: map[TopicPartition]int64{p: 5000}, free: map[int32]int64{1: 0, 2: 4999, 3: 5000},
		brokers: []planBroker{{id: 1}, {id: 2}, {id: 3}}}
	for to, want := range map[int32]string{1: "", 2: "broker 2 would receive 5.0 KB but has 5.0 KB free", 3: ""} {
		if got := a.changes(map[TopicPartition][]int32{p: {to}}).Infeasible; got != want {
			t.Errorf("to %d: %q, want %q", to, got, want)
		}
	}
}

func TestPlanWarnsOfLittleSpace(t *testing.T) {
	p := TopicPartition{"t", 0}
	a := &assignments{
		replicas: map[TopicPartition][]int32{p: {1}}, bytes: map[TopicPartition]int64{p: 600},
		free: map[int32]int64{1: 0, 2: 690, 3: 800}, total: map[int32]int64{1: 700, 2: 700, 3: 800},
		brokers: []planBroker{{id: 1}, {id: 2}, {id: 3}},
	}
	for to, want := range map[int32]int{2: 1, 3: 0} {
		if got := a.changes(map[TopicPartition][]int32{p: {to}}).Warnings; len(got) != want {
			t.Errorf("to %d: got the warnings %q, want %d", to, got, want)
		}
	}
}

func TestMovesSayWhatTheyWaitFor(t *testing.T) {
	type progress = adminapi.MoveProgress
	for _, c := range []struct {
		listed, source, destination progress
		waitsFor, state             string
	}{
		{waitsFor: "switch", state: "waiting for the switch"},
		{source: progress{Old: &adminapi.ReplicaCopy{Bytes: 2e6}}, waitsFor: "copy", state: "2.0 MB left"},
		{listed: progress{Down: []int32{2}}, waitsFor: "brokers", state: "waiting for broker 2"},
		{listed: progress{Behind: []int32{2}}, waitsFor: "brokers", state: "waiting for broker 2 to be in sync"},
		{destination: progress{Full: []int32{2}}, waitsFor: "space", state: "waiting for disk space on broker 2"},
		{
			listed: progress{NoController: true}, source: progress{Sealed: true},
			waitsFor: "controller", state: "writes paused; waiting for a controller",
		},
	} {
		m := &Reassignment{MoveProgress: c.listed}
		m.From, m.To = []int32{1}, []int32{2}
		m.measure(map[int32]progress{1: c.source, 2: c.destination})
		if state := ReassignmentState(m); m.WaitsFor != c.waitsFor || state != c.state {
			t.Errorf("got %q and %q, want %q and %q", m.WaitsFor, state, c.waitsFor, c.state)
		}
	}
}

// TestExplainedMoves describes reassignments in several states.
func TestExplainedMoves(t *testing.T) {
	for _, c := range []struct {
		move *Reassignment
		want string
	}{
		{nil, "no reassignment in progress"},
		{&Reassignment{From: []int32{1, 2, 3}, To: []int32{1, 2, 4}, Reason: "drain", Size: 3_000_000, Total: 3_000_000, Left: 1_500_000}, "broker 4 gets a replica|broker 3 deletes its replica on completion|1.5 MB of 3.0 MB are left to copy|move cancel"},
		{&Reassignment{From: []int32{1, 2}, To: []int32{2, 1}}, "the replicas stay, and broker 2 becomes the preferred leader: no data is copied"},
		{&Reassignment{From: []int32{1}, To: []int32{1, 2, 3}, Decided: true, Down: []int32{2, 3}}, "brokers 2 and 3 get replicas|already use the new replicas|waiting for unreachable brokers 2 and 3"},
		{&Reassignment{From: []int32{1, 2}, To: []int32{1}, Missed: []int32{2}}, "requires a majority of brokers 1 and 2: start broker 2"},
	} {
		text := strings.Join(describeReassignment(c.move), "\n")
		for part := range strings.SplitSeq(c.want, "|") {
			if !strings.Contains(text, part) {
				t.Errorf("%q does not say %q", text, part)
			}
		}
	}
}

// TestLostMoves describes a partition whose reassignment was lost from the metadata.
func TestLostMoves(t *testing.T) {
	for _, c := range []struct {
		missing bool
		have    []int32
		want    string
	}{
		{false, nil, ""},
		{true, nil, "start the missing brokers, or delete the topic"},
		{true, []int32{3, 2}, "those up to offset 7, are on brokers 2 and 3; it resumes"},
	} {
		if got := strings.Join(describeLostReassignment(c.missing, c.have, 7), ""); !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("missing %v, on %v: %q", c.missing, c.have, got)
		}
	}
}
