package verdict

import (
	"fmt"

	"millrace/internal/human"
)

func (h *History) order(ids map[string]*copies) []Finding {
	t := h.overtakenRetries()
	if ids != nil {
		t = h.overtakenInput(ids)
	}
	if t.count == 0 {
		return nil
	}
	f := h.finding(CheckOrder, h.Expect.Ordered, t)
	f.Title = fmt.Sprintf("%s out of order in %s", human.Count(t.count, "record"), t.example.Topic)
	f.Example = fmt.Sprintf("%s (%s) belongs before %s (offset %d)", h.name(t.example), t.example.place(), h.name(t.other), t.other.Offset)
	f.Cause = "The program processes the records of a partition concurrently, or sends a failed record again after later ones."
	if t.example.Producer < 0 {
		f.Cause, f.Fix = "The producer is not idempotent, so a retried batch can be appended after a later one.", h.library(t.example.Client).fix(idempotence)
	}
	return []Finding{f}
}

// overtakenInput finds output that follows the output of a later record of the same input partition. Only an id's first output
// counts, because processing a range again is a duplicate.
func (h *History) overtakenInput(ids map[string]*copies) (t tally) {
	latest := map[[2]Partition]*copies{}
	for i := range h.Records {
		r := &h.Records[i]
		c := ids[r.ID]
		if c == nil || len(c.in) != 1 || len(c.out) == 0 || c.out[0] != r {
			continue
		}
		route := [2]Partition{c.in[0].Partition, r.Partition}
		if l := latest[route]; l != nil && l.in[0].Offset > c.in[0].Offset {
			t.add(r, l.out[0])
		} else {
			latest[route] = c
		}
	}
	return t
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
