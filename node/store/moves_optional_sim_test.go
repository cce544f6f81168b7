package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

// These tests check that a reassignment never stops a partition whose own replicas are healthy.

// runStoryWith runs a story for a few seeds, on brokers with changed options.
func runStoryWith(t *testing.T, change func(i int, o *Options), script func(*story)) {
	t.Helper()
	for seed := range seedCount(4, 1) {
		err := runLost(seed, func(l *lostWorld, h host.Host) error {
			options := l.options
			l.options = func(i int, o *Options) {
				options(i, o)
				change(i, o)
			}
			s := &story{lostWorld: l, h: h}
			s.start(1, 2, 3, 4, 5)
			script(s)
			return s.err
		})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func minInSync(n int) func(int, *Options) {
	return func(_ int, o *Options) {
		defaults := o.Settings
		o.Settings = func(image *catalog.Image, t *catalog.Topic) shard.Settings {
			s := defaults(image, t)
			s.MinInSync = n
			return s
		}
	}
}

func (s *story) beginMove(t *catalog.Topic, to ...int32) {
	moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: to}}
	s.must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: moves})
}

// beginSlowMove creates a topic with records, and starts a move that broker 3 cannot finish while s.slow is set.
func (s *story) beginSlowMove(from, to []int32) *catalog.Topic {
	t := s.create(1, from...)
	s.topics = append(s.topics, t)
	s.do(func() error { return s.load(s.h, "bulk", 20) })
	s.slow = true
	s.beginMove(t, to...)
	s.h.Clock.Sleep(time.Second)
	return t
}

func (s *story) expectReplicas(t *catalog.Topic, want ...int32) {
	s.expect("the replicas", func() any { return newest(s.any(), t).Partitions[0].Replicas }, want)
}

func (s *story) awaitMoved(t *catalog.Topic, want ...int32) {
	s.await("the reassignment ends", func() bool { return s.any().Catalog().Moves.Len() == 0 })
	s.expectReplicas(t, want...)
}

func TestNoSealWithoutController(t *testing.T) {
	runStoryWith(t, minInSync(1), func(s *story) {
		topic := s.beginSlowMove([]int32{4}, []int32{3})
		s.cut(1, 2, 5)
		s.slow = false
		for range 20 {
			s.h.Clock.Sleep(time.Second)
			s.writeWithin(time.Second, topic, "without a controller")
		}
		s.start(1, 2, 5)
		s.awaitMoved(topic, 3)
	})
}

func (s *story) moveWait(broker int, t *catalog.Topic) MoveWait {
	set := s.sets[broker-1]
	m, _ := set.Catalog().Moves.Get(catalog.PartitionID{Topic: t.ID})
	return set.MoveWait(set.Catalog(), m)
}

func TestQuorumLossDuringSealIsReported(t *testing.T) {
	runStoryWith(t, minInSync(1), func(s *story) {
		topic := s.beginSlowMove([]int32{4}, []int32{3})
		s.expect("whether it is sealed during the copy", func() any { return s.moveWait(4, topic).Sealed }, false)
		s.slow = false
		s.awaitSeal(4, topic)
		s.cut(1, 2, 5)
		s.h.Clock.Sleep(10 * time.Second)
		s.expect("the time since the seal", func() any {
			wait := s.moveWait(4, topic)
			return []any{wait.Sealed, wait.SealedFor.Round(time.Second)}
		}, "[true 10s]")
		s.start(1, 2, 5)
		s.awaitMoved(topic, 3)
	})
}

func TestMoveRestartsForReplacedDisk(t *testing.T) {
	runStoryWith(t, minInSync(3), func(s *story) {
		topic := s.beginSlowMove([]int32{1, 2, 4}, []int32{1, 2, 3})
		s.cut(3)
		s.nodes[2].ReplaceDisk()
		s.acceptLosses(3)
		s.start(3)
		s.h.Clock.Sleep(15 * time.Second)
		s.writeWithin(time.Second, topic, "during the second copy")
		s.slow = false
		s.awaitMoved(topic, 1, 2, 3)
	})
}

