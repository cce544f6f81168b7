package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// Cluster scenarios are events that affect a whole cluster. They run one at a time, with no other fault, so their time
// limits are tight and the same for every size. In addition to the checks of every run:
//
//	C1  without its controller or one rack, the cluster accepts records for every partition and changes its metadata
//	C2  every running broker learns of that change, and of a running leader for every partition
//	C3  the controller fences the brokers that are down, and no others
//	C4  a restarted broker is back in sync within scenarioTimeout
//	C5  brokers that join together are all up within joinTimeout, and balancing leaves none empty that has a donor

const (
	// scenarioTimeout limits each step of a scenario, except joining and balancing.
	scenarioTimeout = 20 * time.Second
	joinTimeout     = 5 * time.Second
	// balanceTimeout allows for several of the balancer's load surveys.
	balanceTimeout = 2 * time.Minute
	// secondSurvey is when the balancer has planned twice for new brokers.
	secondSurvey = 40 * time.Second
	// idleTime is how long a cluster gets to quiesce, and how long its cost is then measured.
	idleTime = 5 * time.Second

	scenarioPollInterval = 100 * time.Millisecond
	scenarioLoadPause    = 200 * time.Millisecond
)

// clusterScenarios is the workload of Plan.Scenarios.
type clusterScenarios struct {
	noHooks
	t       *trial
	current string // the running scenario, or ""
	// undisturbed lists the brokers that the running scenario has not stopped.
	undisturbed []*broker
}

func newClusterScenarios(t *trial) workload {
	if len(t.plan.Scenarios) == 0 {
		return nil
	}
	return &clusterScenarios{t: t}
}

func (x *clusterScenarios) extraPause() time.Duration {
	if x.current != "" {
		return scenarioLoadPause
	}
	return 0
}

// createTopics runs the idle scenario, since the topics exist and no client has started yet.
func (x *clusterScenarios) createTopics(*client.Client) bool {
	return x.run(scenarioIdle, func() bool {
		x.t.host.Clock.Sleep(idleTime)
		return true
	})
}

func (x *clusterScenarios) at(p phase) bool {
	return p != phaseLoaded || (x.run(scenarioFailover, x.failController) && x.run(scenarioRackLoss, x.loseRack) &&
		x.run(scenarioRolling, x.restartEach) && x.run(scenarioDoubling, x.double))
}

// run executes a scenario if the plan has it, from one healthy state to the next, and records its cost.
func (x *clusterScenarios) run(name string, steps func() bool) bool {
	t := x.t
	if !slices.Contains(t.plan.Scenarios, name) {
		return true
	}
	x.current = name
	if !x.await(checks.D17, convergenceTimeout, x.unhealthy) {
		return false
	}
	if name == scenarioIdle {
		t.host.Clock.Sleep(idleTime)
	}
	t.world.Note("plan: scenario %s", name)
	x.undisturbed = slices.Clone(t.brokers)
	t.meter.begin(name)
	ok := steps() && x.await(checks.C4, scenarioTimeout, x.unhealthy)
	t.meter.end()
	t.countIf(ok, "scenario "+name)
	x.current, x.undisturbed = "", nil
	return ok
}

// await polls until obstacle returns "". It fails the run after the timeout, or if an undisturbed broker is fenced.
func (x *clusterScenarios) await(check *checks.Check, timeout time.Duration, obstacle func() string) bool {
	t := x.t
	for deadline := t.host.Clock.Now().Add(timeout); ; t.host.Clock.Sleep(scenarioPollInterval) {
		t.keepRunning(nil)
		image := t.oracle.shards.newest()
		if i := slices.IndexFunc(x.undisturbed, func(b *broker) bool { return b.fencedIn(image) }); i >= 0 {
			t.violate(checks.C3, "liveness: scenario %s: the healthy broker %d was fenced", x.current, x.undisturbed[i].id)
			return false
		}
		why := obstacle()
		if why == "" {
			return true
		}
		if t.host.Clock.Now() > deadline {
			t.violate(check, "liveness: scenario %s: after %v, %s", x.current, timeout, why)
			return false
		}
	}
}

// fencedIn reports whether the broker is fenced or not registered.
func (b *broker) fencedIn(image *catalog.Image) bool {
	registered, ok := image.Broker(int32(b.id))
	return !ok || registered.Fenced
}

// absentBroker describes a broker that is down or fenced, or returns "".
func (x *clusterScenarios) absentBroker() string {
	image := x.t.oracle.shards.newest()
	for _, b := range x.t.brokers {
		if !b.up() {
			return b.state()
		}
		if b.fencedIn(image) {
			return fmt.Sprintf("broker %d is fenced", b.id)
		}
	}
	return ""
}

// unhealthy returns "" if all brokers serve clients, and the controller reports all replicas as in sync.
func (x *clusterScenarios) unhealthy() string {
	if why := x.absentBroker(); why != "" {
		return why
	}
	controller := x.t.controller()
	if controller == nil {
		return noController
	}
	return x.t.outOfSync(controller)
}

const noController = "there is no active controller"

func (x *clusterScenarios) disturb(b *broker) {
	x.undisturbed = slices.DeleteFunc(x.undisturbed, func(other *broker) bool { return other == b })
}

func (x *clusterScenarios) failController() bool {
	var victim *broker
	return x.await(checks.C1, scenarioTimeout, func() string {
		if victim = x.t.controller(); victim == nil {
			return noController
		}
		return ""
	}) && x.outage([]*broker{victim})
}

