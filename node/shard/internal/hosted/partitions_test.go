package hosted

import (
	"strings"
	"testing"

	"millrace/partition"
	"millrace/partition/partitiontest"
)

// TestDropWhileVisiting drops nine in ten partitions while iterating over them, as installing a snapshot may.
func TestDropWhileVisiting(t *testing.T) {
	inReplica(t, func(r *fakeReplica) {
		for i := range int32(200) {
			r.do(r.Adopt(partition.ID{Index: i}, -1))
		}
		want, visited := r.partitions.Len(), 0
		for p := range r.partitions.all {
			visited++
			if visited%10 != 0 {
				r.partitions.drop(p)
			}
		}
		if visited != want {
			t.Errorf("visited %d partitions, want %d", visited, want)
		}
	})
}

func TestCheckDetectsCorruptState(t *testing.T) {
	for want, corrupt := range map[string]func(*Partitions){
		"appended state of term": func(s *Partitions) { s.byID[first].admission.term++ },
		"the next offset":        func(s *Partitions) { s.byID[first].admission.next++ },
		"stale directory entry":  func(s *Partitions) { s.byID[first].Base++ },
		"incomplete partitions":  func(s *Partitions) { s.byID[first].incomplete = true },
		"changed partitions":     func(s *Partitions) { s.changed = nil },
		"stalled partitions":     func(s *Partitions) { s.byID[first].staging.stalledUntil = 1 },
		"producer entries":       func(s *Partitions) { s.handle.producerEntries.Add(1) },
		"queue bytes":            func(s *Partitions) { s.queues.bytes++ },
	} {
		inReplica(t, func(r *fakeReplica) {
			r.do(r.produce(partitiontest.Producer{}, "x"))
			corrupt(r.partitions)
			if err := r.partitions.Check(false); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want an error with %q", err, want)
			}
		})
	}
}
