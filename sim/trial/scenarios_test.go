package trial

import "testing"

func TestScenarios(t *testing.T) {
	r := Run(1, Options{Plan: Spec{Nodes: 4, Scenarios: Scenarios()}.Generate(1)})
	if r.Err != nil || len(r.Costs) != len(Scenarios()) {
		t.Fatalf("got the costs %+v and the error %.600v, want one cost for each scenario", r.Costs, r.Err)
	}
	for _, c := range r.Costs {
		if c.Controller.Bytes == 0 || c.Controller.Bytes >= c.Total.Bytes || c.Controller.Yields >= c.Total.Yields {
			t.Errorf("got %+v, want the controller to do a part of the work", c)
		}
	}
	if got := r.Costs[len(r.Costs)-1].Brokers; got != 8 {
		t.Errorf("got %d brokers after doubling, want 8", got)
	}
}

// TestLargePlansStayValid matters because workers read shrunk plans from JSON, and exit on an invalid one.
func TestLargePlansStayValid(t *testing.T) {
	for _, s := range []Spec{
		{Nodes: 100, Racks: 10, Scenarios: Scenarios(), Features: scenarioFeatures},
		{Nodes: 40, Features: []string{MembershipChanges, Reassignments}},
	} {
		plans := []*Plan{s.Generate(1)}
		for _, reduce := range Reductions() {
			plans = append(plans, reduce(plans[0])...)
		}
		for i, p := range plans {
			if _, err := ReadPlan([]byte(p.String())); err != nil {
				t.Errorf("%+v, variant %d: got %v, want a valid plan", s, i, err)
			}
		}
	}
}

// TestIdleCostGrowsLinearly doubles a cluster. With a full mesh, connections and messages would more than quadruple.
func TestIdleCostGrowsLinearly(t *testing.T) {
	idle := func(nodes int) Cost {
		r := Run(1, Options{Plan: Spec{Nodes: nodes, Scenarios: []string{scenarioIdle}}.Generate(1)})
		if r.Err != nil {
			t.Fatalf("%d brokers: %.600v", nodes, r.Err)
		}
		return r.Costs[0]
	}
	const maxGrowth = 3
	small, large := idle(12), idle(24)
	for what, counts := range map[string][2]uint64{
		"connections":         {uint64(small.Connections), uint64(large.Connections)},
		"messages":            {small.Total.Messages, large.Total.Messages},
		"bytes":               {small.Total.Bytes, large.Total.Bytes},
		"yields":              {small.Total.Yields, large.Total.Yields},
		"controller's bytes":  {small.Controller.Bytes, large.Controller.Bytes},
		"controller's yields": {small.Controller.Yields, large.Controller.Yields},
	} {
		if counts[1] >= maxGrowth*counts[0] {
			t.Errorf("%s: got %d with 12 brokers and %d with 24, want less than %d times as many", what, counts[0], counts[1], maxGrowth)
		}
	}
}