func TestMoveWaitsForDestination(t *testing.T) {
	for _, c := range []struct {
		name      string
		from, to  []int32
		minInSync int
		down      []int
		switches  bool
	}{
		{name: "new replica", from: []int32{1, 2, 4}, to: []int32{1, 2, 3}, minInSync: 3, down: []int{3}},
		{name: "enough others", from: []int32{1, 2, 4}, to: []int32{1, 2, 3}, minInSync: 2, down: []int{3}},
		{name: "more replicas", from: []int32{4}, to: []int32{4, 2, 3}, minInSync: 3, down: []int{3}},
		{name: "fewer replicas", from: []int32{1, 2, 4, 5}, to: []int32{4, 2, 3}, minInSync: 3, down: []int{2}},
		{name: "kept", from: []int32{1, 2, 4}, to: []int32{1, 2, 3}, minInSync: 2, down: []int{2}, switches: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			runStoryWith(t, minInSync(c.minInSync), func(s *story) {
				topic := s.beginSlowMove(c.from, c.to)
				s.cut(c.down...)
				s.slow = false
				s.h.Clock.Sleep(15 * time.Second)
				s.writeWithin(time.Second, topic, "during the outage")
				if c.switches {
					s.expectReplicas(topic, c.to...)
				} else {
					s.expectReplicas(topic, c.from...)
					s.expect("the awaited replicas", func() any { return s.moveWait(4, topic).Replicas }, c.down)
				}
				s.start(slices.Clone(c.down)...)
				s.awaitMoved(topic, c.to...)
			})
		})
	}
}

// TestWaitingMoveSendsLittle compares the messages of a move that waits for a broker with those after its cancellation.
func TestWaitingMoveSendsLittle(t *testing.T) {
	runStoryWith(t, minInSync(2), func(s *story) {
		sendsPerSecond := func() int {
			s.h.Clock.Sleep(15 * time.Second)
			before := s.sends
			s.h.Clock.Sleep(10 * time.Second)
			return (s.sends - before) / 10
		}
		topic := s.beginSlowMove([]int32{4, 5, 1}, []int32{1, 2, 3})
		s.cut(3)
		s.slow = false
		waiting := sendsPerSecond()
		s.expect("the awaited replicas", func() any { return s.moveWait(4, topic).Replicas }, "[3]")
		s.must(catalog.CancelMoves{Partitions: []catalog.PartitionID{{Topic: topic.ID}}})
		const limit = 40
		if extra := waiting - sendsPerSecond(); extra > limit {
			t.Errorf("got %d messages a second for the waiting move, want at most %d", extra, limit)
		}
	})
}

// TestMoveOffLostDiskDoesNotWait lacks a new replica, but would otherwise keep a lost one from being rebuilt.
func TestMoveOffLostDiskDoesNotWait(t *testing.T) {
	runStoryWith(t, minInSync(2), func(s *story) {
		topic := s.beginSlowMove([]int32{1, 2, 4}, []int32{1, 2, 3})
		s.cut(3, 4)
		s.awaitFenced(3, 4)
		s.expectReplicas(topic, 1, 2, 4)
		s.acceptLosses(4)
		s.h.Clock.Sleep(5 * time.Second)
		s.expectReplicas(topic, 1, 2, 3)
	})
}

func TestMoveToGoneBrokerCanBeCancelled(t *testing.T) {
	runStoryWith(t, minInSync(3), func(s *story) {
		topic := s.beginSlowMove([]int32{1, 2, 4}, []int32{1, 2, 3})
		s.cut(3)
		s.acceptLosses(3)
		s.h.Clock.Sleep(15 * time.Second)
		s.must(catalog.CancelMoves{Partitions: []catalog.PartitionID{{Topic: topic.ID}}})
		s.awaitMoved(topic, 1, 2, 4)
		s.writeWithin(time.Second, topic, "after the cancellation")
	})
}

