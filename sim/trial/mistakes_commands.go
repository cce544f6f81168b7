package trial

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

// This file has the operator's recovery commands, and decides which losses each of them accepts.

// observe notes the version of the metadata of each broker that is up.
func (x *mistakes) observe() {
	for _, m := range x.where((*machine).up) {
		image := node.Newest(m.running)
		m.index, m.generation = image.Index, max(image.Generation, 1)
	}
}

// hasAdopted reports whether a broker has the metadata of the last recovery.
func (x *mistakes) hasAdopted(m *machine) bool { return m.generation >= x.generation }

// recoverAnyController recovers the controller quorum on any broker, however stale it is and whoever else is running.
func (x *mistakes) recoverAnyController() {
	candidates := x.where((*machine).trusted)
	if x.d.Chance(0.85) { // otherwise it may become the rival of an earlier recovery
		candidates = filter(candidates, x.hasAdopted)
	}
	if len(candidates) > 0 && x.d.Chance(0.6) {
		stalest := slices.MinFunc(candidates, func(a, b *machine) int { return cmp.Compare(a.index, b.index) })
		candidates = []*machine{stalest}
	}
	for _, m := range pickSome(x.d, candidates, 1) {
		x.halt(m)
		quorum := x.workingQuorum()
		if x.recoverControllers(m) && quorum != nil {
			x.checkQuorumPrevails(quorum)
		} else if x.d.Chance(0.7) {
			x.awaitDecisions()
		}
	}
}

// awaitDecisions gives the running brokers the time to follow the last recovery, or to refuse it.
func (x *mistakes) awaitDecisions() {
	const longestDecision = 23 * mistakesSession
	for end := x.t.world.Now() + longestDecision; x.t.world.Now() < end; x.sleep(200 * time.Millisecond) {
		running := x.where(func(m *machine) bool { return !m.down() && !m.isolated })
		if adopted := len(filter(running, x.hasAdopted)); adopted == 0 || adopted == len(running) {
			return
		}
	}
}

const refusalFile = "refused-recovery"

// refused reports whether a working quorum has refused the recovered metadata of a broker's directory for good.
func (m *machine) refused() bool { return slices.Contains(m.node.Files(), refusalFile) }

// giveUp stops a broker, whose disk the operator will declare lost.
func (x *mistakes) giveUp(m *machine, why string) {
	x.log("gives up a broker", "broker", m.id, "why", why)
	x.halt(m)
	m.named = true
	x.acceptLoss(x.records, x.where((*machine).trusted))
}

// giveUpRefused gives up the brokers that a quorum has refused, as the health check advises.
func (x *mistakes) giveUpRefused() {
	x.generation = 0
	for _, m := range x.machines {
		if !m.refused() {
			x.generation = max(x.generation, m.generation)
		} else if m.trusted() && len(x.where((*machine).trusted)) > 1 {
			x.giveUp(m, "refused")
		}
	}
}

// recoverControllers does what `millrace recover controllers` does, and starts the broker. It reports whether the
// command has changed the directory.
func (x *mistakes) recoverControllers(m *machine) (changed bool) {
	plan, done := &x.t.plan.Broker, false
	o := wal.Options{FileSize: plan.WALFileBytes, FirstFileSize: plan.WALFirstBytes, MaxBytes: plan.WALMaxBytes}
	m.running = nil
	m.node.Boot(func(h host.Host) {
		found, err := offline.RecoverCatalog(h, o, false)
		if err == nil && !slices.Equal(found.Voters, []int32{int32(m.id)}) {
			_, err = offline.RecoverCatalog(h, o, true)
			changed = true
		}
		if err == nil && m.refused() { // the manual's way to continue without the quorum that has refused it
			err = errors.Join(h.Disk.Remove(refusalFile), h.Disk.SyncAll())
		}
		if err != nil {
			x.t.violate(checks.E4, "recovery: recover the controllers on %v: %w", m, err)
		}
		done = true
	})
	for !done {
		x.sleep(10 * time.Millisecond)
	}
	m.node.Crash(sim.Power)
	if changed {
		var identity datadir.Identity
		if err := json.Unmarshal(m.node.Contents("meta"), &identity); err != nil {
			x.t.violate(checks.E4, "recovery: the meta file of %v: %w", m, err)
		}
		x.recovered, x.generation, m.generation = m, identity.Generation, identity.Generation
		x.disputed = slices.Clone(x.lossy)
		for _, r := range x.records {
			r.mayBeUndone = r.mayBeUndone || r.afterLoss
		}
		x.log("recovers the controllers", "broker", m.id, "generation", x.generation)
	}
	x.bringBack(m)
	return changed
}

