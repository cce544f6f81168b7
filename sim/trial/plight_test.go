package trial

import (
	"testing"

	"millrace/sim"
	"millrace/sim/client"
)

// inPlight is the plan of a seed with a plight of some kind.
func inPlight(kind string, seed uint64, nodes int) *Plan {
	p := DrawNodes(seed, nodes)
	p.strickenBy(&PlightPlan{Kind: kind, Node: 1 + int(seed)%nodes, Early: client.Eager, Late: client.Consumer, How: sim.Kill})
	return p
}

// TestPlights has every kind of plight once.
func TestPlights(t *testing.T) {
	for _, x := range []struct {
		kind    string
		nodes   int
		strikes string
	}{
		{plightFull, 1, "nearly full disk under groups"}, {plightFull, 3, "nearly full follower"},
		{plightRepair, 3, "repairing leader"}, {plightMinority, 3, "majority lost"},
	} {
		if testing.Short() && x.nodes > 1 {
			continue
		}
		r := Run(1, Options{Plan: inPlight(x.kind, 1, x.nodes)})
		if r.Err != nil || r.Fired[x.strikes] == 0 {
			t.Errorf("%d nodes, %s: %d times, %v", x.nodes, x.kind, r.Fired[x.strikes], r.Err)
		}
	}
}
