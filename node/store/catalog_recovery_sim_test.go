package store_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// TestCatalogRecoveryFromOneVoter loses two of three voters and recovers the catalog from the third. The others then
// rejoin, with empty disks or their old ones.
func TestCatalogRecoveryFromOneVoter(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 6, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		c.Options = storetest.ShortTimeouts
		if err := c.Drive(func(h host.Host) error { return recoverFromOne(c, h, seed%2 == 0) }); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func recoverFromOne(c *storetest.Cluster, h host.Host, wiped bool) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	r, err := c.Change(h, 0, catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Partitions: 4, Replication: 3})
	if err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	for p := range r.Topic.Partitions {
		if err := c.Produce(h, c.Sets[0], r.Topic, p, "before"); err != nil {
			return err
		}
	}
	h.Clock.Sleep(time.Second)
	previous := c.Sets[0].Catalog()
	var directories []catalog.ID
	for i := range c.Nodes {
		directories = append(directories, c.Sets[i].Identity().Directory)
		c.Crash(i, sim.Power)
	}
	seen, err := c.RecoverCatalog(h, 0, false)
	if err != nil || len(seen.Voters) != 3 || seen.Entry < previous.Index || seen.ClusterID != previous.ClusterID {
		return fmt.Errorf("got %+v, %w; want the cluster's latest metadata with three voters", seen, err)
	}
	if _, err := c.RecoverCatalog(h, 0, true); err != nil {
		return err
	}
	if _, err := c.RecoverCatalog(h, 0, true); err == nil || !strings.Contains(err.Error(), "already the only voter") {
		return fmt.Errorf("second recovery: got %w, want a refusal", err)
	}
	if err := c.Up(h, 0); err != nil {
		return fmt.Errorf("alone: %w", err)
	}
	now := c.Sets[0].Catalog()
	if _, ok := now.Topic("t"); !ok || now.Generation != previous.Generation+1 || now.NextShard <= previous.NextShard ||
		now.ClusterID != previous.ClusterID {
		return errors.New("got wrong recovered metadata, want the same cluster and topic in the next generation")
	}
	if now.NextProducerID <= previous.NextProducerID {
		return fmt.Errorf("got next producer id %d, want more than %d", now.NextProducerID, previous.NextProducerID)
	}
	if wiped {
		if err := loseOthers(c, h, directories); err != nil {
			return err
		}
	}
	returning := [][]int{{1}, {2}} // together, the old disks would be a quorum that refuses the recovery
	if wiped {
		returning = [][]int{{1, 2}}
	}
	for _, nodes := range returning {
		if err := c.UpWithin(h, storetest.FollowLimit, nodes...); err != nil {
			return fmt.Errorf("the others: %w", err)
		}
	}
	if err := storetest.Until(h, 2*time.Minute, "three vote again", func() bool {
		for _, s := range c.Sets {
			if len(s.VotingNodes()) != 3 {
				return false
			}
		}
		return true
	}); err != nil {
		return err
	}
	h.Clock.Sleep(5 * time.Second) // let the Raft configuration change finish
	c.Crash(0, sim.Kill)           // the other two must form a quorum
	if r, err := c.Change(h, 1, catalog.CreateTopic{ID: catalog.ID{8}, Name: "u",
		Partitions: 1, Replication: 2}); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("without node 1: got %v, %w; want success", r, err)
	}
	if wiped { // the crashed node has the only replicas of the topic
		return nil
	}
	return c.Produce(h, c.Sets[1], r.Topic, 0, "after")
}

// loseOthers declares the disks of nodes 2 and 3 lost, and accepts the loss of records.
func loseOthers(c *storetest.Cluster, h host.Host, directories []catalog.ID) error {
	set := c.Sets[0]
	if err := storetest.Until(h, time.Minute, "the other brokers are fenced", func() bool {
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
		if r, err := c.Change(h, 0, catalog.LoseDirectory{Node: int32(i + 2), Directory: directory}); err != nil ||
			r.Error != wire.ErrNone {
			return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
		}
		c.Nodes[i+1].ReplaceDisk()
	}
	err := c.On(h, 0, func(h host.Host, s *store.Set) error {
		for _, at := range s.FindStranded(nil, storetest.Deadline(h)) {
			if r := s.Change(s.AcceptLoss(at.Shard, catalog.LoseAnywhere, "a test"),
				storetest.Deadline(h)); r.Error != wire.ErrNone {
				return fmt.Errorf("accept the loss: got %v, want success", r)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	topic, _ := set.Catalog().Topic("t")
	for p := range topic.Partitions {
		if err := c.Produce(h, set, topic, p, "alone"); err != nil {
			return err
		}
		if got, err := storetest.Values(set, topic, int32(p)); err != nil || len(got) != 2 || got[0] != "before" {
			return fmt.Errorf("partition %d: got %v, %w; want before, alone", p, got, err)
		}
	}
	return nil
}
