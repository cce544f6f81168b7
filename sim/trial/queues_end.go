package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// jobLog is what ordinary consumers read in a partition of the jobs topic, by offset.
type jobLog struct {
	start, end     int64
	all, committed map[int64]*job
}

// of returns the jobs that a group must receive at its isolation level.
func (l *jobLog) of(g *ShareGroupPlan) map[int64]*job {
	if g.Committed {
		return l.committed
	}
	return l.all
}

// finish has the groups process all remaining jobs in the healed cluster, and runs the final checks.
func (w *queueWorkload) finish() bool {
	c := w.t.newClient("queue-auditor", ActorPlan{})
	defer c.Close()
	return w.removeObstacles(c) && w.drain(c, w.plan.Pins) && w.checkLetters(c, w.logs) &&
		w.drainUpdates(c, updatesGroup, checks.Q13) && w.drainUpdates(c, readersGroup, checks.Q9) &&
		w.checkBacklog(c) && w.checkWork(c)
}

// drain starts a new member in each group, waits until all records are finished, and checks their histories. With pins
// it runs passPinned first.
func (w *queueWorkload) drain(c *client.Client, pins bool) bool {
	t := w.t
	running, done := len(w.groups), false
	for i := range w.groups {
		name := fmt.Sprint("final-share-consumer-", i)
		t.host.Tasks.Go(name, func() {
			p := ShareMemberPlan{
				Group:      i,
				Library:    client.ShareJava,
				MaxRecords: 50,
				MinBytes:   1,
				MaxBytes:   1 << 20,
				MaxWait:    250 * time.Millisecond,
			}
			w.consume(name, p, func() bool { return done })
			running--
		})
	}
	ok := (!pins || w.passPinned(c)) && w.readJobs(c) &&
		all(w.groups, func(g *shareGroup) bool { return w.awaitFinished(c, g.era, w.logs) })
	done = true
	for ok && running > 0 {
		t.host.Clock.Sleep(20 * time.Millisecond)
	}
	return ok && w.checkHistories() && w.checkContents(w.logs) &&
		all(w.groups, func(g *shareGroup) bool { return w.checkFinished(g.era, w.logs) })
}

// removeObstacles makes the dead letter topic writable, aborts any open transaction of the job producer, and deletes
// the deny ACLs.
func (w *queueWorkload) removeObstacles(c *client.Client) bool {
	set := func(name, value string) bool {
		return w.retry(c, "configuring "+lettersTopic, func() error { return c.AlterTopic(lettersTopic, name, &value) })
	}
	if w.t.plan.Transactions != nil {
		fencing := w.t.newClient("job-transactor", ActorPlan{})
		defer fencing.Close()
		if !w.retry(fencing, "fencing the transactional producer", w.newTransactor(fencing).Init) {
			return false
		}
	}
	if w.letters != nil && w.plan.LateLetters && !set(lettersConfig, "true") {
		return false
	}
	if w.letters != nil && w.plan.StrictLetters && !set("min.insync.replicas", "1") {
		return false
	}
	return !w.authorizes() || w.retry(c, "deleting an ACL", func() error { return deleteDenials(c) })
}

// finishTime returns how long a group may take to finish its records without faults. It allows one delivery beyond the
// limit, for a lock that a new leader inherited. The 30s cover the sessions of crashed members, open transactions, and
// retries of dead letters. In an ordered group, the back-offs and round trips of the jobs of a key add up.
func (w *queueWorkload) finishTime(g *ShareGroupPlan) time.Duration {
	bound := time.Duration(g.Limit+1)*(g.Lock+g.maxBackoff()) + w.plan.Delay + 30*time.Second
	if g.Ordered {
		bound += time.Duration(w.plan.Jobs) * time.Duration(g.Limit) * (g.maxBackoff() + 100*time.Millisecond)
	}
	return bound
}

// progressCheck returns the check that fails if a group does not finish a record in time.
func (g *ShareGroupPlan) progressCheck() *checks.Check {
	if g.Ordered {
		return checks.Q13
	}
	return checks.Q9
}

