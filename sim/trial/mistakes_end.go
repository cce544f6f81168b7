package trial

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// dropTime is long enough for a broker to drop the replicas that the metadata does not list.
const dropTime = 15 * time.Second

// eventually repeats an attempt, each time with a new client of a trusted broker. E1 must hold meanwhile.
func (x *mistakes) eventually(check *checks.Check, what string, attempt func(*machine, *client.Client) error) bool {
	return x.t.eventually(check, "recovery: "+what, func() error {
		x.checkLastCopies()
		candidates := filter(x.where((*machine).trusted), (*machine).up)
		if len(candidates) == 0 {
			return errBrokerDown
		}
		m := sim.Pick(x.d, candidates...)
		c := x.connect(m)
		defer c.Close()
		return attempt(m, c)
	})
}

// awaitBrokers waits until the cluster lists the given brokers. It restarts none that is running (E4).
func (x *mistakes) awaitBrokers(want []*machine) bool {
	return x.eventually(checks.E4, "waiting for the brokers", func(at *machine, c *client.Client) error {
		for _, m := range want {
			x.bringBack(m)
		}
		return differs("the brokers that "+at.String()+" lists", machineIDs(x.members(at, c)), machineIDs(want))
	})
}

// finishRecovery lets the absent brokers return or gives them up, and then recovers what is left.
func (x *mistakes) finishRecovery() bool {
	x.log("stops making mistakes")
	lossChance := sim.Pick(x.d, 0, 0, 0.5, 1)
	for _, m := range pickSome(x.d, x.absent(), len(x.machines)) {
		if len(x.where((*machine).trusted)) > 1 && x.d.Chance(lossChance) {
			x.giveUp(m, "absent")
			continue
		}
		x.bringBack(m)
		x.idle(time.Duration(x.d.Skewed(1, 3000)) * time.Millisecond)
	}
	x.idle(2 * mistakesSession)
	for _, m := range x.where(func(m *machine) bool { return m.named && !m.down() }) {
		x.giveUp(m, "named")
	}
	if !x.uniteCluster() {
		return false
	}
	lost := x.where(func(m *machine) bool { return m.named })
	return x.eventually(checks.E4, "recovering the partitions", func(m *machine, c *client.Client) error {
		if len(lost) == 0 {
			return nil
		}
		return x.recoverPartitions(m, c, lost)
	})
}

// uniteCluster waits until one controller lists all trusted brokers. It recovers a controller if they have none, and
// gives up the other side of a split cluster, as the health check advises. It restarts no other broker (E4).
func (x *mistakes) uniteCluster() bool {
	byGeneration := func(a, b *machine) int { return cmp.Compare(a.generation, b.generation) }
	recoveredAmong := 0 // one recovery must suffice for the same brokers
	return x.t.eventually(checks.E4, "recovery: uniting the cluster", func() error {
		x.sleep(2 * mistakesSession)
		x.giveUpRefused()
		trusted, controllers := x.where((*machine).trusted), x.controllers()
		if len(controllers) == 0 {
			if recoveredAmong != len(trusted) {
				recoveredAmong = len(trusted)
				m := slices.MaxFunc(trusted, byGeneration)
				x.halt(m)
				x.recoverControllers(m)
			}
			return fmt.Errorf("%v have no controller", trusted)
		}
		at := slices.MinFunc(controllers, byGeneration)
		c := x.connect(at)
		defer c.Close()
		report, err := requestHealth(c, at.addr())
		if err != nil {
			return err
		}
		for _, p := range filter(report.Problems, health.RecoveryRefused.Is) {
			if m := x.machines[*p.Subject.Broker-1]; m.trusted() {
				x.giveUp(m, "split")
			}
		}
		return differs("the brokers that "+at.String()+" lists", machineIDs(x.members(at, c)), machineIDs(trusted))
	})
}

