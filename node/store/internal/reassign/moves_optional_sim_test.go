package reassign_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
)

// These tests check that a reassignment never stops a partition whose own replicas are healthy.

// runStoryWith runs a story for a few seeds, on brokers with changed options.
func runStoryWith(t *testing.T, change func(i int, o *store.Options), script func(*storetest.Story)) {
	t.Helper()
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		err := storetest.RunLost(seed, func(l *storetest.LostWorld, h host.Host) error {
			options := l.Options
			l.Options = func(i int, o *store.Options) {
				options(i, o)
				change(i, o)
			}
			s := &storetest.Story{LostWorld: l, Host: h}
			s.Start(1, 2, 3, 4, 5)
			script(s)
			return s.Err
		})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func minInSync(n int) func(int, *store.Options) {
	return func(_ int, o *store.Options) {
		defaults := o.Settings
		o.Settings = func(image *catalog.Image, t *catalog.Topic) shard.Settings {
			s := defaults(image, t)
			s.MinInSync = n
			return s
		}
	}
}

func beginMove(s *storetest.Story, t *catalog.Topic, to ...int32) {
	moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: to}}
	s.Must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: moves})
}

// beginSlowMove creates a topic with records, and starts a move that broker 3 cannot finish while s.slow is set.
func beginSlowMove(s *storetest.Story, from, to []int32) *catalog.Topic {
	t := s.Create(1, from...)
	s.Topics = append(s.Topics, t)
	s.Do(func() error { return s.Load(s.Host, "bulk", 20) })
	s.Slow = true
	beginMove(s, t, to...)
	s.Host.Clock.Sleep(time.Second)
	return t
}

func expectReplicas(s *storetest.Story, t *catalog.Topic, want ...int32) {
	s.Expect("the replicas", func() any { return storetest.Newest(s.Any(), t).Partitions[0].Replicas }, want)
}

func awaitMoved(s *storetest.Story, t *catalog.Topic, want ...int32) {
	s.Await("the reassignment ends", func() bool { return s.Any().Catalog().Moves.Len() == 0 })
	expectReplicas(s, t, want...)
}

func TestNoSealWithoutController(t *testing.T) {
	runStoryWith(t, minInSync(1), func(s *storetest.Story) {
		topic := beginSlowMove(s, []int32{4}, []int32{3})
		s.Cut(1, 2, 5)
		s.Slow = false
		for range 20 {
			s.Host.Clock.Sleep(time.Second)
			s.WriteWithin(time.Second, topic, "without a controller")
		}
		s.Start(1, 2, 5)
		awaitMoved(s, topic, 3)
	})
}

func moveWait(s *storetest.Story, broker int, t *catalog.Topic) store.MoveWait {
	set := s.Sets[broker-1]
	m, _ := set.Catalog().Moves.Get(catalog.PartitionID{Topic: t.ID})
	return set.MoveWait(set.Catalog(), m)
}

func TestQuorumLossDuringSealIsReported(t *testing.T) {
	runStoryWith(t, minInSync(1), func(s *storetest.Story) {
		topic := beginSlowMove(s, []int32{4}, []int32{3})
		s.Expect("whether it is sealed during the copy", func() any { return moveWait(s, 4, topic).Sealed }, false)
		s.Slow = false
		awaitSeal(s, 4, topic)
		s.Cut(1, 2, 5)
		s.Host.Clock.Sleep(10 * time.Second)
		s.Expect("the time since the seal", func() any {
			wait := moveWait(s, 4, topic)
			return []any{wait.Sealed, wait.SealedFor.Round(time.Second)}
		}, "[true 10s]")
		s.Start(1, 2, 5)
		awaitMoved(s, topic, 3)
	})
}

