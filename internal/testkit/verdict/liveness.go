package verdict

import (
	"fmt"
	"slices"
	"strings"
)

const (
	// A storm is stormRebalances of a group within stormWindow, beyond one for each fault.
	stormRebalances = 5
	stormWindow     = 10 * second
	// longStall is the length from which a stall is a warning.
	longStall = 5 * second
)

// program reports a run that proves nothing.
func (h *History) program() []Finding {
	var all []Finding
	fail := func(at Time, title, fix string) *Finding {
		all = append(all, Finding{Check: CheckProgram, Fails: true, Count: 1, At: at, Title: title, Fix: fix})
		return &all[len(all)-1]
	}
	for _, p := range h.Processes {
		switch {
		case p.Tolerated || p.Ending == Terminated:
		case p.Error == "" && p.Ending == Exited && h.faultBefore(p.End) != nil:
			fail(p.End, "the program exited before it was stopped", "Keep it running until it gets SIGTERM.").Fault = h.faultBefore(p.End)
		case p.Error == "":
		case p.Ending == Stopped:
			fail(p.End, "the program failed when it was stopped: "+p.Error, "Exit with status 0 on SIGTERM.")
		default:
			f := fail(p.End, "the program failed: "+p.Error, "See its output.")
			if f.Fault = h.faultBefore(p.End); f.Fault != nil && !h.Expect.Declared() {
				f.Fix = "See its output. If it is meant to exit on errors, add --restart."
			}
		}
	}
	switch {
	case len(all) > 0 && len(h.Progress) == 0:
	case len(h.Clients) == 0:
		fail(h.End, "the program never connected", "Take the bootstrap servers from MILLRACE_BROKERS, or pass {brokers} as an argument. Use no TLS or SASL.")
	case len(h.Progress) == 0:
		fail(h.End, "the program connected, but neither wrote nor consumed records", "Check its topic names. --from, --to and --topic create topics, and --from also feeds one.")
	case h.Overflow:
		fail(h.End, "the program wrote too much to be checked", fmt.Sprintf("Write fewer than %d records and 128 MiB.", MaxRecords))
	case len(all) == 0 && !h.Calm && h.faultBefore(h.End) == nil && !h.Stuck && !h.Starved && h.Processes[0].Ending == Exited:
		fail(h.End, "the program ended before the first fault", "Keep it running until it gets SIGTERM.")
	}
	if i := slices.IndexFunc(h.Processes, func(p Process) bool { return p.Lingered }); i >= 0 {
		fail(h.Processes[i].End, "the program did not exit on SIGTERM, and was killed", "Finish the current records, close the clients, and exit.").Fails = false
	}
	return all
}

func (h *History) storms() []Finding {
	var groups []string
	byGroup := map[string][]Rebalance{}
	for _, r := range h.Rebalances {
		if byGroup[r.Group] == nil {
			groups = append(groups, r.Group)
		}
		byGroup[r.Group] = append(byGroup[r.Group], r)
	}
	var all []Finding
	for _, g := range groups {
		list := byGroup[g]
		for first, last := 0, 0; last < len(list); last++ {
			for list[last].At-list[first].At > stormWindow {
				first++
			}
			from, to := list[first].At, list[last].At
			if n := last - first + 1; n-h.disruptions(from, to) >= stormRebalances {
				all = append(all, Finding{Check: CheckRebalances, Count: len(list), At: from, Fault: h.faultBefore(from),
					Title:   fmt.Sprintf("rebalance storm: group %q rebalanced %d times", g, len(list)),
					Example: fmt.Sprintf("%d rebalances between %v and %v", n, from, to),
					Cause:   "Members keep leaving and joining: they poll too rarely, miss heartbeats, or the program creates new consumers.",
					Fix:     h.stormFix(list[first].Client)})
				break
			}
		}
	}
	return all
}

// disruptions counts the faults and restarts in a span of time.
func (h *History) disruptions(from, to Time) int {
	n := 0
	for _, f := range h.Faults {
		if !f.Missed && f.End >= from && f.At <= to {
			n++
		}
	}
	for _, p := range h.Processes {
		if p.Ending != Stopped && p.End >= from && p.End <= to {
			n += max(1, h.Instances)
		}
	}
	return n
}

// imposed reports whether a time without progress is long only because a fault lasted.
func (h *History) imposed(from, to Time) bool {
	free := to - from
	for _, f := range h.Faults {
		free -= max(0, min(to, f.End)-max(from, f.At))
	}
	return to-from >= longStall && free < longStall
}

