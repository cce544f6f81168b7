package verdict

import (
	"fmt"

	"millrace/internal/base/human"
)

// content identifies equal records of a topic.
type content struct {
	topic string
	hash  uint64
}

// repeats calls do for each record that the program wrote again, with the previous copy. Declared output is compared by id if
// ids is not nil, and everything else by content.
func (h *History) repeats(ids map[string]*copies, do func(again, before *Record)) {
	last, seen := map[content]*Record{}, map[string]int{}
	for i := range h.Records {
		r := &h.Records[i]
		if !r.Visible() || r.Fed {
			continue
		}
		if c := ids[r.ID]; c != nil && r.Topic == h.Expect.To {
			n := seen[r.ID]
			seen[r.ID]++
			if n >= max(1, len(c.in)) {
				do(r, c.out[n-1])
			}
			continue
		}
		key := content{r.Topic, r.Hash}
		if before := last[key]; before != nil {
			do(r, before)
		}
		last[key] = r
	}
}

func (h *History) duplicates(ids map[string]*copies) []Finding {
	type group struct {
		topic string
		cause int
	}
	var order []group
	tallies := map[group]*tally{}
	if !h.Expect.ByID() {
		ids = nil
	}
	h.repeats(ids, func(again, before *Record) {
		compared := h.Expect.Compare != "" && h.Expect.IsOutput(again.Topic)
		if compared || h.streamsInternal(again.Topic) {
			return
		}
		g := group{again.Topic, h.duplicateCause(again, before)}
		if tallies[g] == nil {
			tallies[g], order = &tally{}, append(order, g)
		}
		tallies[g].add(again, before)
	})
	var all []Finding
	for _, g := range order {
		all = append(all, h.duplicate(*tallies[g], ids != nil && g.topic == h.Expect.To))
	}
	return all
}

// duplicate describes repeated records. declared says that the guarantee covers their topic.
func (h *History) duplicate(t tally, declared bool) Finding {
	f := h.finding(CheckDuplicates, declared && h.Expect.Guarantee == ExactlyOnce, t)
	f.Title = fmt.Sprintf("%s written twice to %s", human.Count(t.count, "record"), t.example.Topic)
	f.Example = fmt.Sprintf("%s is at %s and again at %s", h.name(t.example), t.other.place(), t.example.place())
	lib := h.library(t.example.Client)
	switch h.duplicateCause(t.example, t.other) {
	case retried:
		f.Title += " by retries"
		f.Cause, f.Fix = "The producer is not idempotent: it got no response to a write that had succeeded, and sent it again.", lib.fix(idempotence)
	case reprocessed:
		f.Cause = "The program did the same work again after a restart, a rebalance or an error, and no transaction undid the first attempt."
		f.Fix = h.reprocessingFix(lib)
	default:
		h.explainCommittedTwice(&f)
	}
	if declared && h.Expect.Guarantee == AtLeastOnce {
		f.Title += ", which at-least-once allows"
	}
	if declared && h.Expect.ByID() && f.Fault == nil {
		f.Cause, f.Fix = "The program repeated an id before any fault.", "If it writes several records for one, use --compare records."
	}
	return f
}

// The causes of duplicates.
const (
	retried = iota
	reprocessed
	committedTwice
)

func (h *History) duplicateCause(again, before *Record) int {
	switch {
	case again.State == Committed && before.State == Committed:
		return committedTwice
	// A client's retry keeps the timestamp.
	case again.Producer < 0 && again.Timestamp == before.Timestamp && h.processAt(again.At) == h.processAt(before.At):
		return retried
	}
	return reprocessed
}
