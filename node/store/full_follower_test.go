package store_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/sim"
)

// TestFullFollower nearly fills the disk of one of three nodes, and then writes to an internal topic and produces more
// than would fit there.
func TestFullFollower(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 6, 1) {
		if err := runFullFollower(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// offsets is the name of the internal topic in these tests.
const offsets = "offsets"

func runFullFollower(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(_ int, o *store.Options) {
		o.WAL.MaxBytes, o.ReserveHigh, o.ReserveLow = 1<<20, 4<<20, 2<<20
		settings := o.Settings
		o.Settings = func(image *catalog.Image, topic *catalog.Topic) shard.Settings {
			s := settings(image, topic)
			s.Internal = topic.Name == offsets
			return s
		}
	}
	return c.Drive(func(h host.Host) error { return fillFollower(c, h, int(seed%3), seed%2 == 1) })
}

func fillFollower(c *storetest.Cluster, h host.Host, full int, alone bool) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	other := (full + 1) % 3
	s := c.Sets[other]
	topics := map[string]*catalog.Topic{}
	for _, name := range []string{"old", "events", offsets} {
		topic, err := c.NewTopic(other, name, 3)
		if err != nil {
			return err
		}
		topics[name] = topic
	}
	write := func(name string, values int) error {
		for n := range values {
			if err := c.Produce(h, s, topics[name], n%3, strings.Repeat(strconv.Itoa(n%10), 50_000)); err != nil {
				return err
			}
		}
		return nil
	}
	if err := write("old", 90); err != nil { // 4.5 MB
		return err
	}
	if err := write("events", 3); err != nil {
		return err
	}
	node, lacks := c.Nodes[full], c.Sets[full]
	node.SetCapacity(node.Used() + 3<<20)
	if err := storetest.Until(h, 10*time.Second, "a disk is nearly full", func() bool {
		return !lacks.Space().Produce
	}); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second) // let the node announce its full disk
	used := node.Used()
	rounds, values := 6, 30 // 9 MB, more than the other nodes' WALs retain
	if !alone {
		rounds, values = 1, 6 // so little that only the topic deletion calls for a snapshot
	}
	for range rounds {
		if err := write("events", values); err != nil {
			return fmt.Errorf("with a full follower: %w", err)
		}
		if err := write("old", 3); err != nil { // these entries precede the topic's deletion in the Raft logs
			return fmt.Errorf("with a full follower: %w", err)
		}
		if err := write(offsets, 1); err != nil {
			return fmt.Errorf("a group, with a full follower: %w", err)
		}
	}
	if more := node.Used() - used; more > 2<<20 {
		return fmt.Errorf("got %d more bytes on the full follower, want at most 2 MiB", more)
	}
	shard := topics["events"].Partitions[0].Shard
	if leader, ok := s.Leader(shard); !ok || len(leader.InSync) != 2 {
		return fmt.Errorf("with a full follower: got %+v, want an ISR of two", leader)
	}
	third := (full + 2) % 3
	if alone {
		// Without the third node, every commit needs the full one. It must accept entries that follow those it has
		// skipped.
		c.Crash(third, sim.Kill)
		if err := write(offsets, 9); err != nil {
			return fmt.Errorf("a group, with a full follower and nobody else: %w", err)
		}
		if more := node.Used() - used; more > 4<<20 {
			return fmt.Errorf("got %d more bytes on the only, full follower, want at most 4 MiB", more)
		}
		if err := c.Up(h, third); err != nil {
			return err
		}
	}
	deleted := host.NewFuture[error](c.Hosts[other].Tasks)
	c.Nodes[other].Go("delete", func() {
		r := s.Change(catalog.DeleteTopic{Name: "old"}, storetest.Deadline(c.Hosts[other]))
		deleted.Set(nil)
		if r.Error != wire.ErrNone {
			c.World.Fail(fmt.Errorf("delete: got %+v, want success", r))
		}
	})
	if err := c.Wait(other, deleted); err != nil {
		return err
	}
	// The deletion follows entries that the full follower does not accept. It must still free space there, though too
	// little for all the missing records.
	if err := storetest.Until(h, time.Minute, "room on the full disk", func() bool {
		return lacks.Space().Produce
	}); err != nil {
		return err
	}
	node.SetCapacity(0)
	return storetest.Until(h, time.Minute, "the follower is whole and in sync", func() bool {
		for _, p := range topics["events"].Partitions {
			if leader, ok := s.Leader(p.Shard); !ok || len(leader.InSync) != 3 {
				return false
			}
		}
		return true
	})
}
