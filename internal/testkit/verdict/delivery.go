package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
)

// copies are the records of the input and output topics that have one id.
type copies struct {
	in, out   []*Record // the visible ones
	abortedIn *Record
}

// match groups the input and output by id. It returns nil without a guarantee between topics.
func (h *History) match() map[string]*copies {
	if !h.Expect.Pipeline() {
		return nil
	}
	ids := map[string]*copies{}
	for i := range h.Records {
		r := &h.Records[i]
		input := r.Topic == h.Expect.From
		if r.ID == "" || (!input && r.Topic != h.Expect.To) {
			continue
		}
		c := ids[r.ID]
		if c == nil {
			c = &copies{}
			ids[r.ID] = c
		}
		switch {
		case r.Visible() && input:
			c.in = append(c.in, r)
		case r.Visible():
			c.out = append(c.out, r)
		case r.State == Aborted && input:
			c.abortedIn = r
		}
	}
	return ids
}

// missing calls do for each input record that has no output.
func (h *History) missing(ids map[string]*copies, do func(r *Record, committed bool)) {
	seen, contents := map[string]int{}, map[uint64]bool{}
	for i := range h.Records {
		r := &h.Records[i]
		if r.Topic != h.Expect.From || !r.Visible() || r.ID == "" {
			continue
		}
		// At least once, one output is enough for input that a retry has repeated.
		if h.Expect.Guarantee == ExactlyOnce || !contents[r.Hash] {
			seen[r.ID]++
		}
		contents[r.Hash] = true
		if len(ids[r.ID].out) < seen[r.ID] && !r.Late {
			do(r, r.Offset < h.Committed[r.Partition])
		}
	}
}

// Backlog counts the input records without output: those that the program has yet to consume, and those whose offsets it has
// committed already.
func (h *History) Backlog() (waiting, committed int) {
	if !h.Expect.ByID() {
		return 0, 0
	}
	h.missing(h.match(), func(_ *Record, c bool) {
		if c {
			committed++
		} else {
			waiting++
		}
	})
	return waiting, committed
}

// lost reports the input without output. Records that still wait in a delayed topic are a doubt, and no failure.
func (h *History) lost(ids map[string]*copies) (all []Finding, doubts []Skip) {
	if f := h.unmatched(ids); f != nil {
		return []Finding{*f}, nil
	}
	var skipped, committed, inKill, otherwise, waiting, delayed tally
	forwarded := h.forwarded()
	h.missing(ids, func(r *Record, c bool) {
		last := cmp.Or(forwarded[r.ID], r)
		switch {
		case r.Offset < h.SkippedTo[r.Partition]:
			skipped.add(r, r)
		case c && last.Offset < h.Committed[last.Partition]:
			committed.add(r, last)
			if h.committedDuringKill(last) {
				inKill.add(r, last)
			} else {
				otherwise.add(r, last)
			}
		case slices.Contains(h.Unjudged, last.Topic):
			delayed.add(r, last)
		default:
			waiting.add(r, last)
		}
	})
	if skipped.count > 0 {
		f := h.loss(skipped, "skipped")
		f.Cause, f.Fix = "The consumer had no committed offset, and started at the end of the partition.", h.library("").fix(fromStart)
		all = append(all, f)
	}
	if committed.count > 0 {
		all = append(all, h.committedLosses(committed, otherwise, inKill)...)
	}
	if waiting.count > 0 {
		f := h.loss(waiting, "never processed")
		h.explainUnprocessed(&f)
		all = append(all, f)
	}
	if delayed.count > 0 {
		reason := fmt.Sprintf("the run ended with %s waiting in %s", human.Count(delayed.count, "input record"), delayed.other.Topic)
		doubts = []Skip{{CheckLoss, true, reason, delayAdvice}}
	}
	return all, doubts
}

// loss describes input records without output. The tally's other record is the last copy of its example.
func (h *History) loss(t tally, title string) Finding {
	f, last := h.finding(CheckLoss, true, t), t.other
	f.Title = human.Count(t.count, "input record") + " " + title
	f.Example = fmt.Sprintf("%s (%s) has no output in %s", h.name(t.example), t.example.place(), h.Expect.To)
	if last != t.example {
		f.Example += "; it was forwarded to " + last.place()
	}
	if offset, ok := h.Committed[last.Partition]; ok {
		f.Example += fmt.Sprintf("; the group's committed offset is %d", offset)
	}
	h.blame(&f, last)
	return f
}

