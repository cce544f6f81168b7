package verdict

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
)

// Target is a fault that applies to the program.
type Target struct {
	Name string `json:"name"`
	// Required is true if a guarantee cannot pass without it, and Reached if it hit the program while that had work, and the
	// program worked again afterwards. In a replay that must have happened Report.Repeat times.
	Required bool `json:"required"`
	Reached  bool `json:"reached"`
	// Times is how often it was reached, Exits how often the program exited after it, and Errors the codes that it had.
	Times  int      `json:"times"`
	Exits  int      `json:"exits,omitempty"`
	Errors []string `json:"errors,omitempty"`
	// Stalls is how often it hit the program, and that did not recover. Times does not include these.
	Stalls int `json:"stalls,omitempty"`
	// Advice says how to reach it.
	Advice string `json:"advice,omitempty"`
}

// Skip is a check that neither failed nor had the evidence to pass.
type Skip struct {
	Check Check `json:"check"`
	// Needed is true if the run cannot pass without the check.
	Needed bool   `json:"needed"`
	Reason string `json:"reason"`
	Fix    string `json:"fix,omitempty"`
}

// skipped returns at most one entry for each check of a report. doubts are those that the checks have raised themselves.
func (h *History) skipped(r *Report, doubts []Skip) []Skip {
	e := h.Expect
	once := e.Pipeline() && e.Guarantee == ExactlyOnce
	wrote := slices.ContainsFunc(h.Records, func(r Record) bool { return !r.Fed })
	transacted := len(h.Inits) > 0
	claimed := map[Check]bool{CheckLoss: e.Declared(), CheckValues: e.Declared(), CheckCommand: true, CheckDuplicates: once, CheckOrder: e.Ordered,
		CheckSideEffects: once && transacted, CheckStall: !h.Calm && (h.Repeat > 0 || h.Starved || h.Halted || h.faultBefore(h.End) == nil)}
	reason, fix := h.missingEvidence()
	all := []Skip{}
	for _, c := range r.Checks {
		doubt := slices.IndexFunc(doubts, func(s Skip) bool { return s.Check == c })
		switch {
		case slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Check == c && f.Fails }):
		case doubt >= 0:
			all = append(all, doubts[doubt])
		case claimed[c] && reason != "":
			all = append(all, Skip{c, true, reason, fix})
		case c == CheckStall && len(h.Unread) > 0 && !h.Calm:
			all = append(all, Skip{c, true, "the program subscribes to " + strings.Join(h.Unread, ", ") + ", but never reached the records that waited there", delayAdvice})
		case c == CheckCommand && h.Checked == nil:
			all = append(all, Skip{c, true, "the check command did not run", "See the other findings."})
		case (c == CheckDuplicates || c == CheckOrder) && !wrote:
			all = append(all, Skip{Check: c, Reason: "the program wrote no records"})
		case (c == CheckSideEffects || c == CheckTransactions) && !transacted:
			all = append(all, Skip{Check: c, Reason: "the program used no transactions"})
		case c == CheckRebalances && len(h.Rebalances) == 0:
			all = append(all, Skip{Check: c, Reason: "the program joined no group"})
		case c != CheckProgram && (h.Starved || h.faultBefore(h.End) == nil):
			all = append(all, Skip{Check: c, Reason: reason})
		}
	}
	return all
}

