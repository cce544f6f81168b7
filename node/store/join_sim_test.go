package store_test

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// growingCluster is a cluster that begins with one broker.
type growingCluster struct {
	*storetest.Cluster
	// ids are the node ids; -1 until the cluster has assigned one.
	ids []int32
}

func newGrowing(seed uint64, nodes int) *growingCluster {
	g := &growingCluster{Cluster: storetest.NewCluster(seed, nodes, storetest.Limit), ids: make([]int32, nodes)}
	for i := range g.ids {
		g.ids[i] = -1
	}
	g.ids[0] = 1
	return g
}

// start starts a node without a peer list, as the CLI does: the first creates the cluster, and the others join it.
func (g *growingCluster) start(i int, how func(*store.Options)) {
	g.Sets[i], g.Errs[i] = nil, nil
	g.Nodes[i].Boot(func(h host.Host) {
		g.Hosts[i] = h
		o := storetest.SmallOptions()
		o.Node, o.Secret, o.PeerListen = g.ids[i], []byte("secret"), "0.0.0.0:0"
		o.PeerHost = g.Nodes[i].Name()
		if how != nil {
			how(&o)
		}
		if i > 0 {
			join := store.JoinOptions{Node: o.Node, ClusterID: o.ClusterID, Through: func() ([]peer.Address, error) {
				return g.through(), nil
			}, Listen: o.PeerListen, Host: o.PeerHost, Secret: o.Secret, Knows: cmp.Or(o.Knows, level.Newest)}
			if o.Node, g.Errs[i] = store.Join(h, join); g.Errs[i] != nil {
				return
			}
		}
		s, err := store.Open(h, o)
		if err == nil {
			g.ids[i] = o.Node
			err = storetest.Register(h, s)
		}
		if err != nil {
			g.Errs[i] = err
			return
		}
		g.Sets[i] = s
	})
}

// through returns the peer addresses of all running nodes.
func (g *growingCluster) through() []peer.Address {
	var list []peer.Address
	for i, s := range g.Sets {
		if s != nil {
			list = append(list, peer.Address{Node: g.ids[i], Addr: s.PeerAddress()})
		}
	}
	return list
}

// started waits until nodes run.
func (g *growingCluster) started(h host.Host, nodes ...int) error {
	for _, i := range nodes {
		if err := storetest.Until(h, time.Minute, fmt.Sprintf("node %d runs", i+1), func() bool {
			return g.Sets[i] != nil || g.Errs[i] != nil
		}); err != nil {
			return err
		}
		if g.Errs[i] != nil {
			return fmt.Errorf("node %d: %w", i+1, g.Errs[i])
		}
	}
	return nil
}

// voters waits until every running node sees the given numbers of voters and learners.
func (g *growingCluster) voters(h host.Host, voters, learners int) error {
	return storetest.Until(h, time.Minute, fmt.Sprintf("%d voters and %d learners", voters, learners), func() bool {
		for _, s := range g.Sets {
			if s == nil {
				continue
			}
			votes, learns := 0, 0
			for _, m := range s.CatalogShard().Members() {
				if m.Learner {
					learns++
				} else {
					votes++
				}
			}
			if votes != voters || learns != learners {
				return false
			}
		}
		return true
	})
}

// topic creates a topic through the given node, and waits for its leaders.
func (g *growingCluster) topic(h host.Host, s *store.Set, name string, replicas int16) (*catalog.Topic, error) {
	create := catalog.CreateTopic{Name: name, Partitions: 3, Replication: replicas}
	copy(create.ID[:], name)
	result := wire.ErrorCode(-1)
	var created *catalog.Topic
	g.Nodes[g.indexOf(s)].Go("create", func() {
		r := s.Change(create, s.Moves.Host.Clock.Now().Add(20*time.Second))
		if r.Error == wire.ErrNone && !s.AwaitTopic(r.Topic, s.Moves.Host.Clock.Now().Add(20*time.Second)) {
			r.Error = wire.ErrRequestTimedOut
		}
		created, result = r.Topic, r.Error
	})
	if err := storetest.Until(h, time.Minute, "topic "+name, func() bool { return result >= 0 }); err != nil {
		return nil, err
	}
	if result != wire.ErrNone {
		return nil, fmt.Errorf("create %s: %v", name, result)
	}
	return created, nil
}

func (g *growingCluster) indexOf(s *store.Set) int {
	for i, current := range g.Sets {
		if current == s {
			return i
		}
	}
	return -1
}

// fill appends values to all partitions of a topic, through the nodes that lead them.
func (g *growingCluster) fill(h host.Host, s *store.Set, t *catalog.Topic, values int) error {
	for p := range t.Partitions {
		for n := range values {
			if err := g.append(h, s, t, p, strconv.Itoa(n)); err != nil {
				return err
			}
		}
	}
	return nil
}

