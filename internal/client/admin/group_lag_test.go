package admin

import (
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
)

func TestLagOmitsDeletedRecords(t *testing.T) {
	for _, c := range []struct{ committed, start, end, lag, removed int64 }{
		{100, 0, 1000, 900, 0},
		{100, 900, 1000, 100, 800},
		{100, 1000, 1000, 0, 900},
		{100, 1200, 1000, 0, 900}, // the start was read after the end
		{100, -1, 1000, -1, 0},
		{1000, -1, 1000, 0, 0},
		{-1, 900, 1000, -1, 0},
		{5000, 900, 1000, -1, 0},
		{5000, 1000, 1000, 0, 0},
		{5000, -1, 0, 0, 0},
	} {
		p := GroupPartition{Committed: c.committed, End: c.end, Lag: -1}
		p.computeLag(c.start)
		if p.Lag != c.lag || p.Removed != c.removed {
			t.Errorf("got a lag of %d and %d removed, want %+v", p.Lag, p.Removed, c)
		}
	}
}

func TestRemovalsOutlastTheNextCommit(t *testing.T) {
	g := Group{Coordinator: 2, Explanation: &adminapi.GroupInfo{Removed: 800}}
	got := g.Removals()
	if !strings.HasPrefix(got, "800 records were removed unread") || !strings.Contains(got, "since broker 2") {
		t.Errorf("got %q, want 800 records since broker 2 became the coordinator", got)
	}
}

func TestLagOfUnknownAgeIsNotZeroSeconds(t *testing.T) {
	g := Group{Partitions: []GroupPartition{{Lag: 0, Behind: new(0.0)}, {Lag: 5}}}
	if got := g.Behind(); got != -1 {
		t.Errorf("got %v seconds, want -1", got)
	}
}
