package verdict

import (
	"fmt"
	"slices"

	"millrace/internal/base/human"
)

// attempt identifies the time between two commits of one process.
type attempt struct{ process, commits int }

func (h *History) attemptAt(t Time) attempt {
	n, _ := slices.BinarySearch(h.Commits, t)
	return attempt{h.processAt(t), n}
}

// sideEffects finds writes outside a transaction that belong to an aborted one: they have the id of an aborted record and precede
// its committed copy, or were made during the aborted attempt and repeated later. Writes after a commit, and unrelated ones
// such as metrics, are neither.
func (h *History) sideEffects() []Finding {
	byID, byAttempt := map[string]*Record{}, map[attempt]*Record{}
	committedAt := map[string]Time{}
	for i := range h.Records {
		switch r := &h.Records[i]; {
		case r.Fed:
		case r.State == Aborted:
			byID[r.ID], byAttempt[h.attemptAt(r.At)] = r, r
		case r.State == Committed:
			if at, ok := committedAt[r.ID]; !ok || r.At < at {
				committedAt[r.ID] = r.At
			}
		}
	}
	delete(byID, "")
	// Content that also repeats without an abort, such as a heartbeat, is routine.
	repeated, routine := map[*Record]bool{}, map[content]bool{}
	h.repeats(nil, func(_, before *Record) {
		repeated[before] = true
		if byAttempt[h.attemptAt(before.At)] == nil {
			routine[content{before.Topic, before.Hash}] = true
		}
	})
	var t tally
	for i := range h.Records {
		r := &h.Records[i]
		if r.State != Plain || r.Fed || r.Topic == h.Expect.From {
			continue
		}
		during := h.attemptAt(r.At)
		at, committed := committedAt[r.ID]
		if same := byID[r.ID]; same != nil && h.attemptAt(same.At) == during && (!committed || r.At < at) {
			t.add(r, same)
		} else if aborted := byAttempt[during]; aborted != nil && repeated[r] && !routine[content{r.Topic, r.Hash}] {
			t.add(r, aborted)
		}
	}
	if t.count == 0 {
		return nil
	}
	f := h.finding(CheckSideEffects, h.Expect.Guarantee == ExactlyOnce, t)
	f.Title = human.Count(t.count, "side effect") + " of aborted transactions"
	f.Example = fmt.Sprintf("%s stays at %s, although the transaction that wrote %s was aborted", h.name(t.example), t.example.place(), t.other.place())
	if end := h.attemptEnd(t.other.At); h.faultBefore(end) != nil {
		f.At, f.Fault = end, h.faultBefore(end)
	}
	f.Cause = "A second producer wrote outside the transaction. An abort does not undo that, and the next attempt repeats it."
	f.Fix = h.library(t.example.Client).fix(sameProducer) + " Leave effects outside Kafka to a read_committed consumer of them."
	return []Finding{f}
}

// attemptEnd returns the time of the first commit, abort or end of the process after t.
func (h *History) attemptEnd(t Time) Time {
	a, end := h.attemptAt(t), h.End
	if a.commits < len(h.Commits) {
		end = h.Commits[a.commits]
	}
	return max(t, min(end, h.Processes[a.process].End))
}

// abortedInput finds output of input that was aborted.
func (h *History) abortedInput(ids map[string]*copies) []Finding {
	var t tally
	for i := range h.Records {
		r := &h.Records[i]
		if c := ids[r.ID]; c != nil && c.abortedIn != nil && len(c.in) == 0 && r.Topic == h.Expect.To && r.Visible() {
			t.add(r, c.abortedIn)
		}
	}
	const cause = "The consumer reads uncommitted records, which include those of aborted transactions."
	if t.count > 0 {
		f := h.finding(CheckSideEffects, h.Expect.Guarantee == ExactlyOnce, t)
		f.Title = human.Count(t.count, "aborted input record") + " processed"
		f.Example = fmt.Sprintf("%s was aborted at %s, but has output at %s", h.name(t.example), t.other.place(), t.example.place())
		f.Fault, f.Cause, f.Fix = nil, cause, h.library("").fix(readCommitted)
		return []Finding{f}
	}
	for _, c := range h.Clients {
		if c.ReadsUncommitted && len(h.Inits) > 0 {
			fails := h.Habits.UncommittedInput && h.Expect.Guarantee == ExactlyOnce
			return []Finding{{Check: CheckSideEffects, Fails: fails, Count: 1, Title: "the program uses transactions, but would process aborted input",
				Example: fmt.Sprintf("client %q fetches with read_uncommitted", c.ID), Cause: cause, Fix: h.library(c.ID).fix(readCommitted)}}
		}
	}
	return nil
}

const closeStreams = "Call KafkaStreams.close in a shutdown hook."

const openCause = "The program neither committed nor aborted, and no later producer took over its transactional id."

