package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// This file checks liveness under a lasting fault. After all other faults have healed, one fault is injected and left
// in place. A majority can still communicate, directly or through a third broker, so every operation of a client that
// reaches all brokers must complete within a time limit.

// The kinds of LastingPlan.
const (
	lastingLink     = "broken link"
	lastingOneWay   = "one-way link"
	lastingIsolated = "isolated broker"
	lastingDead     = "dead broker"
	// lastingDistant adds a high latency to all links between brokers, and then crashes one broker.
	lastingDistant = "distant brokers"
	// The faults of disks are in lasting_disks.go. lastingSlowDisks slows all disks alike.
	lastingHungDisk  = "hung disk"
	lastingSlowDisk  = "one slow disk"
	lastingSlowDisks = "equally slow disks"
	// lastingSlowNames makes all look-ups slow, and restarts one broker.
	lastingSlowNames = "slow name server"
)

var lastingKinds = []string{
	lastingLink, lastingOneWay, lastingIsolated, lastingDead, lastingDistant,
	lastingHungDisk, lastingSlowDisk, lastingSlowDisks, lastingSlowNames,
}

const (
	// lastingTimeLimit is how long an operation may take without added latency, including the client's back-off.
	lastingTimeLimit = 4 * time.Second
	// lastingRoundTrips is the number of round trips added to the time limit: ten for a failover, and the rest for a
	// transaction.
	lastingRoundTrips = 22
	// lastingTimeouts is the number of request timeouts added to the time limit. A client may try a powered-off broker
	// for metadata, as coordinator and as partition leader.
	lastingTimeouts = 4
)

// LastingPlan is one lasting fault.
type LastingPlan struct {
	Kind string
	// Node is the affected broker. For link faults, Other is the broker at the other end.
	Node, Other int
	How         sim.End       // how the broker crashes, for the kinds that crash one
	RoundTrip   time.Duration `json:",omitempty"`
	// Hangs are the operations that block on a hung disk. Delay is added to each write of a slow one.
	Hangs sim.DiskOperations `json:",omitempty"`
	Delay time.Duration      `json:",omitempty"`
}

func validateLasting(p *Plan) error { return p.Lasting.check(p.Nodes) }

func (p *LastingPlan) check(nodes int) error {
	if p == nil {
		return nil
	}
	validNodes := min(p.Node, p.Other) >= 1 && max(p.Node, p.Other) <= nodes && p.Node != p.Other
	if !slices.Contains(lastingKinds, p.Kind) || nodes < 3 || !validNodes {
		return fmt.Errorf("there is no lasting fault %q of nodes %d and %d of %d", p.Kind, p.Node, p.Other, nodes)
	}
	return p.checkDisks()
}

// powerLossTimeout returns a short request timeout for the probes if the victim loses power, and otherwise 0. A power
// loss closes no connections, so clients notice it only by timing out.
func (p *LastingPlan) powerLossTimeout() time.Duration {
	if p.How != sim.Power || (p.Kind != lastingDead && p.Kind != lastingDistant) {
		return 0
	}
	return time.Second + 4*p.RoundTrip
}

func (p *LastingPlan) describe() string {
	switch p.Kind {
	case lastingLink:
		return fmt.Sprintf("the link between %s and %s stays broken", nodeName(p.Node), nodeName(p.Other))
	case lastingOneWay:
		return fmt.Sprintf("the link from %s to %s stays broken", nodeName(p.Node), nodeName(p.Other))
	case lastingIsolated:
		return fmt.Sprintf("%s stays cut off from the other brokers", nodeName(p.Node))
	case lastingHungDisk:
		return fmt.Sprintf("the disk of %s hangs in %v", nodeName(p.Node), p.Hangs)
	case lastingSlowDisk:
		return fmt.Sprintf("the disk of %s takes %v for each write", nodeName(p.Node), p.Delay)
	case lastingSlowDisks:
		return fmt.Sprintf("all disks take %v for each write", p.Delay)
	case lastingSlowNames:
		return fmt.Sprintf("%s restarts while all look-ups take %v", nodeName(p.Node), slowLookup)
	case lastingDead:
		return fmt.Sprintf("%s stays down", nodeName(p.Node))
	}
	return fmt.Sprintf("%s stays down in a cluster with a round trip of %v", nodeName(p.Node), p.RoundTrip)
}

// drawLasting adds a lasting fault to a cluster plan.
func drawLasting(d *sim.Draws, p *Plan) {
	x := &LastingPlan{
		Kind: sim.Pick(d, lastingKinds...), Node: 1 + int(d.Below(int64(p.Nodes))), How: sim.Pick(d, sim.Kill, sim.Power),
	}
	x.Other = (x.Node+int(d.Below(int64(p.Nodes-1))))%p.Nodes + 1
	if x.Kind == lastingDistant {
		x.RoundTrip = time.Duration(d.Between(100, 500)) * time.Millisecond
	}
	x.drawDisks(d)
	p.setLasting(x)
}

// setLasting adds a lasting fault to the plan, and keeps __transaction_state small for the transaction probe.
func (p *Plan) setLasting(x *LastingPlan) {
	p.Lasting = x
	for _, b := range p.brokers() {
		b.cloneProperties()
		b.Properties["transaction.state.log.num.partitions"] = "2"
		if x.affectsDisks() {
			b.configureForDiskFaults()
		}
	}
}

// lastingFault is the workload of a LastingPlan.
type lastingFault struct {
	noHooks
	t      *trial
	plan   *LastingPlan
	victim *broker
	other  *broker // the far end of a broken link
	probes []*probe
	// timeLimit is how long a probe's operation may currently take. done stops the probes.
	timeLimit time.Duration
	done      bool
	// paused keeps the probes from beginning operations.
	paused bool
	tasks  int
}

