package shard

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"millrace/internal/base/ordered"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/wal"
)

const stateQueue = "queue/"

// queueKey returns the key of a queue's state record. The group name is hashed because it may exceed the WAL's key
// length.
func queueKey(id partition.ID, group string) string {
	sum := sha256.Sum256([]byte(group))
	return stateQueue + id.String() + "/" + hex.EncodeToString(sum[:16])
}

// queueChange is the state of all queues at two captures. Any task may read it.
type queueChange struct{ previous, current queueSets }

// capture returns what changed since the last capture.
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
				state = append(state, wal.State{Key: queueKey(id, group)})
			}
		}
		for group, q := range current.All {
			if q != previous.Get(group) {
				state = append(state, wal.State{Key: queueKey(id, group), Value: q.Encode([]byte{stateVersion})})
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
		if !strings.HasPrefix(record.Key, stateQueue) {
			continue
		}
		id, q, err := decodeQueue(record)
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

func decodeQueue(record wal.State) (partition.ID, *queue.Queue, error) {
	name, _, _ := strings.Cut(strings.TrimPrefix(record.Key, stateQueue), "/")
	id, ok := partition.ParseID(name)
	if !ok || len(record.Value) == 0 || record.Value[0] != stateVersion {
		return id, nil, fmt.Errorf("corrupt, or written by a newer release")
	}
	q, err := queue.Decode(record.Value[1:])
	if err == nil && queueKey(id, q.Group) != record.Key {
		err = fmt.Errorf("it belongs to group %q", q.Group)
	}
	return id, q, err
}
