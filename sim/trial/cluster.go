package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/partition"
)

// maxNodes limits Plan.Nodes, so that a mistyped size does not exhaust the memory.
const maxNodes = 1000

// maxSmallCluster is the largest cluster in which the basic topics need no additional partitions.
const maxSmallCluster = 5

// maxJoinAddresses is the number of brokers that a joining broker is told about.
const maxJoinAddresses = 6

// CheckNodes returns an error if no plan can have that many brokers.
func CheckNodes(nodes int) error {
	if nodes < 1 || nodes == 2 || nodes > maxNodes {
		return fmt.Errorf("a simulated cluster has 1 broker, or 3 to %d", maxNodes)
	}
	return nil
}

// founders returns how many brokers of a cluster start with a peer list, which has 1, 3 or 5 entries. The others join.
func founders(nodes int) int {
	if nodes == 1 || nodes == 5 {
		return nodes
	}
	return 3
}

// LimitFactor multiplies a run's limits on yields and CPU time. It is 1 up to five brokers. The work of a rolling restart
// is quadratic, since all brokers run while each one restarts.
func LimitFactor(nodes int) int { return max(1, nodes/4+nodes*nodes/1000) }

// yieldTime returns sim.Options.YieldTime. Every yield delays all nodes, as if they shared one CPU, so it must get
// cheaper as the cluster grows. Otherwise a large cluster would miss deadlines that separate machines meet.
func yieldTime(nodes int) time.Duration {
	const usual, nodesPerCPU = 100 * time.Nanosecond, 12
	return usual * nodesPerCPU / time.Duration(max(nodes, nodesPerCPU))
}

// addBroker adds the machine of the next broker, with an empty disk.
func (t *trial) addBroker() *broker {
	id, world := len(t.brokers)+1, t.plan.World
	n := t.addMachine(fmt.Sprintf("n%d", id))
	n.SetBufferedDirectIO(world.BufferedDirectIO)
	n.SetWALLayout(t.plan.walLayout(id))
	n.Drift = world.Drift
	if n.Drift != 0 {
		t.world.Struck("drift")
	}
	if id > 1 && id-2 < len(world.Drifts) {
		n.Drift = world.Drifts[id-2]
	}
	joins := id > founders(t.plan.Nodes)
	b := &broker{trial: t, id: id, node: n, joins: joins, hasNodeID: joins}
	t.brokers = append(t.brokers, b)
	return b
}

// formCluster starts the founders. If the plan has more brokers, it waits until they have joined.
func (t *trial) formCluster() bool {
	for _, b := range t.brokers {
		b.boot()
	}
	if len(t.brokers) == t.plan.Nodes {
		return true
	}
	started := func() bool { return all(t.brokers, func(b *broker) bool { return b.started }) }
	if !t.await("the founding brokers", started) {
		return false
	}
	t.growTo(t.plan.Nodes)
	return t.await("the joining brokers", started)
}

// growTo starts new brokers, all at once, until there are that many.
func (t *trial) growTo(nodes int) {
	for len(t.brokers) < nodes {
		t.addBroker().boot()
	}
}

// controller returns a broker that considers itself the active controller, or nil. It does not affect the trace.
func (t *trial) controller() *broker {
	for _, b := range t.brokers {
		if !b.up() {
			continue
		}
		if _, leads := node.Stage(b.running, 0, partition.ID{}); leads {
			return b
		}
	}
	return nil
}

// stopAll shuts brokers down gracefully, in order. In a large cluster, groups of them stop concurrently, which keeps the
// simulated time independent of its size.
func (t *trial) stopAll(list []*broker) bool {
	const maxGroups = 8
	if len(list) <= maxGroups {
		return all(list, (*broker).stop)
	}
	for group := range slices.Chunk(list, (len(list)+maxGroups-1)/maxGroups) {
		left, failed := len(group), false
		for _, b := range group {
			t.host.Tasks.Go("stop "+b.node.Name(), func() {
				if !b.stop() {
					failed = true
				}
				left--
				t.changed.Wake()
			})
		}
		for left > 0 {
			t.changed.Wait()
		}
		if failed {
			return false
		}
	}
	return true
}
