package reassign_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

// TestMoversDoNotSpin starts a move whose source is down, and then makes the destination unable to run a mover. The
// node must wait for a change, and not restart movers in a busy loop.
func TestMoversDoNotSpin(t *testing.T) {
	for _, c := range []struct {
		when string
		stop func(s *store.Set, shard uint64)
	}{
		{"the node has failed", func(s *store.Set, _ uint64) { s.Moves.Tasks.Fail(errors.New("a disk that fails")) }},
		{"the shard is led in a term that is not compared yet", func(s *store.Set, shard uint64) {
			s.Moves.PublishTerm(ordered.Int(shard), s.Moves.Term(ordered.Int(shard))-1)
		}},
	} {
		w := storetest.NewCluster(1, 3, storetest.Limit)
		if err := w.Drive(func(h host.Host) error { return checkMoversIdle(h, w, c.stop) }); err != nil {
			t.Errorf("%s: %v", c.when, err)
		}
	}
}

func checkMoversIdle(h host.Host, c *storetest.Cluster, stop func(s *store.Set, shard uint64)) error {
	if err := c.Up(h, 0, 1, 2); err != nil {
		return err
	}
	taker := int(c.Sets[0].Controller()) - 1 // the controller is the destination, so it survives the crash
	sourceNode := (taker + 1) % 3
	create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "moving", Assignments: [][]int32{{int32(sourceNode + 1)}}}
	if r, err := c.Change(h, taker, create); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	id, set := catalog.PartitionID{Topic: create.ID}, c.Sets[taker]
	if err := storetest.Until(h, time.Minute, "the partition is there", func() bool {
		_, p, ok := set.Catalog().Partition(id)
		return ok && !p.Unborn
	}); err != nil {
		return err
	}
	c.Crash(sourceNode, sim.Kill)
	move := catalog.MovePartitions{
		Token: catalog.ID{1}, Reason: "a test", Moves: []catalog.Reassignment{{ID: id, Replicas: []int32{int32(taker + 1)}}},
	}
	if r, err := c.Change(h, taker, move); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("move: got %v, %w; want success", r, err)
	}
	to := uint64(0)
	if err := storetest.Until(h, time.Minute, "the new shard is led", func() bool {
		if m, ok := set.Catalog().Moves.Get(id); ok {
			to = m.To
		}
		return to != 0 && set.Moves.Term(ordered.Int(to)) != 0
	}); err != nil {
		return err
	}
	const while = 200 * time.Millisecond
	yields := func() uint64 {
		before := c.World.Steps()
		h.Clock.Sleep(while)
		return c.World.Steps() - before
	}
	busy := yields()
	if err := c.On(h, taker, func(_ host.Host, s *store.Set) error {
		stop(s, to)
		return nil
	}); err != nil {
		return err
	}
	if rest := yields(); rest > 10*busy {
		return fmt.Errorf("got %d yields in %v, want at most ten times the earlier %d", rest, while, busy)
	}
	return nil
}