// passPinned checks for head-of-line blocking. It produces a job that stays locked, followed by more than maxLocks
// jobs, which must still be delivered.
//
// In a plan with shared keys, each batch also begins with a job of a second key, which is rejected, and ends with one of
// the locked job's key. The second key must go on although the start offset cannot.
func (w *queueWorkload) passPinned(c *client.Client) bool {
	t := w.t
	w.pinned = true
	defer func() { w.pinned = false }()
	producer := client.NewProducer(c, w.producerOptions())
	var last *client.Batch
	stuck := w.newKey()
	for i := range maxLocks/25 + 2 {
		last = &client.Batch{Topic: jobsTopic}
		if i == 0 {
			w.addJob(last, stuck, fatePinned, 0, 0)
		}
		if w.plan.Keys > 0 {
			w.addJob(last, fmt.Append(nil, "after-", string(stuck)), fateRejected, 0, 0)
		}
		for range 25 {
			w.addJob(last, w.newKey(), fateAccepted, 0, 0)
		}
		if w.plan.Keys > 0 {
			w.addJob(last, stuck, fateAccepted, 0, 0)
		}
		producer.Send(last)
		for producer.Pump() {
		}
		if w.plan.Keys > 0 && i == 0 { // so that the leader has to read further keys while a record waits
			t.host.Clock.Sleep(2 * time.Second)
		}
	}
	for _, g := range w.groups {
		q := g.era.queues[0]
		if last.Outcome != client.Acked || last.Offset < q.maxStart { // the group's start offset may be past these jobs
			continue
		}
		r := q.record(last.Offset)
		deadline := t.host.Clock.Now().Add(w.finishTime(g.plan))
		for ; len(r.deliveries) == 0; t.host.Clock.Sleep(50 * time.Millisecond) {
			if t.host.Clock.Now() > deadline && !q.mayBeExhausted(r, w.jobs[len(w.jobs)-1].sent) {
				return w.violated(g.plan.progressCheck(), q, r, "is not delivered while an earlier record is locked")
			} else if t.host.Clock.Now() > deadline {
				break
			}
		}
		w.reached["locked records passed"]++
	}
	return true
}

// readPartition reads a partition from its log start up to end, or up to its current end offset if end is -1.
func (w *queueWorkload) readPartition(
	c *client.Client, topic string, partition int32, committed bool, end int64,
) (records []client.Fetched, from, to int64, ok bool) {
	ok = w.retry(c, fmt.Sprintf("reading %s-%d", topic, partition), func() (err error) {
		if err = c.Refresh(topic); err != nil {
			return err
		}
		if from, _, err = c.ListOffset(topic, partition, client.Earliest); err != nil {
			return err
		}
		to = end
		if to < 0 {
			if to, _, err = c.ListOffset(topic, partition, client.Latest); err != nil {
				return err
			}
		}
		records, err = c.ReadRange(topic, partition, from, to, committed)
		return err
	})
	return records, from, to, ok
}

// readJobs reads the jobs topic with ordinary fetches.
func (w *queueWorkload) readJobs(c *client.Client) bool {
	w.logs = nil
	for p := range w.plan.Partitions {
		l := &jobLog{end: -1, all: make(map[int64]*job), committed: make(map[int64]*job)}
		for i, jobs := range []map[int64]*job{l.all, l.committed} {
			records, start, end, ok := w.readPartition(c, jobsTopic, p, i == 1, l.end)
			if !ok {
				return false
			}
			l.start, l.end = max(l.start, start), end
			if end < w.ends[p] || start > w.deleted[p] {
				w.t.violate(checks.D1Lost, "%s-%d: the log has offsets %d to %d, want at least %d to %d",
					jobsTopic, p, start, end, w.deleted[p], w.ends[p])
				return false
			}
			for i := range records {
				jobs[records[i].Offset] = w.findJob(&records[i])
				if jobs[records[i].Offset] == nil {
					w.t.violate(checks.D4, "%s-%d: offset %d holds a record that was never sent there: key %q",
						jobsTopic, p, records[i].Offset, records[i].Key)
					return false
				}
			}
		}
		w.logs = append(w.logs, l)
	}
	return true
}

// awaitFinished checks Q9 or Q13: the start offsets of a group must reach the ends of the logs.
func (w *queueWorkload) awaitFinished(c *client.Client, era *shareEra, logs []*jobLog) bool {
	clock, bound := w.t.host.Clock, w.finishTime(era.plan)
	for deadline := clock.Now().Add(bound); ; clock.Sleep(200 * time.Millisecond) {
		starts, err := w.describe(c, era)
		open := slices.IndexFunc(era.queues, func(q *queueHistory) bool {
			return err != nil || starts[q.partition] < logs[q.partition].end
		})
		switch {
		case open < 0:
			return true
		case clock.Now() > deadline:
			q := era.queues[open]
			return w.violated(era.plan.progressCheck(), q, q.record(q.described),
				"is not finished %v after the last fault; the log ends at %d (%v)\n%s", bound, logs[open].end, err,
				strings.Join(w.replicaQueues(q.partition), "\n"))
		case err != nil:
			c.Turn()
			w.liftDenial(c, err)
		}
	}
}

