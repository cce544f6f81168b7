package trial

import (
	"testing"

	"millrace/sim"
	"millrace/sim/client"
)

// withDegraded returns the plan of a seed with a degraded-mode scenario.
func withDegraded(kind string, seed uint64, nodes int) *Plan {
	p := planWith(seed, nodes)
	p.setDegraded(&DegradedPlan{
		Kind: kind, Node: 1 + int(seed)%nodes, Early: client.Eager, Late: client.Consumer, How: sim.Kill,
	})
	return p
}

// TestDegradedModes runs every kind of scenario once.
func TestDegradedModes(t *testing.T) {
	for _, x := range []struct {
		kind  string
		nodes int
		fault string
	}{
		{degradedFull, 1, "nearly full disk under groups"}, {degradedFull, 3, "nearly full follower"},
		{degradedRepair, 3, "repairing leader"}, {degradedMinority, 3, "majority lost"},
	} {
		if testing.Short() && x.nodes > 1 {
			continue
		}
		r := Run(1, Options{Plan: withDegraded(x.kind, 1, x.nodes)})
		if r.Err != nil || r.Fired[x.fault] == 0 {
			t.Errorf("%d nodes, %s: got %d injections and error %v, want at least one and no error",
				x.nodes, x.kind, r.Fired[x.fault], r.Err)
		}
	}
}