// loseRack cuts the power of a rack with the most voters of the controller quorum.
func (x *clusterScenarios) loseRack() bool {
	t, racks := x.t, x.t.plan.Broker.Racks
	c := t.newClient("quorum", ActorPlan{})
	defer c.Close()
	votes := make([]int, racks)
	ok := x.await(checks.C1, scenarioTimeout, func() string {
		voters, _, err := client.Quorum(c, c.Any())
		if err != nil {
			return fmt.Sprintf("describe the quorum: %v", err)
		}
		clear(votes)
		for _, v := range voters {
			votes[int(v.ReplicaId)%racks]++
		}
		if 2*slices.Max(votes) >= len(voters) {
			return fmt.Sprintf("one rack has %d of the %d voters", slices.Max(votes), len(voters))
		}
		return ""
	})
	lost := slices.Index(votes, slices.Max(votes))
	return ok && x.outage(slices.DeleteFunc(slices.Clone(t.brokers), func(b *broker) bool { return b.id%racks != lost }))
}

// outage cuts the victims' power, checks the cluster without them, and starts them again.
func (x *clusterScenarios) outage(victims []*broker) bool {
	t := x.t
	for _, b := range victims {
		x.disturb(b)
		b.node.Crash(sim.Power)
		b.restartAt = t.host.Clock.Now().Add(time.Hour)
		t.crashes++
	}
	pending := slices.Clone(x.undisturbed)
	if !x.await(checks.C2, scenarioTimeout, func() string {
		for ; len(pending) > 0; pending = pending[1:] {
			if why := x.unaware(pending[0], victims); why != "" {
				return fmt.Sprintf("according to broker %d, %s", pending[0].id, why)
			}
		}
		return ""
	}) {
		return false
	}
	c := t.newClient(x.current, ActorPlan{First: x.undisturbed[0].id - 1})
	defer c.Close()
	if !t.produceToAll(c) {
		return false
	}
	for _, b := range victims {
		b.restartAt = 0
	}
	return true
}

// unaware returns "" if b knows that the victims are fenced, and names another leader for every partition.
func (x *clusterScenarios) unaware(b *broker, victims []*broker) string {
	for _, victim := range victims {
		if !victim.fencedIn(node.Newest(b.running)) {
			return fmt.Sprintf("broker %d is not fenced", victim.id)
		}
	}
	c := x.t.newClient("leaders", ActorPlan{First: b.id - 1})
	defer c.Close()
	for _, topic := range x.t.plan.Topics {
		if err := c.Refresh(topic.Name); err != nil {
			return fmt.Sprintf("metadata of %s: %v", topic.Name, err)
		}
		for i, p := range c.Topic(topic.Name).Partitions {
			if p.Leader < 1 || !x.t.brokers[p.Leader-1].up() {
				return fmt.Sprintf("%s-%d has the leader %d", topic.Name, i, p.Leader)
			}
		}
	}
	return ""
}

// restartEach restarts the brokers gracefully in random order, each once the previous one is back in sync.
func (x *clusterScenarios) restartEach() bool {
	t := x.t
	for _, id := range drawNodes(t.world.Draws(scenarioRolling), len(t.brokers)) {
		b := t.brokers[id-1]
		x.disturb(b)
		if !t.restart(b, 0) {
			t.violate(checks.Exit, "%s does not stop", b.node.Name())
			return false
		}
		if !x.await(checks.C4, scenarioTimeout, x.unhealthy) {
			return false
		}
		x.undisturbed = append(x.undisturbed, b)
	}
	return true
}

// double starts as many new brokers as there are, and waits until balancing has given replicas to them.
func (x *clusterScenarios) double() bool {
	t, began := x.t, x.t.world.Now()
	t.growTo(2 * len(t.brokers))
	return x.await(checks.C5, joinTimeout, x.absentBroker) && x.await(checks.C5, balanceTimeout, func() string {
		image := t.oracle.shards.newest()
		if n := image.Moves.Len(); n > 0 {
			return fmt.Sprintf("%d reassignments are in progress", n)
		}
		for _, b := range image.Brokers.All {
			if catalog.Holds(image, b.Node) > 0 {
				continue
			}
			if !t.exempt(checks.ExemptNoDonor, t.world.Now()-began >= secondSurvey && !hasDonor(image, b.Rack)) {
				return fmt.Sprintf("broker %d has no replica", b.Node)
			}
		}
		return ""
	})
}

// hasDonor reports whether a broker in a rack must give a replica to an empty one: it has three or more, of which one was
// never reassigned. The balancer leaves the others alone for an hour.
func hasDonor(image *catalog.Image, rack string) bool {
	reassigned := make(map[catalog.PartitionID]bool)
	for _, r := range image.Reasons.All {
		for _, m := range r.Moved {
			reassigned[m.ID] = true
		}
	}
	donates := func(id int32) bool {
		b, _ := image.Broker(id)
		return b.Rack == rack && catalog.Holds(image, id) >= 3
	}
	for _, topic := range image.Topics.All {
		for i, p := range topic.Partitions {
			if !reassigned[catalog.PartitionID{Topic: topic.ID, Index: int32(i)}] && slices.ContainsFunc(p.Replicas, donates) {
				return true
			}
		}
	}
	return false
}
