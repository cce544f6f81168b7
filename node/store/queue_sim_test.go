package store

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/level"
)

// A request may wait between its lookup and reading the queue.
func TestQueueOfAReassignedPartitionIsUnknown(t *testing.T) {
	err := runStory(1, level.Ten, func(s *story) {
		topic := s.create(1, 4)
		s.write(topic, "record")
		var at Partition
		s.do(func() error {
			var code wire.ErrorCode
			at, code = s.sets[3].Lookup(topic.ID, 0)
			return code.Err()
		})
		result := func() any {
			_, code := at.Queue("workers")
			return code
		}
		s.expect("the result before the reassignment", result, wire.ErrNone)
		s.move(topic, 3)
		s.expect("the result after the reassignment", result, wire.ErrNotLeaderOrFollower)
	})
	if err != nil {
		t.Fatal(err)
	}
}
