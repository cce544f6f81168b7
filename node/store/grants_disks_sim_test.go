package store

import (
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/repair"
	"millrace/sim"
)

// The procedure "bad disks of two replicas" of sim/trial covers the cases in which no acknowledged record is given up.
func TestDroppedTailOfTwoReplicas(t *testing.T) {
	for name, script := range map[string]func(*story, *catalog.Topic){
		"accepted loss": func(s *story, t *catalog.Topic) {
			s.corruptLastWrite(t, 2)
			s.expectOffline(t)
		},
		"peer declared lost": func(s *story, t *catalog.Topic) {
			s.corruptLastWrite(t, 2)
			s.awaitFenced(3)
			b, _ := s.any().Catalog().Broker(3)
			s.must(catalog.LoseDirectory{Node: 3, Directory: b.Directory})
		},
		"holder": func(s *story, t *catalog.Topic) {
			s.cut(3)
			s.write(t, "before")
			s.corruptLastWrite(t, 2)
		},
		"both": func(s *story, t *catalog.Topic) {
			s.corruptLastWrite(t, 2, 3)
			s.write(t, "after")
			s.h.Clock.Sleep(time.Second)
			s.cut(3)
		},
	} {
		err := runStory(1, level.Newest, func(s *story) {
			topic := s.create(1, 2, 3)
			s.write(topic, "before")
			script(s, topic)
			s.write(topic, "after")
			s.expectValues(2, topic, "before", "after")
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Two of four replicas are not rescued if the only one of them that had a record has dropped it.
func TestDroppedTailPreventsRescue(t *testing.T) {
	err := runStory(1, level.Newest, func(s *story) {
		topic := s.create(1, 2, 3, 4, 5)
		s.write(topic, "before")
		s.cut(4)
		s.h.Clock.Sleep(10 * time.Second)
		s.write(topic, "the last write")
		s.cut(2, 3, 5)
		s.expect("the write is corrupt", func() any { return s.nodes[1].FlipLastWrite([]byte("the last write")) }, true)
		s.start(2, 4)
		s.h.Clock.Sleep(30 * time.Second)
		s.expect("the ISR without an intact replica", func() any { return s.inSync(topic) }, "[]")
		s.start(3)
		s.write(topic, "after")
		leader, _, _, _ := s.any().PartitionLeader(newest(s.any(), topic), 0)
		s.expectValues(int(leader), topic, "before", "the last write", "after")
	})
	if err != nil {
		t.Error(err)
	}
}

// corruptLastWrite cuts the power of brokers 2 and 3 after a write. It corrupts that on some, and starts them.
func (s *story) corruptLastWrite(t *catalog.Topic, brokers ...int) {
	const value = "the last write"
	s.h.Clock.Sleep(10 * time.Second)
	s.write(t, value)
	s.cut(2, 3)
	for _, b := range brokers {
		s.expect("the last write has the record", func() any { return s.nodes[b-1].FlipLastWrite([]byte(value)) }, true)
	}
	s.start(brokers...)
}

// Options.PastDamage may discard a coordinator's record only once all three replicas have reported it as missing.
func TestPastDamageNeedsEveryReplica(t *testing.T) {
	err := runStory(1, level.Newest, func(s *story) {
		c := catalog.CreateTopic{ID: catalog.ID{1}, Name: "__consumer_offsets", Assignments: [][]int32{{3, 4, 5}}}
		topic := s.must(c).Topic
		for _, value := range []string{"before", "corrupt", "after"} {
			s.write(topic, value)
		}
		s.h.Clock.Sleep(time.Second)
		for i := 2; i < 5; i++ {
			s.do(func() error {
				return s.on(s.h, i, func(h host.Host, set *Set) error { return set.checkpointer.take(deadline(h)) })
			})
			s.crash(i, sim.Power)
			s.nodes[i].FlipValue([]byte("corrupt"), func(path string) bool { return strings.HasSuffix(path, ".log") })
		}
		options := s.options
		s.options = func(i int, o *Options) {
			options(i, o)
			o.PastDamage, o.ScrubEvery = i == 2, time.Minute
		}
		discards := func() any {
			return s.nodes[2].Said("coordinator discarded corrupt or missing records: " + repair.AfterLoss)
		}
		s.start(3, 4)
		s.h.Clock.Sleep(30 * time.Second)
		s.expect("discarded ranges without broker 5", discards, 0)
		s.start(5)
		s.h.Clock.Sleep(40 * time.Second)
		s.expect("discarded ranges", discards, 1)
		for _, set := range s.sets[2:] {
			s.expect("the replica is whole", func() any {
				place, _ := set.PeekPartition(topic.Partitions[0].Shard, partitionOf(catalog.PartitionID{Topic: topic.ID}))
				return place.Log.Whole() && !place.Unrepairable
			}, true)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