func TestMoveRestartsForReplacedDisk(t *testing.T) {
	runStoryWith(t, minInSync(3), func(s *storetest.Story) {
		topic := beginSlowMove(s, []int32{1, 2, 4}, []int32{1, 2, 3})
		s.Cut(3)
		s.Nodes[2].ReplaceDisk()
		s.AcceptLosses(3)
		s.Start(3)
		s.Host.Clock.Sleep(15 * time.Second)
		s.WriteWithin(time.Second, topic, "during the second copy")
		s.Slow = false
		awaitMoved(s, topic, 1, 2, 3)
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
			runStoryWith(t, minInSync(c.minInSync), func(s *storetest.Story) {
				topic := beginSlowMove(s, c.from, c.to)
				s.Cut(c.down...)
				s.Slow = false
				s.Host.Clock.Sleep(15 * time.Second)
				s.WriteWithin(time.Second, topic, "during the outage")
				if c.switches {
					expectReplicas(s, topic, c.to...)
				} else {
					expectReplicas(s, topic, c.from...)
					s.Expect("the awaited replicas", func() any { return moveWait(s, 4, topic).Replicas }, c.down)
				}
				s.Start(slices.Clone(c.down)...)
				awaitMoved(s, topic, c.to...)
			})
		})
	}
}

// TestWaitingMoveSendsLittle compares the messages of a move that waits for a broker with those after its cancellation.
func TestWaitingMoveSendsLittle(t *testing.T) {
	runStoryWith(t, minInSync(2), func(s *storetest.Story) {
		sendsPerSecond := func() int {
			s.Host.Clock.Sleep(15 * time.Second)
			before := s.Sends
			s.Host.Clock.Sleep(10 * time.Second)
			return (s.Sends - before) / 10
		}
		topic := beginSlowMove(s, []int32{4, 5, 1}, []int32{1, 2, 3})
		s.Cut(3)
		s.Slow = false
		waiting := sendsPerSecond()
		s.Expect("the awaited replicas", func() any { return moveWait(s, 4, topic).Replicas }, "[3]")
		s.Must(catalog.CancelMoves{Partitions: []catalog.PartitionID{{Topic: topic.ID}}})
		const limit = 40
		if extra := waiting - sendsPerSecond(); extra > limit {
			t.Errorf("got %d messages a second for the waiting move, want at most %d", extra, limit)
		}
	})
}

// TestMoveOffLostDiskDoesNotWait lacks a new replica, but would otherwise keep a lost one from being rebuilt.
func TestMoveOffLostDiskDoesNotWait(t *testing.T) {
	runStoryWith(t, minInSync(2), func(s *storetest.Story) {
		topic := beginSlowMove(s, []int32{1, 2, 4}, []int32{1, 2, 3})
		s.Cut(3, 4)
		s.AwaitFenced(3, 4)
		expectReplicas(s, topic, 1, 2, 4)
		s.AcceptLosses(4)
		s.Host.Clock.Sleep(5 * time.Second)
		expectReplicas(s, topic, 1, 2, 3)
	})
}

func TestMoveToGoneBrokerCanBeCancelled(t *testing.T) {
	runStoryWith(t, minInSync(3), func(s *storetest.Story) {
		topic := beginSlowMove(s, []int32{1, 2, 4}, []int32{1, 2, 3})
		s.Cut(3)
		s.AcceptLosses(3)
		s.Host.Clock.Sleep(15 * time.Second)
		s.Must(catalog.CancelMoves{Partitions: []catalog.PartitionID{{Topic: topic.ID}}})
		awaitMoved(s, topic, 1, 2, 4)
		s.WriteWithin(time.Second, topic, "after the cancellation")
	})
}