// checkService checks that each record is served unless its loss was accepted (E2), and that a broker which has one of
// the others reports it (E5).
func (x *mistakes) checkService() bool {
	x.idle(dropTime)
	if !x.awaitBrokers(x.where((*machine).trusted)) {
		return false
	}
	var missing []*ackedRecord
	ok := x.eventually(checks.E2, "reading the records", func(m *machine, c *client.Client) error {
		x.cancelHopelessMoves(m, c)
		missing = x.unserved(c)
		for _, r := range missing {
			accepted := r.lossAccepted || x.lostWithMetadata(c, r)
			if !accepted && !r.mayBeUndone && !r.excludedLeader {
				return fmt.Errorf("%v is not served, although its loss was not accepted; it is in %v", r, r.copies)
			}
		}
		for _, r := range missing {
			if err := x.checkReported(r); err != nil {
				return checks.E5.Wrap(err)
			}
		}
		return nil
	})
	for _, r := range x.records {
		unserved := slices.Contains(missing, r)
		if x.t.exempt(checks.ExemptExcludedLeader, unserved && r.excludedLeader && !r.lossAccepted) {
			continue
		}
		if !x.t.exempt(checks.ExemptUndoneLoss, unserved && r.mayBeUndone && !r.lossAccepted) {
			x.t.exempt(checks.ExemptAcceptedLoss, unserved)
		}
	}
	return ok && x.eventually(checks.E5, "listing the copies", x.checkDecided) &&
		x.eventually(checks.E4, "explaining the partitions", x.checkVerdicts)
}

// checkDecided returns an error if a broker may yet set a replica aside, because `recover copies list` fails until then.
func (x *mistakes) checkDecided(_ *machine, c *client.Client) error {
	for _, m := range x.where((*machine).trusted) {
		listed, err := m.listCopies(c)
		if err != nil {
			return err
		}
		if len(listed.Undecided) > 0 {
			return fmt.Errorf("%v is undecided about its old replicas of %v, want a complete list", m, listed.Undecided)
		}
	}
	return nil
}

// lostWithMetadata reports whether a recovery of the controller quorum has undone the creation of a record's partition.
func (x *mistakes) lostWithMetadata(c *client.Client, r *ackedRecord) bool {
	return x.recovered != nil && !r.listedBy(c)
}

// unserved returns the records that a consumer does not get at their offsets.
func (x *mistakes) unserved(c *client.Client) []*ackedRecord {
	served := map[client.TopicPartition][]client.Fetched{}
	for _, p := range x.listedPartitions(c) {
		served[p] = readAvailable(c, p)
	}
	x.listedTopics(c)
	return filter(x.records, func(r *ackedRecord) bool {
		return !slices.ContainsFunc(served[r.name], func(f client.Fetched) bool {
			return f.Offset == r.offset && bytes.Equal(f.Value, r.value)
		})
	})
}

// readAvailable returns the records of a partition up to the first error. Its topic may have offline partitions.
func readAvailable(c *client.Client, p client.TopicPartition) []client.Fetched {
	if c.Leader(p.Topic, p.Partition) == "" {
		return nil
	}
	start, _, startErr := c.ListOffset(p.Topic, p.Partition, client.Earliest)
	end, _, endErr := c.ListOffset(p.Topic, p.Partition, client.Latest)
	if startErr != nil || endErr != nil {
		return nil
	}
	records, _, _ := (&contents{start: start, end: end}).read(c, p, false)
	return records
}

// checkReported returns an error if the remaining brokers have a record, but none lists it in a set-aside copy.
func (x *mistakes) checkReported(r *ackedRecord) error {
	copies := r.remainingCopies()
	for _, c := range copies {
		if isSetAside(c.dir) && x.canRestore(c.machine, r) {
			x.t.world.Reach(reachedSetAside)
			return nil
		}
	}
	if len(copies) > 0 {
		return fmt.Errorf("%v is neither served nor reported as set aside; it is in %v", r, copies)
	}
	return nil
}

// listCopies asks a broker for its set-aside copies and undecided topics.
func (m *machine) listCopies(c *client.Client) (*adminapi.BrokerCopies, error) {
	return adminapi.CallCopyList.Invoke(adminTransport(c, m.addr()), &struct{}{})
}

// canRestore reports whether a broker lists a copy with a record among the offsets that the cluster lacks, and returns
// the record to a client that reads this copy.
func (x *mistakes) canRestore(m *machine, r *ackedRecord) bool {
	c := x.connect(m)
	defer c.Close()
	send := adminTransport(c, m.addr())
	listed, err := m.listCopies(c)
	return err == nil && slices.ContainsFunc(listed.Copies, func(one adminapi.Copy) bool {
		reported := one.Partition == r.id.Index && slices.ContainsFunc(one.Missing, r.isAmong)
		return reported && copyReturns(send, one.ID, r)
	})
}

