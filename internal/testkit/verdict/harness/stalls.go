package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/testkit/verdict"
)

// supply gives the partitions new records. One that was up to date when it stalled would otherwise look recovered.
func (r *run) supply(ctx context.Context) {
	records := 2 * smallBurst
	if r.seen.stages().delay > 0 { // only a part of the input may lead to the later stages
		records = largeBurst
	}
	r.feeder.burst(records)
	r.pause(ctx, surgeTime)
}

// awaitPartitions waits until each partition that the program reads, and that has records waiting, has advanced.
func (r *run) awaitPartitions(ctx context.Context, w watch) {
	if r.interrupted(ctx) {
		return
	}
	w.since, w.started = r.seen.now(), r.startedAt()
	advanced := func() bool {
		lagging, _ := r.seen.lagging(w)
		return len(lagging) == 0
	}
	_, delay := r.seen.lagging(w)
	if r.await(ctx, aimTimeout+delay, advanced) || r.over(ctx) {
		return
	}
	limit := r.patience() + 2*delay
	if lagging, _ := r.seen.lagging(w); len(lagging) > 0 {
		r.Say(r.seen.now(), fmt.Sprintf("waiting up to %v for the program to make progress in %v", limit.Round(time.Second), lagging[0].Partition))
	}
	if !r.await(ctx, limit, advanced) && !r.over(ctx) {
		r.judgeStall(ctx, w)
	}
}

// judgeEnd follows the last fault. It finds the partitions behind a halt, or else checks the later stages once more.
func (r *run) judgeEnd(ctx context.Context) {
	if r.Rounds == 0 || r.over(ctx) || len(r.history.Stalled) > 0 {
		return
	}
	defer r.account("waiting for the program to recover")
	if r.haltedSince == 0 {
		if r.seen.stages().delay > 0 && r.seen.cycle().commitInterval() <= rareInterval {
			r.settle(ctx, true)
		}
		return
	}
	w := watch{ends: r.seen.endsAt(r.haltedSince), since: r.haltedSince, started: r.startedAt(), thorough: true}
	if _, delay := r.seen.lagging(w); time.Duration(r.seen.now()-w.since) > 2*delay {
		r.history.Halted = false // or nothing would wait for the restart
		r.judgeStall(ctx, w)
		r.history.Halted = true
	}
}

// noteUnread records the topics in which the program was not seen to reach the records that waited.
func (r *run) noteUnread() {
	h := &r.history
	if r.Repeat == 0 { // a replay may have no restart, at which state would be loaded
		h.Unread = r.seen.neverRead()
	}
	for _, p := range r.overdue {
		if !r.seen.passed(p, false) && !slices.Contains(h.Unread, p.Topic) {
			h.Unread = append(h.Unread, p.Topic)
		}
	}
}

// judgeStall tells a stalled partition from a delayed one by a restart. A record that is not yet due still waits afterwards.
// A topic that was read promptly before has no such records.
func (r *run) judgeStall(ctx context.Context, w watch) {
	lagging, delay := r.seen.lagging(w)
	if len(lagging) == 0 {
		return
	}
	for i := range lagging {
		lagging[i].Until = r.seen.now()
	}
	if !r.Restart {
		r.history.Stalled, r.history.Halted = lagging, true
		return
	}
	r.pause(ctx, pollInterval) // the kill must follow the stall in the history
	f := verdict.Fault{At: r.seen.now(), Kind: string(killBusy), Name: string(killBusy),
		Text: fmt.Sprintf("the program was killed, to see whether a restart resumes %v", lagging[0].Partition)}
	r.killAndRestart(r.Instances)
	f.End = r.seen.now()
	r.history.Faults = append(r.history.Faults, f)
	r.Say(f.At, f.Text)
	if !r.awaitWork(ctx, func() bool { return r.workedAt() > f.End }) {
		return
	}
	resumed := func(p verdict.StalledPartition) bool { return r.seen.passed(p, w.byFetch) }
	r.await(ctx, 2*(aimTimeout+r.seen.cycle().commit().interval)+min(delay, rareInterval), func() bool {
		return !slices.ContainsFunc(lagging, func(p verdict.StalledPartition) bool { return !resumed(p) })
	})
	for _, p := range lagging {
		p.Resumed, p.WasPrompt = resumed(p), r.seen.readsPromptly(p.Group, p.Topic)
		switch {
		case p.Resumed:
			r.history.Stalled = append(r.history.Stalled, p)
		case p.WasPrompt || p.Topic == r.Expect.From:
			r.history.Stalled, r.history.Halted = append(r.history.Stalled, p), true
		default:
			r.seen.exempt(p.Group, p.Topic)
			r.overdue = append(r.overdue, p)
		}
	}
}

// passed reports whether a partition has advanced beyond the place of its stall.
func (r *recorder) passed(p verdict.StalledPartition, byFetch bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.finished[assignment{p.Group, p.Partition}].offset > p.Offset {
		return true
	}
	// A consumer fetches a delayed record again after a restart, so only in the input does a fetch show progress.
	return byFetch && p.Topic == r.expect.From && r.fetched[p.Partition] > p.Offset
}