// TestCopySurvivesCompaction copies a segment that compaction replaces every second, and that takes 20 s to copy.
func TestCopySurvivesCompaction(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	const keys, valueBytes, rate = 200, 20_000, 200_000
	options := func(_ int, o *Options) {
		o.CopyBytes = 1 << 20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return rate }
		o.Cleaning = func(*catalog.Image) CompactionOptions { return CompactionOptions{Every: time.Second} }
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
			s := smallOptions().Settings(nil, nil)
			s.Compaction = &partition.CompactionConfig{DeleteRetentionMs: 1000, SegmentBytes: 16 << 20}
			return s
		}
	}
	write := func(s *story, t *catalog.Topic, key int) {
		s.write(t, fmt.Sprint("key-", key, "=", strings.Repeat("x", valueBytes)))
	}
	fill := func(s *story, t *catalog.Topic) {
		for key := range keys {
			write(s, t, key)
		}
		s.h.Clock.Sleep(5 * time.Second)
	}
	updateUntil := func(s *story, t *catalog.Topic, done func() bool) {
		for n := 0; n < 60 && !done(); n++ {
			write(s, t, n%5)
			s.h.Clock.Sleep(time.Second)
		}
		s.expect("whether the copy has ended after a minute", func() any { return done() }, true)
		s.expect("the bytes copied beyond 1.5 times the keys", func() any {
			return max(s.sets[2].numbers.Filled.Peek()-keys*valueBytes*3/2, 0)
		}, 0)
	}
	t.Run("reassignment", func(t *testing.T) {
		runStoryWith(t, options, func(s *story) {
			topic := s.create(1, 4)
			fill(s, topic)
			s.beginMove(topic, 3)
			updateUntil(s, topic, func() bool { return slices.Equal(s.inSync(newest(s.any(), topic)), []int32{3}) })
		})
	})
	t.Run("repair", func(t *testing.T) {
		runStoryWith(t, options, func(s *story) {
			topic := s.create(1, 4, 5, 3)
			s.cut(3)
			fill(s, topic)
			s.start(3)
			updateUntil(s, topic, func() bool {
				c, _ := s.sets[2].ReplicaIn(topic.Partitions[0].Shard, partition.ID{Topic: topic.ID})
				return c.Whole && c.Bytes >= keys*valueBytes
			})
		})
	})
}

// TestCopyLeavesSpaceForProducers moves a partition to a disk that is too small for it.
func TestCopyLeavesSpaceForProducers(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	const capacity, valueBytes = 30 << 20, 100 << 10
	runStoryWith(t, func(_ int, o *Options) {
		o.ReserveHigh, o.ReserveLow = 2<<20, 1<<20
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings { return shard.DefaultSettings() }
	}, func(s *story) {
		large, own := s.create(1, 4), s.create(2, 3)
		for range capacity / valueBytes {
			s.write(large, strings.Repeat("x", valueBytes))
		}
		s.nodes[2].SetCapacity(capacity)
		s.beginMove(large, 3)
		for range 20 {
			s.h.Clock.Sleep(time.Second)
			s.writeWithin(time.Second, own, strings.Repeat("x", 20<<10))
		}
		s.expectReplicas(large, 4)
		s.expect("whether the copy waits for space", func() any { return s.moveWait(3, large).Space }, true)
		s.nodes[2].SetCapacity(2 * capacity)
		s.awaitMoved(large, 3)
	})
}

// TestRefillUsesTheSpaceOfProducers replaces a disk by one that has less free space than reassignments leave.
func TestRefillUsesTheSpaceOfProducers(t *testing.T) {
	const capacity = 4000 << 20
	runStoryWith(t, func(_ int, o *Options) { o.ReserveHigh, o.ReserveLow = capacity-190<<20, 1<<20 }, func(s *story) {
		topic := s.create(1, 1, 2, 3)
		s.write(topic, strings.Repeat("x", 100<<10))
		s.cut(3)
		s.nodes[2].ReplaceDisk()
		s.nodes[2].SetCapacity(capacity)
		s.acceptLosses(3)
		s.start(3)
		s.h.Clock.Sleep(15 * time.Second)
		s.expect("whether the partition is in a new shard", func() any {
			return newest(s.sets[0], topic).Partitions[0].Shard != topic.Partitions[0].Shard
		}, true)
		s.awaitMoved(topic, 1, 2, 3)
	})
}
