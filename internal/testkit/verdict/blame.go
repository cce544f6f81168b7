package verdict

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// carrier returns the last fault that hit a write with an id, or nil.
func (h *History) carrier(id string) *Fault {
	for i := len(h.Faults) - 1; i >= 0 && id != ""; i-- {
		if f := &h.Faults[i]; f.Carried[id] && !f.Missed {
			return f
		}
	}
	return nil
}

// blame gives a finding the fault in which the result of an input record went wrong.
func (h *History) blame(f *Finding, in *Record) {
	f.since, f.At = in.At, h.lostAt(in)
	f.Fault = h.faultBefore(f.At)
	// An earlier fault that hit its write is the cause only if no restart has made the program read the record again.
	c := h.carrier(in.ID)
	if c != nil && c.End >= in.At && (c.End >= f.At || h.processAt(c.At) == h.processAt(f.At)) {
		f.Fault, f.since, f.At = c, 0, max(c.At, min(f.At, c.End))
	}
}

// inputNamedIn returns the first input record whose unique id is a word of the text or a part of one, such as "invoice-record-7".
// It returns nil if there is none. A number is more likely a count.
func (h *History) inputNamedIn(text string) *Record {
	input := map[string][]*Record{}
	for i := range h.Records {
		if r := &h.Records[i]; r.Topic == h.Expect.From {
			for _, id := range idsOf(r) {
				input[id] = append(input[id], r)
			}
		}
	}
	for _, word := range Words(text) {
		for _, id := range spans(word) {
			if len(input[id]) != 1 || !strings.ContainsFunc(id, unicode.IsLetter) {
				continue
			}
			if r := input[id][0]; r.ID == id || strings.ContainsFunc(id, unicode.IsDigit) {
				return r
			}
		}
	}
	return nil
}

// idsOf returns what may identify a record, without repetitions.
func idsOf(r *Record) []string {
	ids := slices.Concat([]string{r.ID}, Words(string(r.Key)), Words(string(r.Value)))
	slices.Sort(ids)
	return slices.Compact(ids)
}

// spans returns a word, and its beginnings and ends at each dash or underscore.
func spans(word string) []string {
	all := []string{word}
	for i, c := range word {
		if c == '-' || c == '_' {
			all = append(all, word[i+1:], word[:i])
		}
	}
	return all
}

// traceIDs gives the finding of a check command the fault that the ids in its output point to, if any.
func (h *History) traceIDs(f *Finding, text string) {
	output := map[string][]*Record{}
	for i := range h.Records {
		if r := &h.Records[i]; r.Visible() && h.Expect.IsOutput(r.Topic) {
			for _, id := range idsOf(r) {
				output[id] = append(output[id], r)
			}
		}
	}
	words := slices.DeleteFunc(Words(text), func(word string) bool { return !strings.ContainsFunc(word, unicode.IsDigit) })
	for _, word := range words {
		if c := h.carrier(word); c != nil && len(output[word]) == 0 {
			f.At, f.Fault = c.At, c
			f.Cause = fmt.Sprintf("This fault hit a write with %q, and no committed record has that id.", word)
			if c.refusedWrite() {
				f.Fix = h.failedWriteFix()
			}
			return
		}
	}
	if in := h.inputNamedIn(text); in != nil {
		h.blame(f, in)
		f.Cause = fmt.Sprintf("The check names %s (%s), which was written at %v.", h.name(in), in.place(), in.At)
		h.explainCommitBeforeKill(f, in)
		return
	}
	for _, word := range words {
		copies := output[word]
		if len(copies) == 2 && copies[0].Hash == copies[1].Hash && strings.ContainsFunc(word, unicode.IsLetter) {
			f.since, f.At = min(copies[0].At, copies[1].At), max(copies[0].At, copies[1].At)
			f.Fault, f.Cause = h.faultBefore(f.At), fmt.Sprintf("The record with %q was written at %v and again at %v.", word, f.since, f.At)
			return
		}
		if len(copies) == 0 && h.traceGap(f, word, output) {
			return
		}
	}
}

// maxGap limits the search for the neighbors of a serial number.
const maxGap = 1000

// traceGap dates a missing id that ends with a serial number by the nearest ones that were written, and reports whether it could.
func (h *History) traceGap(f *Finding, id string, output map[string][]*Record) bool {
	prefix := strings.TrimRightFunc(id, unicode.IsDigit)
	n, err := strconv.Atoi(id[len(prefix):])
	if err != nil {
		return false
	}
	nearest := func(direction int) *Record {
		for d := 1; d <= maxGap; d++ {
			if copies := output[fmt.Sprintf("%s%0*d", prefix, len(id)-len(prefix), n+d*direction)]; len(copies) > 0 {
				return copies[0]
			}
			if copies := output[prefix+strconv.Itoa(n+d*direction)]; len(copies) > 0 {
				return copies[0]
			}
		}
		return nil
	}
	before, after := nearest(-1), nearest(1)
	if before == nil || after == nil {
		return false
	}
	from, to := min(before.At, after.At), max(before.At, after.At)
	fault := h.faultBefore(to)
	if fault == nil {
		return false
	}
	f.since, f.At, f.Fault = from, to, fault
	f.Cause = fmt.Sprintf("No committed record has %q. The ids before and after it were written at %v and %v.", id, from, to)
	return true
}
