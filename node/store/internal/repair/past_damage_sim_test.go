package repair_test

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/node/store/internal/repair"
	"millrace/sim"
)

// Options.PastDamage may discard a coordinator's record only once all three replicas have reported it as missing.
func TestPastDamageNeedsEveryReplica(t *testing.T) {
	err := storetest.RunStory(1, level.Newest, func(s *storetest.Story) {
		c := catalog.CreateTopic{ID: catalog.ID{1}, Name: "__consumer_offsets", Assignments: [][]int32{{3, 4, 5}}}
		topic := s.Must(c).Topic
		for _, value := range []string{"before", "corrupt", "after"} {
			s.Write(topic, value)
		}
		s.Host.Clock.Sleep(time.Second)
		for i := 2; i < 5; i++ {
			s.Do(func() error {
				return s.On(s.Host, i, func(_ host.Host, set *store.Set) error { return set.Checkpoint() })
			})
			s.Crash(i, sim.Power)
			s.Nodes[i].FlipValue([]byte("corrupt"), func(path string) bool { return strings.HasSuffix(path, ".log") })
		}
		options := s.Options
		s.Options = func(i int, o *store.Options) {
			options(i, o)
			o.PastDamage, o.ScrubEvery = i == 2, time.Minute
		}
		discards := func() any {
			return s.Nodes[2].Said("coordinator discarded corrupt or missing records: " + repair.AfterLoss)
		}
		s.Start(3, 4)
		s.Host.Clock.Sleep(30 * time.Second)
		s.Expect("discarded ranges without broker 5", discards, 0)
		s.Start(5)
		s.Host.Clock.Sleep(40 * time.Second)
		s.Expect("discarded ranges", discards, 1)
		for _, set := range s.Sets[2:] {
			s.Expect("the replica is whole", func() any {
				place, _ := set.PeekPartition(topic.Partitions[0].Shard,
					storetest.PartitionOf(catalog.PartitionID{Topic: topic.ID}))
				return place.Log.Whole() && !place.Unrepairable
			}, true)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