// TestCopySurvivesCompaction copies a segment that compaction replaces every second, and that takes 20 s to copy.
func TestCopySurvivesCompaction(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	const keys, valueBytes, rate = 200, 20_000, 200_000
	options := func(_ int, o *store.Options) {
		o.CopyBytes = 1 << 20
		o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return rate }
		o.Cleaning = func(*catalog.Image) store.CompactionOptions { return store.CompactionOptions{Every: time.Second} }
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
			s := storetest.SmallOptions().Settings(nil, nil)
			s.Compaction = &partition.CompactionConfig{DeleteRetentionMs: 1000, SegmentBytes: 16 << 20}
			return s
		}
	}
	write := func(s *storetest.Story, t *catalog.Topic, key int) {
		s.Write(t, fmt.Sprint("key-", key, "=", strings.Repeat("x", valueBytes)))
	}
	fill := func(s *storetest.Story, t *catalog.Topic) {
		for key := range keys {
			write(s, t, key)
		}
		s.Host.Clock.Sleep(5 * time.Second)
	}
	updateUntil := func(s *storetest.Story, t *catalog.Topic, done func() bool) {
		for n := 0; n < 60 && !done(); n++ {
			write(s, t, n%5)
			s.Host.Clock.Sleep(time.Second)
		}
		s.Expect("whether the copy has ended after a minute", func() any { return done() }, true)
		s.Expect("the bytes copied beyond 1.5 times the keys", func() any {
			return max(s.Sets[2].Metrics().Filled.Peek()-keys*valueBytes*3/2, 0)
		}, 0)
	}
	t.Run("reassignment", func(t *testing.T) {
		runStoryWith(t, options, func(s *storetest.Story) {
			topic := s.Create(1, 4)
			fill(s, topic)
			beginMove(s, topic, 3)
			updateUntil(s, topic, func() bool {
				return slices.Equal(s.InSync(storetest.Newest(s.Any(), topic)), []int32{3})
			})
		})
	})
	t.Run("repair", func(t *testing.T) {
		runStoryWith(t, options, func(s *storetest.Story) {
			topic := s.Create(1, 4, 5, 3)
			s.Cut(3)
			fill(s, topic)
			s.Start(3)
			updateUntil(s, topic, func() bool {
				c, _ := s.Sets[2].ReplicaIn(topic.Partitions[0].Shard, partition.ID{Topic: topic.ID})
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
	runStoryWith(t, func(_ int, o *store.Options) {
		o.ReserveHigh, o.ReserveLow = 2<<20, 1<<20
		o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings { return shard.DefaultSettings() }
	}, func(s *storetest.Story) {
		large, own := s.Create(1, 4), s.Create(2, 3)
		for range capacity / valueBytes {
			s.Write(large, strings.Repeat("x", valueBytes))
		}
		s.Nodes[2].SetCapacity(capacity)
		s.Host.Clock.Sleep(2 * time.Second) // until the broker has measured the smaller disk
		beginMove(s, large, 3)
		for range 20 {
			s.Host.Clock.Sleep(time.Second)
			s.WriteWithin(time.Second, own, strings.Repeat("x", 20<<10))
		}
		expectReplicas(s, large, 4)
		s.Expect("whether the copy waits for space", func() any { return moveWait(s, 3, large).Space }, true)
		s.Nodes[2].SetCapacity(2 * capacity)
		awaitMoved(s, large, 3)
	})
}

// TestRefillUsesTheSpaceOfProducers replaces a disk by one that has less free space than reassignments leave.
func TestRefillUsesTheSpaceOfProducers(t *testing.T) {
	const capacity = 4000 << 20
	runStoryWith(t, func(_ int, o *store.Options) {
		o.ReserveHigh, o.ReserveLow = capacity-190<<20, 1<<20
	}, func(s *storetest.Story) {
		topic := s.Create(1, 1, 2, 3)
		s.Write(topic, strings.Repeat("x", 100<<10))
		s.Cut(3)
		s.Nodes[2].ReplaceDisk()
		s.Nodes[2].SetCapacity(capacity)
		s.AcceptLosses(3)
		s.Start(3)
		s.Host.Clock.Sleep(15 * time.Second)
		s.Expect("whether the partition is in a new shard", func() any {
			return storetest.Newest(s.Sets[0], topic).Partitions[0].Shard != topic.Partitions[0].Shard
		}, true)
		awaitMoved(s, topic, 1, 2, 3)
	})
}
