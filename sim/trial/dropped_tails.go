package trial

import (
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// A crash that tears a write makes one of two replicas wait for the other. This file has what the checks and the
// simulated operator do about that.

// awaitedPeers returns the members for which the broker's replicas wait because they have dropped a tail.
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

// declareIfAwaited declares the disk of a lost broker lost if a replica waits for it, as the health report advises. All
// checks of records still apply, since a torn write was never acknowledged.
func (t *trial) declareIfAwaited(lost *broker) {
	unattended := lost.lost != "" && !lost.operatorManaged
	emptied := lost.lost == lostEmptied && !lost.diskReturns
	if t.majorityLost || lost.declared || (!unattended && !emptied) {
		return
	}
	waits := func(b *broker) bool {
		return slices.ContainsFunc(b.awaitedPeers(), func(m catalog.Member) bool { return int(m.Node) == lost.id })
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
		mayWait := func(b *broker) bool { return !b.up() || waits(b) }
		for lost.lost != "" && !t.majorityLost && slices.ContainsFunc(t.liveBrokers(), mayWait) {
			if waiting := filter(t.liveBrokers(), waits); len(waiting) > 0 {
				err := client.Unregister(c, waiting[0].addr(), int32(lost.id), node.GoneForReplace)
				t.world.Note("declaring the disk of %s lost: %v", lost.node.Name(), err)
			}
			t.host.Clock.Sleep(500 * time.Millisecond)
		}
	})
}

// awaitsPeer reports whether the only present replica of two waits for the other. That is forgiven only if it has
// crashed, and the cluster has not settled with both since.
func (x *outages) awaitsPeer(replicas []int32) bool {
	present, absent := filter(replicas, x.present), filter(replicas, x.absent)
	if len(present) != 1 || len(absent) != 1 {
		return false
	}
	b := x.brokers[present[0]]
	waits := slices.ContainsFunc(b.awaitedPeers(), func(m catalog.Member) bool { return m.Node == absent[0] })
	return x.t.exempt(checks.ExemptDroppedTail, waits && b.crashedAt >= x.brokers[absent[0]].settledAt)
}
