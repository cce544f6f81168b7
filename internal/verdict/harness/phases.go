//go:build unix

package harness

import (
	"context"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"millrace/internal/verdict"
)

const (
	// idleTime is how long the harness waits for a program that may have nothing to do.
	idleTime = 2 * time.Second
	// quietTime without progress means that a program has done all its work.
	quietTime = 400 * time.Millisecond
	// stopTimeout is the time between SIGTERM and SIGKILL.
	stopTimeout = 10 * time.Second
	// calmTime is how long a program runs if there are no faults.
	calmTime = 2 * time.Second
)

// warmUp starts the input once the program is ready for it, and waits for the first progress.
func (r *run) warmUp(ctx context.Context, steps int) (err error) {
	defer r.account("starting")
	if !r.await(ctx, r.Patience, func() bool { return r.seen.status().connected }) {
		return nil
	}
	if r.Feed {
		// A consumer that starts at the latest offset would skip earlier input.
		r.await(ctx, r.Patience, func() bool { return r.seen.status().consuming })
		r.pause(ctx, 300*time.Millisecond)
		if r.Expect.Guarantee == verdict.ExactlyOnce && r.Input == nil {
			if err := r.feedAborted(ctx); err != nil {
				return err
			}
		}
		if r.feeder, err = r.startFeeder(ctx, steps); err != nil {
			return err
		}
	}
	if r.await(ctx, r.Patience, func() bool { return r.seen.status().progressAt > 0 }) && r.Expect.To != "" {
		r.await(ctx, r.Patience, func() bool { return r.seen.status().writes })
	}
	return nil
}

// patience is how long a healthy program may make no progress.
func (r *run) patience() time.Duration {
	s := r.seen.status()
	session := max(s.sessionTimeout, r.brokerSessionTimeout())
	if len(r.history.Processes) == 1 {
		return r.Patience + time.Duration(session)
	}
	return r.Patience + time.Duration(session+s.transactionTimeout)
}

// brokerSessionTimeout returns the session timeout of KIP-848 groups, or 0 if the program has none.
func (r *run) brokerSessionTimeout() verdict.Time {
	ms, err := strconv.ParseInt(r.Properties["group.consumer.session.timeout.ms"], 10, 32)
	if err != nil || !r.seen.status().brokerSession {
		return 0
	}
	return millis(int32(ms))
}

// disturb applies the plan.
func (r *run) disturb(ctx context.Context, steps []step) error {
	if r.seen.status().progressAt == 0 {
		return nil
	}
	if len(steps) == 0 {
		r.pause(ctx, calmTime)
		r.account("running")
	}
	for _, s := range steps {
		if r.pause(ctx, s.gap); r.over(ctx) || r.history.Stuck {
			break
		}
		if r.history.Starved = r.Feed && r.feeder.exhausted(); r.history.Starved {
			break
		}
		f, err := r.inject(ctx, s)
		if err != nil {
			return fmt.Errorf("injecting %s: %w", s.kind, err)
		}
		r.history.Faults = append(r.history.Faults, f)
		r.Say(f.At, f.Text)
		r.account("injecting faults")
		if !f.Missed {
			r.awaitRecovery(ctx, s.kind == killBeforeOutput || s.kind == killBeforeCommit)
			r.account("waiting for the program to recover")
		}
	}
	return nil
}

// awaitRecovery waits for progress after a fault. Only a program that has input waiting can be found stuck.
func (r *run) awaitRecovery(ctx context.Context, restarted bool) {
	since, fed := r.seen.now(), !r.feeder.exhausted()
	recovered := func() bool { return r.seen.status().progressAt > since }
	if r.await(ctx, idleTime, recovered) || !fed && !restarted || r.await(ctx, idleTime, recovered) || r.over(ctx) {
		return
	}
	r.Say(r.seen.now(), fmt.Sprintf("waiting up to %v for the program to make progress", r.patience()))
	r.history.Stuck = !r.await(ctx, r.patience(), recovered) && fed && !r.over(ctx)
}

// conclude lets the program catch up, stops it, and completes the history.
func (r *run) conclude(ctx context.Context) error {
	if r.feeder != nil {
		if err := r.feeder.finish(ctx); err != nil {
			return err
		}
	}
	topics, err := r.newReader()
	if err != nil {
		return err
	}
	defer topics.client.Close()
	if err := r.catchUp(ctx, topics); err != nil {
		return err
	}
	r.account("catching up")
	r.stopProgram(ctx)
	// The markers of a transaction are written after its end is acknowledged.
	for began := time.Now(); ; sleep(ctx, 50*time.Millisecond) {
		if err := r.read(ctx, topics); err != nil {
			return err
		}
		if len(topics.open) == 0 || time.Since(began) > idleTime {
			break
		}
	}
	r.account("stopping")
	r.history.End, r.history.BrokerSessionTimeout = r.accounted, r.brokerSessionTimeout()
	r.seen.complete(&r.history)
	return ctx.Err()
}

func (r *run) read(ctx context.Context, topics *reader) (err error) {
	r.history.Committed, err = topics.update(ctx, r.seen.groupNames())
	r.history.Records, r.history.Overflow = topics.records, topics.overflow
	return err
}

// catchUp waits as long as the backlog shrinks, and then until the program is quiet.
func (r *run) catchUp(ctx context.Context, topics *reader) error {
	least, shrank := verdict.MaxRecords, time.Now()
	for r.seen.status().progressAt > 0 && !r.history.Stuck && !r.over(ctx) {
		began := time.Now()
		if err := r.read(ctx, topics); err != nil {
			return err
		}
		waiting, committed := r.history.Backlog()
		if waiting+committed < least {
			least, shrank = waiting+committed, time.Now()
		}
		// Output may follow its commit. That wait can be short, because the program can still flush when it is stopped.
		limit := r.patience()
		if waiting == 0 {
			limit = min(limit, 2*idleTime)
		}
		if least == 0 || time.Since(shrank) > limit {
			r.await(ctx, idleTime, func() bool { return r.seen.now()-r.seen.status().progressAt > verdict.Time(quietTime) })
			break
		}
		r.pause(ctx, min(idleTime, 100*time.Millisecond+time.Since(began)))
	}
	return nil
}

func (r *run) stopProgram(ctx context.Context) {
	r.history.StopAt = r.seen.now()
	p := r.program
	if closed(p.exited) {
		r.endProgram(verdict.Exited)
		return
	}
	// A shell that wraps the program ends at once. Its children have ended when the output is closed.
	p.signal(syscall.SIGTERM)
	for began := time.Now(); !(closed(p.exited) && closed(p.drained)) && ctx.Err() == nil; sleep(ctx, 10*time.Millisecond) {
		if time.Since(began) > stopTimeout {
			r.Say(r.seen.now(), fmt.Sprintf("killing the program: it still runs %v after SIGTERM", stopTimeout))
			break
		}
	}
	r.endProgram(verdict.Stopped)
}
