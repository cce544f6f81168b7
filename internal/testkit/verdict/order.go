package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/internal/base/human"
)

func (h *History) order(ids map[string]*copies) []Finding {
	t := h.overtakenRetries()
	if ids != nil {
		t = h.overtakenInput(ids)
	}
	return h.disorder(t)
}

func (h *History) disorder(t tally) []Finding {
	if t.count == 0 {
		return nil
	}
	f := h.finding(CheckOrder, h.Expect.Ordered, t)
	f.Title = fmt.Sprintf("%s out of order in %s", human.Count(t.count, "record"), t.example.Topic)
	f.Example = fmt.Sprintf("%s (%s) belongs before %s (offset %d)", h.name(t.example), t.example.place(), h.name(t.other), t.other.Offset)
	refusal := h.carrier(t.example.ID)
	switch {
	case refusal != nil && refusal.refusedWrite() && refusal.At <= t.example.At:
		f.Fault = refusal
		f.Cause = "Its write failed with " + refusal.Error + ", which clients do not retry, and the program sent it again after later records."
		f.Fix = "After a failed write, repeat everything from that record on: seek back to it, or exit without a commit."
	case t.example.Producer >= 0:
		f.Cause = "The producer is idempotent, so its own retries keep the order. The program handed it the records in this order."
	default:
		f.Cause, f.Fix = "The producer is not idempotent, so a retried batch can be appended after a later one.", h.library(t.example.Client).fix(idempotence)
	}
	return []Finding{f}
}

// overtakenInput finds output that follows the output of a later record of the same input partition.
func (h *History) overtakenInput(ids map[string]*copies) (t tally) {
	routes := map[[2]Partition][]*Record{}
	for i := range h.Records {
		r := &h.Records[i]
		if c := ids[r.ID]; c != nil && len(c.in) == 1 && r.Topic == h.Expect.To && r.Visible() {
			route := [2]Partition{c.in[0].Partition, r.Partition}
			routes[route] = append(routes[route], r)
		}
	}
	for _, output := range routes {
		t.addOvertaken(output, func(r *Record) int64 { return ids[r.ID].in[0].Offset })
	}
	return t
}

// addOvertaken counts the records of one partition that no copy of their successor follows. The output is in order if removing
// duplicates can make it so: after a failed write, a correct program repeats everything from that record on.
func (t *tally) addOvertaken(output []*Record, rank func(*Record) int64) {
	sorted := slices.Clone(output)
	slices.SortStableFunc(sorted, func(a, b *Record) int { return cmp.Compare(rank(a), rank(b)) })
	var previous *Record
	for i, r := range sorted {
		switch {
		case previous != nil && rank(previous) == rank(r):
		case previous == nil || r.Offset > previous.Offset:
			previous = r
		case i+1 == len(sorted) || rank(sorted[i+1]) != rank(r):
			t.add(previous, r)
			previous = r
		}
	}
}

// overtakenRetries finds retried records that follow one which the same client sent later.
func (h *History) overtakenRetries() (t tally) {
	type writer struct {
		Partition
		client string
	}
	latest := map[writer]*Record{}
	for i := range h.Records {
		r := &h.Records[i]
		if r.Fed || r.Producer >= 0 {
			continue
		}
		w := writer{r.Partition, r.Client}
		if l := latest[w]; l != nil && r.FirstSent < r.At && r.FirstSent < l.FirstSent {
			t.add(r, l)
		} else {
			latest[w] = r
		}
	}
	return t
}
