package harness

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/testkit/verdict"
)

// patience is how long a healthy program may make no progress.
func (r *run) patience() time.Duration {
	s, c := r.seen.status(), r.seen.cycle()
	wait := r.Patience + time.Duration(s.sessionTimeout) + max(c.commit().interval, c.writeInterval(r.Expect))
	if len(r.seen.sessions().transactions) > 0 {
		wait += time.Duration(s.transactionTimeout)
	}
	configs := map[string][]string{"ConsumerGroupHeartbeat": {"group.consumer.session.timeout.ms"},
		"StreamsGroupHeartbeat": {"group.streams.session.timeout.ms"},
		shareHeartbeat:          {"group.share.session.timeout.ms", "group.share.record.lock.duration.ms"}}
	for _, name := range configs[s.heartbeat] {
		timeout, _ := time.ParseDuration(r.Properties[name] + "ms") // the brokers have checked it
		wait += timeout
	}
	return wait
}

// activeAt returns when the program last read, wrote or committed.
func (r *run) activeAt() verdict.Time { return max(r.workedAt(), r.seen.status().readAt) }

// workedAt returns when the program last wrote or committed. Reading counts only if it does neither: clients fetch ahead in the
// background, also while the program hangs.
func (r *run) workedAt() verdict.Time {
	s := r.seen.status()
	if last := max(s.wroteAt, s.committedAt); last > 0 {
		return last
	}
	return s.readAt
}

// awaitWork waits for something that a healthy program does. Otherwise it ends the faults, because the next restart would
// hide what is wrong.
func (r *run) awaitWork(ctx context.Context, done func() bool) bool {
	drained := func() bool { return r.Feed && r.feeder.exhausted() && r.feeder.backlog() == 0 }
	if r.interrupted(ctx) || r.await(ctx, aimTimeout, done) || r.over(ctx) {
		return done()
	}
	since := r.seen.now()
	r.Say(since, fmt.Sprintf("waiting up to %v for the program to make progress", r.patience().Round(time.Second)))
	r.await(ctx, r.patience(), func() bool { return done() || drained() })
	switch s := r.seen.status(); {
	case done() || r.over(ctx):
	case (r.Feed && r.feeder.exhausted()) || (!r.Feed && s.failedAt <= s.wroteAt && (r.Expect.Check != "" || s.consuming)):
		r.history.Starved = true
	case r.seen.now()-r.workedAt() < (r.seen.now()-since)/2:
		r.history.Halted, r.haltedSince = true, since
	default:
		r.history.Stuck = true
	}
	return done()
}

func (r *run) startedAt() verdict.Time { return r.history.Processes[len(r.history.Processes)-1].Start }

// awaitRecovery waits until the program does again what it does frequently, in every partition that it reads.
func (r *run) awaitRecovery(ctx context.Context, s step, f verdict.Fault) verdict.Outcome {
	c := r.seen.cycle()
	frequent := func(interval time.Duration) bool { return interval > 0 && interval <= frequentInterval }
	recovered := func() bool {
		seen, since := r.seen.status(), max(f.End, r.startedAt())
		return len(r.running()) == r.Instances && r.activeAt() > since &&
			(seen.wroteAt > since || !frequent(c.writeInterval(r.Expect))) && (seen.committedAt > since || !frequent(c.commitInterval()))
	}
	if !r.awaitWork(ctx, recovered) {
		return verdict.NoProgress
	}
	restarted := r.startedAt() > f.At
	if restarted && r.Instances > 1 {
		r.awaitMembers(ctx, r.startedAt(), r.Instances)
	}
	// The process has met an error or a rebalance, and may hold state that the next restart would repair.
	survivor := !restarted && slices.Contains(severe, s.kind)
	affordable := c.commitInterval() <= rareInterval || f.Refuses
	if c.commit().api != "" && (frequent(c.commitInterval()) || (survivor && affordable)) {
		r.settle(ctx, survivor)
	} else {
		if survivor {
			r.supply(ctx)
		}
		if c.commit().api == "" && survivor {
			r.pause(ctx, time.Second) // it saves its position where the brokers cannot see that
		}
		r.awaitPartitions(ctx, watch{ends: r.seen.ends(), byFetch: true, thorough: survivor})
	}
	// It may have exited only now.
	working := r.awaitWork(ctx, recovered)
	switch {
	case !working || r.history.Stuck || r.history.Halted || len(r.history.Stalled) > 0:
		return verdict.NoProgress
	case r.exits > 0:
		return verdict.ExitedAndResumed
	}
	return verdict.Continued
}

// settle waits until the program has committed the input so far, and has advanced in its other topics. A record that it has
// dropped is lost only then: an earlier restart would process it again.
func (r *run) settle(ctx context.Context, thorough bool) {
	if r.seen.cycle().commit().api == "" || r.interrupted(ctx) {
		return
	}
	if thorough {
		r.supply(ctx)
	}
	w, began := watch{ends: r.seen.ends(), thorough: thorough}, r.seen.now()
	if r.feeder == nil || r.awaitCommits(ctx) || r.over(ctx) {
		// That input has led to records in the later stages.
		for p, end := range r.seen.ends() {
			if thorough && p.Topic != r.Expect.From {
				w.ends[p] = end
			}
		}
		r.awaitPartitions(ctx, w)
		return
	}
	half := (r.seen.now() - began) / 2
	if r.seen.now()-r.workedAt() > half {
		r.history.Stuck = true
		return
	}
	w.since, w.started, w.thorough = began+half, r.startedAt(), true
	r.judgeStall(ctx, w)
	r.history.Halted = r.history.Halted || len(r.history.Stalled) == 0
}

// awaitCommits reports whether each partition's committed offset reaches its present end. It waits as long as they approach it.
// Some programs commit a record only together with a later one, so a partition without further input need not reach it.
func (r *run) awaitCommits(ctx context.Context) bool {
	marks := r.feeder.endOffsets()
	behind := func() (records int64, supplied bool) {
		committed, ends := r.seen.positions().committed, r.feeder.endOffsets()
		for p, mark := range marks {
			if committed[p] < mark {
				records, supplied = records+mark-committed[p], supplied || ends[p] > mark+1
			}
		}
		return records, supplied
	}
	for {
		before, _ := behind()
		closer := func() bool {
			records, _ := behind()
			return records < before
		}
		if before == 0 {
			return true
		}
		if r.await(ctx, aimTimeout+r.seen.cycle().commit().interval, closer) {
			continue
		}
		if _, supplied := behind(); !supplied || !r.await(ctx, r.patience(), closer) {
			return !supplied
		}
	}
}
