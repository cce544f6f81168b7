package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/partition/queue"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// keyLog is what Q12 needs to know of a partition.
type keyLog struct {
	// keys has the acknowledged records that have a key, by offset.
	keys map[int64]string
	// replayed is the latest time at which a replay can have made an offset available.
	replayed map[int64]host.Instant
}

func newKeyLog() *keyLog {
	return &keyLog{keys: make(map[int64]string), replayed: make(map[int64]host.Instant)}
}

// add notes an acknowledged batch.
func (l *keyLog) add(b *client.Batch) {
	for i, r := range b.Records {
		if r.Key != nil {
			l.keys[b.Offset+int64(i)] = string(r.Key)
		}
	}
}

// checkOrder checks Q12 on the replicated state of the broker that has just delivered records. It covers every lock there, also those
// of responses that were lost.
func (w *queueWorkload) checkOrder(e *client.ShareExchange, group string, topic *topicState, partition int32, log *keyLog) {
	b := w.t.brokerAt(e.Session.Addr)
	if !b.up() {
		return
	}
	set, _ := node.Queues(b.running, topic.id, partition)
	state := set.Get(group)
	if state == nil {
		return
	}
	unfinished, locked := make(map[string][]int64), make(map[string]int64)
	for r := range state.Scan(0) {
		for offset := r.First; offset < r.End && !r.State.Finished(); offset++ {
			key, known := log.keys[offset]
			if !known {
				continue
			}
			if r.State == queue.Locked {
				other, twice := locked[key]
				if !twice {
					other = log.passed(unfinished[key], lockedSince(e, partition, offset, r))
				}
				if other >= 0 {
					w.t.violate(checks.Q12, "share group %s, %s-%d: offset %d of key %q is locked although offset %d of that key is %v: %v",
						group, topic.plan.Name, partition, offset, key, other, state.At(other), state)
					return
				}
				locked[key] = offset
				w.reached["locks checked for their order"]++
			}
			unfinished[key] = append(unfinished[key], offset)
		}
	}
}

// lockedSince returns a time before which the lock of an offset has not begun. It is 0 unless the exchange has acquired it.
func lockedSince(e *client.ShareExchange, partition int32, offset int64, r queue.Range) host.Instant {
	if slices.ContainsFunc(e.Acquired, func(a client.Acquired) bool {
		return a.Partition == partition && a.Offset == offset && a.Count == r.Count
	}) {
		return e.Sent
	}
	return 0
}

// passed returns one of some unfinished offsets that was already unfinished at a time, or -1.
func (l *keyLog) passed(earlier []int64, at host.Instant) int64 {
	for _, offset := range earlier {
		if until, replayed := l.replayed[offset]; !replayed || until < at {
			return offset
		}
	}
	return -1
}

// The topic and the group of updateQueue.
const (
	updatesTopic = "updates"
	updatesGroup = "updaters"
	// readersGroup is unordered, and reads the topic at the end, when compaction has removed records.
	readersGroup = "update-readers"
	updatesLock  = 1500 * time.Millisecond
)

// updateQueue is an ordered group on a compacted topic, whose rejected records are replayed while it runs. Both would break the
// checks of the jobs topic, so it has only Q12, Q13 and Q17.
type updateQueue struct {
	w     *queueWorkload
	topic *topicState
	log   *keyLog
	// end is the offset after the last acknowledged record.
	end int64
	// rejected are the offsets that wait for the operator's replay.
	rejected []int64
	// grownAt is end at the last call of checkGrowth.
	grownAt int64
}

// prepareUpdates creates the topic and configures the group.
func (w *queueWorkload) prepareUpdates(c *client.Client) bool {
	t := w.t
	topic, err := t.createTopic(c, TopicPlan{
		Name: updatesTopic, Partitions: 1, Replicas: t.plan.workloadReplicas(),
		Configs: []string{"cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "segment.ms", "300"},
	})
	if err != nil {
		t.violate(checks.D18, "create topic %s: %w", updatesTopic, err)
		return false
	}
	w.updates = &updateQueue{w: w, topic: topic, log: newKeyLog()}
	return all([]string{updatesGroup, readersGroup}, func(name string) bool {
		group := ShareGroupPlan{Lock: updatesLock, Limit: 3, Ordered: name == updatesGroup}
		return w.retry(c, "configuring "+name, func() error { return c.AlterGroup(name, group.configs()...) })
	})
}

// startUpdates starts the tasks of updateQueue, which wait until it exists.
func (w *queueWorkload) startUpdates() {
	t := w.t
	spawn := func(name string, task func(d *sim.Draws)) {
		t.spawn(name, func() {
			if t.waitDuringLoad(progressTimeout, func() bool { return w.ready }) && w.ready && w.updates != nil {
				task(t.world.Draws("actor/" + name))
			}
		})
	}
	spawn("update-operator", func(d *sim.Draws) { w.updates.operate(d) })
	for i := range 2 {
		name := fmt.Sprint("updater-", i)
		spawn(name, func(d *sim.Draws) { w.updates.consume(updatesGroup, name, d, func() bool { return t.stop }) })
	}
}

// operate produces updates, replays rejected ones, and moves the leadership.
func (u *updateQueue) operate(d *sim.Draws) {
	t := u.w.t
	c := t.newClient("update-operator", ActorPlan{})
	defer c.Close()
	producer := client.NewProducer(c, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 10 * time.Second, Done: func(b *client.Batch) {
		if b.Outcome == client.Acked && b.Offset >= 0 {
			u.log.add(b)
			u.end = max(u.end, b.Offset+int64(len(b.Records)))
		}
	}})
	for transfers := u.w.plan.Strikes; !t.stop; t.pause(d, ActorPlan{Pause: 50 * time.Millisecond}) {
		switch {
		case len(u.rejected) > 0 && d.Chance(0.5):
			u.replay(c)
		case transfers > 0 && d.Chance(0.1):
			transfers--
			t.transferLeadership(u.topic)
		case u.end > u.grownAt+growthEvery:
			u.grownAt = u.end
			u.checkGrowth(c)
		case u.end < u.w.plan.Jobs:
			b := &client.Batch{Topic: updatesTopic, Codec: batch.Codec(u.w.plan.Codec)}
			for range d.Between(1, 4) {
				key := fmt.Append(nil, d.Below(u.w.plan.Keys))
				b.Records = append(b.Records, client.Record{Key: key, Value: []byte("update"), Timestamp: t.host.Clock.Wall().UnixMilli()})
			}
			producer.Send(b)
			for producer.Pump() {
			}
		}
	}
}

