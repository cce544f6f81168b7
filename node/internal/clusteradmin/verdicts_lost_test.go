package clusteradmin

import (
	"fmt"
	"testing"

	"millrace/internal/api/health"
)

func TestLostPartitionsAreNotStalled(t *testing.T) {
	lost := map[string]bool{"lost-0": true, "lost-1": true}
	for _, c := range []struct {
		kind       *health.Kind
		partitions int
		examples   []string
		want       string
	}{
		{health.ReassignmentStalled, 2, []string{"lost-0", "lost-1"}, ""},
		{health.ReassignmentStalled, 2, []string{"lost-0", "slow-0"}, "1 [slow-0]"},
		{health.ReassignmentStalled, 9, []string{"lost-0", "lost-1"}, "9 [lost-0 lost-1]"},
		{health.CopySetAside, 1, []string{"lost-0"}, "1 [lost-0]"},
	} {
		p := c.kind.Problem(health.OnBroker(1), "text")
		p.Partitions, p.Examples = c.partitions, c.examples
		got := ""
		for _, kept := range withoutLostMoves([]Problem{p}, lost) {
			got += fmt.Sprint(kept.Partitions, kept.Examples)
		}
		if got != c.want {
			t.Errorf("%s of %d, %v: got %q, want %q", c.kind.Name, c.partitions, c.examples, got, c.want)
		}
	}
}
