package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/partition"
	"millrace/sim"
	"millrace/sim/client"
)

// situation is what the probability of a step depends on.
type situation int

const (
	situationHealthy situation = iota
	// In situationOutage there is a controller, but a broker is absent.
	situationOutage
	situationNoController
	// situationOneAbsent and situationTwoAbsent replace situationOutage if mistakes.sparesQuorum is set.
	situationOneAbsent
	situationTwoAbsent
	situationCount
)

func (x *mistakes) situation() situation {
	switch {
	case len(x.controllers()) == 0:
		return situationNoController
	case all(x.where((*machine).trusted), (*machine).reachable):
		return situationHealthy
	case !x.sparesQuorum:
		return situationOutage
	case len(x.absent()) < 2:
		return situationOneAbsent
	}
	return situationTwoAbsent
}

// drawStep returns the operator's next step. Its requests may fail, or have an unknown outcome.
func (x *mistakes) drawStep() func() {
	type weights [situationCount]int
	steps := []struct {
		run     func()
		weights weights
	}{
		{x.stopBroker, weights{16, 3, 2, 2, 0}},
		{x.isolateBroker, weights{3, 1, 1, 1, 0}},
		{x.returnBroker, weights{0, 3, 3, 1, 3}},
		{x.restartBroker, weights{2, 2, 1, 1, 0}},
		{x.shiftOutage, weights{1, 7, 1, 10, 4}},
		{x.createTopic, weights{2, 3, 0, 1, 1}},
		{x.deleteTopic, weights{1, 1, 0, 0, 1}},
		{x.addPartition, weights{1, 4, 0, 1, 0}},
		{x.reassign, weights{3, 9, 0, 2, 2}},
		{x.raiseRetention, weights{1, 2, 0, 1, 0}},
		{x.recoverAnyController, weights{1, 1, 16, 0, 0}},
		{x.recoverSomePartitions, weights{0, 3, 1, 0, 6}},
		{x.electUnclean, weights{0, 2, 0, 0, 6}},
	}
	if len(x.controllers()) == 0 {
		x.sleep(time.Second) // an election may be in progress
	}
	now := x.situation()
	var weighted []func()
	for _, s := range steps {
		weighted = append(weighted, slices.Repeat([]func(){s.run}, s.weights[now])...)
	}
	return sim.Pick(x.d, weighted...)
}

// controllers returns the brokers that act as controllers. A mistaken recovery creates a second one.
func (x *mistakes) controllers() []*machine {
	return filter(x.where((*machine).up), func(m *machine) bool {
		_, leads := node.Stage(m.running, 0, partition.ID{})
		return leads
	})
}

// atController calls send with a client of a controller or, if there is none, of any broker that is up.
func (x *mistakes) atController(send func(*machine, *client.Client)) {
	candidates := x.controllers()
	if len(candidates) == 0 {
		candidates = x.where((*machine).up)
	}
	for _, m := range pickSome(x.d, candidates, 1) {
		c := x.connect(m)
		send(m, c)
		c.Close()
	}
}

// halt ends a broker's process by a graceful shutdown, a kill or a power failure.
func (x *mistakes) halt(m *machine) {
	if m.down() {
		return
	}
	x.observe()
	x.log("stops a broker", "broker", m.id)
	if m.up() && x.d.Chance(0.3) {
		if err := m.call("harness: stop", (*node.Broker).Stop); err != nil && !m.down() {
			m.exit(fmt.Errorf("stop: %w", err))
		}
	}
	m.node.Crash(sim.Pick(x.d, sim.Kill, sim.Power))
}

func (x *mistakes) setIsolated(m *machine, isolated bool) {
	m.isolated = isolated
	for _, other := range x.where(func(o *machine) bool { return o != m }) {
		set := x.t.world.Heal
		if m.isolated || other.isolated {
			set = x.t.world.Cut
		}
		set(m.node, other.node)
		set(other.node, m.node)
	}
}

// bringBack reconnects a broker, and starts it with the disk that it has, even if that was declared lost.
func (x *mistakes) bringBack(m *machine) {
	if m.isolated || m.down() {
		x.log("brings a broker back", "broker", m.id)
		x.setIsolated(m, false)
		m.boot()
	}
}

func (x *mistakes) absent() []*machine {
	return x.where(func(m *machine) bool { return m.down() || m.isolated })
}

func (x *mistakes) stopBroker() {
	for _, m := range pickSome(x.d, x.where((*machine).up), 1) {
		x.halt(m)
	}
}

func (x *mistakes) isolateBroker() {
	m := sim.Pick(x.d, x.machines...)
	x.log("isolates a broker", "broker", m.id)
	x.setIsolated(m, true)
}

func (x *mistakes) returnBroker() {
	for _, m := range pickSome(x.d, x.absent(), 1) {
		x.bringBack(m)
	}
}

