package store

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
)

func TestOverviewCountsTheCopyOfAWaitingReassignment(t *testing.T) {
	err := runStory(1, level.Newest, func(s *story) {
		topic := s.create(1, 4)
		s.write(topic, "record")
		bytesOn := func(broker int) int64 {
			return s.sets[broker-1].Overview(func(*catalog.Topic) int { return 1 }).Bytes
		}
		want := bytesOn(4)
		s.cut(1)
		move := catalog.Reassignment{ID: catalog.PartitionID{Topic: topic.ID}, Replicas: []int32{4, 3, 1}}
		s.must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: []catalog.Reassignment{move}})
		s.await("broker 3 counts its copy", func() bool { return bytesOn(3) > 0 })
		s.expect("the sizes", func() any { return []int64{bytesOn(3), bytesOn(4)} }, []int64{want, want})
		s.expect("the replicas", func() any { return newest(s.any(), topic).Partitions[0].Replicas }, []int32{4})
		s.start(1)
	})
	if err != nil {
		t.Fatal(err)
	}
}
