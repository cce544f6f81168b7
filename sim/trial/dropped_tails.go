package trial

import (
	"errors"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
	"millrace/wal"
)

// After a crash that tears a write, a replica may have to wait for one that is down. This file has what the checks and
// the simulated operator do about that.

// logQuorumWaits is what a starting broker logs while a dropped write prevents the election of a controller.
const logQuorumWaits = "still waiting for the controller quorum, because a voter has dropped its last write"

// catchUpGrace is how long after its start a broker may still have a mark that makes no replica wait.
const catchUpGrace = 5 * time.Second

// tailWaits is what the simulated operator knows of a broker's dropped writes.
type tailWaits struct {
	// upSince is when it last finished a start, and reports how often it had logged logQuorumWaits at the last look.
	upSince time.Duration
	reports int
	// accepted is set if its next start is to give up the metadata that it may have dropped.
	accepted bool
}

// reportsQuorumWait reports whether the broker has logged logQuorumWaits since the last call, and is still starting.
func (b *broker) reportsQuorumWait() bool {
	before := b.tail.reports
	b.tail.reports = b.node.Said(logQuorumWaits)
	return b.tail.reports > before && b.node.Running() && !b.up()
}

// endQuorumWait restarts a broker without the mark of its metadata, if the quorum waits and only lost brokers are down.
// That stands in for `recover controllers`, after which most checks would no longer apply. They all do here, since a
// torn write was never acknowledged. TestDroppedTailOfMetadata in package store runs the real command.
func (t *trial) endQuorumWait(b *broker) {
	hasDisk := func(x *broker) bool { return x.lost == "" || x.lost == lostReturned }
	if b.up() || !hasDisk(b) || t.majorityLost || !b.reportsQuorumWait() {
		return
	}
	gone := slices.ContainsFunc(t.brokers, func(x *broker) bool { return !hasDisk(x) })
	othersRun := all(t.liveBrokers(), func(x *broker) bool { return x.node.Running() })
	if t.exempt(checks.ExemptDroppedTail, gone && othersRun) {
		t.world.Struck("controller quorum waits for a lost broker")
		b.tail.accepted = true
		b.node.Crash(sim.Kill)
		b.boot()
	}
}

// acceptDroppedMetadata deletes the mark before a start, if endQuorumWait has asked for that.
func (b *broker) acceptDroppedMetadata(h host.Host, c *node.Config) {
	if !b.tail.accepted {
		return
	}
	b.tail.accepted = false
	o := wal.Options{FileSize: c.WALFileBytes, FirstFileSize: c.WALFirstBytes, MaxBytes: c.WALMaxBytes}
	d, err := datadir.OpenStopped(h, o)
	if err == nil {
		err = errors.Join(d.Write(h, wal.Append{State: []wal.State{{Key: wal.DroppedTailKey}}}), d.Close())
	}
	b.trial.world.Note("deleting the mark of the metadata on %s: %v", b.node.Name(), err) // a failure repeats the wait
}

// tooFewIntact reports whether a majority of a shard's members may lack an entry that the others have.
func tooFewIntact(members, intact int) bool { return members-intact > members/2 }

// awaitsLost reports whether the replica of a shard with more than two members needs one on a lost broker.
func (b *broker) awaitsLost(lost *broker) bool {
	if !b.up() || b.trial.world.Now()-b.tail.upSince < catchUpGrace {
		return false
	}
	image := node.Newest(b.running)
	for _, s := range image.Shards.All {
		if len(s.Members) <= 2 || !node.DroppedTail(b.running, s.ID) {
			continue
		}
		intact := filter(s.Members, func(m catalog.Member) bool {
			x := b.trial.brokers[m.Node-1]
			return x.lost == "" && !(x.up() && node.DroppedTail(x.running, s.ID))
		})
		needed := slices.ContainsFunc(s.Members, func(m catalog.Member) bool {
			return int(m.Node) == lost.id && !image.DeclaredLost(m.Directory)
		})
		if needed && tooFewIntact(len(s.Members), len(intact)) {
			return true
		}
	}
	return false
}

// awaitedPeers returns the members for which the broker's replicas of two wait because they have dropped a tail.
func (b *broker) awaitedPeers() (peers []catalog.Member) {
	if !b.up() {
		return nil
	}
	image := node.Newest(b.running)
	for _, s := range image.Shards.All {
		if image.UsesGrant(s) && s.Grant.Holder == 0 && node.DroppedTail(b.running, s.ID) {
			peers = append(peers, filter(s.Members, func(m catalog.Member) bool {
				return int(m.Node) != b.id && !image.DeclaredLost(m.Directory)
			})...)
		}
	}
	return peers
}

