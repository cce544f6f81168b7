package storetest

import (
	"errors"
	"flag"
	"fmt"
	"os"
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
	// Errs are the errors with which a start ended, by node.
	Errs []error
	// Driver is the host of the script that Drive runs.
	Driver host.Host
	// Options changes what a node is started with, which includes its entry of Hosts; it may be nil.
	Options func(node int, o *store.Options)
	// Sends counts the writes of all nodes to their connections.
	Sends int
}

var simLog = flag.Bool("sim.log", false, "write the logs of simulated brokers to standard error")

// Limit is the limit on the simulated time of a test.
const Limit = 10 * time.Minute

// NewCluster returns a cluster whose nodes are down.
func NewCluster(seed uint64, nodes int, limit time.Duration) *Cluster {
	c := &Cluster{}
	o := sim.Options{Limit: limit, Sends: func(*sim.Node, string, []host.Part) { c.Sends++ }}
	if *simLog {
		o.Log = os.Stderr
	}
	c.World = sim.New(seed, o)
	for i := range nodes {
		c.Nodes = append(c.Nodes, c.World.AddNode("n"+strconv.Itoa(i+1)))
	}
	c.Sets, c.Hosts, c.Errs = make([]*store.Set, nodes), make([]host.Host, nodes), make([]error, nodes)
	return c
}

// Peers are the addresses of all nodes.
func (c *Cluster) Peers() []peer.Address {
	var peers []peer.Address
	for i, n := range c.Nodes {
		peers = append(peers, peer.Address{Node: int32(i + 1), Addr: n.Name() + ":19100"})
	}
	return peers
}

// Boot starts node i. Once Open has succeeded, it calls then, if not nil, in a task of that node.
func (c *Cluster) Boot(i int, then func(h host.Host, s *store.Set)) {
	c.Sets[i], c.Errs[i] = nil, nil
	c.Nodes[i].Boot(func(h host.Host) {
		c.Hosts[i] = h
		o := SmallOptions()
		o.Node, o.Peers, o.Secret = int32(i+1), c.Peers(), []byte("secret")
		if c.Options != nil {
			c.Options(i, &o)
		}
		s, err := store.Open(c.Hosts[i], o)
		if err != nil {
			c.Errs[i] = err
			return
		}
		c.Sets[i] = s
		if then != nil {
			then(h, s)
		}
	})
}

// Crash ends a node's process.
func (c *Cluster) Crash(i int, how sim.End) {
	c.Sets[i] = nil
	c.Nodes[i].Crash(how)
}

// Register registers the node of a set.
func Register(h host.Host, s *store.Set) error {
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

// Until polls holds until it returns true. After limit it returns an error that names what was expected.
func Until(h host.Host, limit time.Duration, what string, holds func() bool) error {
	return PollUntil(h, 10*time.Millisecond, limit, what, holds)
}

// PollUntil is Until with a chosen interval.
func PollUntil(h host.Host, interval, limit time.Duration, what string, holds func() bool) error {
	end := h.Clock.Now().Add(limit)
	for !holds() {
		if h.Clock.Now() >= end {
			return errors.New("timed out, want: " + what)
		}
		h.Clock.Sleep(interval)
	}
	return nil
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

// Any returns the set of a running node, or nil if all are down.
func (c *Cluster) Any() *store.Set {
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
			s = c.Any()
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

// Up boots nodes and waits until they are registered.
func (c *Cluster) Up(h host.Host, nodes ...int) error {
	return c.UpWithin(h, time.Minute, nodes...)
}

// FollowLimit is how long a start may take in which a node follows a recovery, with ShortTimeouts.
const FollowLimit = 2 * time.Minute

// UpWithin is Up with a chosen limit.
func (c *Cluster) UpWithin(h host.Host, limit time.Duration, nodes ...int) error {
	done := 0
	var failed error
	for _, i := range nodes {
		c.Boot(i, func(h host.Host, s *store.Set) {
			if err := Register(h, s); err != nil {
				failed = err
			}
			done++
		})
	}
	err := Until(h, limit, "nodes are up", func() bool {
		for _, i := range nodes {
			if c.Errs[i] != nil {
				failed = c.Errs[i]
			}
		}
		return failed != nil || done == len(nodes)
	})
	return errors.Join(failed, err)
}
