package simcmd

import (
	"strings"
	"testing"

	"millrace/sim/trial"
)

func TestCountersOfMergedSummaries(t *testing.T) {
	a, b := newSummary(), newSummary()
	a.add(simReport{Features: []string{trial.Mirroring}, Fired: map[string]int{"cut": 3}})
	b.add(simReport{Features: []string{trial.Transactions, trial.Tiering}, Fired: map[string]int{"cut": 7}})
	a.merge(b)
	var out strings.Builder
	a.printCounters(&out)
	got := strings.Join(strings.Fields(out.String()), " ")
	for text, want := range map[string]bool{
		"100.0% 10 cut":                            true,
		"50.0% transactions":                       true,
		"never met: mirroring + transactions":      true,
		"never met: tiered storage + transactions": false,
		"never met: bit flips + mirroring":         false, // excluded
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("the counters have %q: got %v, want %v", text, !want, want)
		}
	}
}
