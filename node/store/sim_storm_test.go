package store_test

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// storm is a cluster under random crashes, pauses and network partitions, with a record of what its clients observed.
type storm struct {
	*storetest.Cluster
	draws *sim.Draws
	// topics were created and are never deleted. acked are the acknowledged values, by topic and partition.
	topics []*catalog.Topic
	acked  map[string][]string
	// epochs is, for each node, the highest leader epoch that it has reported for each partition since its last start.
	epochs []map[string]int32
	// held is, for each node, the partitions that it has hosted since its last start; true for those that it has
	// dropped.
	held   []map[partition.ID]bool
	failed error
	calm   bool
}

const (
	stormLasts     = 15 * time.Second
	stormNodes     = 3
	stormPartition = 3
)

var (
	stormFirst = flag.Uint64("storm-first", 0, "the first seed of TestStorm")
	stormSeeds = flag.Uint64("storm-seeds", 12, "how many seeds TestStorm runs")
)

// TestStorm creates, deletes and writes to topics under random faults, and checks leader epochs and acknowledged
// values.
func TestStorm(t *testing.T) {
	first, seeds := *stormFirst, storetest.SeedCount(testing.Short(), *stormSeeds, 1)
	for seed := first; seed < first+seeds; seed++ {
		if err := runStorm(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runStorm(seed uint64) error {
	st := &storm{Cluster: storetest.NewCluster(seed, stormNodes, 10*time.Minute), acked: map[string][]string{}}
	st.draws = st.World.Draws("storm")
	st.epochs, st.held = make([]map[string]int32, stormNodes), make([]map[partition.ID]bool, stormNodes)
	st.Options = func(_ int, o *store.Options) { o.SessionTimeout, o.PreferredEvery = 2*time.Second, time.Second }
	return st.Drive(st.run)
}

func (st *storm) run(h host.Host) error {
	for i := range stormNodes {
		st.start(i)
	}
	if err := storetest.Until(h, 30*time.Second, "a cluster", func() bool {
		return holdsOnAll(st.Cluster, func(_ int, s *store.Set) bool {
			return s.Catalog().Brokers.Len() == stormNodes
		}) && st.running() == stormNodes
	}); err != nil {
		return err
	}
	for i := range stormNodes {
		st.client(i)
	}
	next := time.Duration(0)
	for end := h.Clock.Now().Add(stormLasts); h.Clock.Now() < end && st.failed == nil; h.Clock.Sleep(20 * time.Millisecond) {
		st.watch()
		if st.World.Now() >= next {
			next = st.World.Now() + time.Duration(st.draws.Between(100, 1500))*time.Millisecond
			st.injectFault()
		}
	}
	st.heal()
	err := storetest.Until(h, 60*time.Second, "a cluster that is whole", func() bool {
		st.watch()
		return st.failed != nil || st.recovered()
	})
	st.calm = true
	h.Clock.Sleep(2 * time.Second)
	return errors.Join(st.failed, err, st.check())
}

// start boots a node, which registers.
func (st *storm) start(i int) {
	st.epochs[i], st.held[i] = map[string]int32{}, map[partition.ID]bool{}
	st.Boot(i, func(h host.Host, s *store.Set) {
		if err := storetest.Register(h, s); err != nil && st.failed == nil {
			st.failed = err
		}
	})
}

func (st *storm) running() int {
	n := 0
	for _, s := range st.Sets {
		if s != nil {
			n++
		}
	}
	return n
}

// injectFault crashes or pauses a random node, cuts a link, or heals the network.
func (st *storm) injectFault() {
	i := int(st.draws.Below(stormNodes))
	other := (i + 1 + int(st.draws.Below(stormNodes-1))) % stormNodes
	node := st.Nodes[i]
	switch st.draws.Below(6) {
	case 0:
		if node.Running() {
			st.Crash(i, sim.Pick(st.draws, sim.Kill, sim.Power))
		}
		st.World.After(time.Duration(st.draws.Between(50, 3000))*time.Millisecond, func() {
			if !node.Running() {
				st.start(i)
			}
		})
	case 1:
		if node.Running() {
			node.Pause(time.Duration(st.draws.Between(200, 2500)) * time.Millisecond)
		}
	case 2:
		st.World.Cut(node, st.Nodes[other])
	case 3:
		st.World.Cut(node, st.Nodes[other])
		st.World.Cut(st.Nodes[other], node)
	default:
		st.healNetwork()
	}
}

func (st *storm) healNetwork() {
	for _, a := range st.Nodes {
		for _, b := range st.Nodes {
			if a != b && st.World.Cuts(a, b) {
				st.World.Heal(a, b)
			}
		}
	}
}

// heal restores the network and starts all stopped nodes.
func (st *storm) heal() {
	st.healNetwork()
	for i, n := range st.Nodes {
		if !n.Running() {
			st.start(i)
		}
	}
}

// watch checks on every node that leader epochs never decrease, and that a dropped partition never reappears.
func (st *storm) watch() {
	for i, s := range st.Sets {
		if s == nil || st.Nodes[i].Paused() {
			continue
		}
		for _, t := range st.topics {
			for p := range t.Partitions {
				_, epoch, _, ok := s.PartitionLeader(storetest.Newest(s, t), p)
				at := fmt.Sprint(t.Name, "-", p)
				if ok && epoch < st.epochs[i][at] && st.failed == nil {
					st.failed = fmt.Errorf("node %d: got epoch %d for %s, want at least %d", i+1, epoch, at, st.epochs[i][at])
				}
				if ok {
					st.epochs[i][at] = epoch
				}
			}
		}
		if err := st.Errs[i]; err != nil && st.failed == nil {
			st.failed = fmt.Errorf("node %d does not start: %w", i+1, err)
		}
		st.watchDrops(i, s)
	}
}

func (st *storm) watchDrops(i int, s *store.Set) {
	has := map[partition.ID]bool{}
	for _, shard := range s.Moves.Shards.Load().All {
		for id := range shard.Places() {
			has[id] = true
			if st.held[i][id] && st.failed == nil {
				st.failed = fmt.Errorf("node %d has adopted %v again, which it had dropped", i+1, id)
			}
			st.held[i][id] = false
		}
	}
	for id := range st.held[i] {
		st.held[i][id] = !has[id]
	}
}

// recovered reports whether all nodes are running and unfenced, and all preferred leaders lead.
func (st *storm) recovered() bool {
	if st.running() < stormNodes {
		return false
	}
	for _, t := range st.topics {
		if !settledAt(st.Cluster, t, true) {
			return false
		}
	}
	for n := range int32(stormNodes) {
		if !isFenced(st.Cluster, n+1, false) {
			return false
		}
	}
	return true
}

// client starts a client that creates and deletes topics through node i and writes to the partitions that it leads,
// across restarts.
func (st *storm) client(i int) {
	name := "client-" + strconv.Itoa(i+1)
	st.World.AddNode(name).Boot(func(h host.Host) {
		for n := 0; !st.calm; n++ {
			h.Clock.Sleep(time.Duration(20+h.Random.Uint64("pause")%100) * time.Millisecond)
			if s := st.Sets[i]; s != nil && !st.Nodes[i].Paused() {
				switch {
				case n%20 == 0:
					st.create(h, i, fmt.Sprint(name, "-", n))
				case n%5 == 0:
					st.change(h, i, createOf(fmt.Sprint(name, "-", n)))
					st.change(h, i, catalog.DeleteTopic{Name: fmt.Sprint(name, "-", n)})
				default:
					st.write(h, i, s, n)
				}
			}
		}
	})
}

func createOf(name string) catalog.CreateTopic {
	c := catalog.CreateTopic{Name: name, Partitions: stormPartition, Replication: stormNodes}
	copy(c.ID[:], name)
	return c
}

// change proposes a catalog command through node i. done is false if the node crashed or did not respond in time.
func (st *storm) change(h host.Host, i int, c catalog.Command) (result catalog.Result, done bool) {
	s, nh := st.Sets[i], st.Hosts[i]
	if s == nil {
		return result, false
	}
	st.Nodes[i].Go("change", func() {
		result = s.Change(c, nh.Clock.Now().Add(10*time.Second))
		done = true
	})
	_ = storetest.Until(h, 10*time.Second, "", func() bool { return done || st.Sets[i] != s })
	return result, done
}

// create creates a topic that is never deleted, and adds it to those that are checked.
func (st *storm) create(h host.Host, i int, name string) {
	s := st.Sets[i]
	result, done := st.change(h, i, createOf(name))
	switch {
	case !done:
	case result.Error == wire.ErrNone:
		st.topics = append(st.topics, result.Topic)
		if _, ok := s.Catalog().TopicByID(result.Topic.ID); !ok {
			st.failed = fmt.Errorf("node %d does not see the topic that it has made", i+1)
		}
	case result.Error != wire.ErrRequestTimedOut:
		st.failed = fmt.Errorf("create %s: %d %s", name, result.Error, result.Message)
	}
}

// write appends a value to a random partition, if node i leads it.
func (st *storm) write(h host.Host, i int, s *store.Set, n int) {
	if len(st.topics) == 0 {
		return
	}
	t := st.topics[h.Random.Uint64("topic")%uint64(len(st.topics))]
	p := int(h.Random.Uint64("partition") % stormPartition)
	value := fmt.Sprint(i, ".", n)
	pending, err := storetest.Send(s, t, int32(p), -1, partitiontest.Producer{}, value)
	if err != nil {
		return
	}
	var r shard.Result
	_ = storetest.Until(h, 5*time.Second, "", func() (done bool) {
		r, done = pending.Try()
		return done || st.Sets[i] != s
	})
	if _, done := pending.Try(); done && r.Error == wire.ErrNone {
		at := fmt.Sprint(t.Name, "-", p)
		st.acked[at] = append(st.acked[at], value)
	}
}

// check verifies that the leaders have every acknowledged value exactly once.
func (st *storm) check() error {
	total := 0
	for _, t := range st.topics {
		for p := range t.Partitions {
			node, _, _, ok := st.Sets[0].PartitionLeader(storetest.Newest(st.Sets[0], t), p)
			if !ok {
				return fmt.Errorf("%s-%d has no leader", t.Name, p)
			}
			got, err := storetest.Values(st.Sets[node-1], t, int32(p))
			if err != nil {
				return err
			}
			for _, v := range st.acked[fmt.Sprint(t.Name, "-", p)] {
				at := slices.Index(got, v)
				if at < 0 || slices.Contains(got[at+1:], v) {
					return fmt.Errorf("%s-%d must have the acknowledged value %s exactly once, got %v", t.Name, p, v, got)
				}
				total++
			}
		}
	}
	if total < 10 {
		return fmt.Errorf("got %d acknowledged values, want at least 10", total)
	}
	return nil
}
