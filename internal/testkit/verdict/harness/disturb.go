package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/testkit/verdict"
)

const (
	// attempts is how often a required step is tried.
	attempts = 3
	// stepGap separates a recovery from the next fault.
	stepGap = 150 * time.Millisecond
)

// interrupted reports whether no more faults can be injected.
func (r *run) interrupted(ctx context.Context) bool {
	return r.over(ctx) || r.history.Stuck || r.history.Halted || r.history.Starved || len(r.history.Stalled) > 0
}

// disturb applies the plan.
func (r *run) disturb(ctx context.Context) error {
	if r.seen.status().progressAt == 0 || r.reference > 0 {
		return nil
	}
	defer r.seen.enter(afterFaults)
	r.learn(ctx)
	defer r.judgeEnd(ctx)
	if r.Repeat > 0 {
		return r.replay(ctx)
	}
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
		steps := r.remaining(round, done)
		if !r.prepared && (len(steps) == 0 || steps[0].stage() > 0) {
			r.prepareForRestarts(ctx)
			continue
		}
		if len(steps) == 0 {
			break
		}
		if r.feeder != nil {
			r.feeder.steps.Store(int64(r.injections(steps) + max(0, r.Rounds-round-1)*usualSteps))
		}
		done[steps[0].id()] = true
		if err := r.apply(ctx, steps[0]); err != nil {
			return fmt.Errorf("injecting %s: %w", steps[0].name(), err)
		}
	}
	return nil
}

// remaining returns the steps that a round has yet to run.
func (r *run) remaining(round int, done map[string]bool) []step {
	return slices.DeleteFunc(plan(&r.Options, round, r.seen.status(), r.seen.cycle()), func(s step) bool {
		complete := r.Repeat > 0 && r.missing(s) == 0
		return done[s.id()] || complete || r.excluded(s) != "" || !r.includes(s)
	})
}

// injections estimates how many faults some steps will inject.
func (r *run) injections(steps []step) (n int) {
	for _, s := range steps {
		codes := 1
		if r.getsEveryError(s) {
			codes = len(s.errorCodes())
		}
		n += max(codes, r.missing(s))
	}
	return n
}

// includes reports whether a step is required, was asked for, or has a regular request and input left. The time that the run has
// taken must not matter, or a slow program would get fewer faults.
func (r *run) includes(s step) bool {
	if s.required || (r.Rounds > 1 && !r.Quick) || len(r.Faults) > 0 {
		return true
	}
	return !r.Quick && r.seen.cycle().of(s.on).interval <= rareInterval && (r.Input == nil || r.feeder.left() > 2*smallBurst)
}

// apply injects a step. A frequent write gets each error of its class, and another request the next one only if the program has
// exited, which may be the library's response to one code.
func (r *run) apply(ctx context.Context, s step) error {
	every := r.getsEveryError(s)
	for _, s.code = range s.errorCodes() {
		outcome, err := r.attempt(ctx, s)
		if err != nil {
			return err
		}
		next := outcome == verdict.ExitedAndResumed || (every && outcome == verdict.Continued)
		if !next {
			break
		}
	}
	return nil
}

func (r *run) getsEveryError(s step) bool {
	return s.on.api == produce && (s.required || r.Repeat > 0) && r.seen.cycle().of(s.on).interval <= rareInterval
}

// attempt injects a step with one error, and waits until the program has recovered. A required step that misses is tried again.
// The outcome is empty if it missed.
func (r *run) attempt(ctx context.Context, s step) (verdict.Outcome, error) {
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
		r.countCommitters()
		f, err := r.inject(ctx, s)
		r.injector.Clear()
		r.faulting, f.End = false, r.seen.now()
		f.Carried, f.CarriedAt = r.seen.takeCarried()
		if err != nil {
			return "", err
		}
		if f.Missed {
			f.Text = "skipped, because it did not reach the program (" + f.Text + ")"
		}
		n := len(r.history.Faults)
		r.history.Faults = append(r.history.Faults, f)
		r.Say(f.At, f.Text)
		r.account("injecting faults")
		outcome := r.awaitRecovery(ctx, s, f)
		r.account("waiting for the program to recover")
		if f.Missed {
			outcome = ""
		}
		r.history.Faults[n].Outcome = outcome
		e := r.evidence[s.name()].with(s, outcome)
		if outcome == verdict.NoProgress && !r.history.Starved {
			e.stalled++
		}
		r.evidence[s.name()] = e
		if !f.Missed || !s.required {
			return outcome, nil
		}
	}
	return "", nil
}

func (r *run) inject(ctx context.Context, s step) (f verdict.Fault, err error) {
	f = verdict.Fault{At: r.seen.now(), Kind: string(s.kind), Name: s.name(), Error: s.code}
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
