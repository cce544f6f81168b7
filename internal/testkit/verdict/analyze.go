package verdict

import (
	"cmp"
	"slices"
)

// Check is a property that is checked. Its name is stable, for scripts.
type Check string

// The checks.
const (
	CheckProgram      Check = "program"
	CheckLoss         Check = "lost-records"
	CheckDuplicates   Check = "duplicates"
	CheckValues       Check = "values"
	CheckCommand      Check = "check-command"
	CheckOrder        Check = "order"
	CheckSideEffects  Check = "aborted-side-effects"
	CheckTransactions Check = "open-transactions"
	CheckRebalances   Check = "rebalance-storm"
	CheckStall        Check = "stall"
)

// Finding is a problem, with one example.
type Finding struct {
	Check Check `json:"check"`
	// Fails is false for a warning.
	Fails   bool   `json:"fails"`
	Title   string `json:"title"`
	Count   int    `json:"count"`
	At      Time   `json:"at"`
	Example string `json:"example,omitempty"`
	Fault   *Fault `json:"fault,omitempty"`
	Cause   string `json:"cause,omitempty"`
	Fix     string `json:"fix,omitempty"`
	// since, if not 0, is when the problem may have begun. Any fault from then until At may be its cause.
	since Time
	// calm is true if the problem needs no fault.
	calm bool
}

// Stall is a time without progress.
type Stall struct {
	At     Time   `json:"at"`
	Length Time   `json:"length"`
	Fault  *Fault `json:"fault,omitempty"`
	Cause  string `json:"cause,omitempty"`
	Fix    string `json:"fix,omitempty"`
}

// Topic counts the records of a topic.
type Topic struct {
	Name string `json:"name"`
	// Records are those that a read_committed consumer gets.
	Records int `json:"records"`
	Aborted int `json:"aborted"`
}

// Report is the result of a run.
type Report struct {
	Passed bool `json:"passed"`
	// Inconclusive is true if nothing failed, but evidence is missing. Passed is then false.
	Inconclusive bool     `json:"inconclusive"`
	Skipped      []Skip   `json:"skipped"`
	Cycle        []string `json:"cycle"`
	Coverage     []Target `json:"coverage"`
	// Repeat, if not 0, is how often each required fault had to be reached. Such a run is a replay, and says nothing of other faults.
	Repeat int `json:"repeat,omitempty"`
	// Unjudged are the topics in which recovery was not judged, because the program delays their records for an unknown time.
	Unjudged []string `json:"unjudged_topics,omitempty"`
	// Outage is how long the longest faults last. The result says nothing of longer ones.
	Outage Time `json:"outage,omitempty"`
	// Suspects names the faults that a replay of the failure needs. Replay is that command line, which the caller adds.
	Suspects []string    `json:"suspects,omitempty"`
	Replay   string      `json:"replay,omitempty"`
	Expect   Expectation `json:"expect"`
	// Checks are those that applied. Findings has failures before warnings.
	Checks    []Check   `json:"checks"`
	Findings  []Finding `json:"findings"`
	Stall     Stall     `json:"longest_stall"`
	Topics    []Topic   `json:"topics"`
	Clients   []Client  `json:"clients"`
	Faults    []Fault   `json:"faults"`
	Processes []Process `json:"processes"`
	Took      Time      `json:"took"`

	// The harness adds these.
	Seed    uint64   `json:"seed"`
	Command []string `json:"command"`
	Phases  []Phase  `json:"phases"`
	Output  string   `json:"output"` // the end of the program's standard output and error

	// Activity has the events for a timeline.
	Activity Activity `json:"-"`
}

// Activity lists when things happened.
type Activity struct{ Input, Progress, Commits, Rebalances []Time }

// Failures counts the findings that fail the run.
func (r *Report) Failures() int {
	n := 0
	for _, f := range r.Findings {
		if f.Fails {
			n++
		}
	}
	return n
}

