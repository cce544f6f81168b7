package store_test

import (
	"testing"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/internal/storetest"
)

func TestOverviewCountsTheCopyOfAWaitingReassignment(t *testing.T) {
	err := storetest.RunStory(1, level.Newest, func(s *storetest.Story) {
		topic := s.Create(1, 4)
		s.Write(topic, "record")
		bytesOn := func(broker int) int64 {
			return s.Sets[broker-1].Overview(func(*catalog.Topic) int { return 1 }).Bytes
		}
		want := bytesOn(4)
		s.Cut(1)
		move := catalog.Reassignment{ID: catalog.PartitionID{Topic: topic.ID}, Replicas: []int32{4, 3, 1}}
		s.Must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: []catalog.Reassignment{move}})
		s.Await("broker 3 counts its copy", func() bool { return bytesOn(3) > 0 })
		s.Expect("the sizes", func() any { return []int64{bytesOn(3), bytesOn(4)} }, []int64{want, want})
		s.Expect("the replicas", func() any {
			return storetest.Newest(s.Any(), topic).Partitions[0].Replicas
		}, []int32{4})
		s.Start(1)
	})
	if err != nil {
		t.Fatal(err)
	}
}
