//go:build unix

package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/verdict"
)

const (
	// optionalTime is the time from the start of a single round within which optional steps must fit.
	optionalTime = 75 * time.Second
	// attempts is how often a required step is tried.
	attempts = 3
	// stepGap separates a recovery from the next fault.
	stepGap = 150 * time.Millisecond
)

// interrupted reports whether no more faults can be injected.
func (r *run) interrupted(ctx context.Context) bool {
	return r.over(ctx) || r.history.Stuck || r.history.Halted || r.history.Starved
}

// disturb applies the plan.
func (r *run) disturb(ctx context.Context) error {
	if r.seen.status().progressAt == 0 || r.reference > 0 {
		return nil
	}
	defer r.seen.enter(afterFaults)
	r.learn(ctx)
	for round := range r.Rounds {
		if err := r.round(ctx, round); err != nil {
			return err
		}
	}
	return nil
}

// round plans again before each step, because a rare request may have joined the cycle.
func (r *run) round(ctx context.Context, round int) error {
	done := map[string]bool{}
	for !r.interrupted(ctx) {
		steps := slices.DeleteFunc(plan(&r.Options, round, r.seen.status(), r.seen.cycle()), func(s step) bool {
			return done[s.id()] || r.excluded(s) != "" || !r.hasTime(s)
		})
		if !r.prepared && (len(steps) == 0 || steps[0].stage() > 0) {
			r.prepareForRestarts(ctx)
			continue
		}
		if len(steps) == 0 {
			break
		}
		if r.feeder != nil {
			r.feeder.steps.Store(int64(len(steps) + (r.Rounds-round-1)*usualSteps))
		}
		done[steps[0].id()] = true
		if err := r.apply(ctx, steps[0]); err != nil {
			return fmt.Errorf("injecting %s: %w", steps[0].name(), err)
		}
	}
	return nil
}

// hasTime reports whether a step is required, was asked for, or fits into the run and its input.
func (r *run) hasTime(s step) bool {
	if s.required || r.Rounds > 1 && !r.Quick || len(r.Faults) > 0 {
		return true
	}
	takes := 2 * r.seen.cycle().of(s.on).interval
	if s.kind == outage || s.kind == delayCommit {
		takes += r.Outage
	}
	return !r.Quick && time.Duration(r.seen.now())+takes < optionalTime && (r.Input == nil || r.feeder.left() > 2*smallBurst)
}

// apply injects a step, and waits until the program has recovered. A required step that misses is tried again.
func (r *run) apply(ctx context.Context, s step) error {
	for range attempts {
		r.pause(ctx, stepGap)
		if r.Feed && r.feeder.exhausted() {
			r.history.Starved = true
		}
		if r.interrupted(ctx) {
			break
		}
		r.tolerant = r.tolerant || r.Restart || s.stage() > 0
		r.faulting, r.exits = true, 0
		f, err := r.inject(ctx, s)
		r.injector.Clear()
		if r.faulting, f.End = false, r.seen.now(); err != nil {
			return err
		}
		if f.Missed {
			f.Text = "skipped, because it did not reach the program (" + f.Text + ")"
		}
		r.reached[s.name()] = r.reached[s.name()] || !f.Missed
		r.history.Faults = append(r.history.Faults, f)
		r.Say(f.At, f.Text)
		r.account("injecting faults")
		r.awaitRecovery(ctx, s, f)
		r.account("waiting for the program to recover")
		if !f.Missed || !s.required {
			break
		}
	}
	return nil
}

func (r *run) inject(ctx context.Context, s step) (f verdict.Fault, err error) {
	f = verdict.Fault{At: r.seen.now(), Kind: string(s.kind), Name: s.name()}
	switch s.kind {
	case loseProduceResponse, loseCommitResponse, loseResponse, failProduce, failCommit, failRequest, reject:
		err = r.failOnce(ctx, &f, s)
	case deny:
		if s.on.api == produce {
			err = r.failFor(ctx, &f, s)
		} else {
			err = r.failOnce(ctx, &f, s)
		}
	case outage, delayCommit:
		err = r.failFor(ctx, &f, s)
	case killBeforeOutput, killPartialOutput:
		err = r.killWithoutOutput(ctx, &f, s)
	case killAfterOutput, killBeforeCommit, killAfterCommit, killEarlyCommit:
		err = r.killAtRequest(ctx, &f, s)
	case killBusy, killInstance, terminateBusy:
		r.interruptBusy(ctx, &f, s)
	case terminateBlocked:
		err = r.terminateWithoutOutput(ctx, &f, s)
	case rebalance:
		err = r.forceRebalance(ctx, &f)
	case expireSession:
		r.expireSessions(ctx, &f)
	case pauseInstance:
		err = r.pauseOne(ctx, &f, s)
	case moveLeader, moveCoordinator:
		r.move(ctx, &f, s)
	default:
		err = r.breakBroker(ctx, &f, s)
	}
	return f, err
}

// noteCoverage compares the faults that were injected with those that the program's final cycle calls for.
func (r *run) noteCoverage() {
	h, c := &r.history, r.seen.cycle()
	for _, n := range c {
		h.Cycle = append(h.Cycle, n.String())
	}
	for _, s := range plan(&r.Options, 0, r.seen.status(), c) {
		if slices.ContainsFunc(h.Coverage, func(t verdict.Target) bool { return t.Name == s.name() }) {
			continue
		}
		reached, tried := r.reached[s.name()]
		t := verdict.Target{Name: s.name(), Required: s.required, Reached: reached}
		switch {
		case reached:
		case r.excluded(s) != "":
			t.Advice = r.excluded(s)
		case !tried && !s.required:
			t.Advice = "Use --rounds 2, or name it with --faults."
		case s.kind == pauseInstance:
			t.Advice = "Each instance needs a partition with input, and its own transactional id: see MILLRACE_INSTANCE."
		case s.on.api == produce:
			t.Advice = "Give --input more records that lead to " + s.on.topic + ", spread over the file."
		default:
			t.Advice = "Make the program commit and send heartbeats every few seconds."
		}
		h.Coverage = append(h.Coverage, t)
	}
	// Work that ends during the optional steps has lasted long enough.
	h.Starved = h.Starved && slices.ContainsFunc(h.Coverage, func(t verdict.Target) bool { return t.Required && !t.Reached })
}
