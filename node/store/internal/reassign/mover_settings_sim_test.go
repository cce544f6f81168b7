package reassign_test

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
	"millrace/node/shard"
	"millrace/node/store"
)

func TestMoverKeepsNewerConfig(t *testing.T) {
	if err := changeConfigWhileMoverSettles(1); err != nil {
		t.Error(err)
	}
}

// changeConfigWhileMoverSettles stalls a mover between reading the image and configuring the partition that it opens.
// Meanwhile the topic gets its first config. Here a topic without configs is read-only, so a write shows which
// settings the partition has.
func changeConfigWhileMoverSettles(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	stalled, released := false, false
	c.Options = func(node int, o *store.Options) {
		defaults := o.Settings
		o.Settings = func(image *catalog.Image, topic *catalog.Topic) shard.Settings {
			for strings.HasSuffix(c.World.Task(), "-reassignment") && !released {
				stalled = true
				c.Hosts[node].Clock.Sleep(10 * time.Millisecond)
			}
			settings := defaults(image, topic)
			if len(topic.Configs) == 0 {
				settings.ReadOnly = "the config is outdated"
			}
			return settings
		}
	}
	return c.Drive(func(h host.Host) error {
		change := func(command catalog.Command) error {
			if r, err := c.Change(h, 0, command); err != nil || r.Error != wire.ErrNone {
				return errors.Join(err, fmt.Errorf("%T: got %v, want success", command, r))
			}
			return nil
		}
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		if err := moveToSecondNode(h, c, change); err != nil {
			return err
		}
		if err := storetest.Until(h, time.Minute, "the mover settles the partition", func() bool {
			return stalled
		}); err != nil {
			return err
		}
		writable := []catalog.ConfigChange{{Name: "retention.ms", Op: catalog.ConfigSet, Value: "-1"}}
		if err := change(catalog.SetConfigs{Type: catalog.ResourceTopic, Name: "moving", Changes: writable}); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second) // the reconciler applies it
		released = true
		topic, _ := c.Sets[1].Catalog().Topic("moving")
		return c.Produce(h, c.Sets[1], topic, 0, "after the change")
	})
}

// moveToSecondNode creates the topic "moving" on node 1, and starts the reassignment of its partition to node 2.
func moveToSecondNode(h host.Host, c *storetest.Cluster, change func(catalog.Command) error) error {
	id := catalog.PartitionID{Topic: catalog.ID{1}}
	if err := change(catalog.CreateTopic{ID: id.Topic, Name: "moving", Assignments: [][]int32{{1}}}); err != nil {
		return err
	}
	if err := storetest.Until(h, time.Minute, "the partition is created", func() bool {
		_, p, ok := c.Sets[0].Catalog().Partition(id)
		return ok && !p.Unborn
	}); err != nil {
		return err
	}
	return change(catalog.MovePartitions{
		Token: catalog.ID{1}, Reason: "a test", Moves: []catalog.Reassignment{{ID: id, Replicas: []int32{2}}},
	})
}
