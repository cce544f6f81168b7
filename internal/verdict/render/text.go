package render

import (
	"fmt"
	"io"
	"strings"

	"millrace/internal/human"
	"millrace/internal/verdict"
)

// outputLines is how much of the program's output the text shows.
const outputLines = 15

// Text writes the report for a terminal. The result is its last line.
func Text(w io.Writer, r *verdict.Report) error {
	var b strings.Builder
	showOutput := false
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "%s  %s\n", severity(f), human.OneLine(f.Title))
		writeRows(&b, "      ", details(f))
		b.WriteByte('\n')
		showOutput = showOutput || f.Fails && (f.Check == verdict.CheckProgram || f.Check == verdict.CheckStall)
	}
	if output := strings.TrimSpace(r.Output); showOutput && output != "" {
		b.WriteString("The program's last output:\n")
		lines := strings.Split(output, "\n")
		for _, line := range lines[max(0, len(lines)-outputLines):] {
			fmt.Fprintf(&b, "  | %s\n", human.Escape(strings.TrimSuffix(line, "\r"), "\t"))
		}
		b.WriteByte('\n')
	}
	writeRows(&b, "", summary(r))
	fmt.Fprintf(&b, "\n%s\n", human.OneLine(headline(r)))
	_, err := io.WriteString(w, b.String())
	return err
}

// row is a labelled line of a report.
type row struct{ Label, Text string }

func writeRows(b *strings.Builder, indent string, rows []row) {
	for _, r := range rows {
		fmt.Fprintf(b, "%s%-14s %s\n", indent, r.Label+":", human.OneLine(r.Text))
	}
}

// filled returns the rows that have a text.
func filled(rows ...row) []row {
	var kept []row
	for _, r := range rows {
		if r.Text != "" {
			kept = append(kept, r)
		}
	}
	return kept
}

func severity(f verdict.Finding) string {
	if f.Fails {
		return "FAIL"
	}
	return "WARN"
}

func details(f verdict.Finding) []row {
	return filled(row{"example", f.Example}, row{"after fault", faultText(f.Fault)}, row{"likely cause", f.Cause}, row{"fix", f.Fix})
}

func faultText(f *verdict.Fault) string {
	if f == nil {
		return ""
	}
	return fmt.Sprintf("%s (at %v)", f.Text, f.At)
}

func headline(r *verdict.Report) string {
	e := r.Expect
	claim := fmt.Sprintf("%s from %s to %s, by %s", e.Guarantee, e.From, e.To, e.IDField())
	if e.Ordered {
		claim += ", in order"
	}
	if e.Guarantee == "" {
		claim = "no guarantee was declared, so loss was not checked"
	}
	result := "PASSED"
	if !r.Passed {
		result = "FAILED"
	}
	if n := len(r.Findings) - r.Failures(); n > 0 {
		return fmt.Sprintf("%s: %s (seed %d, %s)", result, claim, r.Seed, human.Count(n, "warning"))
	}
	return fmt.Sprintf("%s: %s (seed %d)", result, claim, r.Seed)
}

func summary(r *verdict.Report) []row {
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
	faults := fmt.Sprintf("%d injected, %s of the program", injected, human.Count(max(0, len(r.Processes)-1), "restart"))
	if missed := len(r.Faults) - injected; missed > 0 {
		faults += fmt.Sprintf(", %d skipped", missed)
	}
	return filled(row{"records", list(topics)}, row{"clients", list(clients)}, row{"faults", faults},
		row{"longest stall", stallText(r.Stall)}, row{"time", fmt.Sprintf("%v: %s", r.Took, list(phases))})
}

func stallText(s verdict.Stall) string {
	switch {
	case s.Length == 0:
		return ""
	case s.Fault == nil:
		return fmt.Sprintf("%v from %v", s.Length, s.At)
	}
	return strings.TrimSpace(fmt.Sprintf("%v after: %s. %s", s.Length, faultText(s.Fault), s.Cause))
}

// list joins the first few items.
func list(items []string) string {
	const most = 8
	if len(items) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), len(items)-most)
	}
	return strings.Join(items, ", ")
}
