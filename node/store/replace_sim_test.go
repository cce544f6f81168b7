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
	"millrace/sim"
)

// TestALostDiskIsReplaced wipes the disk of one of three initial nodes. The node is rejected until its old directory is
// declared lost, and then regains its vote and all its partitions.
func TestALostDiskIsReplaced(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 12, 1) {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		if err := c.Drive(func(h host.Host) error { return replaceLostDisk(c, h, int(seed%3)) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func replaceLostDisk(c *storetest.Cluster, h host.Host, lost int) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	other := (lost + 1) % 3
	create := catalog.CreateTopic{ID: catalog.ID{7}, Name: "t", Partitions: 4, Replication: 3}
	if _, err := c.Change(h, other, create); err != nil {
		return err
	}
	topic, ok := c.Sets[other].Catalog().Topic("t")
	if !ok {
		return errors.New("there is no topic")
	}
	for p := range topic.Partitions {
		if err := c.Produce(h, c.Sets[other], topic, p, "before"); err != nil {
			return err
		}
	}
	node := int32(lost + 1)
	previous := c.Sets[lost].Identity().Directory
	c.Crash(lost, sim.Power)
	c.Nodes[lost].ReplaceDisk()
	h.Clock.Sleep(3 * time.Second) // let the peers notice that the old process is gone
	if err := refusedStart(c, h, lost, fmt.Sprintf("millrace broker replace %d", node)); err != nil {
		return err
	}
	if err := storetest.Until(h, time.Minute, "the lost broker is fenced", func() bool {
		b, ok := c.Sets[other].Catalog().Broker(node)
		return ok && b.Fenced
	}); err != nil {
		return err
	}
	if _, err := c.Change(h, other, catalog.LoseDirectory{Node: node, Directory: previous}); err != nil {
		return err
	}
	if err := c.Up(h, lost); err != nil {
		return fmt.Errorf("with an empty disk: %w", err)
	}
	now := c.Sets[lost].Identity().Directory
	err := storetest.Until(h, 2*time.Minute, "the vote and all replicas are those of the new directory", func() bool {
		for _, s := range c.Sets {
			members := s.CatalogShard().Members()
			if len(members) != 3 || len(s.VotingNodes()) != 3 {
				return false
			}
			for _, m := range members {
				if m.Directory == previous {
					return false
				}
			}
		}
		image := c.Sets[lost].Catalog()
		topic, _ := image.Topic("t")
		for p := range topic.Partitions {
			listed, ok := image.Shard(topic.Partitions[p].Shard)
			if !ok || image.Moves.Len() > 0 {
				return false
			}
			if _, ok := listed.Member(node, now); !ok {
				return false
			}
		}
		return true
	})
	if err != nil {
		return err
	}
	for p := range topic.Partitions {
		if err := c.Produce(h, c.Sets[lost], topic, p, "after"); err != nil {
			return err
		}
	}
	if r, err := c.Change(h, other, catalog.UnregisterBroker{Node: node}); err != nil || r.Error == wire.ErrNone {
		return fmt.Errorf("unregistering a running broker: got %v, %v; want a rejection", r, err)
	}
	return nil
}

// TestAConnectedBrokerLearnsThatItsDirectoryIsLost declares the directory of a fenced broker lost while its links are
// open. Its disk hangs, so it cannot learn that from the catalog.
func TestAConnectedBrokerLearnsThatItsDirectoryIsLost(t *testing.T) {
	if err := loseConnectedDirectory(1); err != nil {
		t.Error(err)
	}
}

func loseConnectedDirectory(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		lost := c.Sets[2]
		c.Nodes[2].HangDisk(sim.DiskWrites | sim.DiskSyncs)
		err := storetest.Until(h, 2*time.Minute, "the broker is fenced", func() bool {
			b, ok := c.Sets[0].Catalog().Broker(3)
			return ok && b.Fenced
		})
		if err != nil {
			return err
		}
		r, err := c.Change(h, 0, catalog.LoseDirectory{Node: 3, Directory: lost.Identity().Directory})
		if err != nil || !storetest.Succeeded(r) {
			return fmt.Errorf("declare the directory lost: got %v, %v; want success", r, err)
		}
		defer c.Crash(2, sim.Kill)
		return storetest.Until(h, 10*time.Second, "the broker is rejected", func() bool {
			err, failed := lost.Failed().Try()
			return failed && strings.HasSuffix(err.Error(), "start with an empty one")
		})
	})
}