// append is storetest.Cluster.produce for nodes whose ids the cluster assigned.
func (g *growingCluster) append(h host.Host, s *store.Set, t *catalog.Topic, p int, value string) error {
	leads := func() *store.Set {
		node, _, _, ok := s.PartitionLeader(storetest.Newest(s, t), p)
		for i, id := range g.ids {
			if ok && id == node {
				return g.Sets[i]
			}
		}
		return nil
	}
	return storetest.Until(h, time.Minute, fmt.Sprintf("a value for partition %d of %s", p, t.Name), func() bool {
		to := leads()
		if to == nil {
			return false
		}
		pending, err := storetest.Send(to, t, int32(p), -1, partitiontest.Producer{}, value)
		if err != nil {
			return false
		}
		// Poll, because a task cannot wait on a future of another simulated node.
		var r shard.Result
		done := storetest.Until(h, 5*time.Second, "", func() (done bool) {
			r, done = pending.Try()
			return done
		}) == nil
		return done && r.Error == wire.ErrNone
	})
}

// TestOneBecomesThree grows a single broker to three by joins, and then crashes the first.
func TestOneBecomesThree(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 20, 2) {
		g := newGrowing(seed, 3)
		if err := g.Drive(g.oneToThree); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func (g *growingCluster) oneToThree(h host.Host) error {
	g.start(0, nil)
	if err := g.started(h, 0); err != nil {
		return err
	}
	old, err := g.topic(h, g.Sets[0], "old", 1)
	if err != nil {
		return err
	}
	if err := g.fill(h, g.Sets[0], old, 3); err != nil {
		return err
	}
	d := g.World.Draws("join")
	g.start(1, nil)
	if d.Chance(0.5) {
		if err := g.started(h, 1); err != nil {
			return err
		}
	}
	g.start(2, nil)
	if d.Chance(0.5) { // an interrupted join must resume
		h.Clock.Sleep(time.Duration(d.Below(int64(300 * time.Millisecond))))
		g.Crash(2, sim.Power)
		g.start(2, nil)
	}
	if err := errors.Join(g.started(h, 1, 2), g.voters(h, 3, 0)); err != nil {
		return err
	}
	if g.ids[1]+g.ids[2] != 5 {
		return fmt.Errorf("got node ids %v, want 1, 2 and 3", g.ids)
	}
	fresh, err := g.topic(h, g.Sets[1], "new", 3)
	if err != nil {
		return err
	}
	if err := errors.Join(g.fill(h, g.Sets[2], fresh, 2), g.fill(h, g.Sets[1], old, 2)); err != nil {
		return err
	}
	g.Crash(0, sim.Power)
	if err := g.fill(h, g.Sets[1], fresh, 2); err != nil {
		return fmt.Errorf("without the first: %w", err)
	}
	if _, err := g.topic(h, g.Sets[2], "newer", 3); err != nil {
		return fmt.Errorf("without the first: %w", err)
	}
	g.start(0, nil)
	if err := g.started(h, 0); err != nil {
		return err
	}
	// After a restart, the nodes must find their peers from their data directories alone.
	g.Crash(1, sim.Kill)
	g.Crash(2, sim.Kill)
	g.start(1, nil)
	g.start(2, nil)
	if err := errors.Join(g.started(h, 1, 2), g.fill(h, g.Sets[1], old, 1),
		g.fill(h, g.Sets[0], fresh, 1)); err != nil {
		return err
	}
	return nil
}

// TestJoinRefused checks that a join fails with a node id that is taken.
func TestJoinRefused(t *testing.T) {
	g := newGrowing(1, 3)
	if err := g.Drive(func(h host.Host) error {
		g.start(0, nil)
		if err := g.started(h, 0); err != nil {
			return err
		}
		refused := func(i int, sentence string, how func(*store.Options)) error {
			g.start(i, how)
			err := storetest.Until(h, time.Minute, "a refusal", func() bool {
				return g.Errs[i] != nil || g.Sets[i] != nil
			})
			if err == nil && (g.Errs[i] == nil || !strings.Contains(g.Errs[i].Error(), sentence)) {
				err = fmt.Errorf("want %q, got %v", sentence, g.Errs[i])
			}
			g.Crash(i, sim.Kill)
			return err
		}
		g.ids[1], g.ids[2] = -1, -1
		g.start(1, nil)
		if err := g.started(h, 1); err != nil {
			return err
		}
		g.ids[2] = 2
		if err := refused(2, "millrace broker replace 2", nil); err != nil {
			return err
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}
