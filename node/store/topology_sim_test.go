package store_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/node/store/internal/peercall"
	"millrace/sim"
)

// largeCluster has ten brokers. Three that do not vote hold a topic, and a fourth, the observer, shares no shard with them.
// Brokers are named by their index, which is their id minus 1.
type largeCluster struct {
	*growingCluster
	topic            *catalog.Topic
	quorum, replicas []int
	observer         int
}

// onLargeCluster returns a run that grows the cluster, waits until its links have settled, and runs the steps.
func onLargeCluster(steps ...func(*largeCluster, host.Host) error) func(seed uint64) error {
	return func(seed uint64) error {
		c := &largeCluster{growingCluster: newGrowing(seed, 10)}
		return c.Drive(func(h host.Host) error {
			if err := c.grow(h); err != nil {
				return err
			}
			for i, step := range steps {
				if err := c.awaitPartialMesh(h); err != nil {
					return fmt.Errorf("before step %d: %w", i, err)
				}
				if err := step(c, h); err != nil {
					return fmt.Errorf("step %d: %w", i, err)
				}
			}
			return nil
		})
	}
}

func (c *largeCluster) grow(h host.Host) error {
	for i := range c.Nodes {
		c.start(i, nil)
		if err := c.started(h, i); err != nil {
			return err
		}
	}
	if err := c.voters(h, 5, 5); err != nil {
		return err
	}
	var learners []int
	for i, id := range c.ids {
		if slices.Contains(c.Sets[0].VotingNodes(), id) {
			c.quorum = append(c.quorum, i)
		} else {
			learners = append(learners, i)
		}
	}
	c.replicas, c.observer = learners[:3], learners[3]
	create := catalog.CreateTopic{Name: "events", ID: catalog.ID{1}, Assignments: [][]int32{
		{c.ids[learners[0]], c.ids[learners[1]], c.ids[learners[2]]},
	}}
	return c.On(h, c.observer, func(h host.Host, s *store.Set) error {
		r := s.Change(create, storetest.Deadline(h))
		c.topic = r.Topic
		if r.Error != wire.ErrNone || !s.AwaitTopic(r.Topic, storetest.Deadline(h)) {
			return fmt.Errorf("create a topic: got %v %q, want one with a leader", r.Error, r.Message)
		}
		return nil
	})
}

// link returns the metrics of a broker's link with another.
func (c *largeCluster) link(from, to int) peer.Numbers {
	for _, n := range c.Sets[from].Links().Numbers() {
		if n.Node == c.ids[to] {
			return n
		}
	}
	return peer.Numbers{}
}

// checkLinks verifies that all brokers see each other, and have exactly the links that they need.
func (c *largeCluster) checkLinks() error {
	for a, s := range c.Sets {
		for b := range c.Sets {
			votesA, votesB := slices.Contains(c.quorum, a), slices.Contains(c.quorum, b)
			neighbours := slices.Contains(c.replicas, a) && slices.Contains(c.replicas, b)
			fast := neighbours || (votesA && votesB) || s.Controller() == c.ids[a] || s.Controller() == c.ids[b]
			up := neighbours || votesA || votesB
			if got := c.link(a, b); a != b && (got.Up != up || got.Fast != fast || got.Relayed || !s.Alive(c.ids[b])) {
				return fmt.Errorf("broker %d to %d: got alive %t, %+v; want alive, not relayed, up %t, fast %t",
					a+1, b+1, s.Alive(c.ids[b]), got, up, fast)
			}
		}
	}
	return nil
}

func (c *largeCluster) awaitPartialMesh(h host.Host) error {
	for end := h.Clock.Now().Add(40 * time.Second); ; h.Clock.Sleep(time.Second) {
		if err := c.checkLinks(); err == nil || h.Clock.Now() >= end {
			return err
		}
	}
}

// leader returns the index of the topic's leader according to the observer; it is negative without one.
func (c *largeCluster) leader() int {
	s := c.Sets[c.observer]
	node, _, _, _ := s.PartitionLeader(storetest.Newest(s, c.topic), 0)
	return int(node) - 1
}

// call makes one call from the observer to a broker, without a retry.
func (c *largeCluster) call(h host.Host, to int) error {
	return c.On(h, c.observer, func(h host.Host, s *store.Set) error {
		response, err := s.Links().Call(c.ids[to], peercall.Level, nil, h.Clock.Now().Add(time.Minute))
		if err == nil {
			response.Release()
		}
		return err
	})
}

func (c *largeCluster) restart(h host.Host, nodes ...int) error {
	for _, i := range nodes {
		c.start(i, nil)
	}
	return c.started(h, nodes...)
}

// rests checks that a call opens one connection and no link, that it closes when idle, and that the leader stays known.
func (c *largeCluster) rests(h host.Host) error {
	to := c.replicas[1]
	if err := c.call(h, to); err != nil {
		return err
	}
	for second := range 63 {
		got := c.link(c.observer, to)
		if got.Up || (second < 55 && got.OnDemand != 1) || (second == 62 && got.OnDemand != 0) {
			return fmt.Errorf("%d s after a call: got %+v, want no link, and one connection for a minute", second, got)
		}
		if c.leader() < 0 {
			return fmt.Errorf("after %d s at rest: got no leader, want one", second)
		}
		h.Clock.Sleep(time.Second)
	}
	return c.checkNoWarnings()
}