func newLasting(t *trial) workload {
	if t.plan.Lasting == nil {
		return nil
	}
	plan := *t.plan.Lasting // a copy, in which removed brokers get substitutes
	return &lastingFault{t: t, plan: &plan, timeLimit: convergenceTimeout}
}

// at injects the fault into a stable cluster that has lost no broker, and heals it.
func (x *lastingFault) at(now phase) bool {
	t, p := x.t, x.plan
	if now != phaseStable || t.exempt(checks.ExemptSecondFailure, t.hasFailedBroker()) {
		return true
	}
	x.victim, x.other = t.liveBroker(p.Node), t.liveBroker(p.Other)
	if x.other == x.victim {
		x.other = x.witness()
	}
	p.Node, p.Other = x.victim.id, x.other.id
	t.world.Note("plan: %s", p.describe())
	mayFail := func(*broker) bool { return true }
	if !t.allowTransactionsOnOneReplica(mayFail) || !x.startProbes() || !x.everyProbeCompletes() {
		return false
	}
	if p.affectsDisks() {
		return x.outlastDiskFault() && x.stopProbes() && t.liveness()
	}
	if p.Kind == lastingSlowNames {
		return x.outlastSlowNames() && x.stopProbes() && t.liveness()
	}
	if p.RoundTrip > 0 {
		x.eachLink(func(a, b *broker) { t.world.SetLatency(a.node, b.node, p.RoundTrip/2) })
		t.host.Clock.Sleep(3 * time.Second)
		if !x.everyProbeCompletes() {
			return false
		}
	}
	x.timeLimit = lastingTimeLimit + lastingRoundTrips*p.RoundTrip + lastingTimeouts*p.powerLossTimeout()
	x.inject()
	// Some bugs show only after the broker's session has expired and it is fenced.
	t.host.Clock.Sleep(x.session() + 2*time.Second)
	if !x.everyProbeCompletes() {
		return false
	}
	x.timeLimit = convergenceTimeout
	x.heal()
	return x.stopProbes() && t.liveness()
}

// session is the longest broker.session.timeout.ms of the plan.
func (x *lastingFault) session() (longest time.Duration) {
	for _, b := range x.t.plan.brokers() {
		longest = max(longest, b.SessionTimeout)
	}
	return longest
}

func (x *lastingFault) eachLink(visit func(a, b *broker)) {
	for _, a := range x.t.brokers {
		for _, b := range x.t.brokers {
			if a != b {
				visit(a, b)
			}
		}
	}
}

func (x *lastingFault) inject() {
	t, other := x.t, x.other
	t.world.Struck(x.plan.Kind)
	for _, p := range x.probes {
		p.began = t.host.Clock.Now()
		x.allowForReplicas(p)
	}
	switch x.plan.Kind {
	case lastingLink:
		t.world.Cut(other.node, x.victim.node)
		fallthrough
	case lastingOneWay:
		t.world.Cut(x.victim.node, other.node)
	case lastingIsolated:
		x.eachLink(func(a, b *broker) {
			if a == x.victim || b == x.victim {
				t.world.Cut(a.node, b.node)
			}
		})
	default:
		x.victim.node.Crash(x.plan.How)
		t.crashes++
	}
}

// allowForReplicas relaxes a probe's time limit if the victim has the only replica, or one of two, of a partition that
// the probe needs. Reassignments can leave the internal topics with so few. The fault of one link excuses nothing.
func (x *lastingFault) allowForReplicas(p *probe) {
	topic, ok := node.Newest(x.victim.running).Topic(p.needs)
	if !ok || x.plan.Kind == lastingLink || x.plan.Kind == lastingOneWay {
		return
	}
	hits := func(replicas int) bool {
		return slices.ContainsFunc(topic.Partitions, func(q *catalog.Partition) bool {
			return len(q.Replicas) == replicas && slices.Contains(q.Replicas, int32(x.victim.id))
		})
	}
	p.exempt = x.t.exempt(checks.ExemptOnlyCoordinator, hits(1) && x.t.plan.reassigns(p.needs))
	if x.t.exempt(checks.ExemptSurvivorDelay, hits(2)) {
		p.grace = takeoverDelay(x.session())
	}
}

func (x *lastingFault) heal() {
	x.eachLink(func(a, b *broker) {
		x.t.world.Heal(a.node, b.node)
		x.t.world.SetLatency(a.node, b.node, 0)
	})
	x.victim.boot()
}

// everyProbeCompletes waits until each probe that is not exempt has completed an operation begun after this call. It
// returns false if one exceeds its time limit.
func (x *lastingFault) everyProbeCompletes() bool {
	clock := x.t.host.Clock
	since := clock.Now()
	for slices.ContainsFunc(x.probes, func(p *probe) bool { return !p.exempt && p.completed < since }) {
		for _, p := range x.probes {
			if !x.inTime(p) {
				return false
			}
		}
		clock.Sleep(50 * time.Millisecond)
	}
	return true
}

// inTime fails the run and returns false if the probe's current operation has exceeded its time limit, unless the probe
// is exempt.
func (x *lastingFault) inTime(p *probe) bool {
	took, bound := x.t.host.Clock.Now().Sub(p.began), x.timeLimit+p.grace
	if took > bound && !p.exempt {
		x.t.violate(checks.D17, "liveness: %s: %s took %v, want at most %v (last error: %v)",
			x.plan.describe(), p.name, took, bound, p.err)
		return false
	}
	return true
}
