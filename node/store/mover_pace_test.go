package store

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"millrace/node/catalog"
)

// TestOnlyMovesThatWaitArePassedOver compares the walk that ends early with one over all moves.
func TestOnlyMovesThatWaitArePassedOver(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all moves
		counts, given := undecided{}, undecided{}
		most := rapid.IntRange(1, 4).Draw(t, "most")
		later := func(from uint64) bool { return given[from] >= most }
		var want []int32
		for i := range rapid.Int32Range(0, 40).Draw(t, "moves") {
			move := &catalog.Move{From: rapid.Uint64Range(1, 3).Draw(t, "from"), Decided: rapid.IntRange(0, 5).Draw(t, "decided") == 5}
			all = all.Set(catalog.PartitionID{Index: i}, move)
			if counts.add(move, 1); move.Decided || counts[move.From] <= most {
				want = append(want, i)
			}
		}
		var got []int32
		for id, move := range counts.first(all, later) {
			given.add(move, 1)
			got = append(got, id.Index)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("moves %v are looked at, not %v", got, want)
		}
	})
}

func TestMovesThatWaitAreNotWalked(t *testing.T) {
	var all moves
	counts, given, asked := undecided{}, 0, 0
	for i := range int32(1000) {
		move := &catalog.Move{From: 1}
		all = all.Set(catalog.PartitionID{Index: i}, move)
		counts.add(move, 1)
	}
	for range counts.first(all, func(uint64) bool { asked++; return given >= mostBegun }) {
		given++
	}
	if given != mostBegun || asked > 2*mostBegun {
		t.Errorf("%d moves were given, and %d looked at", given, asked)
	}
}
