package trial

import (
	"slices"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// suitsLoss reports whether loseRecords should run. A run has one accepted loss, and the schema registry's has priority.
func (w *queueWorkload) suitsLoss() bool {
	return w.plan.Loss && w.t.plan.Schemas == nil && w.t.canLoseTwoBrokers()
}

// canLoseTwoBrokers reports whether the controller quorum has five live voters, so that it outlasts any two brokers.
func (t *trial) canLoseTwoBrokers() bool {
	c := t.newClient("voter-counter", ActorPlan{})
	defer c.Close()
	var voters []wire.DescribeQuorumResponseReplicaState
	described := t.eventually(checks.D17, "liveness: describing the controller quorum", func() (err error) {
		c.Turn()
		voters, _, err = client.Quorum(c, c.Any())
		return err
	})
	failed := slices.ContainsFunc(t.brokers, func(b *broker) bool { return b.lost != "" || b.leaves })
	return described && !t.exempt(checks.ExemptLossWithoutQuorum, len(voters) < 5 || failed)
}

// destroyBrokers destroys brokers whose loss the operator is about to accept. That is a request to resume each
// partition without a majority on its survivors, so D2 must expect their number as a replication factor.
func (t *trial) destroyBrokers(ids []int32) {
	for _, id := range ids {
		t.brokers[id-1].node.Crash(sim.Power)
		t.brokers[id-1].lost = "it is gone"
	}
	destroyed := func(id int32) bool { return slices.Contains(ids, id) }
	for _, topic := range t.oracle.shards.newest().Topics.All {
		for i, p := range topic.Partitions {
			survivors := len(slices.DeleteFunc(slices.Clone(p.Replicas), destroyed))
			history := t.oracle.assignments.byKey[partitionKey{wire.UUID(topic.ID), int32(i)}]
			if history != nil && survivors > 0 && 2*survivors <= len(p.Replicas) {
				history.factors = append(history.factors, survivors)
			}
		}
	}
}

// loseRecords processes jobs and alters offsets while one replica of a partition is down, destroys the other two, and
// accepts the data loss. The partition belongs to the jobs topic or to __consumer_offsets. Its lost offsets are then
// reused: new jobs must not count as finished, and new offset resets must not count as already applied. It does nothing
// unless the partition has exactly three replicas and survives returns true.
func (w *queueWorkload) loseRecords() {
	t := w.t
	c, d := t.newClient("queue-rescuer", ActorPlan{}), t.world.Draws("queues/loss")
	defer c.Close()
	topic, _ := node.Newest(t.brokers[0].running).Topic(sim.Pick(d, jobsTopic, offsetsTopic))
	if topic == nil {
		return
	}
	replicas := topic.Partitions[d.Below(int64(len(topic.Partitions)))].Replicas
	if t.exempt(checks.ExemptLossOfAllReplicas, len(replicas) != 3 || !w.survives(replicas[2])) {
		return
	}
	survivor, g := t.brokers[replicas[2]-1], w.groups[0]
	survivor.node.Crash(sim.Kill)
	starts := slices.Clone(w.ends)
	if !w.produceEverywhere(c) || !w.drain(c, false) || !w.resetTo(c, g, offsetsAltered, starts) || !w.drain(c, false) {
		return
	}
	t.destroyBrokers(replicas[:2])
	survivor.boot()
	if !w.retry(c, "accepting the loss", func() error { return requestRecovery(t, c, replicas[:2]) }) {
		return
	}
	t.world.Struck("accepted loss under share groups")
	if w.resetHistory(c) && w.produceEverywhere(c) && w.drain(c, false) && w.resetTo(c, g, offsetsAltered, starts) {
		w.drain(c, false)
	}
}

// survives reports whether the topics that share groups need have three replicas or more, so that they stay available
// without a broker and keep a replica without two. It uses the metadata of broker id, and returns false during any
// reassignment.
func (w *queueWorkload) survives(id int32) bool {
	image := node.Newest(w.t.brokers[id-1].running)
	for _, name := range []string{jobsTopic, lettersTopic, offsetsTopic} {
		topic, ok := image.Topic(name)
		for i := 0; ok && i < len(topic.Partitions); i++ {
			if len(topic.Partitions[i].Replicas) < 3 {
				return false
			}
		}
	}
	return image.Moves.Len() == 0
}

// produceEverywhere adds a few jobs to each partition.
func (w *queueWorkload) produceEverywhere(c *client.Client) bool {
	for p := range w.plan.Partitions {
		if !w.retry(c, "producing jobs", func() error {
			b, producer := &client.Batch{Topic: jobsTopic, Partition: p}, client.NewProducer(c, w.producerOptions())
			for range 3 {
				w.addJob(b, w.newKey(), fateAccepted, 0, 0)
			}
			producer.Send(b)
			for producer.Pump() {
			}
			if b.Outcome == client.Acked {
				return nil
			}
			return b.Err
		}) {
			return false
		}
	}
	return true
}

// resetHistory starts new eras after a data loss. Queue state is rolled back with the log, so old records may be
// redelivered with any delivery count. All records produced from now on must be delivered.
func (w *queueWorkload) resetHistory(c *client.Client) bool {
	for p := range w.plan.Partitions {
		w.keys[p] = newKeyLog()
		var ok bool
		if _, _, w.ends[p], ok = w.readPartition(c, jobsTopic, p, false, -1); !ok {
			return false
		}
	}
	w.eras = nil
	for _, g := range w.groups {
		g.era = w.newEra(g, g.era.name, make([]int64, w.plan.Partitions))
		w.eras = append(w.eras, g.era)
		for _, q := range g.era.queues {
			q.excused = w.ends[q.partition]
			*g.era.lost = append(*g.era.lost,
				slices.Repeat([]lostFetch{{interval{0, w.t.host.Clock.Now()}, q.partition}}, int(g.plan.Limit))...)
		}
	}
	return true
}
