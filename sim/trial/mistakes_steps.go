package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/partition"
	"millrace/sim"
	"millrace/sim/client"
)

// drawStep returns the operator's next step. Any step can follow any other, but those that need a controller are rare
// without one. A request may fail, or have an unknown outcome.
func (x *mistakes) drawStep() func() {
	steps := []struct {
		run func()
		// The weights apply with a controller and all brokers, with a controller and an outage, and without a controller.
		weights [3]int
	}{
		{x.stopBroker, [3]int{16, 3, 2}},
		{x.isolateBroker, [3]int{3, 1, 1}},
		{x.returnBroker, [3]int{0, 3, 3}},
		{x.restartBroker, [3]int{2, 2, 1}},
		{x.shiftOutage, [3]int{1, 5, 1}},
		{x.createTopic, [3]int{2, 2, 0}},
		{x.deleteTopic, [3]int{1, 1, 0}},
		{x.addPartition, [3]int{1, 1, 0}},
		{x.reassign, [3]int{3, 9, 0}},
		{x.raiseRetention, [3]int{1, 2, 0}},
		{x.recoverAnyController, [3]int{1, 1, 16}},
		{x.recoverSomePartitions, [3]int{0, 4, 1}},
		{x.electUnclean, [3]int{0, 3, 0}},
	}
	state := 0
	if len(x.controllers()) == 0 {
		state = 2
	} else if !all(x.where((*machine).trusted), (*machine).reachable) {
		state = 1
	}
	var weighted []func()
	for _, s := range steps {
		weighted = append(weighted, slices.Repeat([]func(){s.run}, s.weights[state])...)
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

// returnBroker brings a broker back. A power failure may interrupt it while it changes its directories.
func (x *mistakes) returnBroker() {
	for _, m := range pickSome(x.d, x.absent(), 1) {
		x.bringBack(m)
		x.mayInterrupt(m)
	}
}

// mayInterrupt sometimes cuts a broker's power at one of its next directory changes, and starts it again. It waits for
// long enough that the broker drops the replicas that the metadata does not list.
func (x *mistakes) mayInterrupt(m *machine) {
	if m.down() || !x.d.Chance(0.2) {
		return
	}
	m.node.Arm(sim.CrashPoint{Point: sim.PointName, Count: uint64(x.d.Between(1, 40)), How: sim.Power})
	for end := x.t.world.Now() + 13*time.Second; !m.down() && x.t.world.Now() < end; {
		x.sleep(100 * time.Millisecond)
	}
	m.node.Disarm()
	x.bringBack(m)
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
	for _, m := range pickSome(x.d, x.where((*machine).reachable), sim.Pick(x.d, 2, majority, majority)) {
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
			x.records = filter(x.records, func(r *ackedRecord) bool { return r.name.Topic != topic.name })
			x.log("deletes a topic", "topic", topic.name, "error", c.DeleteTopic(topic.name))
		}
	})
}

func (x *mistakes) addPartition() {
	x.atController(func(_ *machine, c *client.Client) {
		for _, topic := range pickSome(x.d, x.listedTopics(c), 1) {
			count := int32(len(c.Topic(topic.name).Partitions) + 1)
			x.log("adds a partition", "topic", topic.name, "count", count, "error", c.CreatePartitions(topic.name, count))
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
