package verdict

import (
	"strings"
	"unicode"
)

// CommandResult is the result of the user's check command.
type CommandResult struct {
	// Error is empty if it exited with status 0.
	Error string
	// Output is the end of what it printed.
	Output string
}

// maxExample limits the part of a command's output that a finding quotes.
const maxExample = 600

func (h *History) command() []Finding {
	if h.Checked == nil || h.Checked.Error == "" {
		return nil
	}
	output := strings.ReplaceAll(strings.TrimSpace(h.Checked.Output), "\n", " | ")
	f := Finding{Check: CheckCommand, Fails: true, Count: 1, At: h.End, Title: "the check command failed: " + h.Checked.Error,
		Example: output[max(0, len(output)-maxExample):]}
	if output == h.Checked.Error { // the title has a function's short error
		f.Example = ""
	}
	h.traceIDs(&f, output)
	return []Finding{f}
}

// Words splits a text into what may be ids.
func Words(text string) []string {
	return strings.FieldsFunc(text, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) && c != '-' && c != '_' })
}