func (u *updateQueue) replay(c *client.Client) {
	if c.Refresh(updatesTopic) != nil || c.Leader(updatesTopic, 0) == "" {
		return
	}
	offset := u.rejected[0]
	u.rejected = u.rejected[1:]
	wasInDoubt := u.log.replayed[offset] == host.Never
	u.log.replayed[offset] = host.Never
	report, err := adminapi.CallQueueReplay.Invoke(adminTransport(c, c.Leader(updatesTopic, 0)), &adminapi.QueueReplayRequest{
		Group: []byte(updatesGroup), Topic: updatesTopic,
		Replay: adminapi.QueueReplay{From: lettersTopic, Letters: []adminapi.QueueLetter{{Offset: offset}}},
	})
	if err != nil || wire.ErrorCode(report.Error) != wire.ErrNone || wasInDoubt {
		return
	}
	u.log.replayed[offset] = u.w.t.host.Clock.Now()
	for _, outcome := range report.Outcomes {
		u.w.reached["updates "+string(outcome)]++
	}
}

// consume is a member that holds records for a while, and then accepts, releases or rejects them. After the load it accepts at once.
func (u *updateQueue) consume(group, name string, d *sim.Draws, done func() bool) {
	t := u.w.t
	var held []heldRecord
	ignore := func(*client.ShareSession) {}
	consumer := client.NewShareConsumer(t.newClient(name, ActorPlan{}), client.ShareOptions{
		Group: group, Topic: updatesTopic, ID: name, Library: client.ShareJava, Stubborn: true,
		MaxRecords: 10, MinBytes: 1, MaxBytes: 1 << 20, MaxWait: 150 * time.Millisecond, Opened: ignore, Ended: ignore,
		Exchanged: func(e *client.ShareExchange) {
			for _, a := range e.Acquired {
				h := heldRecord{Addr: e.Session.Addr, Offset: a.Offset, Type: client.AckAccept}
				if !t.stop {
					h.Type = sim.Pick(d, client.AckAccept, client.AckAccept, client.AckRelease, client.AckReject)
					h.due = e.Received.Add(sim.Pick(d, 0, 0, updatesLock/5, updatesLock*2/3))
				}
				held = append(slices.DeleteFunc(held, func(old heldRecord) bool { return h.same(old.ShareAck) }), h)
			}
			u.w.checkGaps(e, group, u.topic)
			if len(e.Acquired) > 0 && group == updatesGroup {
				u.w.checkOrder(e, updatesGroup, u.topic, 0, u.log)
			}
		},
	})
	defer consumer.Leave(nil)
	for ; !done(); t.host.Clock.Sleep(20 * time.Millisecond) {
		_ = consumer.Heartbeat() // the next poll repeats it
		var acks []client.ShareAck
		now := t.host.Clock.Now()
		held = slices.DeleteFunc(held, func(h heldRecord) bool {
			if h.due <= now {
				acks = append(acks, h.ShareAck)
			}
			return h.due <= now
		})
		consumer.Fetch(acks) // the locks of those that are not sent expire
		for _, a := range acks {
			if a.Type == client.AckReject {
				u.rejected = append(u.rejected, a.Offset)
			}
		}
		t.waitOutIdlePeriod(ActorPlan{})
	}
}

// drainUpdates checks that a group finishes the updates in the healed cluster.
func (w *queueWorkload) drainUpdates(c *client.Client, group string, check *checks.Check) bool {
	t, u := w.t, w.updates
	if u == nil || u.end == 0 {
		return true
	}
	done, running := false, true
	t.host.Tasks.Go("final update consumer", func() {
		u.consume(group, group+"-finisher", t.world.Draws("actor/"+group+"-finisher"), func() bool { return done })
		running = false
	})
	ok := t.eventually(check, "share group "+group+" does not finish its records", func() error {
		addr, err := c.Coordinator(group)
		if err != nil {
			c.Turn()
			return err
		}
		starts, err := c.ShareOffsets(addr, group, updatesTopic, 1)
		if err == nil && starts[0] < u.end {
			err = fmt.Errorf("it starts at offset %d, want %d", starts[0], u.end)
		}
		return err
	})
	done = true
	for ok && running {
		t.host.Clock.Sleep(20 * time.Millisecond)
	}
	return ok
}
