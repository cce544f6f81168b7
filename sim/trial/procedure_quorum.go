package trial

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

// recoverQuorum destroys all brokers but one, and follows the manual's procedure for quorum loss (O12).
func recoverQuorum(r *round) {
	t := r.t
	r.step("count the brokers", func() error {
		staying := slices.DeleteFunc(t.liveBrokers(), func(b *broker) bool { return b.leaves })
		if t.exempt(checks.ExemptNoSpareBroker, len(staying) < 3) {
			return errUnsuitable
		}
		return nil
	})
	r.c.SetReplicas(3)
	id := r.createTopic(r.name, 1)
	written := r.write("before the loss", r.records(3)...)
	survivor, before := stopSurvivor(r, id, int64(len(written)))
	if r.err != nil {
		return
	}
	lostProducer := r.newProducer().ProducerID
	r.write("without the survivor", r.records(2)...)
	if r.err != nil {
		return
	}

	victims := slices.DeleteFunc(t.liveBrokers(), func(b *broker) bool { return b == survivor })
	t.majorityLost = true
	atLoss := t.oracle.shards.newest()
	for _, b := range victims {
		b.node.Crash(sim.Power)
		b.lost = "it is gone"
	}
	makeSoleVoter(r, survivor, int64(len(written)))
	r.c.Close()
	r.index = 0
	survivor.boot()
	acceptLostPartitions(r, survivor, written)
	for _, l := range t.partitions() {
		want := before[l]
		if want == nil {
			continue
		}
		r.step(fmt.Sprint("read ", l), func() error {
			// The balancer may have taken the replica from the survivor while that was stopping.
			unassigned := survivor.up() && !assigns(node.Newest(survivor.running), l, survivor)
			if t.exempt(checks.ExemptNoSurvivingReplica, unassigned && !assigns(atLoss, l, survivor)) {
				return nil
			}
			return compareRecovered(r.c, l, *want)
		})
	}
	producer := r.newProducer().ProducerID
	r.step("compare producer ids", func() error { return mustEqual("the new id is another one", producer != lostProducer, true) })
	written = append(written, r.write("after the recovery", r.records(2)...)...)
	if r.err == nil {
		replaceLost(r, survivor)
	}
	r.step("resume retention", func() error { return resumeRetention(r.c) })
	r.expectRecords(r.name, written)
}

// resumeRetention does what `millrace recover retention --keep-config` does.
func resumeRetention(c *client.Client) error {
	send := adminTransport(c, c.Any())
	paused, err := adminapi.CallRetentionPaused.Invoke(send, &struct{}{})
	if err != nil {
		return err
	}
	_, err = adminapi.CallRetentionResume.Invoke(send, paused)
	return err
}

// compareRecovered checks that a partition still has what it had before the loss, apart from what retention has deleted
// since. Other partitions of its topic may have no replica left.
func compareRecovered(c *client.Client, l *partitionLog, want contents) error {
	p := l.name()
	err := c.Refresh(p.Topic)
	if err != nil && c.Leader(p.Topic, p.Partition) == "" {
		return err
	}
	var got contents
	if got.end, _, err = c.ListOffset(p.Topic, p.Partition, client.Latest); err != nil {
		return err
	}
	if got.start, _, err = c.ListOffset(p.Topic, p.Partition, client.Earliest); err != nil {
		return err
	}
	if got.all, _, err = got.read(c, p, false); err != nil {
		return err
	}
	if got.committed, got.stable, err = got.read(c, p, true); err != nil {
		return err
	}
	if l.hasRetention {
		want.start = max(want.start, got.start)
		want.all = within(want.all, want.start, want.end)
		want.committed = within(want.committed, want.start, want.end)
	}
	return got.equals(&want, false)
}

