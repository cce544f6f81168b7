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