// checkContents compares what members received with what ordinary consumers read. It accepts a difference in a delivery
// from a corrupt disk.
func (w *queueWorkload) checkContents(logs []*jobLog) bool {
	for _, era := range w.eras {
		for p, q := range era.queues {
			l := logs[p]
			for offset := l.start; offset < l.end; offset++ {
				r, want := q.record(offset), l.of(era.plan)[offset]
				for _, d := range r.deliveries {
					switch {
					case d.job == want || d.suspect:
					case d.job == l.all[offset] && want == nil:
						return w.violated(checks.Q1, q, r,
							"was delivered to a read_committed group although its transaction was aborted")
					default:
						return w.violated(checks.Q1, q, r, "was delivered with another record than the log has")
					}
				}
			}
		}
	}
	return true
}

// checkFinished checks Q1 and Q2: each job below the group's start offset must have been accepted, rejected, or
// delivered up to the limit.
func (w *queueWorkload) checkFinished(era *shareEra, logs []*jobLog) bool {
	for p, q := range era.queues {
		l := logs[p]
		for offset := max(q.maxStart, l.start); offset < l.end; offset++ {
			r, j := q.record(offset), l.of(era.plan)[offset]
			switch {
			case w.t.exempt(checks.ExemptJobBeforeLoss, offset < q.excused):
			case j == nil:
				w.reached["offsets finished without a record"]++
			case r.maybe(client.AckAccept):
				w.reached["records finished by accept"]++
			case r.maybe(client.AckReject):
				w.reached["records finished by reject"]++
			case q.mayBeExhausted(r, j.sent):
				w.reached["records finished at the limit"]++
			case len(r.deliveries) == 0:
				return w.violated(checks.Q1, q, r, "was skipped without a delivery")
			case r.sent(client.AckAccept, client.Refused) || r.sent(client.AckReject, client.Refused):
				return w.violated(checks.Q6, q, r, "was finished although its acknowledgement was refused")
			default:
				return w.violated(checks.Q2, q, r, "was given up too early, with a delivery limit of %d", era.plan.Limit)
			}
		}
	}
	return true
}

// replicaQueues describes the current groups' queues in a partition, once for each running replica.
func (w *queueWorkload) replicaQueues(partition int32) (list []string) {
	for _, b := range w.t.liveBrokers() {
		if !b.up() {
			continue
		}
		set, code := node.Queues(b.running, w.topic.id, partition)
		if code != wire.ErrNone {
			continue
		}
		var text strings.Builder
		text.WriteString(b.node.Name() + ":")
		for _, g := range w.groups {
			fmt.Fprintf(&text, " %+v", set.Get(g.era.name))
		}
		list = append(list, text.String())
	}
	return list
}

// compareQueues checks Q7: the replicas of each partition must come to the same queues. After the restart no start
// offset may have fallen.
func (w *queueWorkload) compareQueues(when string) bool {
	t := w.t
	state := func(line string) string { return line[strings.Index(line, ":"):] }
	for p := range w.plan.Partitions {
		for deadline := t.host.Clock.Now().Add(convergenceTimeout); ; t.host.Clock.Sleep(50 * time.Millisecond) {
			list := w.replicaQueues(p)
			if len(list) > 0 && all(list, func(line string) bool { return state(line) == state(list[0]) }) {
				w.reached["replicas compared"] += len(list)
				break
			}
			if t.host.Clock.Now() > deadline {
				t.violate(checks.Q7, "share groups: %s-%d: the replicas have different queues %s:\n%s",
					jobsTopic, p, when, strings.Join(list, "\n"))
				return false
			}
		}
	}
	if when != afterRestart {
		return true
	}
	c := t.newClient("queue-auditor", ActorPlan{})
	defer c.Close()
	return all(w.groups, func(g *shareGroup) bool {
		return w.retry(c, "describing "+g.era.name, func() error {
			_, err := w.describe(c, g.era)
			return err
		})
	})
}
