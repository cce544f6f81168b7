package hosted

import (
	"fmt"

	"millrace/internal/base/ordered"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/wal"
)

// queueChange is the state of all queues at two consecutive checkpoints. Any task may read it.
type queueChange struct{ previous, current queueSets }

// capture returns how the queues have changed since the last checkpoint.
func (s *queues) capture() queueChange {
	c := queueChange{s.saved, s.applied}
	s.saved = s.applied
	return c
}

// appendRecords appends the records of the changed queues, and deletions for those that are gone.
func (c queueChange) appendRecords(state []wal.State) []wal.State {
	ordered.Diff(c.previous, c.current, func(id partition.ID, _, _ **queue.Set) {
		previous, _ := c.previous.Get(id)
		current, _ := c.current.Get(id)
		for group := range previous.All {
			if current.Get(group) == nil {
				state = append(state, entry.QueueRecord(id, group, nil))
			}
		}
		for group, q := range current.All {
			if q != previous.Get(group) {
				state = append(state, entry.QueueRecord(id, group, q))
			}
		}
	})
	return state
}

// open reads the queues of a checkpoint. The records are sorted by key, so those of a partition are adjacent.
func (s *queues) open(state []wal.State) error {
	var current partition.ID
	var list []*queue.Queue
	for _, record := range state {
		if !entry.IsQueueRecord(record) {
			continue
		}
		id, q, err := entry.DecodeQueue(record)
		if err != nil {
			return fmt.Errorf("read the checkpoint record %q: %w", record.Key, err)
		}
		if id != current {
			s.set(current, queue.NewSet(list))
			current, list = id, nil
		}
		list = append(list, q)
	}
	s.set(current, queue.NewSet(list))
	s.saved = s.applied
	return nil
}
