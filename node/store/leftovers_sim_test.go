package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/partition"
)

func TestLeftoversAndVerdicts(t *testing.T) {
	for name, run := range map[string]func(uint64) error{
		"endless rescue": runEndlessRescue, "dead destination": runDeadDestination,
		"vanished partition": runVanishedPartition, "excluded holder": runExcludedHolder,
		"corrupt survivor": runCorruptSurvivor,
	} {
		for seed := range seedCount(6, 1) {
			if err := run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

// expectVerdict waits until a broker has the given verdict for a topic, if the brokers in lost were declared lost.
func (s *story) expectVerdict(broker int, t *catalog.Topic, lost []int32, want recovery.State, waitsFor ...int32) {
	s.do(func() error {
		return s.on(s.h, broker-1, func(h host.Host, set *Set) error {
			var got recovery.Verdict
			for range 50 {
				got = recovery.Verdict{State: recovery.Served}
				for _, j := range set.Verdicts(set.Catalog(), lost, time.Second) {
					if slices.Contains(j.Partitions, catalog.PartitionID{Topic: t.ID}) {
						got = j.Verdict
					}
				}
				if got.State == want && slices.Equal(got.WaitsFor(), waitsFor) {
					return nil
				}
				h.Clock.Sleep(100 * time.Millisecond)
			}
			return fmt.Errorf("%s: got the verdict %+v, want state %d and a wait for %v", t.Name, got, want, waitsFor)
		})
	})
}

// createBeside creates topics until one is in the shard of t.
func (s *story) createBeside(t *catalog.Topic) *catalog.Topic {
	for id := t.ID[0] + 1; s.err == nil; id++ {
		other := s.create(id, t.Partitions[0].Replicas...)
		if s.err == nil && other.Partitions[0].Shard == t.Partitions[0].Shard {
			return other
		}
	}
	return t
}

// runEndlessRescue leaves a fenced shard with a partition that no survivor has. The brokers that return must still set
// aside their records of its other partition, although only one of them becomes authoritative.
func runEndlessRescue(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3, 4)
		gone := s.createBeside(t)
		s.write(t, "shared")
		s.write(gone, "gone")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.move(gone, 5)
		s.h.Clock.Sleep(2 * time.Second)
		s.cut(4)
		s.write(t, "missed")
		s.cut(2, 3, 5)
		s.recoverOn(1)
		s.start(4)
		s.awaitFenced(2, 3)
		s.acceptLosses(5)
		s.write(t, "after the loss")
		s.start(2, 3)
		for _, broker := range []int{2, 3} {
			s.expectCopy(broker, partition.OffsetRange{Start: 1, End: 2}, "missed")
			s.expectUndecidedUntilListed(broker)
		}
		s.expectVerdict(1, gone, nil, recovery.Lost)
		s.cut(3)
		s.start(3)
		s.expectCopy(3, partition.OffsetRange{Start: 1, End: 2}, "missed")
	})
}

// runDeadDestination resumes a partition from an older replica, while a broker has newer records from a reassignment
// whose other brokers are lost.
func runDeadDestination(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 1)
		s.write(t, "shared")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		for range 20 {
			s.write(t, strings.Repeat("copied", 2000))
		}
		s.slow = true // broker 3 keeps the reassignment undecided
		moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{4, 3, 5}}}
		s.must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: moves})
		s.h.Clock.Sleep(5 * time.Second)
		s.cut(2, 3, 4, 5)
		s.recoverOn(4)
		s.start(1)
		s.acceptLosses(2, 3, 5)
		s.write(t, "after the loss")
		s.expectCopy(4, partition.OffsetRange{Start: 1, End: 21}, "copied")
		s.expectUndecidedUntilListed(4)
		s.expect("the reassignments", func() any { return s.any().Catalog().Moves.Len() }, 1)
	})
}

// runVanishedPartition loses the reassignment of a partition's only replica, and then its new disk.
func runVanishedPartition(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2)
		s.write(t, "gone")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.move(t, 5)
		s.h.Clock.Sleep(time.Second)
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.start(2)
		s.expectVerdict(1, t, nil, recovery.Waiting, 3, 4, 5)
		s.expectVerdict(1, t, []int32{3, 4, 5}, recovery.Lost)
		s.acceptLosses(3, 4)
		s.expectVerdict(2, t, nil, recovery.Waiting, 5)
		s.acceptLosses(5)
		s.expectVerdict(2, t, nil, recovery.Lost)
	})
}

// runExcludedHolder elects the stale one of two replicas, while the other is only cut off and keeps acknowledging.
func runExcludedHolder(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 5, 4)
		s.write(t, "shared")
		s.h.Clock.Sleep(time.Second)
		s.cut(4)
		s.write(t, "alone")
		for _, other := range s.nodes[:4] {
			s.world.Cut(s.nodes[4], other)
			s.world.Cut(other, s.nodes[4])
		}
		s.start(4)
		s.awaitFenced(5)
		s.expectVerdict(1, t, nil, recovery.Waiting, 5)
		s.expectVerdict(1, t, []int32{5}, recovery.NeedsAcceptance)
		found := s.acceptLosses()
		s.expect("the excluded brokers", func() any { return found[0].Excluded }, "[5]")
		s.write(t, "elected")
		s.h.Clock.Sleep(10 * time.Second)
		s.do(func() error { return s.produce(s.h, s.sets[4], t, 0, "after the election") })
		for _, other := range s.nodes[:4] {
			s.world.Heal(s.nodes[4], other)
			s.world.Heal(other, s.nodes[4])
		}
		s.expectCopy(5, partition.OffsetRange{Start: 1, End: 3}, "after the election")
		s.expectValues(4, t, "shared", "elected")
	})
}

// runCorruptSurvivor corrupts a record on the one of two replicas that is up. Only that partition needs the other.
func runCorruptSurvivor(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3)
		intact := s.createBeside(t)
		s.write(t, "corrupt")
		s.h.Clock.Sleep(time.Second)
		s.cut(3)
		s.write(t, "alone")
		s.do(func() error { return s.on(s.h, 1, func(_ host.Host, set *Set) error { return set.Checkpoint() }) })
		s.cut(2)
		s.nodes[1].FlipValue([]byte("corrupt"), func(path string) bool { return strings.HasSuffix(path, ".log") })
		s.start(2)
		s.write(intact, "served")
		s.do(func() error {
			return s.on(s.h, 1, func(_ host.Host, set *Set) error {
				_, _ = values(set, t, 0) // the read finds the corruption
				return nil
			})
		})
		s.expectVerdict(1, t, nil, recovery.Waiting, 3)
		s.expectVerdict(1, t, []int32{3}, recovery.Unproven)
		s.expectVerdict(1, intact, []int32{3}, recovery.Served)
		s.start(3)
		s.expectVerdict(1, t, nil, recovery.Served)
	})
}
