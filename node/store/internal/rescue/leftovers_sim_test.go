package rescue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/partition"
)

func TestLeftoversAndVerdicts(t *testing.T) {
	for name, run := range map[string]func(uint64) error{
		"endless rescue": runEndlessRescue, "dead destination": runDeadDestination,
		"vanished partition": runVanishedPartition, "excluded holder": runExcludedHolder,
		"corrupt survivor": runCorruptSurvivor, "missed departure": runMissedDeparture,
	} {
		for seed := range storetest.SeedCount(testing.Short(), 6, 1) {
			if err := run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

// expectVerdict waits until a broker has the given verdict for a topic, if the brokers in lost were declared lost.
func expectVerdict(
	s *storetest.Story, broker int, t *catalog.Topic, lost []int32, want recovery.State, waitsFor ...int32,
) {
	s.Do(func() error {
		return s.On(s.Host, broker-1, func(h host.Host, set *store.Set) error {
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

// runEndlessRescue leaves a fenced shard with a partition that no survivor has. The brokers that return must still set
// aside their records of its other partition, although only one of them becomes authoritative.
func runEndlessRescue(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3, 4)
		gone := s.CreateBeside(t)
		s.Write(t, "shared")
		s.Write(gone, "gone")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Move(gone, 5)
		s.Host.Clock.Sleep(2 * time.Second)
		s.Cut(4)
		s.Write(t, "missed")
		s.Cut(2, 3, 5)
		s.RecoverOn(1)
		s.Start(4)
		s.AwaitFenced(2, 3)
		s.AcceptLosses(5)
		s.Write(t, "after the loss")
		s.Start(2, 3)
		for _, broker := range []int{2, 3} {
			s.ExpectCopy(broker, partition.OffsetRange{Start: 1, End: 2}, "missed")
			s.ExpectUndecidedUntilListed(broker)
		}
		expectVerdict(s, 1, gone, nil, recovery.Lost)
		s.Cut(3)
		s.Start(3)
		s.ExpectCopy(3, partition.OffsetRange{Start: 1, End: 2}, "missed")
	})
}

// runMissedDeparture loses the reassignment of a partition out of a fenced shard, and its new disk. The authoritative
// replica has dropped the partition, so the only records left are those of a replica that missed the reassignment.
func runMissedDeparture(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3, 1)
		gone := s.CreateBeside(t)
		s.Write(t, "shared")
		s.Write(gone, "old")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Move(gone, 5)
		s.Host.Clock.Sleep(2 * time.Second)
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.AwaitFenced(2, 3, 5)
		s.Must(catalog.FenceShard{Shard: t.Partitions[0].Shard})
		s.Start(2, 4)
		s.Write(t, "rescued")
		s.Host.Clock.Sleep(time.Minute)
		s.Expect("the copies while a broker may return with the partition", func() any { return s.CopiesOf(1) }, "[]")
		s.AcceptLosses(3, 5)
		expectOldCopy := func() {
			s.Await("broker 1 reports its copy", func() bool {
				return slices.ContainsFunc(s.Sets[0].Keeper.AsideCopies(), func(c *aside.Copy) bool {
					return c.Topic == gone.Name && slices.Equal(c.Missing, []partition.OffsetRange{{Start: 0, End: 1}})
				})
			})
			expectVerdict(s, 1, gone, nil, recovery.Lost)
		}
		expectOldCopy()
		s.Cut(1)
		s.Start(1)
		expectOldCopy()
	})
}

// runDeadDestination resumes a partition from an older replica, while a broker has newer records from a reassignment
// whose other brokers are lost.
func runDeadDestination(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 1)
		s.Write(t, "shared")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		for range 20 {
			s.Write(t, strings.Repeat("copied", 2000))
		}
		s.Slow = true // broker 3 keeps the reassignment undecided
		moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{4, 3, 5}}}
		s.Must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: moves})
		s.Host.Clock.Sleep(5 * time.Second)
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(4)
		s.Start(1)
		s.AcceptLosses(2, 3, 5)
		s.Write(t, "after the loss")
		s.ExpectCopy(4, partition.OffsetRange{Start: 1, End: 21}, "copied")
		s.ExpectUndecidedUntilListed(4)
		s.Expect("the reassignments", func() any { return s.Any().Catalog().Moves.Len() }, 1)
	})
}

// runVanishedPartition loses the reassignment of a partition's only replica, and then its new disk.
func runVanishedPartition(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2)
		s.Write(t, "gone")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Move(t, 5)
		s.Host.Clock.Sleep(time.Second)
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.Start(2)
		expectVerdict(s, 1, t, nil, recovery.Waiting, 3, 4, 5)
		expectVerdict(s, 1, t, []int32{3, 4, 5}, recovery.Lost)
		s.AcceptLosses(3, 4)
		expectVerdict(s, 2, t, nil, recovery.Waiting, 5)
		s.AcceptLosses(5)
		expectVerdict(s, 2, t, nil, recovery.Lost)
	})
}

// runExcludedHolder elects the stale one of two replicas, while the other is only cut off and keeps acknowledging.
func runExcludedHolder(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 5, 4)
		s.Write(t, "shared")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(4)
		s.Write(t, "alone")
		for _, other := range s.Nodes[:4] {
			s.World.Cut(s.Nodes[4], other)
			s.World.Cut(other, s.Nodes[4])
		}
		s.Start(4)
		s.AwaitFenced(5)
		expectVerdict(s, 1, t, nil, recovery.Waiting, 5)
		expectVerdict(s, 1, t, []int32{5}, recovery.NeedsAcceptance)
		found := s.AcceptLosses()
		s.Expect("the excluded brokers", func() any { return found[0].Excluded }, "[5]")
		s.Write(t, "elected")
		s.Host.Clock.Sleep(10 * time.Second)
		s.Do(func() error { return s.Produce(s.Host, s.Sets[4], t, 0, "after the election") })
		for _, other := range s.Nodes[:4] {
			s.World.Heal(s.Nodes[4], other)
			s.World.Heal(other, s.Nodes[4])
		}
		s.ExpectCopy(5, partition.OffsetRange{Start: 1, End: 3}, "after the election")
		s.ExpectValues(4, t, "shared", "elected")
	})
}

// runCorruptSurvivor corrupts a record on the one of two replicas that is up. Only that partition needs the other.
func runCorruptSurvivor(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3)
		intact := s.CreateBeside(t)
		s.Write(t, "corrupt")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(3)
		s.Write(t, "alone")
		s.Do(func() error {
			return s.On(s.Host, 1, func(_ host.Host, set *store.Set) error { return set.Checkpoint() })
		})
		s.Cut(2)
		s.Nodes[1].FlipValue([]byte("corrupt"), func(path string) bool { return strings.HasSuffix(path, ".log") })
		s.Start(2)
		s.Write(intact, "served")
		s.Do(func() error {
			return s.On(s.Host, 1, func(_ host.Host, set *store.Set) error {
				_, _ = storetest.Values(set, t, 0) // the read finds the corruption
				return nil
			})
		})
		expectVerdict(s, 1, t, nil, recovery.Waiting, 3)
		expectVerdict(s, 1, t, []int32{3}, recovery.Unproven)
		expectVerdict(s, 1, intact, []int32{3}, recovery.Served)
		s.Start(3)
		expectVerdict(s, 1, t, nil, recovery.Served)
	})
}