// longestStall finds the longest time between two steps of progress, or from the last one until the harness gave up.
func (h *History) longestStall() Stall {
	if len(h.Stalled) > 0 && !h.Stuck {
		p := h.Stalled[0]
		return Stall{At: p.Since, Length: p.Until - p.Since, Fault: h.faultBefore(p.Until), Cause: fmt.Sprintf("The program did not advance in %v.", p.Partition)}
	}
	times := h.Progress
	if h.Stuck || h.Halted {
		times = append(slices.Clip(times), h.End)
	}
	var s Stall
	for i := 1; i < len(times); i++ {
		if gap := times[i] - times[i-1]; gap > s.Length && !h.imposed(times[i-1], times[i]) {
			s.At, s.Length = times[i-1], gap
		}
	}
	if s.Length == 0 {
		return s
	}
	end := s.At + s.Length
	// A fault begins at about the time of the last progress.
	s.Fault = h.faultBefore(s.At + min(s.Length/2, second))
	killed, ok := h.killAfter(s.At)
	if !ok || killed > end {
		return s
	}
	s.Fault, s.Cause = h.faultBefore(killed), "The program took this long to start again and to resume its work."
	return s
}

// stalledPartitions reports partitions that the program stopped reading. It fails the run if their records were due: a restart
// resumed them, or their topic had no delay before.
func (h *History) stalledPartitions() []Finding {
	if len(h.Stalled) == 0 {
		return nil
	}
	resumed := slices.ContainsFunc(h.Stalled, func(p StalledPartition) bool { return p.Resumed })
	prompt := !resumed && slices.ContainsFunc(h.Stalled, func(p StalledPartition) bool { return p.WasPrompt })
	stalled := slices.DeleteFunc(slices.Clone(h.Stalled), func(p StalledPartition) bool { return p.Resumed != resumed || (prompt && !p.WasPrompt) })
	var names []string
	for _, p := range stalled {
		names = append(names, p.Partition.String())
	}
	p := stalled[0]
	f := Finding{Check: CheckStall, Fails: resumed || prompt, Count: len(stalled), At: p.Until, since: p.Since, Fault: h.faultBefore(p.Until),
		Title:   "the program stopped making progress in " + strings.Join(slices.Compact(names), ", "),
		Example: fmt.Sprintf("%v stayed at offset %d of %d from %v to %v", p.Partition, p.Offset, p.End, p.Since, p.Until),
		Cause:   "Its records waited while the program was running.", Fix: "See its output. If it delays them on purpose, raise --patience."}
	if p.Group != "" {
		f.Example += fmt.Sprintf(" in group %q", p.Group)
	}
	if prompt {
		f.Cause = "The program read this topic without a delay before. Then its records waited, also after a restart."
		f.Fix = "Look for what survives a restart, such as a saved pause or a record that always fails. If the wait is intended, raise --patience above it."
	}
	if resumed {
		f.Cause = "Its records waited while the program was running, and were processed as soon as it was restarted."
		f.Fix = "Look for what the process keeps about the partition across this fault, such as a pause, a worker or an unfinished record."
	}
	return []Finding{f}
}

func (h *History) stalls(s Stall) []Finding {
	f := Finding{Check: CheckStall, Count: 1, At: s.At, Fault: s.Fault, Cause: s.Cause, Fix: s.Fix,
		Title: fmt.Sprintf("no progress for %v", s.Length), Example: fmt.Sprintf("from %v to %v", s.At, s.At+s.Length)}
	switch {
	case h.Stuck:
		last := h.Progress[len(h.Progress)-1]
		f.Fails, f.At, f.Fault = true, last, h.faultBefore(h.End)
		f.Title, f.Example = "the program did not recover", fmt.Sprintf("its last progress was at %v, and the run gave up at %v", last, h.End)
		f.Cause, f.Fix = "It hangs, or has given up after an error.", "See its output. If it is only slow, raise --patience."
	case s.Length < longStall || len(h.Stalled) > 0:
		return nil
	case f.Cause == "":
		f.Cause = "The client waited for a timeout or a backoff, or had nothing to do."
		if !h.Habits.ShareGroup { // share consumers refuse some of these settings
			f.Fix = h.library("").fix(backoff)
		}
	}
	return []Finding{f}
}
