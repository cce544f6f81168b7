package deadletters

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
)

const (
	// maxAttempts is how many queues are worked on at once.
	maxAttempts = 8
	// The back-off after a failed attempt doubles from minBackoff to maxBackoff.
	minBackoff, maxBackoff = 50 * time.Millisecond, 5 * time.Second
	// scanEvery is how often leaderships and queues are looked at while there are letters.
	scanEvery = 250 * time.Millisecond
	// warnAfter keeps elections and reassignments out of the log.
	warnAfter = 5 * time.Second
	// warnOmittedEvery limits the warnings about letters without their record.
	warnOmittedEvery = time.Minute
)

// event is a shard that has Archiving offsets, or an attempt that has ended.
type event struct {
	shard   *shard.Shard
	attempt *attempt
}

// job is a queue with Archiving offsets, in a partition that this broker leads.
type job struct {
	queueKey
	at store.Partition
	// due is when the next attempt may begin.
	due     host.Instant
	backoff time.Duration
	// archived is the outcome, still unknown, of archiving letters that are written.
	archived *shard.Pending
	// limit is the size of batches that the last attempt has learned from the leader of the dead letter topic, or 0.
	limit int
	// failing is when the attempts began to fail.
	failing host.Instant
	wait    Wait
}

// dispatcher is the state of the task that starts attempts.
type dispatcher struct {
	*Service
	// shards have reported Archiving offsets.
	shards   ordered.Map[ordered.Int, *shard.Shard]
	jobs     []*job
	attempts []*attempt
	// warned are the groups whose waiting letters are in the log.
	warned                   map[string]bool
	warnOmitted, warnLooping host.Instant
}

func (d *dispatcher) run() {
	defer d.ended.Set(struct{}{})
	for d.drain() {
		d.scan()
		d.publish()
		next := d.dispatch()
		if d.shards.Len() > 0 {
			d.waiter.WaitUntil(next)
		} else {
			d.waiter.Wait()
		}
	}
	for _, a := range d.attempts {
		a.done.Get()
	}
	d.waiting.Store(&waitingLetters{})
}

// drain empties the inbox. It returns false once the service stops.
func (d *dispatcher) drain() bool {
	for {
		events, more := d.inbox.Drain(nil)
		if len(events) == 0 {
			return more
		}
		for _, e := range events {
			if e.attempt != nil {
				d.finish(e.attempt)
			} else {
				d.shards = d.shards.Set(ordered.Int(e.shard.ID()), e.shard)
			}
		}
	}
}

// scan makes the jobs those of the current queues and leaderships.
func (d *dispatcher) scan() {
	known := make(map[queueKey]*job, len(d.jobs))
	for _, j := range d.jobs {
		known[j.queueKey] = j
	}
	d.jobs = nil
	for number, sh := range d.shards.All {
		if !sh.Status().Serving || !d.scanShard(sh, known) {
			d.shards = d.shards.Delete(number) // it reports again when that changes
		}
	}
}

// scanShard adds the jobs of a shard, and reports whether it has Archiving offsets. These may be in a partition that
// cannot be served yet.
func (d *dispatcher) scanShard(sh *shard.Shard, known map[queueKey]*job) (archiving bool) {
	for id, set := range sh.AllQueues() {
		if set.Archiving() == 0 {
			continue
		}
		archiving = true
		at, code := d.broker.Cluster.Lookup(id.Topic, id.Index)
		if code != wire.ErrNone || at.Shard != sh {
			continue
		}
		for group, q := range set.All {
			letters := q.Archiving()
			if letters == 0 {
				continue
			}
			key := queueKey{id, group}
			j := known[key]
			if j == nil || j.at != at {
				j = &job{queueKey: key, at: at, due: d.now()}
			}
			j.wait.Letters = letters
			d.jobs = append(d.jobs, j)
		}
	}
	return archiving
}

// publish shows the jobs to other tasks, and warns once for each group whose letters keep failing.
func (d *dispatcher) publish() {
	now, warned := d.now(), map[string]bool{}
	all := &waitingLetters{byQueue: make(map[queueKey]Wait, len(d.jobs))}
	for _, j := range d.jobs {
		all.byQueue[j.queueKey] = j.wait
		all.total += j.wait.Letters
		if j.wait.Reason == "" || now.Sub(j.failing) < warnAfter || warned[j.group] {
			continue
		}
		warned[j.group] = true
		if !d.warned[j.group] {
			d.broker.Host.Log.Warn("dead letters cannot be written; they wait and are retried", "group", j.group, "partition", j.id, "reason", j.wait.Reason)
		}
	}
	d.warned = warned
	d.waiting.Store(all)
}

// dispatch starts the attempts that have been due the longest, and returns when to look again.
func (d *dispatcher) dispatch() host.Instant {
	now := d.now()
	slices.SortStableFunc(d.jobs, func(a, b *job) int { return cmp.Compare(a.due, b.due) })
	for _, j := range d.jobs {
		switch {
		case slices.ContainsFunc(d.attempts, func(a *attempt) bool { return a.queueKey == j.queueKey }):
		case len(d.attempts) == maxAttempts:
			return now.Add(scanEvery)
		case j.due > now:
			return min(j.due, now.Add(scanEvery))
		default:
			a := &attempt{Service: d.Service, job: j, queueKey: j.queueKey, at: j.at, archived: j.archived, limit: j.limit, done: host.NewFuture[struct{}](d.broker.Host.Tasks)}
			d.attempts = append(d.attempts, a)
			d.broker.Host.Tasks.Go("dead-letters-attempt", func() {
				a.err = a.run()
				a.inbox.Post(event{attempt: a})
				a.done.Set(struct{}{})
			})
		}
	}
	return now.Add(scanEvery)
}

// finish takes the outcome of an attempt.
func (d *dispatcher) finish(a *attempt) {
	d.attempts = slices.DeleteFunc(d.attempts, func(other *attempt) bool { return other == a })
	now, j := d.now(), a.job
	j.archived, j.limit = a.archived, limitOf(a.err)
	if a.omitted != "" && now >= d.warnOmitted {
		d.warnOmitted = now.Add(warnOmittedEvery)
		d.broker.Host.Log.Warn("wrote dead letters without a copy of their record", "group", j.group, "partition", j.id, "reason", a.omitted)
	}
	if a.looping > 0 && now >= d.warnLooping {
		d.warnLooping = now.Add(warnOmittedEvery)
		d.broker.Host.Log.Warn("dead letters that were given up get no further letter, which would loop",
			"group", j.group, "partition", j.id, "records", a.looping)
	}
	if a.err == nil {
		j.due, j.backoff, j.wait = now, 0, Wait{}
		return
	}
	if j.wait.Reason == "" {
		j.failing, j.wait.Since = now, d.broker.Host.Clock.Wall()
	}
	j.backoff = min(max(2*j.backoff, minBackoff), maxBackoff)
	j.due, j.wait.Reason = now.Add(j.backoff), a.err.Error()
}
