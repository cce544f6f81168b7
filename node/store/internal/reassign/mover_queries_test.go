package reassign

import (
	"testing"

	"millrace/node/catalog"
	"millrace/node/shard"
)

// TestLostDiskDoesNotBlockMove checks that a move ends when all added replicas are complete, except those in lost
// directories.
func TestLostDiskDoesNotBlockMove(t *testing.T) {
	members := []shard.Member{{Node: 1}, {Node: 2}, {Node: 5}}
	m := &catalog.Move{Was: []int32{4, 2, 3}, Replicas: []int32{1, 5, 2}}
	yes, no := true, false
	for _, c := range []struct {
		whole, lost []bool
		over        bool
	}{
		{[]bool{yes, no, yes}, []bool{no, no, no}, true},
		{[]bool{no, yes, yes}, []bool{no, no, no}, false},
		{[]bool{no, yes, yes}, []bool{yes, no, no}, true},
		{[]bool{no, yes, no}, []bool{yes, no, no}, false},
	} {
		if got := (replicaProgress{members: members, complete: c.whole, lost: c.lost}).addedComplete(m); got != c.over {
			t.Errorf("complete %v, lost %v: got %v, want %v", c.whole, c.lost, got, c.over)
		}
	}
}
