package harness

import (
	"context"
	"slices"
	"time"

	"millrace/internal/system/ctxtime"
	"millrace/internal/testkit/verdict"
)

const (
	// idleTime is how long the harness waits for a program that may have nothing to do.
	idleTime = 2 * time.Second
	// quietTime without progress means that a program whose output is complete has done all its work.
	quietTime = 400 * time.Millisecond
	// learnTime includes two commits at the usual interval.
	learnTime = 2*autoCommitInterval + time.Second
	// slowStart is the margin for the start of a program, such as a JVM on a busy machine.
	slowStart = 3
	// maxChanges limits the wait for a program that feeds itself.
	maxChanges = 3000
	// maxChecks limits the runs of the check command for a program whose lag cannot be seen.
	maxChecks = 5
)

// warmUp starts the program, starts the input once it is ready for that, and waits for the first progress.
func (r *run) warmUp(ctx context.Context) (err error) {
	defer r.account("starting")
	r.startAll()
	if !r.await(ctx, slowStart*r.Patience, func() bool { return r.seen.status().connected }) {
		return nil
	}
	// Each restart takes about as long again.
	r.Patience += slowStart * time.Duration(r.seen.now()-r.startedAt())
	if r.Feed {
		r.awaitConsumers(ctx)
		// The isolation level of a share group is not the program's choice.
		if r.abortedInput && r.seen.status().heartbeat != shareHeartbeat {
			if err := r.feedAborted(ctx); err != nil {
				return err
			}
		}
		if r.feeder, err = r.newFeeder(); err != nil {
			return err
		}
		if r.reference == 0 {
			r.feeder.start(ctx)
		} else if err := r.feedAgain(ctx); err != nil {
			return err
		}
	}
	if r.await(ctx, r.Patience, func() bool { return r.seen.status().progressAt > 0 }) && r.Expect.To != "" {
		r.await(ctx, r.Patience, func() bool { return r.seen.status().writes })
	}
	return nil
}

// awaitConsumers waits until the input is being read: a consumer that starts at the latest offset would skip earlier records.
func (r *run) awaitConsumers(ctx context.Context) {
	r.await(ctx, r.Patience, func() bool { return r.seen.status().consuming })
	if r.Instances > 1 {
		r.awaitMembers(ctx, 0, r.Instances)
		r.pause(ctx, heartbeatTime) // the first member learns of the others
	}
	r.await(ctx, r.Patience/2, func() bool {
		positioned := r.seen.positions().positioned
		for i := range r.Partitions {
			if !positioned[verdict.Partition{Topic: r.Expect.From, Index: i}] {
				return false
			}
		}
		return true
	})
	r.pause(ctx, quietTime)
}

// knowsCommits reports whether the program's commits, if it has any, have been timed.
func (r *run) knowsCommits() bool {
	return r.seen.status().group == "" || r.seen.cycle().commit().measured
}

// learn watches the program without faults.
func (r *run) learn(ctx context.Context) {
	defer r.account("running")
	r.pause(ctx, idleTime)
	if r.Rounds == 0 {
		return
	}
	r.await(ctx, learnTime-idleTime, func() bool {
		c := r.seen.cycle()
		for _, topic := range r.Expect.Outputs() {
			if !c.of(request{produce, topic}).measured {
				return false
			}
		}
		return r.knowsCommits()
	})
	// A stall can be told from a delay only if the usual delay is known.
	r.await(ctx, maxInterval-r.seen.working(), func() bool { return len(r.seen.stages().unjudged) == 0 })
	r.seen.enter(mildFaults)
}

// prepareForRestarts waits for a rare commit, which a program that is restarted more often would never send.
func (r *run) prepareForRestarts(ctx context.Context) {
	r.prepared = true
	if r.Restart {
		r.await(ctx, maxInterval-r.seen.working(), r.knowsCommits)
	}
	if r.seen.cycle().commitInterval() <= rareInterval {
		r.settle(ctx, true)
	}
	r.seen.enter(severeFaults)
	r.account("running")
}

// conclude lets the program catch up, stops it, runs the check command, and completes the history.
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
	for n := 1; ; n++ {
		if err := r.catchUp(ctx, topics); err != nil {
			return err
		}
		if err := r.stop(ctx, topics); err != nil {
			return err
		}
		before, s := r.history.Checked, r.seen.status()
		if r.Expect.Check == "" || s.progressAt == 0 || r.history.Overflow {
			break
		}
		if err := r.check(ctx); err != nil {
			return err
		}
		r.account("checking")
		// A consumer that stores its offsets elsewhere may not have finished. It gets more time while that changes the result.
		now := r.history.Checked
		unchanged := before != nil && *before == *now
		if now.Error == "" || !r.Feed || s.committedAt > 0 || r.interrupted(ctx) || !r.Restart || n == maxChecks || unchanged {
			break
		}
		r.seen.abandon()
		r.startAll()
		r.await(ctx, r.Patience, func() bool { return r.seen.status().fetchedAt > r.startedAt() })
	}
	r.history.End = r.accounted
	r.history.Unjudged = r.seen.stages().unjudged
	r.noteUnread()
	r.seen.complete(&r.history)
	r.noteCoverage()
	return nil
}