// committedLosses explains the lost records whose offsets were committed, by the earliest. A commit before processing
// also loses records in other faults, where it looks like an ignored error. So a kill that proves it gets a finding of
// its own.
func (h *History) committedLosses(all, otherwise, inKill tally) []Finding {
	explain := func(t tally) Finding {
		f := h.loss(t, "lost: offsets were committed with no output")
		h.explainLoss(&f, t.other)
		return f
	}
	first := explain(all)
	if inKill.count == 0 || otherwise.count == 0 || first.Fault == nil || first.Fix == h.earlyCommitFix() {
		return []Finding{first}
	}
	if early := explain(inKill); early.Fix == h.earlyCommitFix() {
		return []Finding{explain(otherwise), early}
	}
	return []Finding{first}
}

// committedDuringKill reports whether the offset of an input record was committed during a fault that ended with a
// kill, and that refused no write for good.
func (h *History) committedDuringKill(in *Record) bool {
	at := h.committedAt(in)
	f := h.faultBefore(at)
	return f != nil && at <= f.End && strings.HasPrefix(f.Kind, "kill-") && f.Kind != "kill-broker"
}

// forwarded returns the last copy of each id in the topics between the program's stages.
func (h *History) forwarded() map[string]*Record {
	last := map[string]*Record{}
	for i := range h.Records {
		r := &h.Records[i]
		if !r.Visible() || r.ID == "" || r.Topic == h.Expect.To || !slices.Contains(h.Stages, r.Topic) {
			continue
		}
		if before := last[r.ID]; before == nil || before.At < r.At {
			last[r.ID] = r
		}
	}
	return last
}

// committedAt returns when an input record's offset was first committed, or else when it was written.
func (h *History) committedAt(in *Record) Time {
	advances := h.Advances[in.Partition]
	if n := slices.IndexFunc(advances, func(a Advance) bool { return a.Offset > in.Offset }); n >= 0 {
		return advances[n].At
	}
	return in.At
}

// lostAt returns when the loss of an input record became permanent.
func (h *History) lostAt(in *Record) Time {
	if at, ok := h.lostInKill(in); ok {
		return at
	}
	return h.committedAt(in)
}

// lostInKill returns the time of the kill that explains a lost record: the first after its offset was committed, if no later record
// of its partition had output before that kill.
func (h *History) lostInKill(lost *Record) (Time, bool) {
	taken := h.committedAt(lost)
	at, ok := h.killAfter(taken)
	// The commit may precede the fault by a moment, but not by the pause between two faults.
	if f := h.faultBefore(at); !ok || (f != nil && f.At > taken+second/10) {
		return 0, false
	}
	later := map[string]bool{}
	for i := range h.Records {
		if r := &h.Records[i]; r.Partition == lost.Partition && r.Offset > lost.Offset {
			later[r.ID] = true
		}
	}
	// Output that was in flight together with the lost record does not count.
	for i := range h.Records {
		if r := &h.Records[i]; r.Topic == h.Expect.To && later[r.ID] && r.At > taken+second/2 && r.At < at {
			return 0, false
		}
	}
	return at, true
}

// unmatched reports input and output that cannot be compared.
func (h *History) unmatched(ids map[string]*copies) *Finding {
	e := h.Expect
	var input, anonymous, output tally
	matched := false
	for i := range h.Records {
		switch r := &h.Records[i]; {
		case !r.Visible():
		case r.Topic == e.From && r.ID == "":
			anonymous.add(r, nil)
		case r.Topic == e.From:
			input.add(r, nil)
		case r.Topic == e.To:
			output.add(r, nil)
			matched = matched || (r.ID != "" && len(ids[r.ID].in) > 0)
		}
	}
	f := &Finding{Check: CheckLoss, Fails: true, Count: 1, At: h.End, calm: true,
		Fix: "Copy the " + e.IDField() + " from each input record to its output, name another place of the id with --id, or use --compare."}
	switch {
	case anonymous.count > 0:
		f.Title = fmt.Sprintf("%s without a %s cannot be checked", human.Count(anonymous.count, "input record"), e.IDField())
		f.Example, f.Fix = anonymous.example.place(), "Give each input record an id, and name its place with --id."
	case input.count == 0:
		f.Title, f.Fix = "topic "+e.From+" has no records, so nothing was checked", "With --input none the program has to write the input."
	case output.count == 0:
		f.Title, f.Fix = "topic "+e.To+" has no committed records", "Check that --to names the topic that the program writes, and that it commits its transactions."
	case !matched:
		f.Title = "no output record has the " + e.IDField() + " of an input record"
		f.Example = fmt.Sprintf("the input has %q, the output %q", input.example.ID, output.example.ID)
	default:
		return nil
	}
	return f
}

// name describes a record by its id.
func (h *History) name(r *Record) string {
	if r.ID == "" {
		return "a record"
	}
	return fmt.Sprintf("the record with %s %q", h.Expect.IDField(), r.ID)
}

func (h *History) weakAcks() *Client {
	for i := range h.Clients {
		if h.Clients[i].WeakAcks {
			return &h.Clients[i]
		}
	}
	return nil
}