// workingQuorum returns a reachable majority of the voters that has a controller, or nil.
func (x *mistakes) workingQuorum() (quorum []*machine) {
	x.sleep(mistakesSession) // the broker that has just stopped may have been the controller
	for _, controller := range filter(x.controllers(), (*machine).reachable) {
		c := x.connect(controller)
		voters, _, err := client.Quorum(c, controller.addr())
		c.Close()
		var present []*machine
		for _, voter := range voters {
			if m := x.machines[voter.ReplicaId-1]; m.reachable() && m.generation == controller.generation {
				present = append(present, m)
			}
		}
		if err == nil && len(present) > len(voters)/2 {
			quorum = present
		}
	}
	return quorum
}

// checkQuorumPrevails checks that a working quorum keeps running with its own metadata beside a recovered broker (E3).
func (x *mistakes) checkQuorumPrevails(quorum []*machine) {
	x.log("has recovered beside a working quorum")
	before := quorum[0].generation
	x.awaitDecisions()
	x.checkLastCopies()
	for _, m := range filter(quorum, (*machine).trusted) {
		// The quorum may itself come from a recovery, which a third side refuses.
		if (!m.up() && !m.refused()) || m.generation != before {
			x.t.violate(checks.E3, "recovery: %v has overruled the working quorum %v: %s, in generation %d",
				x.recovered, quorum, m.state(), m.generation)
		}
	}
}

// recoverSomePartitions names some of the absent brokers as lost.
func (x *mistakes) recoverSomePartitions() {
	lost := pickSome(x.d, x.absent(), sim.Pick(x.d, 1, 1, 1, 2, 4))
	remains := func(m *machine) bool { return m.trusted() && !slices.Contains(lost, m) }
	if len(lost) == 0 {
		return
	}
	x.sleep(mistakesSession + time.Second) // the command refuses brokers whose session has not expired
	x.atController(func(m *machine, c *client.Client) {
		if remains(m) {
			_ = x.recoverPartitions(m, c, lost) // it logs the outcome, and any is valid
		}
	})
}

// recoverPartitions does what `millrace recover partitions` does, first as a dry run.
func (x *mistakes) recoverPartitions(at *machine, c *client.Client, lost []*machine) error {
	q := adminapi.RecoveryRequest{Lost: machineIDs(lost), Offsets: true}
	members := x.members(at, c)
	preview, err := sendRecovery(c, q)
	x.log("previews a loss", "at", at.id, "lost", q.Lost, "report", preview, "error", err)
	if err != nil {
		return err
	}
	for _, m := range lost {
		m.named = true
	}
	x.acceptLoss(x.records, x.where((*machine).trusted))
	x.checkPreview(c, preview, filter(members, (*machine).trusted))

	for _, s := range preview.Shards {
		if !s.Clean && s.WaitsFor == nil {
			x.lossy = append(x.lossy, s.Partitions...)
		}
	}
	q.Do = true
	result, err := sendRecovery(c, q)
	x.log("accepts a loss", "at", at.id, "lost", q.Lost, "report", result, "error", err)
	x.acceptLoss(x.records, x.where((*machine).trusted))
	if err != nil {
		return err
	}
	x.discountDisks(lost)
	if slices.ContainsFunc(result.Shards, func(s adminapi.StrandedShard) bool { return s.WaitsFor != nil }) {
		return fmt.Errorf("partitions wait for brokers: %+v", result.Shards)
	}
	return nil
}

