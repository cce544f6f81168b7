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

// TestMutantsOfKeys plants bugs that need a take or a change of leader at one moment.
func TestMutantsOfKeys(t *testing.T) {
	for name, prepare := range map[string]func(*orderedScript){
		"queue-take-passes-replay": func(s *orderedScript) {
			s.settle(Reject, 0)
			s.q.BeginReplay()
		},
		"queue-compacted-lock-ignored": func(s *orderedScript) {
			s.log.compacted[0] = true
			s.elect()
		},
	} {
		mutanttest.Search(t, name, 1, func(uint64) error {
			s := newOrderedScript(t, "aa", nil)
			s.gets("0-0:1")
			prepare(s)
			if got := s.acquire("b", 1); len(got) > 0 {
				return fmt.Errorf("got %v, want nothing while offset 0 may be unfinished", got)
			}
			return nil
		})
	}
}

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
