package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// A degraded broker or cluster must keep serving what it can. The scenario runs with groups, a producer and consumers
// after all other faults have healed, so each step must finish within convergenceTimeout.

// The kinds of DegradedPlan.
const (
	// degradedFull takes the free space of one disk below the reserve. Groups must commit, new ones form, and deletions
	// free space. In a cluster producers continue, too, and the node leaves the ISR and rejoins it.
	degradedFull = "nearly full"
	// degradedRepair makes a sector unreadable on the leader of a partition that is being consumed.
	degradedRepair = "repair"
	// degradedMinority stops a majority of the nodes. Consumers without a group must continue, and all clients recover
	// afterwards.
	degradedMinority = "minority"
)

var degradedKinds = []string{degradedFull, degradedRepair, degradedMinority}

// DegradedPlan is a degraded-mode scenario.
type DegradedPlan struct {
	Kind string
	// Node is the broker with the full disk (degradedFull), or one that keeps running (degradedMinority).
	// degradedRepair ignores it.
	Node int
	// Early and Late are the protocols of the group that exists before the fault, and of the one that forms during it.
	Early, Late string
	How         sim.End // how the majority crashes in degradedMinority
}

func validateDegraded(p *Plan) error { return p.Plight.check(p.Nodes) }

func (p *DegradedPlan) check(nodes int) error {
	if p == nil {
		return nil
	}
	if !slices.Contains(degradedKinds, p.Kind) || p.Node < 1 || p.Node > nodes || (nodes == 1 && p.Kind != degradedFull) {
		return fmt.Errorf("there is no degraded mode %q of node %d of %d", p.Kind, p.Node, nodes)
	}
	return nil
}

func (p *DegradedPlan) describe() string {
	switch p.Kind {
	case degradedRepair:
		return "a leader cannot read a segment that is being consumed"
	case degradedMinority:
		return fmt.Sprintf("%s is left without a majority", nodeName(p.Node))
	}
	return fmt.Sprintf("the free disk space of %s is below its reserve", nodeName(p.Node))
}

func addDegraded(d *sim.Draws, p *Plan) {
	protocol := func() string { return sim.Pick(d, client.Eager, client.Cooperative, client.Consumer) }
	x := &DegradedPlan{
		Kind:  degradedFull,
		Node:  1 + int(d.Below(int64(p.Nodes))),
		Early: protocol(),
		Late:  protocol(),
		How:   sim.Pick(d, sim.Kill, sim.Power),
	}
	if p.Nodes > 1 {
		x.Kind = sim.Pick(d, degradedFull, degradedRepair, degradedMinority)
	}
	p.setDegraded(x)
}

// setDegraded adds a scenario to the plan, and adjusts the rest of the plan to it.
func (p *Plan) setDegraded(x *DegradedPlan) {
	p.Plight = x
	for _, b := range p.brokers() {
		if x.Kind == degradedRepair { // a small cache forces reads from the disk, where they hit the bad sector
			b.CacheBytes = min(b.CacheBytes, 16<<10)
		}
		// The leader must keep the entries that the full follower lacks, or an ordinary snapshot would deliver the
		// topic deletion.
		if x.Kind == degradedFull {
			b.WALMaxBytes = max(b.WALMaxBytes, 4<<20)
		}
	}
}

// mayLoseBroker reports whether the fault can take a broker out of the cluster permanently.
func (f FaultPlan) mayLoseBroker() bool {
	return f.Files == "wal" || slices.Contains([]string{faultWipe, faultStale, faultLose}, f.Kind)
}

// degraded is the workload of a DegradedPlan.
type degraded struct {
	noHooks
	t              *trial
	plan           *DegradedPlan
	client         *client.Client
	topic          *topicState
	members        []*memberState
	producerPaused bool // the scenario's producer sends no new batches
	done           bool
	tasks          int
}

func newDegraded(t *trial) workload {
	if t.plan.Plight == nil {
		return nil
	}
	return &degraded{t: t, plan: t.plan.Plight}
}

// at runs the scenario in a stable cluster that has lost no broker.
func (x *degraded) at(p phase) bool {
	t := x.t
	if p != phaseStable || t.exempt(checks.ExemptSecondFailure, t.hasFailedBroker()) {
		return true
	}
	x.client = t.newClient("plight", ActorPlan{})
	defer x.client.Close()
	t.world.Note("plan: %s", x.plan.describe())
	var ok bool
	if x.topic, ok = x.create("plight", "internal.segment.bytes", "16384"); !ok {
		return false
	}
	t.topics = append(t.topics, x.topic) // include the topic in the final verification
	x.spawn("producer in degraded mode", x.produce)
	x.startGroup("early", x.plan.Early)
	if !x.awaitProgress("before the fault") {
		return false
	}
	switch x.plan.Kind {
	case degradedFull:
		ok = x.fullDisk()
	case degradedRepair:
		ok = x.repair()
		if ok { // if no fetch hit the bad sector, a scrub must find it before the final shutdown
			t.awaitScrubs()
		}
	case degradedMinority:
		ok = x.minority()
	}
	ok = ok && x.awaitInSync() && x.awaitProgress("after the fault")
	if !ok {
		return false
	}
	x.done = true
	return x.await("the end of the clients", func() bool { return x.tasks == 0 })
}

