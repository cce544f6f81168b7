package harness

import (
	"context"
	"slices"
	"strings"
)

// How often a replay repeats its faults.
const (
	// usualRepeats is for a fault that is aimed at a request, and so nearly always meets the same state of the program.
	usualRepeats = 10
	// unaimedRepeats finds, nine times in ten, a gap that one kill in thirteen hits.
	unaimedRepeats = 30
	// fewRepeats limits the time of long faults, and of more than FewSuspects.
	fewRepeats = 3
	// FewSuspects is how many faults a replay can repeat in full.
	FewSuspects = 3
)

// Repeats returns the value of Options.Repeat for a replay of some faults. The first is the most likely cause.
func Repeats(faults []string) int {
	has := func(names []string, kinds ...kind) bool {
		return slices.ContainsFunc(names, func(name string) bool {
			k, _, _ := strings.Cut(name, ":")
			return slices.Contains(kinds, kind(k))
		})
	}
	_, on, _ := strings.Cut(faults[0], ":")
	deniesWrites := has(faults[:1], deny) && !slices.Contains([]string{addPartitions, addOffsets, txnOffsetCommit, endTxn}, on)
	switch {
	case len(faults) > FewSuspects || deniesWrites || has(faults[:1], outage, delayCommit):
		return fewRepeats
	case has(faults[:1], killBusy, killInstance, terminateBusy) && !has(faults, outage, delayCommit):
		return unaimedRepeats
	}
	return usualRepeats
}

// unplanned returns the faults of a replay that apply to none of the steps.
func (o *Options) unplanned(steps []step) []string {
	if o.Repeat == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.Faults), func(name string) bool {
		return slices.ContainsFunc(steps, func(s step) bool { return s.is(name) })
	})
}

// missing returns how often a replay has yet to reach the fault of a step.
func (r *run) missing(s step) int { return max(0, r.Repeat-r.evidence[s.name()].times()) }

// replay runs rounds until each selected fault was reached Repeat times, or until several rounds have reached none.
func (r *run) replay(ctx context.Context) error {
	r.await(ctx, maxInterval, func() bool { return len(r.unplanned(plan(&r.Options, 0, r.seen.status(), r.seen.cycle()))) == 0 })
	reached := func() (n int) {
		for _, e := range r.evidence {
			n += e.times()
		}
		return n
	}
	for round, idle := 0, 0; idle < attempts && len(r.remaining(round, nil)) > 0 && !r.interrupted(ctx); round++ {
		before := reached()
		if err := r.round(ctx, round); err != nil {
			return err
		}
		idle++
		if reached() > before {
			idle = 0
		}
		// A program that is restarted more often than it commits would repeat all its work each time.
		if interval := r.seen.cycle().commitInterval(); frequentInterval < interval && interval <= rareInterval {
			r.settle(ctx, false)
		}
	}
	return nil
}
