package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/testkit/verdict"
)

// outputLines is how much of the program's output the text shows.
const outputLines = 15

// Text writes the report for a terminal. The result is its last line.
func Text(w io.Writer, r *verdict.Report) error {
	var b strings.Builder
	showOutput := false
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "%s  %s\n", Severity(f), human.OneLine(f.Title))
		WriteRows(&b, "      ", Details(f))
		b.WriteByte('\n')
		showOutput = showOutput || (f.Fails && (f.Check == verdict.CheckProgram || f.Check == verdict.CheckStall))
	}
	for _, s := range Doubts(r) {
		fmt.Fprintf(&b, "INCONCLUSIVE  %s\n", human.OneLine(s.Reason))
		WriteRows(&b, "      ", filled(Row{"fix", s.Fix}))
		b.WriteByte('\n')
	}
	if output := strings.TrimSpace(r.Output); showOutput && output != "" {
		b.WriteString("The program's last output:\n")
		lines := strings.Split(output, "\n")
		for _, line := range lines[max(0, len(lines)-outputLines):] {
			fmt.Fprintf(&b, "  | %s\n", human.Escape(strings.TrimSuffix(line, "\r"), "\t"))
		}
		b.WriteByte('\n')
	}
	WriteRows(&b, "", Summary(r))
	fmt.Fprintf(&b, "\n%s\n", human.OneLine(Headline(r)))
	_, err := io.WriteString(w, b.String())
	return err
}

// row is a labelled line of a report.
type Row struct{ Label, Text string }

// WriteRows writes each row on a line of its own.
func WriteRows(b *strings.Builder, indent string, rows []Row) {
	for _, r := range rows {
		fmt.Fprintf(b, "%s%-14s %s\n", indent, r.Label+":", human.OneLine(r.Text))
	}
}

// filled returns the rows that have a text.
func filled(rows ...Row) []Row {
	var kept []Row
	for _, r := range rows {
		if r.Text != "" {
			kept = append(kept, r)
		}
	}
	return kept
}

// Severity names how serious a finding is.
func Severity(f verdict.Finding) string {
	if f.Fails {
		return "FAIL"
	}
	return "WARN"
}

// Details returns the rows that explain a finding.
func Details(f verdict.Finding) []Row {
	return filled(Row{"example", f.Example}, Row{"after fault", FaultText(f.Fault)}, Row{"likely cause", f.Cause}, Row{"fix", f.Fix})
}

// FaultText describes a fault.
func FaultText(f *verdict.Fault) string {
	if f == nil {
		return ""
	}
	return fmt.Sprintf("%s (at %v)", f.Text, f.At)
}

// Doubts returns the distinct reasons why a run is inconclusive.
func Doubts(r *verdict.Report) (all []verdict.Skip) {
	for _, s := range r.Skipped {
		if r.Inconclusive && s.Needed && !slices.ContainsFunc(all, func(o verdict.Skip) bool { return o.Reason == s.Reason }) {
			all = append(all, s)
		}
	}
	return all
}

func claimOf(e verdict.Expectation) string {
	switch {
	case !e.Declared():
		return "no guarantee was declared, so loss was not checked"
	case e.Guarantee == "":
		return "the check command"
	case !e.Pipeline():
		return string(e.Guarantee) + ", by the check command"
	}
	method := map[verdict.Comparison]string{"": e.IDField(), verdict.CompareRecords: "the records of a calm run",
		verdict.CompareLast: "the last values of a calm run"}[e.Compare]
	claim := fmt.Sprintf("%s from %s to %s, by %s", e.Guarantee, e.From, strings.Join(e.Outputs(), " and "), method)
	if e.Check != "" {
		claim += " and the check command"
	}
	if e.Ordered {
		claim += ", in order"
	}
	return claim
}

// Headline states the result of a run.
func Headline(r *verdict.Report) string {
	result, claim := "FAILED", claimOf(r.Expect)
	if r.Passed {
		result = "PASSED"
	} else if r.Inconclusive {
		result = "INCONCLUSIVE"
	}
	if r.Repeat > 0 {
		claim += "; only " + replayed(r)
	}
	if n := len(r.Findings) - r.Failures(); n > 0 {
		return fmt.Sprintf("%s: %s (seed %d, %s)", result, claim, r.Seed, human.Count(n, "warning"))
	}
	return fmt.Sprintf("%s: %s (seed %d)", result, claim, r.Seed)
}