func sendRecovery(c *client.Client, asked adminapi.RecoveryRequest) (result adminapi.RecoveryResult, err error) {
	q := wire.NewElectLeadersRequest()
	q.TimeoutMs = mistakesTimeoutMs
	if q.MillraceRecover, err = json.Marshal(asked); err != nil {
		return result, err
	}
	err = request(c, c.Any(), q, func(a *wire.ElectLeadersResponse) error {
		return json.Unmarshal(a.MillraceTold, &result)
	})
	if result.Refusal != "" {
		return result, errors.New(result.Refusal)
	}
	return result, err
}

// members returns the brokers that at lists in its metadata, and can reach.
func (x *mistakes) members(at *machine, c *client.Client) []*machine {
	listed, _ := client.Listed(c, at.addr()) // without a response there are none
	x.observe()
	return x.where(func(m *machine) bool {
		connected := m == at || (m.reachable() && at.reachable())
		return connected && slices.Contains(listed, int32(m.id)) && m.generation == at.generation
	})
}

// checkPreview checks that the broker which a dry run names has every record that another member has (E2).
func (x *mistakes) checkPreview(c *client.Client, preview adminapi.RecoveryResult, members []*machine) {
	x.listedTopics(c)
	for _, s := range preview.Shards {
		for _, r := range x.records {
			if s.WaitsFor != nil || r.lossAccepted || r.mayBeUndone {
				continue
			}
			if !slices.Contains(s.Partitions, r.name.String()) || !r.listedBy(c) {
				continue
			}
			holders := filter(members, r.inNewestReplicaOf)
			named := slices.ContainsFunc(r.copies, func(at recordCopy) bool { return int32(at.machine.id) == s.Best })
			if len(holders) > 0 && !named {
				x.t.violate(checks.E2, "recovery: %v is on %v, but the dry run names broker %d, which lacks it",
					r, holders, s.Best)
			}
		}
	}
}

// completedElection is an unclean election among some brokers. One generation of the metadata has its result, from
// index on.
type completedElection struct {
	partition         client.TopicPartition
	members           []*machine
	index, generation uint64
}

// missedElection reports whether a broker was absent from an unclean election of p, and still has older metadata.
func (x *mistakes) missedElection(m *machine, p client.TopicPartition) bool {
	if !m.up() {
		return false
	}
	image := node.Newest(m.running)
	return slices.ContainsFunc(x.elections, func(e completedElection) bool {
		older := cmp.Or(cmp.Compare(image.Generation, e.generation), cmp.Compare(image.Index, e.index)) < 0
		return e.partition == p && !slices.Contains(e.members, m) && older
	})
}

// electUnclean requests an unclean election for a partition without a leader.
func (x *mistakes) electUnclean() {
	x.sleep(mistakesSession + time.Second)
	x.atController(func(m *machine, c *client.Client) {
		offline := filter(x.listedPartitions(c), func(p client.TopicPartition) bool {
			info := c.Topic(p.Topic).Partitions[p.Partition]
			return info.Leader < 0 || len(info.InSync) == 0
		})
		for _, p := range pickSome(x.d, offline, 2) {
			records := filter(x.records, func(r *ackedRecord) bool { return r.name == p })
			members := x.members(m, c)
			x.acceptLoss(records, members)
			x.lossy = append(x.lossy, p.String())
			q := wire.NewElectLeadersRequest()
			q.ElectionType, q.TimeoutMs = 1, mistakesTimeoutMs
			q.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{
				{Topic: p.Topic, Partitions: []int32{p.Partition}},
			}
			err := request(c, m.addr(), q, func(a *wire.ElectLeadersResponse) error {
				if a.ErrorCode != wire.ErrNone {
					return a.ErrorCode
				}
				return a.ReplicaElectionResults[0].PartitionResult[0].ErrorCode.Err()
			})
			x.log("elects a leader uncleanly", "at", m.id, "partition", p, "error", err)
			if err != nil {
				x.acceptLoss(records, nil) // the election may take place later, among other brokers
			} else if m.up() {
				image := node.Newest(m.running)
				x.elections = append(x.elections, completedElection{p, members, image.Index, image.Generation})
			}
		}
	})
}
