package trial

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/sim/internal/checks"
)

// TestPageOfExemptions keeps the manual's lists equal to the declarations.
func TestPageOfExemptions(t *testing.T) {
	const path = "../../docs/internals/simulator-exemptions.md"
	list := checks.Exemptions()
	slices.SortFunc(list, func(a, b *checks.Exemption) int { return strings.Compare(a.Name, b.Name) })
	var defects, forgiven, avoided, simulator strings.Builder
	for _, e := range list {
		table, name := &avoided, "`"+e.Name+"`"
		if e.Check != nil {
			table, name = &forgiven, name+" ("+e.Check.ID+")"
		}
		if e.Basis.Simulator != "" {
			fmt.Fprintf(&simulator, "\n| %s | %s | %s |", name, e.Case, e.Basis.Simulator)
			continue
		}
		if e.Basis.Defect {
			table = &defects
		}
		page, _, _ := strings.Cut(e.Basis.Page, ".md")
		fmt.Fprintf(table, "\n| %s | %s | [%s](../%s) |", name, e.Case, page, e.Basis.Page)
	}
	checkTable(t, path, "| exemption (check) | case | defect |", defects.String())
	checkTable(t, path, "| exemption (check) | what is forgiven | limit |", forgiven.String())
	checkTable(t, path, "| exemption | what is avoided | limit |", avoided.String())
	checkTable(t, path, "| exemption (check) | case | reason |", simulator.String())
}

func TestRunCountsExemptions(t *testing.T) {
	p := planWith(3, 1, "clock jumps")
	r := Run(p.Seed, Options{Plan: p})
	if got := r.Exemptions[checks.AvoidLargeClockJumps.Name]; got != (ExemptionCount{Applied: 1}) {
		t.Errorf("got %+v for the plan's restriction, want it applied once", got)
	}
	if got := r.Exemptions[checks.ExemptAcksOne.Name]; got.Considered == 0 || got.Applied != 0 {
		t.Errorf("got %+v for acks=1 on one broker, want it considered and never applied", got)
	}
}
