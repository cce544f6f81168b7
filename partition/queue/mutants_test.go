//go:build mutants

package queue

import (
	"fmt"
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsOfOrders plants bugs that need a delayed order, or a coordinator whose log has lost its end.
func TestMutantsOfOrders(t *testing.T) {
	for _, c := range []struct {
		mutant string
		order  Epoch
		start  int64
	}{{"queue-late-order-obeyed", Epoch{1, 8}, 3}, {"queue-order-by-offset-alone", Epoch{2, 5}, 7}} {
		mutanttest.Search(t, c.mutant, 1, func(uint64) error {
			q := Apply(nil, Action{Kind: Open, Epoch: Epoch{1, 9}, Start: 3})
			if q = Apply(q, Action{Kind: Reset, Epoch: c.order, Start: 7}); q.Start != c.start {
				return fmt.Errorf("after a reset with the epoch %v the queue starts at %d, want %d", c.order, q.Start, c.start)
			}
			return nil
		})
	}
}