// replayed lists the faults of a replay.
func replayed(r *verdict.Report) string {
	var faults []string
	for _, t := range r.Coverage {
		switch {
		case !t.Required:
		case t.Stalls > 0:
			faults = append(faults, fmt.Sprintf("%s, with no recovery after injection %d", t.Name, t.Times+t.Stalls))
		default:
			faults = append(faults, fmt.Sprintf("%s, reached %s", t.Name, human.Count(t.Times, "time")))
		}
	}
	return list(faults)
}

// Summary returns the rows that describe a run.
func Summary(r *verdict.Report) []Row {
	var topics, clients, phases []string
	for _, t := range r.Topics {
		text := fmt.Sprintf("%d in %s", t.Records, t.Name)
		if t.Aborted > 0 {
			text += fmt.Sprintf(" (and %d aborted)", t.Aborted)
		}
		topics = append(topics, text)
	}
	for _, c := range r.Clients {
		text := fmt.Sprintf("%q", c.ID)
		if c.Software != "" {
			text += fmt.Sprintf(" (%s %s)", c.Software, c.Version)
		}
		clients = append(clients, text)
	}
	for _, p := range r.Phases {
		phases = append(phases, fmt.Sprintf("%v %s", p.Took, p.Name))
	}
	injected := 0
	for _, f := range r.Faults {
		if !f.Missed {
			injected++
		}
	}
	instances, exits := 0, 0
	for _, p := range r.Processes {
		instances = max(instances, p.Instance)
		if p.Tolerated {
			exits++
		}
	}
	faults := fmt.Sprintf("%d injected, %s of the program", injected, human.Count(len(r.Processes)-instances, "restart"))
	if exits > 0 {
		faults += fmt.Sprintf(" (%d after it exited)", exits)
	}
	var reached, missed, fatal, stalled []string
	for _, t := range r.Coverage {
		if t.Exits > 0 {
			fatal = append(fatal, fmt.Sprintf("%s (%d of %d)", t.Name, t.Exits, max(t.Exits, t.Times)))
		}
		switch {
		case t.Stalls > 0:
			stalled = append(stalled, t.Name)
		case t.Reached:
			reached = append(reached, t.Name)
		default:
			missed = append(missed, t.Name)
		}
	}
	return filled(Row{"records", list(topics)}, Row{"clients", list(clients)}, Row{"cycle", strings.Join(r.Cycle, ", ")}, Row{"faults", faults},
		Row{"reached", strings.Join(reached, ", ")}, Row{"exited after", list(fatal)},
		Row{"stalled after", list(stalled)}, Row{"not reached", list(missed)}, Row{"not checked", list(unchecked(r, instances))},
		Row{"longest stall", StallText(r.Stall)}, Row{"time", fmt.Sprintf("%v: %s", r.Took, list(phases))}, Row{"replay", r.Replay})
}

// unchecked lists what the result says nothing about.
func unchecked(r *verdict.Report, instances int) (all []string) {
	if r.Expect.ByID() {
		all = append(all, "values (see --compare)")
	}
	if r.Expect.Declared() && instances == 1 {
		all = append(all, "several instances (see --instances)")
	}
	if r.Expect.Declared() && r.Outage > 0 {
		all = append(all, fmt.Sprintf("errors that last longer than %v (see --outage)", r.Outage))
	}
	for _, t := range r.Topics {
		if r.Expect.Pipeline() && t.Name != r.Expect.From && !r.Expect.IsOutput(t.Name) {
			all = append(all, "loss in "+t.Name+" (see --to)")
		}
	}
	for _, topic := range r.Unjudged {
		all = append(all, "recovery in "+topic+" (its delay is not known)")
	}
	for _, s := range r.Skipped {
		all = append(all, string(s.Check))
	}
	return all
}

// StallText describes a time without progress.
func StallText(s verdict.Stall) string {
	switch {
	case s.Length == 0:
		return ""
	case s.Fault == nil:
		return fmt.Sprintf("%v from %v", s.Length, s.At)
	}
	return strings.TrimSpace(fmt.Sprintf("%v after: %s. %s", s.Length, FaultText(s.Fault), s.Cause))
}

// list joins the first few items.
func list(items []string) string {
	const most = 8
	if len(items) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), len(items)-most)
	}
	return strings.Join(items, ", ")
}
