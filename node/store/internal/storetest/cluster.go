// Package storetest runs whole brokers in the simulator, for the tests of the parts of package store. Those tests are
// in external test packages, because package store imports the parts.
package storetest

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

// Cluster is a simulated cluster whose nodes a test starts and crashes. Its fields survive the crashes.
type Cluster struct {
	World *sim.World
	Nodes []*sim.Node
	// Sets are the sets of the running nodes, by node id - 1; nil while one starts or is down.
	Sets  []*store.Set
	Hosts []host.Host
	// Driver is the host of the script that Drive runs.
	Driver host.Host
	// Options changes what a node is started with, which includes its entry of Hosts; it may be nil.
	Options func(node int, o *store.Options)
	// failed has the errors with which starts have ended.
	failed error
}

// Limit is the usual limit on the simulated time of a test.
const Limit = 10 * time.Minute

// NewCluster returns a cluster whose nodes are down.
func NewCluster(seed uint64, nodes int, limit time.Duration) *Cluster {
	c := &Cluster{World: sim.New(seed, sim.Options{Limit: limit})}
	for i := range nodes {
		c.Nodes = append(c.Nodes, c.World.AddNode("n"+strconv.Itoa(i+1)))
	}
	c.Sets, c.Hosts = make([]*store.Set, nodes), make([]host.Host, nodes)
	return c
}

// Boot starts node i. Once Open has succeeded, it calls then, if not nil, in a task of that node.
func (c *Cluster) Boot(i int, then func(h host.Host, s *store.Set)) {
	c.Sets[i] = nil
	c.Nodes[i].Boot(func(h host.Host) {
		c.Hosts[i] = h
		o := SmallOptions()
		o.Node, o.Secret = int32(i+1), []byte("secret")
		for j, n := range c.Nodes {
			o.Peers = append(o.Peers, peer.Address{Node: int32(j + 1), Addr: n.Name() + ":19100"})
		}
		if c.Options != nil {
			c.Options(i, &o)
		}
		s, err := store.Open(c.Hosts[i], o)
		if err != nil {
			c.failed = errors.Join(c.failed, err)
			return
		}
		c.Sets[i] = s
		if then != nil {
			then(h, s)
		}
	})
}

// Up boots nodes and waits until they are registered.
func (c *Cluster) Up(h host.Host, nodes ...int) error {
	done := 0
	for _, i := range nodes {
		c.Boot(i, func(h host.Host, s *store.Set) {
			err := register(h, s)
			c.failed = errors.Join(c.failed, err)
			done++
		})
	}
	err := Until(h, time.Minute, "nodes are up", func() bool { return c.failed != nil || done == len(nodes) })
	return errors.Join(c.failed, err)
}

// Change has node i propose a command.
func (c *Cluster) Change(h host.Host, i int, command catalog.Command) (r catalog.Result, err error) {
	err = c.On(h, i, func(h host.Host, s *store.Set) error {
		r = s.Change(command, Deadline(h))
		return nil
	})
	return r, err
}

// register registers the node of a set.
func register(h host.Host, s *store.Set) error {
	id := s.Identity()
	r := s.Change(catalog.RegisterBroker{
		Node: id.Node, Directory: id.Directory, Incarnation: id.Incarnation, Boots: id.Boots, Lanes: 2,
		Rack: "r" + strconv.Itoa(int(id.Node)),
	}, Deadline(h))
	if r.Error != wire.ErrNone {
		return fmt.Errorf("register node %d: %d %s", id.Node, r.Error, r.Message)
	}
	return nil
}

// Crash ends a node's process.
func (c *Cluster) Crash(i int, how sim.End) {
	c.Sets[i] = nil
	c.Nodes[i].Crash(how)
}

// On runs a function in a task of node i, and waits until it returns or the node crashes.
func (c *Cluster) On(h host.Host, i int, what func(h host.Host, s *store.Set) error) error {
	done, failed := false, error(nil)
	s := c.Sets[i]
	if s == nil {
		return errors.New("the node is down")
	}
	c.Nodes[i].Go("test", func() {
		failed = what(c.Hosts[i], s)
		done = true
	})
	err := Until(h, 2*time.Minute, "a task ends", func() bool { return done || c.Sets[i] != s })
	return errors.Join(failed, err)
}

// any returns the set of a running node, or nil if all are down.
func (c *Cluster) any() *store.Set {
	for _, s := range c.Sets {
		if s != nil {
			return s
		}
	}
	return nil
}

// Produce appends a value on the partition's current leader, with retries.
func (c *Cluster) Produce(h host.Host, s *store.Set, topic *catalog.Topic, p int, value string) error {
	end := Deadline(h)
	var last any = "no leader"
	for h.Clock.Now() < end {
		if !slices.Contains(c.Sets, s) {
			s = c.any()
		}
		if s == nil {
			h.Clock.Sleep(20 * time.Millisecond)
			continue
		}
		node, _, _, ok := s.PartitionLeader(Newest(s, topic), p)
		if !ok || c.Sets[node-1] == nil {
			h.Clock.Sleep(20 * time.Millisecond)
			continue
		}
		pending, err := Send(c.Sets[node-1], topic, int32(p), -1, partitiontest.Producer{}, value)
		if err == nil {
			// Poll, because a task cannot wait on a future of another simulated node.
			var r shard.Result
			ok := Until(h, 5*time.Second, "", func() (done bool) {
				r, done = pending.Try()
				return done
			}) == nil
			if ok && r.Error == wire.ErrNone {
				return nil
			}
			last = r
		} else {
			last = err
		}
		h.Clock.Sleep(20 * time.Millisecond)
	}
	return fmt.Errorf("partition %d of %s accepted no write; last result: %v", p, topic.Name, last)
}

// Drive runs the simulation until script returns. The script runs on an extra node, so that it can start and crash the
// others.
func (c *Cluster) Drive(script func(h host.Host) error) error {
	c.World.AddNode("driver").Boot(func(h host.Host) {
		c.Driver = h
		if err := script(h); err != nil {
			c.World.Fail(err)
		}
		c.World.Stop()
	})
	err := c.World.Run()
	c.World.Close()
	return err
}