// openTransactions finds transactions without an end. Those that a kill or the final stop has interrupted are a warning.
func (h *History) openTransactions() []Finding {
	var t tally
	producers, fails := map[int64]bool{}, false
	for i := range h.Records {
		r := &h.Records[i]
		if r.State != Open || r.Fed {
			continue
		}
		t.add(r, nil)
		producers[r.Producer] = true
		fails = fails || !h.interrupted(r.At)
	}
	if t.count == 0 {
		return nil
	}
	f := h.finding(CheckTransactions, fails, t)
	end := h.attemptEnd(t.example.At)
	if h.Processes[h.processAt(t.example.At)].Ending == Killed {
		f.At, f.Fault = end, h.faultBefore(end)
	}
	f.Count, f.Title = len(producers), human.Count(len(producers), "transaction")+" left open"
	f.Example = fmt.Sprintf("transactional id %q blocks read_committed consumers at %s", h.transactionalID(t.example.Producer), t.example.place())
	f.Cause = openCause
	f.Fix = "End the transaction on every path, also on SIGTERM." + h.stableIDFix(t.example.Client)
	if h.streams() {
		f.Fix = closeStreams
	}
	return []Finding{f}
}

// interrupted reports whether a kill or the final stop kept the program from ending a transaction that was open at t.
func (h *History) interrupted(t Time) bool {
	return slices.ContainsFunc(h.Processes, func(p Process) bool {
		// A request can be applied shortly after the end of its process.
		running := p.Start <= t && t <= p.End+second
		stoppedSoon := p.Ending == Stopped && h.StopAt-t <= 2*second
		return running && (p.Ending == Killed || p.Ending == Terminated || p.Tolerated || stoppedSoon)
	})
}

// openOffsets finds transactions without an end that have offsets but no records.
func (h *History) openOffsets() []Finding {
	withRecords := map[int64]bool{}
	for i := range h.Records {
		if r := &h.Records[i]; r.State == Open {
			withRecords[r.Producer] = true
		}
	}
	open := slices.DeleteFunc(slices.Clone(h.PendingOffsets), func(p PendingOffsets) bool { return withRecords[p.Producer] })
	if len(open) == 0 {
		return nil
	}
	first := open[0]
	f := Finding{Check: CheckTransactions, Count: len(open), At: first.At, Fault: h.faultBefore(first.At),
		Fails:   slices.ContainsFunc(open, func(p PendingOffsets) bool { return !h.interrupted(p.At) }),
		Title:   human.Count(len(open), "transaction") + " left open with offsets but no records",
		Example: fmt.Sprintf("transactional id %q has offsets of group %q, whose next consumer must wait for them", first.ID, first.Group),
		Cause:   openCause,
		Fix:     "End the transaction on every path, also if it has no output." + h.stableIDFix(first.Client)}
	if h.streams() {
		f.Fix = closeStreams
	}
	if p := h.Processes[h.processAt(first.At)]; p.Ending == Killed {
		f.At, f.Fault = p.End, h.faultBefore(p.End)
	}
	return []Finding{f}
}

// abandonedTransactions finds transactions of a killed process that only their timeout could end.
func (h *History) abandonedTransactions() []Finding {
	// Kafka Streams chooses its ids itself, and with several instances a record's process is not known.
	if h.streams() || h.Instances > 1 {
		return nil
	}
	lastProcess, owner := map[string]int{}, map[int64]string{}
	for _, in := range h.Inits {
		lastProcess[in.ID], owner[in.Producer] = h.processAt(in.At), in.ID
	}
	var t tally
	producers := map[int64]bool{}
	for i := range h.Records {
		r := &h.Records[i]
		if r.State != Aborted || r.Fed {
			continue
		}
		id, known := owner[r.Producer]
		if n := h.processAt(r.At); known && n+1 < len(h.Processes) && lastProcess[id] == n && h.attemptEnd(r.At) == h.Processes[n].End {
			t.add(r, nil)
			producers[r.Producer] = true
		}
	}
	if t.count == 0 {
		return nil
	}
	f := h.finding(CheckTransactions, false, t)
	f.At = h.attemptEnd(t.example.At)
	f.Count, f.Fault = len(producers), h.faultBefore(f.At)
	f.Title = human.Count(len(producers), "transaction") + " left open until the transaction timeout"
	f.Example = fmt.Sprintf("transactional id %q would block read_committed consumers at %s", owner[t.example.Producer], t.example.place())
	f.Cause, f.Fix = "The restarted program used another transactional id.", h.library(t.example.Client).fix(stableID)
	return []Finding{f}
}

func (h *History) transactionalID(producer int64) string {
	for _, in := range h.Inits {
		if in.Producer == producer {
			return in.ID
		}
	}
	return "unknown"
}