// Analyze judges a history.
func Analyze(h *History) *Report {
	r := &Report{Expect: h.Expect, Took: h.End, Stall: h.longestStall(), Topics: h.topics(), Findings: []Finding{},
		Clients: append([]Client{}, h.Clients...), Faults: append([]Fault{}, h.Faults...), Processes: h.Processes,
		Skipped: []Skip{}, Cycle: append([]string{}, h.Cycle...), Coverage: append([]Target{}, h.Coverage...),
		Checks: []Check{CheckProgram}, Activity: h.activity(), Repeat: h.Repeat, Unjudged: h.Unjudged}
	if !h.Calm {
		r.Outage = h.Outage
	}
	r.Findings = append(r.Findings, h.program()...)
	// Without any work, or with a part of the records only, the other checks would mislead.
	if len(h.Progress) > 0 && !h.Overflow {
		ids := h.match()
		var doubts []Skip
		switch {
		case h.Expect.ByID():
			r.Checks = append(r.Checks, CheckLoss)
			lost, delayed := h.lost(ids)
			r.Findings, doubts = append(r.Findings, lost...), append(h.repeatedIDs(ids), delayed...)
		case h.Expect.Compare != "":
			c := h.compare(ids)
			r.Checks = append(r.Checks, CheckLoss, CheckValues)
			r.Findings, doubts = append(r.Findings, c.findings...), c.doubts
		}
		if h.Expect.Check != "" {
			r.Checks = append(r.Checks, CheckCommand)
		}
		r.Checks = append(r.Checks, CheckDuplicates, CheckOrder, CheckSideEffects, CheckTransactions, CheckRebalances, CheckStall)
		// A stall comes first, because it explains the records that were never processed.
		stopped, paused := h.stalledPartitions(), h.stalls(r.Stall)
		if h.Stuck {
			stopped, paused = append(stopped, paused...), nil
		}
		r.Findings = slices.Concat(stopped, r.Findings, h.command(), h.duplicates(ids), h.order(ids), h.sideEffects(), h.abortedInput(ids),
			h.openTransactions(), h.openOffsets(), h.abandonedTransactions(), h.storms(), paused, h.habits())
		for _, f := range r.Findings {
			if !slices.Contains(r.Checks, f.Check) {
				r.Checks = append(r.Checks, f.Check)
			}
		}
		r.Skipped = h.skipped(r, doubts)
	}
	slices.SortStableFunc(r.Findings, func(a, b Finding) int { return cmp.Compare(rank(a), rank(b)) })
	r.Findings = append([]Finding{}, r.Findings...) // not null in JSON
	r.Inconclusive = r.Failures() == 0 && slices.ContainsFunc(r.Skipped, func(s Skip) bool { return s.Needed })
	r.Passed, r.Suspects = r.Failures() == 0 && !r.Inconclusive, h.suspects(r.Findings)
	return r
}

func rank(f Finding) int {
	if f.Fails {
		return 0
	}
	return 1
}

func (h *History) topics() []Topic {
	topics, index := []Topic{}, map[string]int{}
	for i := range h.Records {
		r := &h.Records[i]
		n, ok := index[r.Topic]
		if !ok {
			n, index[r.Topic] = len(topics), len(topics)
			topics = append(topics, Topic{Name: r.Topic})
		}
		if r.Visible() {
			topics[n].Records++
		} else if r.State == Aborted {
			topics[n].Aborted++
		}
	}
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	return topics
}

func (h *History) activity() Activity {
	a := Activity{Progress: h.Progress, Commits: h.Commits}
	for i := range h.Records {
		if r := &h.Records[i]; r.Topic == h.Expect.From {
			a.Input = append(a.Input, r.At)
		}
	}
	for _, r := range h.Rebalances {
		a.Rebalances = append(a.Rebalances, r.At)
	}
	return a
}

// tally counts the records that have one problem, and keeps the earliest as the example.
type tally struct {
	count int
	// other is the record that the example is compared with.
	example, other *Record
}

func (t *tally) add(example, other *Record) {
	t.count++
	if t.example == nil || example.At < t.example.At {
		t.example, t.other = example, other
	}
}

// finding starts the finding of a tally that is not empty.
func (h *History) finding(check Check, fails bool, t tally) Finding {
	return Finding{Check: check, Fails: fails, Count: t.count, At: t.example.At, Fault: h.faultBefore(t.example.At)}
}
