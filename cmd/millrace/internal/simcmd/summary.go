package simcmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/cmd/millrace/internal/cli"
	"millrace/sim/trial"
)

// frequency counts something over many runs.
type frequency struct {
	Runs  int `json:"runs"`
	Times int `json:"times"`
}

// summary adds up results.
type summary struct {
	Runs     int                  `json:"runs"`
	Crashes  int                  `json:"crashes"`
	Acked    int                  `json:"acked"`    // records
	Answered int                  `json:"answered"` // operations
	Nodes    map[int]int          `json:"nodes"`
	Virtual  time.Duration        `json:"virtual_ns"`
	CPU      time.Duration        `json:"cpu_ns"`
	Fired    map[string]frequency `json:"fired"`
	Reached  map[string]frequency `json:"reached"`
	Features map[string]int       `json:"features"` // runs that exercised each feature
	Met      map[string]int       `json:"met"`      // runs that exercised each pair of features

	Exemptions exemptionTotals `json:"exemptions"`
}

func newSummary() *summary {
	return &summary{
		Nodes: make(map[int]int), Fired: make(map[string]frequency), Reached: make(map[string]frequency),
		Features: make(map[string]int), Met: make(map[string]int), Exemptions: newExemptionTotals(),
	}
}

func (x *summary) add(r simReport) {
	x.Runs++
	x.Nodes[r.Nodes]++
	x.Acked += r.Acked
	x.Answered += r.Answered
	x.Crashes += r.Crashes
	x.Virtual += r.Virtual
	x.CPU += r.CPU
	addCounts(x.Fired, r.Fired)
	addCounts(x.Reached, r.Reached)
	x.Exemptions.addRun(r.Exemptions)
	for _, name := range r.Features {
		x.Features[name]++
	}
	for _, pair := range trial.Pairs(r.Features) {
		x.Met[pair]++
	}
}

// merge adds the summary of other runs.
func (x *summary) merge(o *summary) {
	x.Runs += o.Runs
	x.Crashes += o.Crashes
	x.Acked += o.Acked
	x.Answered += o.Answered
	x.Virtual += o.Virtual
	x.CPU += o.CPU
	addRuns(x.Nodes, o.Nodes)
	addRuns(x.Features, o.Features)
	addRuns(x.Met, o.Met)
	addFrequencies(x.Fired, o.Fired)
	addFrequencies(x.Reached, o.Reached)
	x.Exemptions.merge(o.Exemptions)
}

func addRuns[K comparable](into, what map[K]int) {
	for key, runs := range what {
		into[key] += runs
	}
}

func addFrequencies(into, what map[string]frequency) {
	for kind, f := range what {
		into[kind] = frequency{into[kind].Runs + f.Runs, into[kind].Times + f.Times}
	}
}

func addCounts(into map[string]frequency, what map[string]int) {
	for _, kind := range slices.Sorted(maps.Keys(what)) {
		if n := what[kind]; n > 0 {
			t := into[kind]
			into[kind] = frequency{t.Runs + 1, t.Times + n}
		}
	}
}

// times returns the total counts.
func times(of map[string]frequency) map[string]int {
	counts := make(map[string]int)
	for kind, t := range of {
		counts[kind] = t.Times
	}
	return counts
}

// enoughRuns is the number of runs from which every kind of fault is expected to fire.
const enoughRuns = 500

// unfired lists the kinds of fault that never fired.
func (x *summary) unfired() []string {
	var missing []string
	for _, kind := range trial.Kinds() {
		if x.Fired[kind].Runs == 0 {
			missing = append(missing, kind)
		}
	}
	return missing
}

// unmet lists the pairs of features that can meet, but that no run exercised together.
func (x *summary) unmet() []string {
	return slices.DeleteFunc(trial.Pairs(trial.Features()), func(pair string) bool { return x.Met[pair] > 0 })
}

const countersHelp = "also print the counts of faults, states, exemptions and features, " +
	"and the pairs of features that never met"

// printCounters writes the output of --counters.
func (x *summary) printCounters(out io.Writer) {
	runs := float64(max(1, x.Runs))
	table := func(title string, of map[string]frequency) {
		t := cli.NewNumberTable(out, "runs", "times", "  "+title)
		kinds := slices.SortedFunc(maps.Keys(of), func(a, b string) int {
			return cmp.Or(cmp.Compare(of[b].Runs, of[a].Runs), cmp.Compare(a, b))
		})
		for _, kind := range kinds {
			t.Row(fmt.Sprintf("%.1f%%", 100*float64(of[kind].Runs)/runs), of[kind].Times, "  "+kind)
		}
		t.Flush()
		fmt.Fprintln(out)
	}
	table("faults fired", x.Fired)
	table("states reached", x.Reached)
	x.Exemptions.print(out, x.Runs)
	t := cli.NewNumberTable(out, "runs", "  features exercised")
	for _, name := range trial.Features() {
		t.Row(fmt.Sprintf("%.1f%%", 100*float64(x.Features[name])/runs), "  "+name)
	}
	t.Flush()
	fmt.Fprintln(out)
	for _, pair := range x.unmet() {
		fmt.Fprintf(out, "never met: %s\n", pair)
	}
}

// print writes a few lines on what the runs covered, and their speed.
func (x *summary) print(out io.Writer, took time.Duration, beyond bool) {
	runs, pairs := float64(max(1, x.Runs)), len(trial.Pairs(trial.Features()))
	fmt.Fprintf(out, "%d of %d pairs of features and faults met\n", pairs-len(x.unmet()), pairs)
	missing := x.unfired()
	if x.Runs < enoughRuns || beyond {
		fmt.Fprintf(out, "%d of %d kinds of fault fired\n", len(trial.Kinds())-len(missing), len(trial.Kinds()))
	} else if len(missing) > 0 {
		fmt.Fprintf(out, "never fired: %s\n", strings.Join(missing, ", "))
	} else {
		fmt.Fprintf(out, "every kind of fault fired (%d kinds)\n", len(trial.Kinds()))
	}
	sizes := fmt.Sprintf("%d of one node, %d of three, %d of five, %d of four, six or seven",
		x.Nodes[1], x.Nodes[3], x.Nodes[5], x.Nodes[4]+x.Nodes[6]+x.Nodes[7])
	for nodes, count := range x.Nodes {
		if count == x.Runs && (nodes == 4 || nodes > 5) {
			sizes = fmt.Sprintf("%d nodes each", nodes)
		}
	}
	fmt.Fprintf(out, "%d runs (%s), %d records acknowledged, %d crashes\n", x.Runs, sizes, x.Acked, x.Crashes)
	simulated := max(1e-9, x.Virtual.Seconds())
	fmt.Fprintf(out, "%v simulated in %v and %v of CPU: %.0f times real time per core, %.0f ms of a core a run\n", x.Virtual.Round(time.Second),
		took.Round(time.Millisecond), x.CPU.Round(time.Millisecond), x.Virtual.Seconds()/max(1e-9, x.CPU.Seconds()), x.CPU.Seconds()*1000/runs)
	fmt.Fprintf(out, "a simulated second had %.1f acknowledged records and %.1f acknowledged operations\n", float64(x.Acked)/simulated,
		float64(x.Answered)/simulated)
}
