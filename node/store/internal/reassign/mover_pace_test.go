package reassign

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"millrace/node/catalog"
)

// TestOnlyMovesThatWaitArePassedOver compares moveQueues.eligible with a simple filter over all moves.
func TestOnlyMovesThatWaitArePassedOver(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q moveQueues
		counts, given := map[uint64]int{}, map[uint64]int{}
		limit := rapid.IntRange(1, 4).Draw(t, "most")
		var want, got []int32
		for i := range rapid.Int32Range(0, 40).Draw(t, "moves") {
			id := catalog.PartitionID{Index: i}
			move := &catalog.Move{
				From: rapid.Uint64Range(1, 3).Draw(t, "from"), Decided: rapid.IntRange(0, 5).Draw(t, "decided") == 5,
			}
			q.add(id, move)
			if rapid.IntRange(0, 3).Draw(t, "over") == 3 {
				q.remove(id, move)
				continue
			}
			if !move.Decided {
				counts[move.From]++
			}
			if move.Decided || counts[move.From] <= limit {
				want = append(want, i)
			}
		}
		for id, move := range q.eligible(func(from uint64) bool { return given[from] >= limit }) {
			got = append(got, id.Index)
			if !move.Decided {
				given[move.From]++
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Fatalf("got moves %v, want %v", got, want)
		}
	})
}

// TestMovesThatWaitAreNotWalked checks that a long queue of one source shard is neither traversed nor blocks that of
// another.
func TestMovesThatWaitAreNotWalked(t *testing.T) {
	var q moveQueues
	for i := range int32(2000) {
		q.add(catalog.PartitionID{Index: i}, &catalog.Move{From: uint64(1 + i/1000)})
	}
	given, asked := map[uint64]int{}, 0
	for _, move := range q.eligible(func(from uint64) bool {
		asked++
		return given[from] >= maxPacedStarts
	}) {
		given[move.From]++
	}
	if given[1] != maxPacedStarts || given[2] != maxPacedStarts || asked > 4*maxPacedStarts {
		t.Errorf("got %v moves after %d visits, want %d for each shard after at most %d",
			given, asked, maxPacedStarts, 4*maxPacedStarts)
	}
}
