package simcmd

import (
	"strings"
	"testing"

	"millrace/sim/trial"
)

func TestExemptionThatSwallowsItsCheckComesFirst(t *testing.T) {
	total, other := newExemptionTotals(), newExemptionTotals()
	total.addRun(map[string]trial.ExemptionCount{"retention": {Applied: 3, Considered: 3}})
	other.addRun(map[string]trial.ExemptionCount{"acks-one": {Applied: 10, Considered: 100}})
	other.addRun(map[string]trial.ExemptionCount{"retention": {Applied: 1, Considered: 1}})
	total.merge(other)
	var out strings.Builder
	total.print(&out, 4)
	rows := strings.Split(strings.TrimSpace(out.String()), "\n")[1:]
	if want := len(trial.Exemptions()); len(rows) != want || len(total) != want {
		t.Fatalf("got %d rows and %d entries, want %d of each", len(rows), len(total), want)
	}
	for i, want := range []string{"50.0% 4 100.0% retention", "25.0% 10 10.0% acks-one"} {
		if got := strings.Join(strings.Fields(rows[i]), " "); got != want {
			t.Errorf("row %d: got %q, want %q", i, got, want)
		}
	}
}
