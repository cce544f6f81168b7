package recovercmd

import (
	"fmt"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/node/offline"
)

// TestLeaderlessPartitions checks that only a partition which can still get a leader is left for a later comparison.
func TestLeaderlessPartitions(t *testing.T) {
	var d divergence
	d.addLeaderless([]*offline.Partition{
		{Name: "lost", Start: 5, End: 35}, {Name: "lost", Index: 1, Start: 7, End: 7},
		{Name: "waiting", End: 3}, {Name: "unjudged", End: 3},
	}, []adminapi.Verdict{
		{Partitions: []string{"lost-0", "lost-1"}, State: adminapi.StateLost},
		{Partitions: []string{"waiting-0"}, State: "waiting"},
	})
	if got, want := fmt.Sprint(d.Records, d.Unknown), "[{lost 0 5 34}] [waiting-0 unjudged-0]"; got != want {
		t.Errorf("got the records and unknown partitions %s, want %s", got, want)
	}
}
