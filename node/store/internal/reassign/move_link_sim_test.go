package reassign_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

// TestAnotherOrderCopiesNothing reorders the replicas of a partition whose newest records, in the active segment and
// earlier ones, are not checkpointed. All segments must be hard-linked, not copied.
func TestAnotherOrderCopiesNothing(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 10, 2) {
		m := &storetest.MovingWorld{Cluster: storetest.NewCluster(seed, 3, storetest.Limit)}
		m.Draws = m.World.Draws("moves")
		m.Options = func(_ int, o *store.Options) { o.LinkBytes, o.CheckpointEvery = 1, time.Hour }
		if err := m.Drive(func(h host.Host) error { return reorder(m, h, 10+30*int(seed)) }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// reorder produces the given number of values to a partition, and then reverses its assignment.
func reorder(m *storetest.MovingWorld, h host.Host, values int) error {
	if err := m.Up(h, 0, 1, 2); err != nil {
		return err
	}
	r, err := m.Change(h, catalog.CreateTopic{ID: catalog.ID{1}, Name: "moving", Assignments: [][]int32{{1, 2, 3}}})
	if r.Error != wire.ErrNone || err != nil {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	m.Topic, m.Written = r.Topic, make([][]string, 1)
	for n := range values {
		if err := m.Produce(h, m.Sets[0], m.Topic, 0, strconv.Itoa(n)); err != nil {
			return err
		}
		m.Written[0] = append(m.Written[0], strconv.Itoa(n))
	}
	to := catalog.Reassignment{ID: catalog.PartitionID{Topic: m.Topic.ID}, Replicas: []int32{3, 2, 1}}
	if r, err := m.Change(h,
		catalog.MovePartitions{Token: catalog.ID{1}, Moves: []catalog.Reassignment{to}}); r.Error != wire.ErrNone ||
		err != nil {
		return fmt.Errorf("move: got %v, %w; want success", r, err)
	}
	if err := storetest.Until(h, time.Minute, "the move ends", func() bool {
		return storetest.Newest(m.Sets[0], m.Topic).Partitions[0].Replicas[0] == 3
	}); err != nil {
		return err
	}
	if err := m.Settle(h); err != nil {
		return err
	}
	for i, s := range m.Sets {
		if copied, linked := s.Metrics().Filled.Load(), s.Metrics().Linked.Load(); copied > 0 || linked == 0 {
			return fmt.Errorf("node %d: got %d bytes copied and %d linked, want all linked", i+1, copied, linked)
		}
	}
	return nil
}
