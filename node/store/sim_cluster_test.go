package store_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// TestFormation starts three nodes in any order, with crashes in the middle, and waits for one cluster that works.
func TestFormation(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 40, 2) {
		if err := runFormation(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runFormation(seed uint64) error {
	c := storetest.NewCluster(seed, 3, 5*time.Minute)
	d := c.World.Draws("formation")
	done := 0
	for i := range c.Nodes {
		start := time.Duration(d.Uint64()%3000) * time.Millisecond
		for n := d.Uint64() % 3; n > 0; n-- { // starts that end in an early crash
			lives := time.Duration(d.Uint64()%600) * time.Millisecond
			how := []sim.End{sim.Kill, sim.Power}[d.Uint64()%2]
			c.World.After(start, func() { c.Boot(i, nil) })
			start += lives
			c.World.After(start, func() { c.Crash(i, how) })
			start += time.Duration(1+d.Uint64()%500) * time.Millisecond
		}
		c.World.After(start, func() {
			c.Boot(i, func(h host.Host, s *store.Set) {
				if err := useCluster(c, h, s); err != nil {
					c.World.Fail(fmt.Errorf("node %d: %w", i+1, err))
				}
				done++
				if done == len(c.Nodes) {
					c.World.Stop()
				}
			})
		})
	}
	err := c.World.Run()
	c.World.Close()
	for i, e := range c.Errs {
		if e != nil && err == nil {
			err = fmt.Errorf("node %d: %w", i+1, e)
		}
	}
	return err
}

// useCluster registers a node, waits until all have registered, and then creates a topic and writes to it.
func useCluster(c *storetest.Cluster, h host.Host, s *store.Set) error {
	if err := storetest.Register(h, s); err != nil {
		return err
	}
	complete := func() bool { return s.Catalog().Brokers.Len() == len(c.Nodes) }
	if err := storetest.Until(h, 30*time.Second, "all brokers registered", complete); err != nil {
		return err
	}
	name := "of-" + strconv.Itoa(int(s.Identity().Node))
	create := catalog.CreateTopic{Name: name, Partitions: 6, Replication: 3}
	copy(create.ID[:], name)
	r := s.Change(create, storetest.Deadline(h))
	if r.Error != wire.ErrNone {
		return fmt.Errorf("create %s: %d %s", name, r.Error, r.Message)
	}
	if !s.AwaitTopic(r.Topic, storetest.Deadline(h)) {
		return fmt.Errorf("topic %s has no leaders", name)
	}
	for p := range r.Topic.Partitions {
		for n := range 3 {
			if err := c.Produce(h, s, r.Topic, p, strconv.Itoa(n)); err != nil {
				return err
			}
		}
	}
	if id := s.Identity(); id.ClusterID != s.Catalog().ClusterID || len(s.Catalog().Controllers) != 3 {
		return fmt.Errorf("the catalog says %s, the directory %s", s.Catalog().ClusterID, id.ClusterID)
	}
	return nil
}

// refusedStart boots node i, and expects Open to fail with an error that contains sentence.
func refusedStart(c *storetest.Cluster, h host.Host, i int, sentence string) error {
	c.Boot(i, nil)
	err := storetest.Until(h, 20*time.Second, "a start is refused", func() bool {
		return c.Errs[i] != nil || c.Sets[i] != nil
	})
	switch {
	case err != nil:
		return fmt.Errorf("want %q: %w", sentence, err)
	case c.Errs[i] == nil:
		return fmt.Errorf("want %q, but the node starts", sentence)
	case !strings.Contains(c.Errs[i].Error(), sentence):
		return fmt.Errorf("want %q, got %q", sentence, c.Errs[i])
	}
	c.Crash(i, sim.Kill)
	return nil
}

// TestRefusals starts nodes that must not be part of the cluster.
func TestRefusals(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 5, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		err := c.Drive(func(h host.Host) error { return checkRefusals(c, h) })
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func checkRefusals(c *storetest.Cluster, h host.Host) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	cluster := c.Sets[0].Identity().ClusterID
	old := c.Nodes[2].CopyDisk()
	c.Crash(2, sim.Kill)
	if err := c.Up(h, 2); err != nil {
		return fmt.Errorf("a restart: %w", err)
	}

	// A second process on a copy of a running node's disk, taken before its start, is a clone or an old copy.
	clone := c.World.AddNode("n3b")
	clone.RestoreDisk(old)
	c.Nodes = append(c.Nodes, clone)
	c.Sets, c.Hosts, c.Errs = append(c.Sets, nil), append(c.Hosts, host.Host{}), append(c.Errs, nil)
	c.Options = func(i int, o *store.Options) {
		o.Peers = o.Peers[:3]
		if i == 3 {
			o.Node, o.PeerListen = 3, "n3b:19100"
		}
	}
	if err := refusedStart(c, h, 3, "runs twice on copies"); err != nil {
		return fmt.Errorf("a clone: %w", err)
	}
	c.Crash(2, sim.Kill)
	if err := c.Up(h, 2); err != nil {
		return fmt.Errorf("another restart: %w", err)
	}
	c.Crash(2, sim.Kill)
	c.Nodes[2].RestoreDisk(old)
	if err := refusedStart(c, h, 2, "is an old copy"); err != nil {
		return fmt.Errorf("an old copy: %w", err)
	}

	c.Nodes[2].ReplaceDisk()
	if err := refusedStart(c, h, 2, "is registered in cluster "+cluster+" with data directory"); err != nil {
		return fmt.Errorf("a wiped disk: %w", err)
	}

	wrong := c.Options
	c.Options = func(i int, o *store.Options) {
		wrong(i, o)
		o.Node = 2
	}
	c.Crash(0, sim.Kill)
	if err := refusedStart(c, h, 0, "belongs to node 1"); err != nil {
		return fmt.Errorf("a wrong node id: %w", err)
	}
	c.Options = func(i int, o *store.Options) {
		wrong(i, o)
		o.Peers = append(o.Peers[:2:2], peer.Address{Node: 4, Addr: "n4:19100"})
	}
	if err := refusedStart(c, h, 0, "formed with nodes 1, 2, 3"); err != nil {
		return fmt.Errorf("other peers: %w", err)
	}
	c.Options = func(i int, o *store.Options) {
		wrong(i, o)
		o.Peers = nil
	}
	if err := refusedStart(c, h, 0, "formed with nodes 1, 2, 3"); err != nil {
		return fmt.Errorf("no peers: %w", err)
	}
	c.Options = wrong
	return c.Up(h, 0)
}
