package harness

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

const (
	// aimTimeout is how long a rule waits for a frequent request while the program works.
	aimTimeout = 6 * time.Second
	// overtakeTime delays the error of a produce request, so that later batches can be appended before its retry.
	overtakeTime = 500 * time.Millisecond
	// untilRemoved is a delay that only the removal of its rule ends.
	untilRemoved = time.Hour
	// The additional input before a fault.
	smallBurst, largeBurst = 10, 60
)

func (q request) describe() string {
	if q.api == produce {
		return "a write to " + q.topic
	}
	return q.api
}

// aim adds a rule for a request that has work, and waits until it hits. The rule stays in force. accept, if not nil, decides
// last, before the broker gets the request.
// If the rule lets the request through, only one that succeeds counts.
func (r *run) aim(ctx context.Context, f *verdict.Fault, q request, rule faultrule.Rule, accept func(wire.Message) bool) error {
	c := r.seen.cycle()
	t := target{request: q, interval: c.of(q).interval, accept: accept}
	writes := c.writeInterval(r.Expect)
	t.afterOutput = r.Expect.Pipeline() || (writes > 0 && writes <= frequentInterval)
	if q.commits() && t.afterOutput {
		t.interval = max(t.interval, writes)
	}
	return r.aimAt(ctx, f, t, rule)
}

// target selects the request for a rule.
type target struct {
	request
	// interval is the usual wait for it.
	interval time.Duration
	// afterOutput selects only a commit that follows new output.
	afterOutput bool
	accept      func(wire.Message) bool
}

func (r *run) aimAt(ctx context.Context, f *verdict.Fault, t target, rule faultrule.Rule) error {
	q, applied, c := t.request, r.seen.status().applied, r.seen.cycle()
	apis := []string{q.api}
	if q.api == acknowledge {
		apis = append(apis, shareFetch)
	}
	var counters []func() int
	for _, api := range apis {
		rule.API, rule.Topic = api, q.topic
		_, hits, err := r.injector.TrackIf(rule, func(m wire.Message) bool {
			selected := r.seen.hasWork(q, m, t.afterOutput) && (t.accept == nil || t.accept(m))
			if selected {
				r.seen.noteCarried(m, q.topic)
			}
			return selected
		})
		if err != nil {
			return err
		}
		counters = append(counters, hits)
	}
	r.feeder.burst(smallBurst)
	f.Missed = !r.awaitRequest(ctx, q, t.interval, func() bool {
		return slices.ContainsFunc(counters, func(hits func() int) bool { return hits() > 0 })
	})
	if !f.Missed && c.has(q.api) && (rule.Action == faultrule.DropResponse || rule.Action == faultrule.Delay) {
		f.Missed = !r.await(ctx, aimTimeout, func() bool { return r.seen.status().applied > applied })
	}
	return nil
}

// aimAtEachGroup hits one commit of each group in turn, because each consumer has its own error handling. It does not select
// groups by name, which may be generated at each start.
func (r *run) aimAtEachGroup(ctx context.Context, f *verdict.Fault, rule faultrule.Rule) error {
	var mu sync.Mutex
	hit := map[string]bool{}
	for n := range r.committers {
		another := func(m wire.Message) bool {
			mu.Lock()
			defer mu.Unlock()
			group := m.(*wire.OffsetCommitRequest).GroupId
			if hit[group] || len(hit) > n {
				return false
			}
			hit[group] = true
			return true
		}
		t := target{api: offsetCommit, interval: max(rareInterval, r.seen.cycle().commit().interval), accept: another}
		if err := r.aimAt(ctx, f, t, rule); err != nil {
			return err
		}
		if f.Missed {
			f.Text += fmt.Sprintf(", in only %d of %d groups", n, r.committers)
			return nil
		}
	}
	f.Text += fmt.Sprintf(", in each of %d groups", r.committers)
	return nil
}

// countCommitters updates the number of groups. After a restart, some may not have joined yet.
func (r *run) countCommitters() {
	r.committers = max(r.committers, r.seen.regularGroups(r.startedAt()))
}

// awaitRequest waits for a hit. A program that is stalled, by an earlier fault or a slow machine, has not shown that it sends no
// such request, so the wait begins again when it resumes.
func (r *run) awaitRequest(ctx context.Context, q request, interval time.Duration, hit func() bool) bool {
	if r.feeder != nil && q.api == produce && r.seen.cycle().writeInterval(r.Expect) <= frequentInterval {
		r.feeder.urgent.Store(true)
		defer r.feeder.urgent.Store(false)
	}
	timeout := aimTimeout + 2*interval
	if r.await(ctx, timeout, hit) {
		return true
	}
	last := r.workedAt()
	if r.seen.now()-last < verdict.Time(idleTime) {
		return false
	}
	return r.awaitWork(ctx, func() bool { return hit() || r.workedAt() > last }) && r.await(ctx, timeout, hit)
}

// failOnce makes one request fail, or loses its response.
func (r *run) failOnce(ctx context.Context, f *verdict.Fault, s step) error {
	rule := faultrule.Rule{Error: s.code, Times: 1}
	if s.code == "" {
		rule.Action = faultrule.DropResponse
	}
	f.Refuses = s.kind == reject
	// Later records must be in the client before the program can send a rejected one again. An abort would discard them.
	resendable := s.kind == reject && s.on.api == produce && !r.seen.status().transactionalOutput
	if s.kind == failProduce || resendable {
		rule.Delay = overtakeTime
	}
	f.Text = s.on.describe() + " failed with " + rule.Error
	if rule.Error == "" {
		f.Text = s.on.describe() + " was applied, but its response was lost"
	}
	if s.on.api == offsetCommit && r.committers > 1 {
		return r.aimAtEachGroup(ctx, f, rule)
	}
	if err := r.aim(ctx, f, s.on, rule, nil); err != nil || f.Missed {
		return err
	}
	if rule.Delay > 0 {
		r.feeder.burst(smallBurst)
		r.pause(ctx, rule.Delay) // removing the rule would end the delay
	}
	if rule.Error == fenced { // a real fencing aborts the transaction, and the program may never use its id again
		r.seen.abandon()
	}
	return nil
}

// failFor makes every request of a kind fail or wait, for a time that begins with the first.
func (r *run) failFor(ctx context.Context, f *verdict.Fault, s step) error {
	rule, length := faultrule.Rule{Error: s.code}, r.Outage
	f.Text, f.Refuses = fmt.Sprintf("%s kept failing with %s for up to %v", s.on.describe(), rule.Error, length), true
	if s.kind == delayCommit {
		rule = faultrule.Rule{Action: faultrule.Delay, Delay: untilRemoved}
		f.Text = fmt.Sprintf("a transaction was committed, but the response was held back for up to %v", length)
	}
	if err := r.aim(ctx, f, s.on, rule, nil); err != nil || f.Missed {
		return err
	}
	// A program that exits has shown how it handles the error.
	hitAt := r.seen.now()
	if r.await(ctx, length, func() bool { return r.exits > 0 || r.seen.status().redeliveredAt > hitAt }) {
		return nil
	}
	// What it has committed meanwhile, here or in a database, may exist only in its buffers.
	if s.kind == outage && s.on.api == produce && r.Restart && (r.seen.status().committedAt > hitAt || r.Expect.Check != "") && !r.over(ctx) {
		f.Text += ", and then the program was killed"
		r.killAndRestart(r.Instances)
	}
	return nil
}
