package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim/internal/checks"
)

// Report is a failure with the state of the run at that moment.
type Report struct {
	// Check is nil if no check has failed, as when a worker process has exited.
	Check   *checks.Check `json:"check,omitempty"`
	Message string        `json:"message"`
	At      time.Duration `json:"at_ns"`
	State   []Section     `json:"state,omitempty"`
}

// Section is a part of a report. Its most important lines come first, because a screen may omit the last.
type Section struct {
	Title string   `json:"title"`
	Lines []string `json:"lines,omitempty"`
}

const (
	screenColumns = 120
	// screenLines leaves room on a screen of 40 lines for a heading, the command, and the summary of a range of seeds.
	screenLines = 28
	// maxWrapped limits the lines of the screen that one line of the state may take.
	maxWrapped = 4
	indent     = "  "
)

// Text renders sections in full.
func Text(sections []Section) string {
	var lines []string
	for _, s := range sections {
		lines = append(lines, s.Title)
		for _, line := range s.Lines {
			lines = append(lines, indent+line)
		}
	}
	return strings.Join(lines, "\n")
}

// Screen renders the report in at most screenLines lines of screenColumns columns.
func (r *Report) Screen() string {
	var promise []string
	if r.Check != nil {
		promise = fold(fmt.Sprintf("Check %s failed: %s.", r.Check.ID, r.Check.Rule), screenColumns)
	}
	message := Section{Title: "FAILURE"}
	if r.At > 0 {
		message.Title += fmt.Sprintf(" at %.6f s", r.At.Seconds())
	}
	for line := range strings.SplitSeq(strings.TrimSpace(r.Message), "\n") {
		message.Lines = append(message.Lines, fold(line, screenColumns-len(indent))...)
	}
	sections := append([]Section{message}, narrowed(r.State)...)
	return strings.Join(append(promise, Text(shortened(sections, screenLines-len(promise)))), "\n")
}

// narrowed returns sections that fit the width of the screen.
func narrowed(sections []Section) (out []Section) {
	const width = screenColumns - len(indent)
	for _, s := range sections {
		narrow := Section{Title: clip(s.Title, screenColumns)}
		for _, line := range s.Lines {
			parts := fold(line, width)
			if len(parts) > maxWrapped {
				parts = append(parts[:maxWrapped-1], clip(parts[maxWrapped-1]+" ...", width))
			}
			narrow.Lines = append(narrow.Lines, parts...)
		}
		out = append(out, narrow)
	}
	return out
}

// shortened fits sections into a number of lines. It shares the lines evenly, so a long section displaces no other.
func shortened(sections []Section, lines int) []Section {
	shares := make([]int, len(sections))
	left := lines - len(sections)
	for range lines {
		for i, s := range sections {
			if left > 0 && shares[i] < len(s.Lines) {
				shares[i]++
				left--
			}
		}
	}
	out := slices.Clone(sections)
	for i, s := range sections {
		if shares[i] < len(s.Lines) {
			kept := max(0, shares[i]-1)
			omitted := fmt.Sprintf("... %d more lines; --log FILE has them", len(s.Lines)-kept)
			out[i].Lines = append(slices.Clone(s.Lines[:kept]), omitted)
		}
	}
	return out
}

// fold breaks a line at spaces and commas, or within a word that is too long, and indents the continuation lines.
func fold(line string, width int) (lines []string) {
	rest, prefix := []rune(strings.ReplaceAll(line, "\t", indent)), ""
	for len(prefix)+len(rest) > width {
		end := width - len(prefix)
		next := end
		for i := end; i > width/2; i-- {
			if rest[i] == ' ' {
				end, next = i, i+1
				break
			}
			if rest[i-1] == ',' {
				end, next = i, i
				break
			}
		}
		lines = append(lines, prefix+string(rest[:end]))
		rest, prefix = rest[next:], indent
	}
	return append(lines, prefix+string(rest))
}

func clip(line string, width int) string {
	const mark = " ..."
	if runes := []rune(line); len(runes) > width {
		return string(runes[:width-len(mark)]) + mark
	}
	return line
}
