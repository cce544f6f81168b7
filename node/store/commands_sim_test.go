package store_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
)

// TestMovesAtOnceKeepTheirReasons checks that concurrent move commands keep their own reasons. The catalog numbers a
// command by its Raft index, so two in one entry would overwrite each other's.
func TestMovesAtOnceKeepTheirReasons(t *testing.T) {
	const moves = 24
	f := storetest.NewFencedWorld(1, 3)
	err := f.Drive(func(h host.Host) error {
		if err := f.Up(h, 0, 1, 2); err != nil {
			return err
		}
		create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "t"}
		for range moves {
			create.Assignments = append(create.Assignments, []int32{1})
		}
		if r, err := f.Change(h, create); err != nil || r.Error != wire.ErrNone {
			return fmt.Errorf("create: got %v, %w; want success", r, err)
		}
		// Wait until the partitions exist: reassigning one that does not records no reason.
		h.Clock.Sleep(5 * time.Second)
		s := f.Sets[0]
		for i := range int32(moves) {
			f.Nodes[0].Go("move", func() {
				s.Change(catalog.MovePartitions{Token: catalog.ID{byte(i + 1)}, Reason: fmt.Sprint("reason ", i),
					Moves: []catalog.Reassignment{{ID: catalog.PartitionID{Topic: create.ID, Index: i},
						Replicas: []int32{2}}}}, storetest.Deadline(s.Moves.Host))
			})
		}
		h.Clock.Sleep(5 * time.Second)
		if kept := s.Catalog().Reasons.Len(); kept != moves {
			return fmt.Errorf("got %d reasons, want %d", kept, moves)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
