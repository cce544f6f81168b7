package store

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"millrace/node/catalog"
)

// TestOnlyMovesThatWaitArePassedOver compares the walk over the queues with one over all moves.
func TestOnlyMovesThatWaitArePassedOver(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q queues
		counts, given := map[uint64]int{}, map[uint64]int{}
		most := rapid.IntRange(1, 4).Draw(t, "most")
		var want, got []int32
		for i := range rapid.Int32Range(0, 40).Draw(t, "moves") {
			id := catalog.PartitionID{Index: i}
			move := &catalog.Move{From: rapid.Uint64Range(1, 3).Draw(t, "from"), Decided: rapid.IntRange(0, 5).Draw(t, "decided") == 5}
			if q.add(id, move); rapid.IntRange(0, 3).Draw(t, "over") == 3 {
				q.remove(id, move)
				continue
			}
			if !move.Decided {
				counts[move.From]++
			}
			if move.Decided || counts[move.From] <= most {
				want = append(want, i)
			}
		}
		for id, move := range q.first(func(from uint64) bool { return given[from] >= most }) {
			if got = append(got, id.Index); !move.Decided {
				given[move.From]++
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Fatalf("moves %v are looked at, not %v", got, want)
		}
	})
}

// TestMovesThatWaitAreNotWalked has the moves out of one shard stand behind all those out of another.
func TestMovesThatWaitAreNotWalked(t *testing.T) {
	var q queues
	for i := range int32(2000) {
		q.add(catalog.PartitionID{Index: i}, &catalog.Move{From: uint64(1 + i/1000)})
	}
	given, asked := map[uint64]int{}, 0
	for _, move := range q.first(func(from uint64) bool { asked++; return given[from] >= mostBegun }) {
		given[move.From]++
	}
	if given[1] != mostBegun || given[2] != mostBegun || asked > 4*mostBegun {
		t.Errorf("%v moves were given, and %d looked at", given, asked)
	}
}