func (r *run) stop(ctx context.Context, topics *reader) error {
	defer r.account("stopping")
	r.history.StopAt = r.seen.now()
	r.terminate(ctx, verdict.Stopped, 0)
	// The markers of a transaction are written after its end is acknowledged.
	for began := time.Now(); ; ctxtime.Sleep(ctx, 50*time.Millisecond) {
		if err := r.read(ctx, topics); err != nil || len(topics.open) == 0 || time.Since(began) > idleTime {
			return err
		}
	}
}

func (r *run) read(ctx context.Context, topics *reader) (err error) {
	r.history.Committed, err = topics.update(ctx, r.seen.positions().groups)
	r.history.Records, r.history.Overflow = topics.records, topics.overflow
	return err
}

// lag counts the records that the program has yet to commit, and those of them that it has not even fetched. Besides the input,
// it covers the topics between the program's stages.
func (r *run) lag() (uncommitted, unfetched int) {
	fetched, delayed := r.seen.positions().fetched, r.seen.stages().unjudged
	for i := range r.history.Records {
		record := &r.history.Records[i]
		offset, consumed := r.history.Committed[record.Partition]
		input := (consumed && r.Feed) || record.Topic == r.Expect.From
		if input && record.Visible() && !record.Late && record.Offset >= offset {
			uncommitted++
			if record.Offset >= fetched[record.Partition] && !slices.Contains(delayed, record.Topic) {
				unfetched++
			}
		}
	}
	return uncommitted, unfetched
}

// catchUp waits as long as the remaining work changes, and then until the program is quiet.
func (r *run) catchUp(ctx context.Context, topics *reader) error {
	defer r.account("catching up")
	var before [4]int
	var waited time.Duration
	for changes := 0; r.seen.status().progressAt > 0 && !r.history.Stuck && !r.over(ctx); {
		began := time.Now()
		if err := r.read(ctx, topics); err != nil {
			return err
		}
		waiting, committed := r.history.Backlog()
		uncommitted, unfetched := r.lag()
		now := [4]int{waiting, committed, uncommitted, unfetched}
		if !r.Feed { // the output of later input with the same ids would make up for lost records
			now[1] = 0
		}
		if now != before && changes < maxChanges {
			before, waited, changes = now, 0, changes+1
		}
		var limit time.Duration
		stages := r.seen.stages()
		switch c := r.seen.cycle(); {
		case r.Expect.ByID() && r.Expect.Check == "" && waiting+committed == 0 && (uncommitted == 0 || c.commitInterval() > frequentInterval):
		case r.history.Halted:
			limit = aimTimeout
		case waiting+unfetched > 0 || stages.waiting:
			limit = r.patience() + stages.delay
		case uncommitted > 0 && (c.commit().api != "" || r.knownInterval > 0): // some programs never commit their last records
			limit = r.Patience/4 + max(c.commit().interval, r.knownInterval) + stages.delay
		case uncommitted+committed > 0: // output may follow its commit
			limit = 2 * idleTime
		}
		if waited >= limit {
			r.history.Stuck = unfetched > 0 && limit > 0 && !r.history.Halted && !r.Expect.ByID()
			r.awaitQuiet(ctx)
			break
		}
		pause := min(idleTime, 100*time.Millisecond+time.Since(began))
		r.pause(ctx, pause)
		waited += pause
	}
	return nil
}

// awaitQuiet waits for output that follows the last commit, such as that of an outbox. A program with work of its own is never quiet.
func (r *run) awaitQuiet(ctx context.Context) {
	quiet, limit := quietTime, idleTime
	if waiting, committed := r.history.Backlog(); r.Feed && (r.Expect.Compare != "" || r.Expect.Check != "" || waiting+committed > 0) {
		quiet, limit = idleTime+min(rareInterval, r.seen.cycle().writeInterval(r.Expect)), r.Patience
	}
	for began := time.Now(); time.Since(began) < limit; {
		s := r.seen.status()
		wait := quiet
		if s.failedAt > s.wroteAt { // a retry is due
			wait += aimTimeout
		}
		if !r.await(ctx, wait, func() bool { return r.seen.status().progressAt > s.progressAt }) {
			return
		}
	}
}
