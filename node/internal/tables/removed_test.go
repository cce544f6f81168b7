package tables

import (
	"testing"

	"millrace/node/internal/tables/commit"
)

func TestRemovedOffsetsEndWithTheRead(t *testing.T) {
	var r removedOffsets
	if got := r.gap(9); got != (commit.Gap{}) {
		t.Errorf("without removed offsets: got %+v, want no gap", got)
	}
	r.add(2, 4)
	r.add(5, 6)
	r.add(7, 9)
	for next, want := range map[int64]commit.Gap{7: {From: 2, To: 6, Removed: 3}, 10: {From: 2, To: 9, Removed: 5}} {
		if got := r.gap(next); got != want {
			t.Errorf("a read up to %d: got %+v, want %+v", next, got, want)
		}
	}
}