// missingEvidence says why the faults were not enough for a guarantee. The reason is empty if they were.
func (h *History) missingEvidence() (reason, fix string) {
	var missed []string
	for _, t := range h.Coverage {
		if t.Required && !t.Reached {
			name := t.Name
			if h.Repeat > 0 {
				name += fmt.Sprintf(" (reached %d of %d times)", t.Times, h.Repeat)
			}
			missed, fix = append(missed, name), t.Advice
		}
	}
	switch {
	case h.Calm:
		return "no faults were injected", "Leave out --calm."
	case h.Starved:
		return "the program ran out of work before all faults were injected", "Give --input more records. A program without input must keep writing."
	case h.Halted:
		return "the program stopped writing, or committing a partition, so the faults ended early", "See its output. If it is only slow, raise --patience."
	case len(h.Stalled) > 0:
		return "the program stopped reading a partition, so the faults ended early", "See the other findings."
	case len(missed) > 0:
		return fmt.Sprintf("%s did not reach the program: %s", human.Count(len(missed), "required fault"), strings.Join(missed, ", ")), fix
	case h.faultBefore(h.End) == nil:
		return "no fault reached the program", "Select faults that apply to it."
	case h.Habits.NeverCommits && h.Expect.Check == "" && h.Expect.Guarantee == AtLeastOnce && h.duplicated():
		return "the program repeats its work and never committed an offset, so no commit was tested", commitAdvice
	}
	return "", ""
}

// duplicated reports whether most of the program's records are copies, as when each restart begins at the first offset.
func (h *History) duplicated() bool {
	var ids map[string]*copies
	if h.Expect.ByID() {
		ids = h.match()
	}
	again := 0
	h.repeats(ids, func(_, _ *Record) { again++ })
	return 2*again > len(h.Records)
}

const distinctAdvice = "Give each record a unique id that its output carries, and name it with --id value:FIELD or --id header:NAME."

// repeatedIDs reports input records with one id. A duplicate of one can hide the loss of another, and their order
// cannot be seen. A few equal records are harmless, as are those that a program's own retries have repeated.
func (h *History) repeatedIDs(ids map[string]*copies) (doubts []Skip) {
	doubt := func(records string) []Skip {
		reason := records + " have the same " + h.Expect.IDField() + ", so their output cannot be told apart"
		return []Skip{
			{CheckLoss, true, reason, distinctAdvice}, {CheckOrder, h.Expect.Ordered, reason, distinctAdvice},
		}
	}
	fed, distinct := 0, 0
	for _, c := range ids {
		if slices.ContainsFunc(c.in, func(r *Record) bool { return r.Hash != c.in[0].Hash }) {
			return doubt("different input records")
		}
		if len(c.in) > 0 && c.in[0].Fed {
			fed, distinct = fed+len(c.in), distinct+1
		}
	}
	const few = 10
	if fed-distinct > few && manyRepeat(distinct, fed) {
		return doubt("many input records")
	}
	return nil
}

// manyRepeat reports whether more than a tenth of some records equal an earlier one.
func manyRepeat(distinct, all int) bool { return 10*distinct < 9*all }

// suspects names the fault of the first failure that has one, and then the others that may have caused it. If no failure has a
// fault, it names all that were injected.
func (h *History) suspects(findings []Finding) (names []string) {
	wrote := slices.ContainsFunc(h.Records, func(r Record) bool { return !r.Fed })
	if h.Expect.To != "" && !wrote { // the faults begin only after the wait for the first output
		return nil
	}
	for _, f := range findings {
		if !f.Fails || f.Fault == nil {
			continue
		}
		names = []string{f.Fault.Name}
		for _, o := range slices.Backward(h.Faults) {
			if f.since > 0 && o.End >= f.since && o.At <= f.At && !o.Missed && !slices.Contains(names, o.Name) {
				names = append(names, o.Name)
			}
		}
		// Output that follows its commit, as that of an outbox does, can be lost in the next fault.
		next := slices.IndexFunc(h.Faults, func(o Fault) bool { return o.At > f.Fault.At && !o.Missed })
		if next >= 0 && h.Faults[next].Refuses && !f.Fault.Refuses && h.Faults[next].At-f.At < second && (f.Check == CheckLoss || f.Check == CheckCommand) {
			names = slices.Compact(append(names, h.Faults[next].Name))
		}
		return names
	}
	// Other failures without a fault show in a calm run.
	if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Fails && f.At == h.End && !f.calm }) {
		return nil
	}
	for _, f := range h.Faults {
		if !f.Missed && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}
