package simcmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"millrace/cmd/millrace/internal/cli"
	"millrace/sim/trial"
)

// exemptionTotal adds up the counters of one exemption over many runs.
type exemptionTotal struct {
	Runs int `json:"runs"` // in which it applied
	trial.ExemptionCount
}

// share returns the fraction of its check's cases that the exemption forgave.
func (e exemptionTotal) share() float64 {
	if e.Considered == 0 {
		return 0
	}
	return float64(e.Applied) / float64(e.Considered)
}

// exemptionTotals holds the totals by the exemption's name.
type exemptionTotals map[string]exemptionTotal

// newExemptionTotals has an entry for every exemption, so that the output also shows those that no run considered.
func newExemptionTotals() exemptionTotals {
	x := make(exemptionTotals)
	for _, name := range trial.Exemptions() {
		x[name] = exemptionTotal{}
	}
	return x
}

func (x exemptionTotals) addRun(counts map[string]trial.ExemptionCount) {
	for name, count := range counts {
		x.add(name, exemptionTotal{Runs: min(1, count.Applied), ExemptionCount: count})
	}
}

func (x exemptionTotals) merge(other exemptionTotals) {
	for name, total := range other {
		x.add(name, total)
	}
}

func (x exemptionTotals) add(name string, more exemptionTotal) {
	total := x[name]
	total.Runs += more.Runs
	total.Applied += more.Applied
	total.Considered += more.Considered
	x[name] = total
}

// print writes a row for every exemption, also for one that never applied. Those that forgive the most come first.
func (x exemptionTotals) print(out io.Writer, runs int) {
	names := trial.Exemptions()
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(x[b].share(), x[a].share()), cmp.Compare(x[b].Runs, x[a].Runs))
	})
	t := cli.NewNumberTable(out, "runs", "times", "of cases", "  exemptions applied")
	for _, name := range names {
		total, share := x[name], "-"
		if total.Considered > 0 {
			share = fmt.Sprintf("%.1f%%", 100*total.share())
		}
		t.Row(fmt.Sprintf("%.1f%%", 100*float64(total.Runs)/float64(max(1, runs))), total.Applied, share, "  "+name)
	}
	t.Flush()
	fmt.Fprintln(out)
}
