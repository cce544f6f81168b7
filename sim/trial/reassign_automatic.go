package trial

import (
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/internal/checks"
)

// Clusters also reassign partitions on their own: some of them for balance, and all of them out of shards that lost
// their majority. The metadata records the reason, which lets the oracle tell these reassignments from spurious replica
// changes.

// balance enables automatic balancing on all brokers.
func (p *Plan) balance() {
	for _, b := range p.brokers() {
		b.balance()
	}
}

// clientReasonPrefix starts the recorded reason of a reassignment that a client requested.
const clientReasonPrefix = "asked for by "

func (m *reassigner) coverage(counts map[string]int) {
	if m.t.finalMetadata == nil {
		return
	}
	for _, r := range m.t.finalMetadata.Reasons.All {
		if !strings.HasPrefix(r.Text, clientReasonPrefix) {
			counts[reachedAutomaticMove] += len(r.Moved)
		}
		if r.Text == catalog.SpreadReason {
			counts[reachedLaneMove] += len(r.Moved)
		}
	}
}

// assignedByCluster reports whether the cluster may have chosen replicas for a partition at some time: as its initial
// placement, after an outage, or for balance.
func (o *shardTracker) assignedByCluster(x *assignmentHistory, replicas []int32) bool {
	if o.newest() == nil {
		return false
	}
	moves := o.recordedMoves(x)
	if o.initiallyPlaced(x.id(), replicas) || slices.Equal(o.firstReplicas(x, moves), replicas) {
		return true
	}
	t := o.trial
	if t.exempt(checks.ExemptOutageAssignment, o.mayHaveRecovered(x, replicas)) {
		return true
	}
	recorded := slices.ContainsFunc(moves, func(m recordedMove) bool {
		return m.automatic && slices.Equal(m.Replicas, replicas)
	})
	return t.exempt(checks.ExemptBalancer, t.plan.balances() && (recorded || x.reorders(replicas)))
}

// isValidResult reports whether a partition may have replicas once its reassignments are over. The list from before an
// accepted request is no result of that request.
func (o *shardTracker) isValidResult(x *assignmentHistory, replicas []int32) bool {
	t, moves := o.trial, o.recordedMoves(x)
	other := !x.mayEndWith(replicas)
	balanced := t.plan.balances() && o.mayEndBalanced(x, moves, replicas)
	replaced := slices.ContainsFunc(t.brokers, func(b *broker) bool { return b.lost != "" || b.operatorManaged })
	return t.exempt(checks.ExemptBalancer, other && balanced) ||
		t.exempt(checks.ExemptOutageAssignment, other && replaced && o.mayHaveRecovered(x, replicas)) || !other
}

// mayEndBalanced reports whether the balancer may have had the last word: it moved the partition after the last
// request, or that request was cancelled, or the balancer took it back from a broker that was being drained.
func (o *shardTracker) mayEndBalanced(x *assignmentHistory, moves []recordedMove, replicas []int32) bool {
	movedLast := len(moves) > 0 && moves[len(moves)-1].automatic
	leaves := func(id int32) bool { return o.trial.brokers[id-1].operatorManaged }
	withdrawn := slices.ContainsFunc(x.possible, func(s assignmentState) bool {
		return s.target == nil || slices.ContainsFunc(s.target, leaves)
	})
	return (movedLast || withdrawn) && x.allows(replicas)
}

// recordedMove is a reassignment that the metadata remembers.
type recordedMove struct {
	catalog.Moved
	automatic bool
}

// recordedMoves returns the reassignments of a partition, the oldest first.
func (o *shardTracker) recordedMoves(x *assignmentHistory) (moves []recordedMove) {
	for _, r := range o.newest().Reasons.All {
		if i := slices.IndexFunc(r.Moved, func(m catalog.Moved) bool { return m.ID == x.id() }); i >= 0 {
			moves = append(moves, recordedMove{r.Moved[i], !strings.HasPrefix(r.Text, clientReasonPrefix)})
		}
	}
	return moves
}

// firstReplicas returns where the cluster has created a partition. Clients leave that choice to it.
func (o *shardTracker) firstReplicas(x *assignmentHistory, moves []recordedMove) []int32 {
	if len(moves) > 0 {
		return moves[0].Was
	}
	if _, p, ok := o.image.Partition(x.id()); ok && p.Moved == 0 {
		return p.Replicas
	}
	return nil
}

func (x *assignmentHistory) id() catalog.PartitionID {
	return catalog.PartitionID{Topic: catalog.ID(x.key.topic), Index: x.key.partition}
}

// initiallyPlaced reports whether some broker's metadata has replicas as the placement of a partition that is not
// created yet. Changes of such a placement have no recorded reason.
func (o *shardTracker) initiallyPlaced(id catalog.PartitionID, replicas []int32) bool {
	return slices.ContainsFunc(o.trial.brokers, func(b *broker) bool {
		if !b.up() {
			return false
		}
		_, p, ok := node.Newest(b.running).Partition(id)
		return ok && p.Unborn && slices.Equal(p.Replicas, replicas)
	})
}

// deleted reports whether the newest metadata no longer has a topic.
func (o *shardTracker) deleted(topic wire.UUID) bool {
	image := o.newest()
	if image == nil {
		return false
	}
	_, ok := image.TopicByID(topic)
	return !ok
}

// reorders reports whether replicas can result from the balancer cancelling its own reassignment. That restores
// an earlier list with the same preferred leader and the rest in any order, and records no reason.
func (x *assignmentHistory) reorders(replicas []int32) bool {
	return slices.ContainsFunc(x.allowed, func(had []int32) bool {
		return len(had) == len(replicas) && had[0] == replicas[0] &&
			all(had, func(id int32) bool { return slices.Contains(replicas, id) })
	})
}

// observe records a replica list that a broker reported. An unexplained list is not yet a failure: the only broker that
// knows its reason may be down.
func (x *assignmentHistory) observe(t *trial, replicas []int32) {
	switch {
	case x.allows(replicas):
	case t.oracle.shards.assignedByCluster(x, replicas):
		x.allowed = append(x.allowed, replicas)
	case !slices.ContainsFunc(x.unexplained, func(list []int32) bool { return slices.Equal(list, replicas) }):
		x.unexplained = append(x.unexplained, replicas)
	}
}

// findUnexplained returns a partition and a reported replica list that neither a client nor the cluster has assigned,
// or nil.
func (p *assignmentTracker) findUnexplained(t *trial) (*assignmentHistory, []int32) {
	for _, all := range sortedByTopic(p.byName) {
		for _, x := range all {
			for _, replicas := range x.unexplained {
				if !x.allows(replicas) && !t.oracle.shards.assignedByCluster(x, replicas) {
					return x, replicas
				}
			}
		}
	}
	return nil, nil
}

// sortedByTopic returns the values of named, sorted by topic name.
func sortedByTopic(named map[string][]*assignmentHistory) (all [][]*assignmentHistory) {
	var names []string
	for name := range named {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		all = append(all, named[name])
	}
	return all
}