// idle lets time pass. While x.powerCuts last, a broker that begins to set a copy aside loses power at one of its next
// directory changes, and starts again.
func (x *mistakes) idle(d time.Duration) {
	end, seen := x.t.world.Now()+d, make([]int, len(x.machines))
	mayHaveOrphans := x.recovered != nil || x.lossy != nil
	for mayHaveOrphans && x.powerCuts > 0 && x.t.world.Now() < end {
		for i, m := range x.machines {
			seen[i] = len(m.node.Created())
		}
		x.t.host.Clock.Sleep(time.Millisecond)
		for i, m := range x.machines {
			if !m.down() && slices.ContainsFunc(m.node.Created()[seen[i]:], isSetAside) {
				x.interrupt(m)
				break
			}
		}
	}
	x.sleep(max(end-x.t.world.Now(), 0))
}

func isSetAside(path string) bool { return strings.Contains(path, aside.Prefix) }

func (x *mistakes) interrupt(m *machine) {
	x.log("cuts the power while a copy is set aside", "broker", m.id)
	x.powerCuts--
	m.node.Arm(sim.CrashPoint{Point: sim.PointName, Count: uint64(x.d.Skewed(1, 8)), How: sim.Power})
	x.sleep(100 * time.Millisecond)
	m.node.Crash(sim.Power)
	m.boot()
}

func (x *mistakes) restartBroker() {
	for _, m := range pickSome(x.d, x.where((*machine).up), 1) {
		x.halt(m)
		x.bringBack(m)
	}
}

// shiftOutage stops several brokers, and then brings back those that were absent, so that these may stay stale.
func (x *mistakes) shiftOutage() {
	stale := x.absent()
	majority := len(x.machines)/2 + 1
	count := sim.Pick(x.d, 2, majority, majority)
	if x.sparesQuorum {
		count = 2
	}
	for _, m := range pickSome(x.d, x.where((*machine).reachable), count) {
		x.halt(m)
	}
	for _, m := range stale {
		x.bringBack(m)
	}
}

func (x *mistakes) createTopic() {
	x.atController(func(_ *machine, c *client.Client) {
		topic := &operatedTopic{name: fmt.Sprint("operated", len(x.topics)), expiring: x.d.Chance(0.25)}
		x.topics = append(x.topics, topic)
		retention := "-1"
		if topic.expiring {
			retention = "1000"
		}
		replicas := sim.Pick[int16](x.d, 1, 2, 3, 3)
		c.SetReplicas(replicas)
		err := c.CreateTopic(topic.name, int32(x.d.Between(1, 3)), "retention.ms", retention)
		x.log("creates a topic", "topic", topic.name, "replicas", replicas, "retention", retention, "error", err)
	})
}

// listedTopics returns the topics that c's broker lists, other than those whose deletion was requested.
func (x *mistakes) listedTopics(c *client.Client) []*operatedTopic {
	var names []string
	for _, topic := range x.topics {
		names = append(names, topic.name)
	}
	_ = c.Refresh(names...) // it fails if any topic or leader is missing, but keeps the others
	return filter(x.topics, func(topic *operatedTopic) bool { return !topic.deleted && c.Topic(topic.name) != nil })
}

// listedPartitions returns the partitions of the listedTopics.
func (x *mistakes) listedPartitions(c *client.Client) (list []client.TopicPartition) {
	for _, topic := range x.listedTopics(c) {
		for i := range c.Topic(topic.name).Partitions {
			list = append(list, client.TopicPartition{Topic: topic.name, Partition: int32(i)})
		}
	}
	return list
}

func (x *mistakes) deleteTopic() {
	x.atController(func(_ *machine, c *client.Client) {
		for _, topic := range pickSome(x.d, x.listedTopics(c), 1) {
			topic.deleted = true
			x.forgetRecords(topic.name)
			x.log("deletes a topic", "topic", topic.name, "error", c.DeleteTopic(topic.name))
		}
	})
}

func (x *mistakes) addPartition() {
	x.atController(func(_ *machine, c *client.Client) {
		for _, topic := range pickSome(x.d, x.listedTopics(c), 1) {
			count := int32(len(c.Topic(topic.name).Partitions) + 1)
			err := c.CreatePartitions(topic.name, count)
			x.log("adds a partition", "topic", topic.name, "count", count, "error", err)
		}
	})
}

// reassign requests one to three replicas for some partitions, mostly on brokers that are reachable.
func (x *mistakes) reassign() {
	x.atController(func(m *machine, c *client.Client) {
		targets := x.where((*machine).reachable)
		if len(targets) == 0 || x.d.Chance(0.15) {
			targets = x.machines
		}
		for _, p := range pickSome(x.d, x.listedPartitions(c), int(x.d.Between(1, 5))) {
			replicas := machineIDs(pickSome(x.d, targets, sim.Pick(x.d, 1, 2, 3, 3)))
			err := client.Reassign(c, m.addr(), p.Topic, p.Partition, replicas)
			x.log("reassigns", "partition", p, "replicas", replicas, "error", err)
			if err != nil {
				return
			}
		}
		if x.d.Chance(0.6) {
			x.sleep(time.Second) // most reassignments finish in this time
		}
	})
}

func (x *mistakes) raiseRetention() {
	x.atController(func(_ *machine, c *client.Client) {
		for _, topic := range filter(x.listedTopics(c), func(topic *operatedTopic) bool { return topic.expiring }) {
			err := alterConfigs(c, catalog.ResourceTopic, topic.name, "retention.ms", "-1")
			x.log("raises the retention", "topic", topic.name, "error", err)
		}
	})
}