// create creates a topic of two partitions with a replica on every broker.
func (x *degraded) create(name string, configs ...string) (*topicState, bool) {
	s, err := x.t.createTopic(x.client, TopicPlan{
		Name: name, Partitions: 2, Replicas: int16(len(x.t.liveBrokers())), Configs: configs,
	})
	if err != nil {
		x.t.violate(checks.D17Degraded, "degraded mode: create topic %s: %w", name, err)
	}
	return s, err == nil
}

func (x *degraded) spawn(name string, task func(name string)) {
	x.tasks++
	x.t.host.Tasks.Go(name, func() {
		task(name)
		x.tasks--
	})
}

// await waits for a condition, and fails the run after convergenceTimeout.
func (x *degraded) await(what string, reached func() bool) bool {
	clock := x.t.host.Clock
	for end := clock.Now().Add(convergenceTimeout); !reached(); clock.Sleep(50 * time.Millisecond) {
		if clock.Now() > end {
			x.t.violate(checks.D17Degraded, "degraded mode: %s: after %v, still waiting for %s%s",
				x.plan.describe(), convergenceTimeout, what, x.states())
			return false
		}
	}
	return true
}

// states describes the members of the groups.
func (x *degraded) states() string {
	var all []string
	for _, m := range x.members {
		all = append(all, m.group.states())
	}
	return strings.Join(all, "")
}

// produce is the producer's task.
func (x *degraded) produce(name string) {
	t, a := x.t, ActorPlan{Kind: "producer", Idempotent: true, Acks: -1, Records: 3, Bytes: 300, Epochs: true}
	c, d := t.newClient(name, a), t.world.Draws(name)
	defer c.Close()
	producer, p, pending := t.newProducer(c, &a)
	for i := 0; !x.done || producer.Left() > 0; i++ {
		if !x.producerPaused && !x.done && producer.Left() < 4 {
			b, sent := t.makeBatch(p, x.topic.logs[i%int(x.topic.partitions)], d, a)
			pending[b] = sent
			producer.Send(b)
		}
		producer.Pump()
		t.host.Clock.Sleep(time.Duration(d.Between(20, 120)) * time.Millisecond)
	}
}

// startGroup starts a group of one member, which reads everything and commits it.
func (x *degraded) startGroup(name, protocol string) {
	m := &MemberPlan{
		Group:     "members-" + name,
		Protocol:  protocol,
		Topics:    []string{x.topic.plan.Name},
		Session:   10 * time.Second,
		Rebalance: 10 * time.Second,
	}
	if protocol == client.Eager {
		m.Assignor = "range"
	}
	g := workloadOf[*consumerGroups](x.t).group(m.Group)
	s := &memberState{group: g, actor: 1000 + len(x.members), plan: m}
	g.members, x.members = append(g.members, s), append(x.members, s)
	x.spawn("member of "+name, func(name string) { x.runMember(s, name) })
}

// runMember is the member's task.
func (x *degraded) runMember(s *memberState, name string) {
	t, d := x.t, x.t.world.Draws(name)
	c := s.begin(name, d, ActorPlan{
		Kind: kindMember, Sessions: d.Chance(0.5), First: int(d.Below(int64(len(t.brokers)))),
	})
	defer c.Close()
	var beat host.Instant
	for ; !x.done; t.host.Clock.Sleep(time.Duration(d.Between(20, 120)) * time.Millisecond) {
		if now := t.host.Clock.Now(); now >= beat || !s.m.Joined {
			beat = now.Add(time.Second)
			if err := s.m.Step(); err != nil {
				t.checkMember(s, "heartbeat", err)
				t.host.Clock.Sleep(100 * time.Millisecond)
			}
		}
		s.consume()
	}
	t.checkMember(s, "leave", s.m.Leave(false))
	s.retired = true
}

// awaitCommits waits until every group has committed all records that were acknowledged before the call.
func (x *degraded) awaitCommits(when string) bool {
	ends := make([]int64, x.topic.partitions)
	for i := range ends {
		ends[i] = x.topic.logs[i].ackedEnd
	}
	return x.await("groups that commit "+when, func() bool {
		for _, s := range x.members {
			for i, end := range ends {
				k := -1
				if s.r != nil {
					k = s.r.find(client.TopicPartition{Topic: x.topic.plan.Name, Partition: int32(i)})
				}
				if k < 0 || s.r.cursors[k].committed < end {
					return false
				}
			}
		}
		return true
	})
}

// awaitProgress waits until every partition has acknowledged new records, and the groups have committed them.
func (x *degraded) awaitProgress(when string) bool {
	ends := make([]int64, x.topic.partitions)
	for i := range ends {
		ends[i] = x.topic.logs[i].ackedEnd
	}
	return x.await("new records "+when, func() bool {
		return !slices.ContainsFunc(x.topic.logs[:len(ends)], func(l *partitionLog) bool {
			return l.ackedEnd <= ends[l.index]
		})
	}) && x.awaitCommits(when)
}

// awaitInSync waits until every broker reports all replicas as in sync.
func (x *degraded) awaitInSync() bool {
	why := ""
	for _, b := range x.t.liveBrokers() {
		if !x.await("replicas in sync", func() bool {
			why = x.t.outOfSync(b)
			return why == ""
		}) {
			x.t.world.Note("degraded mode: %s", why)
			return false
		}
	}
	return true
}
