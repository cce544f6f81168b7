package entry

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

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

// QueueRecord returns the state record of a share group's queue in a partition. With a nil queue, it deletes that.
func QueueRecord(id partition.ID, group string, q *queue.Queue) wal.State {
	s := wal.State{Key: queueKey(id, group)}
	if q != nil {
		s.Value = q.Encode([]byte{stateVersion})
	}
	return s
}

// IsQueueRecord reports whether a state record is one for DecodeQueue.
func IsQueueRecord(s wal.State) bool { return strings.HasPrefix(s.Key, stateQueue) }

// DecodeQueue is the inverse of QueueRecord.
func DecodeQueue(record wal.State) (partition.ID, *queue.Queue, error) {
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