// stopSurvivor shuts down the broker that chooseSurvivor returns. A graceful shutdown makes its high watermarks
// durable, so the recovery must report all that as intact.
//
// The balancer may take the round's partition from the broker before it has stopped. Then the broker is started again,
// and another is chosen.
func stopSurvivor(r *round, id wire.UUID, end int64) (*broker, map[*partitionLog]*contents) {
	for {
		survivor, before := chooseSurvivor(r, id, end)
		if r.err != nil {
			return nil, nil
		}
		if !survivor.stop() {
			r.err = errBrokerDown
			return nil, nil
		}
		survivor.node.Crash(sim.Power)
		topic, _ := r.t.oracle.shards.newest().Topic(r.name)
		if slices.Contains(topic.Partitions[0].Replicas, int32(survivor.id)) {
			return survivor, before
		}
		survivor.boot()
	}
}

// chooseSurvivor returns an undamaged broker that has the round's topic up to end and that the cluster can do without,
// and the contents of the load's partitions that it must preserve.
func chooseSurvivor(r *round, id wire.UUID, end int64) (survivor *broker, before map[*partitionLog]*contents) {
	r.step("choose the survivor", func() error {
		if _, err := r.leader(r.name); err != nil {
			return err
		}
		replicas := r.c.Topic(r.name).Partitions[0].Replicas
		survivor = r.t.brokers[sim.Pick(r.d, replicas...)-1]
		if err := r.current(survivor.addr()); err != nil {
			return err
		}
		running := survivor.running
		report, err := describeHealth(r, survivor.addr())
		if err != nil {
			return err
		}
		degraded := len(r.t.liveBrokers()) < len(r.t.brokers)
		needed := func(p health.Problem) bool { return p.Kind == "metadata-quorum" && (p.Unavoidable || degraded) }
		blocked := slices.ContainsFunc(healthOf(report, survivor).Blockers, needed)
		if r.t.exempt(checks.ExemptNoSpareBroker, blocked) {
			return errUnsuitable
		}
		if r.t.exempt(checks.ExemptCorruptSurvivor, survivor.node.Damaged() > 0) {
			return fmt.Errorf("%s has corrupt blocks", survivor.node.Name())
		}
		// This procedure must know which replicas the survivor has. "recovery mistakes" loses brokers during reassignments.
		// A reassignment to a lost broker never ends, and so changes nothing.
		if report.Moving > 0 && !degraded {
			return fmt.Errorf("%d reassignments are in progress", report.Moving)
		}
		return differs("the end", running.HeldTo(id, 0), end)
	})
	if r.err == nil {
		before = r.site().readAll(slices.DeleteFunc(r.t.partitions(), func(l *partitionLog) bool {
			return r.t.exempt(checks.ExemptNoSurvivingReplica, !assigns(node.Newest(survivor.running), l, survivor))
		}))
	}
	return survivor, before
}

// assigns reports whether the metadata lists a broker among a partition's replicas.
func assigns(image *catalog.Image, l *partitionLog, b *broker) bool {
	info, _ := image.Topic(l.topic.plan.Name)
	return slices.Contains(info.Partitions[l.index].Replicas, int32(b.id))
}

// makeSoleVoter does what `millrace recover show` and `recover controllers` do. A power failure may interrupt the first
// attempt.
func makeSoleVoter(r *round, b *broker, end int64) {
	plan := b.options()
	o := wal.Options{FileSize: plan.WALFileBytes, FirstFileSize: plan.WALFirstBytes, MaxBytes: plan.WALMaxBytes}
	rewrite := func(h host.Host) error {
		_, partitions, err := offline.ReadPartitions(h, o)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(partitions, func(p offline.Partition) bool { return p.Name == r.name && p.End == end }) {
			return fmt.Errorf("the directory has %+v, want %s up to offset %d", partitions, r.name, end)
		}
		found, err := offline.RecoverCatalog(h, o, false)
		if err != nil || slices.Equal(found.Voters, []int32{int32(b.id)}) {
			return err
		}
		_, err = offline.RecoverCatalog(h, o, true)
		return err
	}
	b.running = nil
	for interrupt, done := r.d.Chance(0.5), false; !done; interrupt = false {
		b.node.Boot(func(h host.Host) {
			err := rewrite(h)
			if b.node.Running() {
				r.err, done = err, true
			}
		})
		if interrupt {
			b.node.Arm(sim.CrashPoint{Point: sim.PointWrite, Count: uint64(r.d.Between(1, 12)), How: sim.Power})
		}
		for !done && b.node.Running() {
			r.t.host.Clock.Sleep(10 * time.Millisecond)
		}
		b.node.Disarm()
		b.node.Crash(sim.Power)
	}
	if r.err != nil {
		r.t.violate(r.kind.check, "procedure %s: recover the controllers: %w", r.kind.name, r.err)
	}
}