func (r *ackedRecord) isAmong(o adminapi.Offsets) bool {
	return o.Start <= r.offset && r.offset < o.End
}

// copyReturns reports whether a client finds a record in the set-aside copy with the given id.
func copyReturns(send adminapi.Transport, id string, r *ackedRecord) bool {
	listed, err := adminapi.CallCopyParts.Invoke(send, &adminapi.CopyRequest{ID: id})
	if err != nil {
		return false
	}
	q := adminapi.CopyReadRequest{ID: id, Part: slices.IndexFunc(listed.Parts, r.isAmong), From: r.offset}
	page, err := adminapi.CallCopyRead.Invoke(send, &q) // these segments are smaller than a page
	return err == nil && slices.ContainsFunc(page.Batches, func(b []byte) bool { return bytes.Contains(b, r.value) })
}

const reachedSetAside = "(recovery) a record is only in a set-aside copy"

// replaceNamed gives the lost brokers empty disks, with which they join the cluster.
func (x *mistakes) replaceNamed() bool {
	x.records = filter(x.records, func(r *ackedRecord) bool { return len(r.remainingCopies()) > 0 })
	for _, m := range x.where(func(m *machine) bool { return m.named }) {
		x.log("replaces a disk", "broker", m.id)
		m.node.ReplaceDisk()
		m.joins, m.named, m.gone = true, false, false
	}
	return x.awaitBrokers(x.machines)
}

// checkOrdinaryChanges deletes one new topic and reassigns another, often while one of their brokers is away. That
// must leave nothing behind, whatever recoveries came before (E6).
func (x *mistakes) checkOrdinaryChanges() bool {
	const deleted, moved = "ordinary-deleted", "ordinary-moved"
	x.topics = []*operatedTopic{{name: deleted}, {name: moved}}
	earlier := len(x.records)
	if !x.eventually(checks.E4, "writing to new topics", x.fillTopics) {
		return false
	}
	written := slices.Clone(x.records[earlier:])
	x.forgetRecords(deleted)
	if x.d.Chance(0.7) {
		x.halt(sim.Pick(x.d, x.machines...))
	}
	targets := pickSome(x.d, x.where((*machine).up), int(x.d.Between(1, 3)))
	changed := x.eventually(checks.E4, "deleting and reassigning", func(m *machine, c *client.Client) error {
		if err := c.DeleteTopic(deleted); err != nil && !client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
			return err
		}
		return client.Reassign(c, m.addr(), moved, 0, machineIDs(targets))
	})
	x.sleep(time.Duration(x.d.Skewed(100, 5000)) * time.Millisecond)
	if !changed || !x.awaitBrokers(x.machines) {
		return false
	}
	return x.eventually(checks.E6, "after ordinary changes", func(_ *machine, c *client.Client) error {
		if err := c.Refresh(moved); err != nil {
			return err
		}
		return x.findLeftover(written, moved, c.Topic(moved).Partitions[0].Replicas)
	})
}

// fillTopics creates x.topics and writes to them, once the controller quorum can spare a voter.
func (x *mistakes) fillTopics(m *machine, c *client.Client) error {
	report, err := requestHealth(c, m.addr())
	if err != nil {
		return err
	}
	for _, b := range report.Brokers {
		if i := slices.IndexFunc(b.Blockers, health.MetadataQuorum.Is); i >= 0 {
			return fmt.Errorf("a broker cannot stop: %+v", b.Blockers[i])
		}
	}
	c.SetReplicas(3)
	for _, topic := range x.topics {
		if err := c.CreateTopic(topic.name, 1); err != nil && !client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return err
		}
	}
	x.write()
	for _, topic := range x.topics {
		if !slices.ContainsFunc(x.records, func(r *ackedRecord) bool { return r.name.Topic == topic.name }) {
			return fmt.Errorf("%s has acknowledged no record", topic.name)
		}
	}
	return nil
}

// findLeftover returns an error if a disk has one of some records, other than in the given replicas of a topic.
func (x *mistakes) findLeftover(records []*ackedRecord, topic string, replicas []int32) error {
	for _, m := range x.machines {
		contents := readDiskContents(m)
		for _, r := range records {
			assigned := r.name.Topic == topic && slices.Contains(replicas, int32(m.id))
			for _, c := range contents.find(r) {
				if !assigned || !c.replica {
					return fmt.Errorf("%v is still in %v", r, c)
				}
			}
		}
	}
	return nil
}