func (c *largeCluster) checkNoWarnings() error {
	for _, n := range c.Nodes {
		for _, warning := range []string{
			"peer is unreachable", "peer connection failed", "peer heartbeat timed out", store.OneWayWarning,
			"direct link to peer failed; relaying through another node",
		} {
			if got := n.Said(warning); got > 0 {
				return fmt.Errorf("%s logged %q %d times, want no warning in a healthy cluster", n.Name(), warning, got)
			}
		}
	}
	return nil
}

// losePower crashes brokers and the topic's leader. All others must learn that, and the new leader, within a limit.
func (c *largeCluster) losePower(h host.Host, limit time.Duration, nodes ...int) error {
	nodes = append(slices.Clone(nodes), c.leader())
	for _, i := range nodes {
		c.Crash(i, sim.Power)
	}
	err := storetest.Until(h, limit, "every broker knows the new leader, and which brokers are down", func() bool {
		return settledAt(c.Cluster, c.topic, false) && holdsOnAll(c.Cluster, func(_ int, s *store.Set) bool {
			return !slices.ContainsFunc(c.ids, func(id int32) bool { return s.Alive(id) != (c.Sets[id-1] != nil) })
		})
	})
	if err != nil {
		return err
	}
	return c.restart(h, nodes...)
}

func (c *largeCluster) losesLeader(h host.Host) error { return c.losePower(h, 1500*time.Millisecond) }

func (c *largeCluster) losesController(h host.Host) error {
	return c.losePower(h, 2*time.Second, int(c.Sets[0].Controller())-1)
}

func (c *largeCluster) losesAllVoters(h host.Host) error {
	return c.losePower(h, 8*time.Second, c.quorum...)
}

// relaysCall cuts the observer from a broker. A call on the old connection must end soon, and the next must succeed. So
// must the first call to a broker that it has no connection with.
func (c *largeCluster) relaysCall(h host.Host) error {
	connected, unconnected := c.replicas[1], c.replicas[2]
	if err := c.call(h, connected); err != nil {
		return err
	}
	for _, i := range []int{connected, unconnected} {
		c.World.Cut(c.Nodes[c.observer], c.Nodes[i])
		c.World.Cut(c.Nodes[i], c.Nodes[c.observer])
		defer c.World.Heal(c.Nodes[c.observer], c.Nodes[i])
		defer c.World.Heal(c.Nodes[i], c.Nodes[c.observer])
	}
	began := h.Clock.Now()
	err := c.call(h, connected)
	if h.Clock.Now().Sub(began) > 4*time.Second {
		return fmt.Errorf("a call on a cut connection: got %v after %v, want it to end within 4 s", err, h.Clock.Now().Sub(began))
	}
	for _, i := range []int{connected, unconnected} {
		if err := c.call(h, i); err != nil {
			return fmt.Errorf("got %w, want a relayed call", err)
		}
	}
	return nil
}

// missesUpdate gives the observer a false update, so that its copy differs from the voter's as after a lost one.
func (c *largeCluster) missesUpdate(h host.Host) error {
	s, victim := c.Sets[c.observer], c.ids[c.replicas[0]]
	seenDown := c.Nodes[c.observer].Said("peer is unreachable according to the controller quorum")
	if err := c.On(h, c.observer, func(_ host.Host, s *store.Set) error {
		s.DivergeView(victim)
		return nil
	}); err != nil {
		return err
	}
	return storetest.Until(h, 2*time.Second, "the observer takes a broker for down, and then gets a full view",
		func() bool {
			return c.Nodes[c.observer].Said("peer is unreachable according to the controller quorum") > seenDown &&
				s.Alive(victim)
		})
}

// movesAddress restarts the observer at another peer address, which it must stop announcing.
func (c *largeCluster) movesAddress(h host.Host) error {
	c.Crash(c.observer, sim.Kill)
	c.start(c.observer, func(o *store.Options) { o.PeerListen = "0.0.0.0:19777" })
	if err := c.started(h, c.observer); err != nil {
		return err
	}
	h.Clock.Sleep(8 * time.Second)
	if got := c.Sets[c.observer].AddressRepeats(c.ids[c.quorum[0]]); got > store.RepeatAddress {
		return fmt.Errorf("got %d announcements of a changed address on a working link, want at most %d", got,
			store.RepeatAddress)
	}
	return c.call(h, c.replicas[0])
}

func TestPartialMesh(t *testing.T) {
	run := onLargeCluster((*largeCluster).rests, (*largeCluster).relaysCall, (*largeCluster).missesUpdate,
		(*largeCluster).losesLeader, (*largeCluster).losesController, (*largeCluster).losesAllVoters, (*largeCluster).movesAddress)
	for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
		if err := run(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestConcurrentJoinsLogNoWarning(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
		c := &largeCluster{growingCluster: newGrowing(seed, 16)}
		if err := c.Drive(c.joinAtOnce); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (c *largeCluster) joinAtOnce(h host.Host) error {
	if err := c.restart(h, 0); err != nil {
		return err
	}
	var others []int
	for i := 1; i < len(c.Nodes); i++ {
		others = append(others, i)
	}
	if err := c.restart(h, others...); err != nil {
		return err
	}
	h.Clock.Sleep(10 * time.Second)
	return c.checkNoWarnings()
}