// acceptLostPartitions previews and accepts the loss. The preview must name the offset after the intact records.
func acceptLostPartitions(r *round, survivor *broker, intact []batch.Record) {
	var lost []int32
	r.step("preview the loss", func() (err error) {
		lost = nil
		for _, b := range r.t.brokers {
			// The removal of a broker that was told to leave may or may not have finished.
			_, registered := node.Newest(survivor.running).Broker(int32(b.id))
			if b != survivor && (registered || !b.leaves) {
				lost = append(lost, int32(b.id))
			}
		}
		q := wire.NewElectLeadersRequest()
		if q.MillraceRecover, err = json.Marshal(adminapi.RecoveryRequest{Lost: lost, Offsets: true}); err != nil {
			return err
		}
		return request(r.c, survivor.addr(), q, func(a *wire.ElectLeadersResponse) error {
			var result adminapi.RecoveryResult
			if err := json.Unmarshal(a.MillraceTold, &result); err != nil {
				return err
			}
			for _, s := range result.Shards {
				if i := slices.Index(s.Partitions, r.name+"-0"); i >= 0 && i < len(s.LostFrom) {
					return mustEqual("the first offset that may be lost", s.LostFrom[i], int64(len(intact)))
				}
			}
			return fmt.Errorf("the report has no offset for %s: %+v", r.name, result)
		})
	})
	if r.d.Chance(0.5) {
		electUnclean(r)
		r.expectRecords(r.name, intact)
	}
	r.step("accept the loss", func() error { return requestRecovery(r.t, r.c, lost) })
}

// electUnclean recovers only the round's partition, as kafka-leader-election.sh does.
func electUnclean(r *round) {
	q := wire.NewElectLeadersRequest()
	q.ElectionType, q.TimeoutMs = 1, 4000
	q.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{{Topic: r.name, Partitions: []int32{0}}}
	query(r, q, func(a *wire.ElectLeadersResponse) error {
		if code := a.ReplicaElectionResults[0].PartitionResult[0].ErrorCode; code != wire.ErrElectionNotNeeded {
			return code.Err()
		}
		_, err := r.leader(r.name)
		return err
	})
}

// replaceLost starts the lost brokers with empty disks. Those with a peer list come first, because they reject all
// others until they are in the cluster.
func replaceLost(r *round, survivor *broker) {
	victims := slices.DeleteFunc(slices.Clone(r.t.brokers), func(b *broker) bool { return b == survivor || b.leaves })
	// An empty disk must hear from every broker of its peer list, and the founders alone would form a new cluster.
	mustJoin := len(victims)+1 < len(r.t.brokers) || survivor.joins
	for _, b := range victims {
		b.node.ReplaceDisk()
		b.hasNodeID, b.operatorManaged, b.started = true, true, false
		b.joins = b.joins || mustJoin
		b.lost, b.onLostStart = "it is gone", nil
	}
	for _, joins := range []bool{false, true} {
		for _, b := range victims {
			if b.joins == joins {
				b.lost = ""
			}
		}
		r.step("start the replacements", func() error {
			r.t.keepRunning(nil)
			return differs("all are up", all(r.t.liveBrokers(), (*broker).up), true)
		})
	}
	r.atLeader("wait for replication", func(string) error {
		return differs("in-sync replicas", len(r.c.Topic(r.name).Partitions[0].InSync), 3)
	})
}
