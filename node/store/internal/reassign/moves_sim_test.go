package reassign_test

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/sim"
)

// TestMoves reassigns partitions at random while values are written, with and without crashes.
func TestMoves(t *testing.T) {
	seeds := storetest.SeedCount(testing.Short(), 40, 1)
	linked := int64(0)
	first, _ := strconv.Atoi(os.Getenv("SEED"))
	for seed := uint64(first); seed < seeds; seed++ {
		for _, crashes := range []bool{false, true} {
			m := &storetest.MovingWorld{Cluster: storetest.NewCluster(seed, 3, storetest.Limit), Crashes: crashes}
			m.Draws = m.World.Draws("moves")
			if err := m.Drive(func(h host.Host) error { return runMoves(m, h) }); err != nil {
				t.Fatalf("seed %d, crashes %v: %v", seed, crashes, err)
			}
			linked += m.Linked
			if m.Moved == 0 {
				t.Errorf("seed %d, crashes %v: got no moves, want some", seed, crashes)
			}
		}
	}
	if linked == 0 {
		t.Error("got 0 hard-linked bytes, want some for moves between shards on one node")
	}
}

func runMoves(m *storetest.MovingWorld, h host.Host) error {
	if err := m.Up(h, 0, 1, 2); err != nil {
		return err
	}
	create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "moving", Assignments: [][]int32{{1, 2}, {1, 3}, {3, 2}}}
	if m.Draws.Uint64()%2 == 0 {
		create.Assignments = [][]int32{{1}, {2}, {3}}
	}
	if m.Draws.Uint64()%2 == 0 {
		create.Assignments = [][]int32{{1, 2, 3}, {2, 3, 1}, {2, 1, 3}}
	}
	r, err := m.Change(h, create)
	if r.Error != wire.ErrNone || err != nil {
		return fmt.Errorf("create: got %v, %w; want success", r, err)
	}
	m.Topic, m.Written = r.Topic, make([][]string, 3)
	var failed error
	for p := range m.Written {
		m.Writers++
		h.Tasks.Go("writer", func() {
			if err := m.Write(h, p); err != nil {
				failed = err
			}
			m.Writers--
		})
	}
	for n := range 12 {
		if err := changeMoves(m, h, n); err != nil {
			return err
		}
	}
	m.Ended = true
	return errors.Join(storetest.Until(h, time.Minute, "the writers end", func() bool {
		return m.Writers == 0
	}), failed, m.Settle(h))
}

// changeMoves starts or cancels the move of a random partition. With Crashes, it may also crash and restart a node.
func changeMoves(m *storetest.MovingWorld, h host.Host, n int) error {
	h.Clock.Sleep(time.Duration(m.Draws.Uint64()%700) * time.Millisecond)
	id := catalog.PartitionID{Topic: m.Topic.ID, Index: int32(m.Draws.Uint64() % 3)}
	if m.Draws.Uint64()%4 == 0 {
		_, err := m.Change(h, catalog.CancelMoves{Partitions: []catalog.PartitionID{id}})
		return err
	}
	nodes := []int32{1, 2, 3}
	for i := range nodes {
		j := i + int(m.Draws.Uint64()%uint64(len(nodes)-i))
		nodes[i], nodes[j] = nodes[j], nodes[i]
	}
	c := catalog.MovePartitions{
		Token: catalog.ID{byte(n + 1)}, Reason: "a test",
		Moves: []catalog.Reassignment{{ID: id, Replicas: nodes[:1+m.Draws.Uint64()%3]}},
	}
	if r, err := m.Change(h, c); err != nil || (r.Error != wire.ErrNone && !m.Crashes) {
		return fmt.Errorf("move: got %v, %w; want success", r, err)
	}
	m.Moved++
	if m.Crashes && m.Draws.Uint64()%2 == 0 {
		h.Clock.Sleep(time.Duration(m.Draws.Uint64()%100) * time.Millisecond)
		i := int(m.Draws.Uint64() % 3)
		m.Crash(i, []sim.End{sim.Kill, sim.Power}[m.Draws.Uint64()%2])
		h.Clock.Sleep(time.Duration(m.Draws.Uint64()%1000) * time.Millisecond)
		return m.Up(h, i)
	}
	return nil
}
