package trial

import (
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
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

// assignedByCluster reports whether the cluster itself may have chosen replicas for a partition, as its initial
// placement or by an automatic reassignment.
func (o *shardTracker) assignedByCluster(x *assignmentHistory, replicas []int32) bool {
	image := o.newest()
	if image == nil {
		return false
	}
	if o.mayHaveRecovered(x, replicas) || o.mayHaveReverted(x, replicas) {
		return true
	}
	id := catalog.PartitionID{Topic: catalog.ID(x.key.topic), Index: x.key.partition}
	if o.initiallyPlaced(id, replicas) {
		return true
	}
	moved := false
	for _, r := range image.Reasons.All {
		i := slices.IndexFunc(r.Moved, func(m catalog.Moved) bool { return m.ID == id })
		switch {
		case i < 0:
		case !moved && slices.Equal(r.Moved[i].Was, replicas),
			!strings.HasPrefix(r.Text, clientReasonPrefix) && slices.Equal(r.Moved[i].Replicas, replicas):
			return true
		default:
			moved = true
		}
	}
	_, p, ok := image.Partition(id)
	return ok && !moved && slices.Equal(p.Replicas, replicas)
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

// mayHaveReverted reports whether replicas can result from the cluster cancelling its own reassignment. That restores
// an earlier list with the same preferred leader and the rest in any order, and records no reason.
func (o *shardTracker) mayHaveReverted(x *assignmentHistory, replicas []int32) bool {
	p := o.trial.plan
	return (p.balances() || len(p.Builds) > 0) && slices.ContainsFunc(x.allowed, func(had []int32) bool {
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