// endWaitsForLost takes the manual's steps wherever a replica or the controller quorum waits for a lost broker.
func (t *trial) endWaitsForLost() {
	for _, b := range t.brokers {
		t.declareIfAwaited(b)
		t.endQuorumWait(b)
	}
}

// declareIfAwaited declares the disk of a lost broker lost if a replica waits for it, as the health report advises. All
// checks of records still apply, since a torn write was never acknowledged.
func (t *trial) declareIfAwaited(lost *broker) {
	unattended := lost.lost != "" && !lost.operatorManaged
	emptied := lost.lost == lostEmptied && !lost.diskReturns
	if t.majorityLost || lost.declared || (!unattended && !emptied) {
		return
	}
	waits := func(b *broker) bool {
		isLost := func(m catalog.Member) bool { return int(m.Node) == lost.id }
		return slices.ContainsFunc(b.awaitedPeers(), isLost) || b.awaitsLost(lost)
	}
	lost.declared = t.exempt(checks.ExemptDroppedTail, slices.ContainsFunc(t.liveBrokers(), waits))
	if !lost.declared {
		return
	}
	if unattended { // with an empty disk it could now join
		lost.node.Crash(sim.Power)
		lost.lost = "it is gone"
	}
	t.host.Tasks.Go("operator: declare a loss", func() {
		c := t.newClient("declare-loss", ActorPlan{})
		defer c.Close()
		mayWait := func(b *broker) bool { return !b.up() || t.world.Now()-b.tail.upSince < catchUpGrace || waits(b) }
		for lost.lost != "" && !t.majorityLost && slices.ContainsFunc(t.liveBrokers(), mayWait) {
			if waiting := filter(t.liveBrokers(), waits); len(waiting) > 0 {
				err := client.Unregister(c, waiting[0].addr(), int32(lost.id), adminapi.GoneForReplace)
				t.world.Note("declaring the disk of %s lost: %v", lost.node.Name(), err)
			}
			t.host.Clock.Sleep(500 * time.Millisecond)
		}
	})
}

// awaitsPeer reports whether the present replicas wait for an absent one. That is forgiven only if they have crashed,
// and the cluster has not settled with all since.
func (x *outages) awaitsPeer(replicas []int32) bool {
	present, absent := filter(replicas, x.present), filter(replicas, x.absent)
	if len(replicas) > 2 && len(absent) > 0 {
		intact := filter(present, func(id int32) bool { return !x.hasDroppedTail(id, replicas) })
		waits := len(intact) < len(present) && tooFewIntact(len(replicas), len(intact))
		return x.t.exempt(checks.ExemptDroppedTail, waits)
	}
	if len(present) != 1 || len(absent) != 1 {
		return false
	}
	b := x.brokers[present[0]]
	waits := slices.ContainsFunc(b.awaitedPeers(), func(m catalog.Member) bool { return m.Node == absent[0] })
	return x.t.exempt(checks.ExemptDroppedTail, waits && b.crashedAt >= x.brokers[absent[0]].settledAt)
}

// crashedWithout reports whether a broker has crashed since the cluster last settled with one of the absent ones.
func (x *outages) crashedWithout(id int32, among []int32) bool {
	return slices.ContainsFunc(filter(among, x.absent), func(other int32) bool {
		return x.brokers[id].crashedAt >= x.brokers[other].settledAt
	})
}

// hasDroppedTail reports whether a broker's crash has left a mark on a shard of the given replicas.
func (x *outages) hasDroppedTail(id int32, replicas []int32) bool {
	b := x.brokers[id]
	if !b.up() || !x.crashedWithout(id, replicas) {
		return false
	}
	for _, s := range node.Newest(b.running).Shards.All {
		same := len(s.Members) == len(replicas) &&
			all(s.Members, func(m catalog.Member) bool { return slices.Contains(replicas, m.Node) })
		if same && node.DroppedTail(b.running, s.ID) {
			return true
		}
	}
	return false
}

// returnAwaitedVoters brings the absent voters back if a broker reports that the controller quorum waits for them, as
// the manual advises. It reports whether it did.
func (x *outages) returnAwaitedVoters() bool {
	waits := slices.ContainsFunc(filter(x.ids, x.present), func(id int32) bool {
		return x.brokers[id].reportsQuorumWait() && x.crashedWithout(id, x.voters)
	})
	if !x.t.exempt(checks.ExemptDroppedTail, waits) {
		return false
	}
	x.log("the controller quorum waits for an absent voter")
	for _, id := range filter(x.voters, x.absent) {
		x.bringBack(id)
	}
	return true
}
