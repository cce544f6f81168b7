package store

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim"
)

// TestOneControllerGoesOn loses two of three controllers. The third one decides alone from then on, and gets company by the others: with
// empty disks, or with those that they had.
func TestOneControllerGoesOn(t *testing.T) {
	for seed := range seedCount(6, 1) {
		c := newClusterWorld(seed, 3, clusterLimit)
		c.options = soon
		if err := c.drive(func(h host.Host) error { return c.goOnAlone(h, seed%2 == 0) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// rescue runs RecoverCatalog in a node that is down.
func (c *clusterWorld) rescue(h host.Host, i int, alone bool) (left CatalogLeft, err error) {
	done := false
	c.nodes[i].Boot(func(h host.Host) {
		left, err = RecoverCatalog(h, smallOptions().WAL, alone)
		done = true
	})
	if late := until(h, time.Minute, "the directory is read", func() bool { return done }); late != nil {
		return left, late
	}
	c.crash(i, sim.Power)
	return left, err
}

func (c *clusterWorld) goOnAlone(h host.Host, wiped bool) error {
	if err := c.up(h, 0, 1, 2); err != nil {
		return err
	}
	r, err := c.change(h, 0, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Partitions: 4, Replication: 3})
	if err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("create: %v, %w", r, err)
	}
	for p := range r.Topic.Partitions {
		if err := c.produce(h, c.sets[0], r.Topic, p, "before"); err != nil {
			return err
		}
	}
	h.Clock.Sleep(time.Second)
	was := c.sets[0].Catalog()
	var directories []catalog.ID
	for i := range c.nodes {
		directories = append(directories, c.sets[i].Identity().Directory)
		c.crash(i, sim.Power)
	}
	seen, err := c.rescue(h, 0, false)
	if err != nil || len(seen.Voters) != 3 || seen.Entry < was.Index || seen.ClusterID != was.ClusterID {
		return fmt.Errorf("the directory has %+v, %w", seen, err)
	}
	if _, err := c.rescue(h, 0, true); err != nil {
		return err
	}
	if _, err := c.rescue(h, 0, true); err == nil || !strings.Contains(err.Error(), "already the only voter") {
		return fmt.Errorf("the same again: %w", err)
	}
	if err := c.up(h, 0); err != nil {
		return fmt.Errorf("alone: %w", err)
	}
	now := c.sets[0].Catalog()
	if _, ok := now.Topic("t"); !ok || now.Generation != was.Generation+1 || now.NextShard <= was.NextShard || now.ClusterID != was.ClusterID {
		return errors.New("the metadata is not what it was")
	}
	if wiped {
		if err := c.loseOthers(h, directories); err != nil {
			return err
		}
	}
	if err := c.up(h, 1, 2); err != nil {
		return fmt.Errorf("the others: %w", err)
	}
	if err := until(h, 2*time.Minute, "three vote again", func() bool {
		for _, s := range c.sets {
			if len(s.VotingNodes()) != 3 {
				return false
			}
		}
		return true
	}); err != nil {
		return err
	}
	h.Clock.Sleep(5 * time.Second) // until the change of the votes is through
	c.crash(0, sim.Kill)           // the two others can decide without it
	if r, err := c.change(h, 1, catalog.CreateTopic{ID: catalog.ID{8}, Name: "u", Partitions: 1, Replication: 2}); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("without the one that went on: %v, %w", r, err)
	}
	if wiped { // who has gone on has the only replicas until they are balanced
		return nil
	}
	return c.produce(h, c.sets[1], r.Topic, 0, "after")
}

// loseOthers gives up the disks of nodes 2 and 3, and accepts what is lost with them.
func (c *clusterWorld) loseOthers(h host.Host, directories []catalog.ID) error {
	set := c.sets[0]
	if err := until(h, time.Minute, "the others are missed", func() bool {
		for _, n := range []int32{2, 3} {
			if b, ok := set.Catalog().Broker(n); !ok || !b.Fenced {
				return false
			}
		}
		return true
	}); err != nil {
		return err
	}
	for i, directory := range directories[1:] {
		if r, err := c.change(h, 0, catalog.LoseDirectory{Node: int32(i + 2), Directory: directory}); err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("give up: %v, %w", r, err)
		}
		c.nodes[i+1].ReplaceDisk()
	}
	err := c.on(h, 0, func(h host.Host, s *Set) error {
		for _, at := range s.FindStranded(nil, deadline(h)) {
			if r := s.Change(s.AcceptLoss(at.Shard, catalog.LoseAnywhere, "a test"), deadline(h)); r.Error != wire.ErrNone {
				return fmt.Errorf("accept: %v", r)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	topic, _ := set.Catalog().Topic("t")
	for p := range topic.Partitions {
		if err := c.produce(h, set, topic, p, "alone"); err != nil {
			return err
		}
		if got, err := values(set, topic, int32(p)); err != nil || len(got) != 2 || got[0] != "before" {
			return fmt.Errorf("partition %d has %v: %w", p, got, err)
		}
	}
	return nil
}
