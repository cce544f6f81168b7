//go:build mutants

package share

import (
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/host/mutant/mutanttest"
	"millrace/partition/queue"
)

// TestMutantsOfInheritedLocks plants a bug that needs a change of leader during a record's last delivery.
func TestMutantsOfInheritedLocks(t *testing.T) {
	mutanttest.Search(t, "queue-unseen-given-up", 1, func(uint64) error {
		applied := &queue.Queue{Next: 1, Ranges: []queue.Range{{End: 1, State: queue.Locked, Count: 2, Owner: "member"}}}
		q := NewQueue()
		q.Update(applied, Config{LockDuration: time.Second, DeliveryLimit: 2}, 0)
		for _, a := range q.Expire(host.Instant(0).Add(time.Second)).Actions {
			applied = queue.Apply(applied, a)
		}
		if len(applied.Ranges) != 1 || applied.Ranges[0].State != queue.Available {
			return fmt.Errorf("got %+v after an inherited lock has ended, want an available record", applied)
		}
		return nil
	})
}
