package verdict

import (
	"fmt"
	"slices"

	"millrace/internal/human"
)

// copies are the records of the input and output topics that have one id.
type copies struct {
	in, out   []*Record // the visible ones
	abortedIn *Record
}

// match groups the input and output by id. It returns nil without a guarantee.
func (h *History) match() map[string]*copies {
	if h.Expect.Guarantee == "" {
		return nil
	}
	ids := map[string]*copies{}
	for i := range h.Records {
		r := &h.Records[i]
		input := r.Topic == h.Expect.From
		if r.ID == "" || !input && r.Topic != h.Expect.To {
			continue
		}
		c := ids[r.ID]
		if c == nil {
			c = &copies{}
			ids[r.ID] = c
		}
		switch {
		case r.visible() && input:
			c.in = append(c.in, r)
		case r.visible():
			c.out = append(c.out, r)
		case r.State == Aborted && input:
			c.abortedIn = r
		}
	}
	return ids
}

// missing calls do for each input record that has no output.
func (h *History) missing(ids map[string]*copies, do func(r *Record, committed bool)) {
	seen := map[string]int{}
	for i := range h.Records {
		r := &h.Records[i]
		if r.Topic != h.Expect.From || !r.visible() || r.ID == "" {
			continue
		}
		needed := 1
		if h.Expect.Guarantee == ExactlyOnce {
			seen[r.ID]++
			needed = seen[r.ID]
		}
		if len(ids[r.ID].out) < needed && !r.Late {
			do(r, r.Offset < h.Committed[r.Partition])
		}
	}
}

// Backlog counts the input records without output: those that the program has yet to consume, and those whose offsets it has
// committed already.
func (h *History) Backlog() (waiting, committed int) {
	if h.Expect.Guarantee == "" {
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

func (h *History) lost(ids map[string]*copies) []Finding {
	if f := h.unmatched(ids); f != nil {
		return []Finding{*f}
	}
	var skipped, committed, waiting tally
	h.missing(ids, func(r *Record, c bool) {
		switch {
		case r.Offset < h.SkippedTo[r.Partition]:
			skipped.add(r, nil)
		case c:
			committed.add(r, nil)
		default:
			waiting.add(r, nil)
		}
	})
	var all []Finding
	add := func(t tally, title, cause, fix string) {
		if t.count == 0 {
			return
		}
		f := h.finding(CheckLoss, true, t)
		f.Title, f.Cause, f.Fix = human.Count(t.count, "input record")+" "+title, cause, fix
		f.Example = fmt.Sprintf("%s (%s) has no output in %s", h.name(t.example), t.example.place(), h.Expect.To)
		if offset, ok := h.Committed[t.example.Partition]; ok {
			f.Example += fmt.Sprintf("; the group's committed offset is %d", offset)
		}
		if at, ok := h.lostInKill(t.example); ok {
			f.At, f.Fault = at, h.faultBefore(at)
		}
		all = append(all, f)
	}
	lib := h.library("")
	add(skipped, "skipped", "The consumer had no committed offset, and started at the end of the partition.", lib.fix(fromStart))
	cause, fix := "The offsets were committed before the output was acknowledged, or a failed write was ignored.", lib.fix(commitLast)
	if committed.count > 0 {
		if _, killed := h.lostInKill(committed.example); killed {
			cause = "The offsets were committed before the output was acknowledged, so the restarted program began after these records."
		} else if c := h.weakAcks(); c != nil {
			cause, fix = "The producer does not wait for all replicas, so a failover loses its last writes.", h.library(c.ID).fix(acksAll)
		}
	}
	add(committed, "lost: offsets were committed with no output", cause, fix)
	add(waiting, "never processed", "The program ended or stopped consuming before it reached these records, or did not commit their output.", "")
	return all
}

// lostInKill returns the time of the kill that explains a lost record: the first after its offset was committed, if no later record
// of its partition had output before that kill.
func (h *History) lostInKill(lost *Record) (Time, bool) {
	taken, advances := lost.At, h.Advances[lost.Partition]
	if n := slices.IndexFunc(advances, func(a Advance) bool { return a.Offset > lost.Offset }); n >= 0 {
		taken = advances[n].At
	}
	at, ok := h.killAfter(taken)
	if !ok {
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
		case !r.visible():
		case r.Topic == e.From && r.ID == "":
			anonymous.add(r, nil)
		case r.Topic == e.From:
			input.add(r, nil)
		case r.Topic == e.To:
			output.add(r, nil)
			matched = matched || r.ID != "" && len(ids[r.ID].in) > 0
		}
	}
	f := &Finding{Check: CheckLoss, Fails: true, Count: 1, At: h.End,
		Fix: "Copy the " + e.IDField() + " from each input record to its output, or name another place of the id with --id."}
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
