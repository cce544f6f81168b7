package harness

import (
	"context"
	"sync/atomic"
	"time"

	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

const (
	// autoCommitInterval is the default of most clients.
	autoCommitInterval = 5 * time.Second
	// surgeTime is how long additional input flows around the moment of a kill.
	surgeTime = 300 * time.Millisecond
	// blockedTime is how long output stays held back after SIGTERM.
	blockedTime = 2 * time.Second
)

// withhold keeps a request from the broker in silence, so the program sees no error and uses up no retries.
var withhold = faultrule.Rule{Action: faultrule.DropRequest, Delay: untilRemoved}

// holdOutput keeps the writes to one topic from being appended. Silence would also block the other topics on the connection,
// and so hide that the program waits only for those.
func (r *run) holdOutput(ctx context.Context, f *verdict.Fault, s step) error {
	rule := withhold
	for _, n := range r.seen.cycle() {
		if n.api == produce && n.request != s.on {
			rule = faultrule.Rule{Error: retriableErrors(produce)[0]}
		}
	}
	if s.kind == killPartialOutput {
		leader, err := r.cluster.Leader(ctx, s.on.topic, r.seen.status().partition.Index%r.Partitions)
		if f.Missed = err != nil; f.Missed {
			return nil
		}
		rule.Broker, f.Text = leader, f.Text+" at one broker"
	}
	f.Refuses = true
	return r.aim(ctx, f, s.on, rule, nil)
}

// killWithoutOutput kills the program while its output is held back. One that commits in the background gets the time for that.
func (r *run) killWithoutOutput(ctx context.Context, f *verdict.Fault, s step) error {
	f.Text = "the program was killed while its output to " + s.on.topic + " was held back"
	if err := r.holdOutput(ctx, f, s); err != nil || f.Missed {
		return err
	}
	hitAt, c := r.seen.now(), r.seen.cycle()
	wait := c.commitInterval()*5/4 + time.Second
	if c.has(txnOffsetCommit) && r.seen.status().plainCommits {
		wait = max(wait, autoCommitInterval+time.Second)
	}
	// A commit that was already on its way does not cover the held records.
	r.await(ctx, wait, func() bool {
		seen := r.seen.status()
		return seen.committedAt > hitAt+verdict.Time(surgeTime) || seen.redeliveredAt > hitAt || r.exits > 0
	})
	if r.seen.status().committedAt > hitAt {
		f.Text += ", after a commit"
	}
	r.killAndRestart(r.Instances)
	return nil
}

// killAtRequest kills the program just before or after a request is applied.
func (r *run) killAtRequest(ctx context.Context, f *verdict.Fault, s step) error {
	if s.kind == killBeforeCommit {
		f.Text = "the program was killed before " + s.on.describe() + " was applied"
		if err := r.aim(ctx, f, s.on, withhold, nil); err != nil || f.Missed {
			return err
		}
		r.killAndRestart(r.Instances)
		return nil
	}
	f.Text = "the program was killed after " + s.on.describe() + " was applied, before the response"
	if s.kind == killAfterCommit && !r.seen.status().transactionalOutput {
		defer r.surgeBefore(ctx, r.seen.cycle().of(s.on))()
	}
	// Its other threads must not finish their work while the broker applies the request.
	var frozen atomic.Bool
	processes := r.running()
	if s.on.commits() {
		writes := withhold
		writes.API = produce
		if _, _, err := r.injector.TrackIf(writes, func(wire.Message) bool { return frozen.Load() }); err != nil {
			return err
		}
	}
	// A correct program may commit early only now and then, so in the end any commit will do.
	selective := time.Now().Add(aimTimeout*2/3 + r.seen.cycle().of(s.on).interval)
	err := r.aim(ctx, f, s.on, faultrule.Rule{Action: faultrule.Delay, Delay: untilRemoved}, func(m wire.Message) bool {
		if s.kind == killEarlyCommit && !r.seen.isEarly(m) && time.Now().Before(selective) {
			return false
		}
		frozen.Store(true)
		for _, p := range processes {
			p.pause()
		}
		return true
	})
	if frozen.Load() || !r.interrupted(ctx) {
		r.killAndRestart(r.Instances)
	}
	return err
}

// surgeBefore starts a surge shortly before a periodic commit is due, so that the program is in the middle of a batch then.
func (r *run) surgeBefore(ctx context.Context, commit recurrence) (stop func()) {
	if commit.interval < 2*surgeTime || r.feeder == nil {
		stop = r.surge(ctx, largeBurst)
		r.pause(ctx, surgeTime/6)
		return stop
	}
	// A restart has reset the program's timer.
	r.await(ctx, aimTimeout+commit.interval, func() bool {
		commit = r.seen.cycle().of(commit.request)
		return commit.last > r.startedAt()
	})
	due := time.Duration(commit.last-r.seen.now()) + commit.interval - surgeTime*2/3
	for due < 0 {
		due += commit.interval
	}
	r.pause(ctx, due)
	return r.surge(ctx, 3*largeBurst)
}

// surge spreads additional input over surgeTime, and returns a function that ends it.
func (r *run) surge(ctx context.Context, records int) (stop func()) {
	const parts = 10
	ctx, cancel := context.WithCancel(ctx)
	records, done := r.feeder.affordable(records), make(chan struct{})
	go func() {
		defer close(done)
		for left := parts; left > 0 && ctx.Err() == nil; left-- {
			n := (records + left - 1) / left
			r.feeder.send(n)
			records -= n
			ctxtime.Sleep(ctx, surgeTime/parts)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// interruptBusy kills or terminates the program shortly after it has taken on new work.
func (r *run) interruptBusy(ctx context.Context, f *verdict.Fault, s step) {
	f.Text = map[kind]string{killBusy: "the program was killed under load", killInstance: "instance 1 was killed under load",
		terminateBusy: "the program got SIGTERM under load"}[s.kind]
	r.feeder.burst(largeBurst / 2)
	defer r.surge(ctx, largeBurst/2)()
	if f.Missed = !r.awaitWork(ctx, func() bool { return r.activeAt() > f.At }); f.Missed {
		return
	}
	r.pause(ctx, time.Duration(s.pick)%(surgeTime/2))
	switch s.kind {
	case killBusy:
		r.killAndRestart(r.Instances)
	case killInstance:
		r.killAndRestart(1)
	default:
		r.terminate(ctx, verdict.Terminated, 0)
		r.startAll()
	}
}

// terminateWithoutOutput finds a shutdown that commits without waiting for its writes.
func (r *run) terminateWithoutOutput(ctx context.Context, f *verdict.Fault, s step) error {
	f.Text = "the program got SIGTERM while its output to " + s.on.topic + " was held back"
	if err := r.holdOutput(ctx, f, s); err != nil || f.Missed {
		return err
	}
	r.terminate(ctx, verdict.Terminated, blockedTime)
	r.startAll()
	return nil
}
