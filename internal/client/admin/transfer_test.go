package admin

import (
	"testing"
	"time"

	"millrace/internal/api/adminapi"
)

func TestMeasureReassignment(t *testing.T) {
	old := &adminapi.ReplicaCopy{Bytes: 1000, Whole: true}
	for name, c := range map[string]struct {
		from, to []int32
		reports  map[int32]adminapi.MoveProgress
		want     Transfer
	}{
		"two new replicas": {[]int32{1}, []int32{1, 2, 3}, map[int32]adminapi.MoveProgress{1: {Old: old}, 2: {New: &adminapi.ReplicaCopy{Bytes: 300}}}, Transfer{Total: 2000, Left: 1700}},
		"a replaced disk":  {[]int32{1, 2}, []int32{1, 2}, map[int32]adminapi.MoveProgress{1: {Old: old}, 2: {New: &adminapi.ReplicaCopy{Bytes: 300}}}, Transfer{Total: 1000, Left: 700}},
		"a new order":      {[]int32{1, 2, 3}, []int32{2, 1, 3}, map[int32]adminapi.MoveProgress{1: {Old: old}, 2: {Old: old}}, Transfer{}},
	} {
		m := Reassignment{From: c.from, To: c.to}
		m.measure(c.reports)
		if m.Transfer != c.want {
			t.Errorf("%s: got %+v, want %+v", name, m.Transfer, c.want)
		}
	}
}

func TestMeter(t *testing.T) {
	move := func(partition int32, left int64) Reassignment {
		return Reassignment{Topic: "t", Partition: partition, Total: 10e6, Left: left}
	}
	var m Meter
	for second, c := range []struct {
		moves []Reassignment
		want  string
	}{
		{[]Reassignment{move(0, 2e6), move(1, 10e6)}, "8.0 MB of 20.0 MB copied"},
		{[]Reassignment{move(0, 1e6), move(1, 10e6)}, "9.0 MB of 20.0 MB copied, 1.0 MB/s, about 11s left"},
		{[]Reassignment{move(1, 8e6), move(2, 10e6)}, "12.0 MB of 30.0 MB copied, 2.0 MB/s, about 9s left"},
	} {
		if got := m.Add(time.Unix(int64(second), 0), c.moves).Summary(); got != c.want {
			t.Errorf("after %d s: got %q, want %q", second, got, c.want)
		}
	}
}

func TestDeadVoterIsNotHeardNow(t *testing.T) {
	now := time.Now()
	d := Cluster{Quorum: &Quorum{received: now}, Brokers: []Broker{{ID: 1}, {ID: 2, Error: "connection refused", LastHeard: now.UnixMilli(), heardNow: true}}}
	if alive, dead := d.VoterTime(1, now.UnixMilli()), d.VoterTime(2, now.UnixMilli()); alive != "now" || dead != "unknown" {
		t.Errorf("got %q and %q, want now and unknown", alive, dead)
	}
	if got, want := d.Brokers[1].State(), "unreachable (connection refused)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBlockedReassignmentHasNoRate(t *testing.T) {
	moves := []Reassignment{{WaitsFor: waitsForCopy, Left: 30}, {WaitsFor: waitsForBrokers, Left: 30}}
	later := []Reassignment{{Left: 20}, {Left: 20, Decided: true}}
	compareSamples(moves, later, time.Second)
	if moves[0].SecondsLeft != 3 || moves[1].Transfer != (Transfer{Left: 30}) || !moves[1].Decided {
		t.Errorf("got %+v, want 3 s for the first, and the second switched and without a rate", moves)
	}
}
