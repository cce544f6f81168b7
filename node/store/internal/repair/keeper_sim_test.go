package repair_test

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
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/node/store/internal/reassign"
	"millrace/node/store/internal/repair"
	"millrace/partition"
	"millrace/sim"
)

// selectSource fences a topic's shard as the unclean election of another partition would, and waits for its source.
func selectSource(s *storetest.Story, t *catalog.Topic) {
	if s.Err != nil {
		return
	}
	id := t.Partitions[0].Shard
	s.Must(catalog.FenceShard{Shard: id, Allows: catalog.LoseWhereAllowed})
	s.Await("a source is selected", func() bool {
		fence := s.Any().Catalog().Fence(id)
		return fence != nil && fence.Source != 0
	})
}

// expectNoCopies lets removed shards be abandoned, and checks that the brokers have no directory of a copy.
func expectNoCopies(s *storetest.Story, brokers ...int) {
	s.Host.Clock.Sleep(2 * reassign.StrayTimeout)
	for _, b := range brokers {
		s.Do(func() error {
			return s.On(s.Host, b-1, func(h host.Host, set *store.Set) error {
				if err := set.Checkpoint(); err != nil {
					return err
				}
				h.Clock.Sleep(2 * repair.ReviewEvery)
				names, err := h.Disk.List(shard.PartitionsDir)
				if strings.Contains(strings.Join(names, " "), aside.Prefix) {
					return fmt.Errorf("broker %d: got the directories %v, want no copy", b, names)
				}
				return err
			})
		})
	}
}

func TestCopiesAfterRecoveries(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(uint64) error
	}{
		{"unclean election", runUncleanReturn}, {"forgotten topic", runForgottenTopic},
		{"minority of the newest replicas", runNewestMinority}, {"given up holes", runGivenUpHoles},
		{"ordinary changes", runOrdinaryAfterRecovery}, {"forgotten partition", runForgottenPartition},
		{"snapshot", runOrphanedBySnapshot}, {"lost destination", runLostDestination},
		{"lost source", runLostSource}, {"second loss", runSecondLoss},
		{"newer replica returns", runNewerReplicaReturns}, {"new topic without the holder", runNewTopicWithoutHolder},
		{"former replica of a lost partition", runFormerReplica}, {"lost round trip", runLostRoundTrip},
		{"slow checkpoint", runSlowCheckpoint},
	} {
		for seed := range storetest.SeedCount(testing.Short(), 12, 2) {
			if err := c.run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
		}
	}
}

// runFormerReplica loses the only replica of a partition, which has left a broker while that was down. No loss can be
// accepted for such a partition, but the broker must still report its old records.
func runFormerReplica(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 4, 5)
		s.Write(t, "old")
		s.Cut(4)
		s.AwaitFenced(4)
		s.Move(t, 5)
		s.Cut(5)
		s.Start(4)
		s.AcceptLosses(5)
		s.ExpectUndecidedUntilListed(4)
		s.Expect("the missing offsets", func() any { return s.CopiesOf(4)[0].Missing }, "[{0 1}]")
		// Otherwise neither the bucket nor `topic delete` considers the copies of a broker that is down.
		s.Expect("AfterRecovery", func() any { return recovery.HasOccurred(s.Sets[3].Catalog()) }, "true")
	})
}

// loseRecord creates a topic, and accepts the loss of a record that only the brokers 1 and 2 have.
func loseRecord(s *storetest.Story, value string) *catalog.Topic {
	t := s.Create(1, 1, 2, 3)
	s.Write(t, "shared")
	s.Host.Clock.Sleep(time.Second)
	s.Cut(3)
	s.Write(t, value)
	s.Cut(1, 2)
	s.Start(3)
	s.AwaitFenced(1, 2)
	s.AcceptLosses()
	s.Write(t, "after the loss")
	return t
}

// runUncleanReturn returns a follower that has the last acknowledged record only in its WAL, and cuts its power while it
// sets the copy aside.
func runUncleanReturn(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := loseRecord(s, "only in the WAL")
		s.Start(2)
		s.Host.Clock.Sleep(reassign.StrayTimeout - time.Second)
		s.Nodes[1].Arm(sim.CrashPoint{Point: sim.PointName, Count: 1 + seed, How: sim.Power})
		s.Host.Clock.Sleep(5 * time.Second)
		s.Nodes[1].Disarm()
		s.Cut(2)
		s.Start(2)
		s.ExpectCopy(2, partition.OffsetRange{Start: 1, End: 2}, "only in the WAL")
		expectNoCopies(s, 3)
		s.Must(catalog.DeleteTopic{ID: t.ID})
		expectNoCopies(s, 2)
	})
}

// runSecondLoss loses the only replica that had the first record of a copy, after they were compared.
func runSecondLoss(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		loseRecord(s, "lost first")
		s.Start(1, 2)
		s.ExpectCopy(2, partition.OffsetRange{Start: 1, End: 2}, "lost first")
		s.Cut(3)
		s.AwaitFenced(3)
		s.Host.Clock.Sleep(4 * repair.ReviewEvery)
		s.ExpectCopy(2, partition.OffsetRange{Start: 1, End: 2}, "lost first") // an outage is no loss
		s.AcceptLosses(3)
		s.Host.Clock.Sleep(4 * repair.ReviewEvery)
		s.ExpectCopy(2, partition.OffsetRange{End: 2}, "shared")
	})
}

// runForgottenTopic recovers the catalog from a broker that has missed a topic, whose shard may still have a quorum.
func runForgottenTopic(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		s.Cut(1)
		t := s.Create(1, 2, 3)
		s.Write(t, "forgotten")
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.Start(3)
		if seed%4 < 2 {
			s.Start(2)
		}
		s.ExpectCopy(3, partition.OffsetRange{End: 1}, "forgotten")
	})
}

// runSlowCheckpoint lists the copies of a broker that cannot finish the checkpoint which decides on a dropped replica.
func runSlowCheckpoint(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		s.Cut(1, 2, 3, 4, 5)
		s.RecoverOn(1) // from now on, a replica of an unknown topic may become a copy
		dropped := partition.ID{Topic: [16]byte{9}}
		s.Do(func() error {
			return s.On(s.Host, 0, func(h host.Host, set *store.Set) error {
				if err := h.Disk.Mkdir(shard.PartitionsDir + "/" + dropped.String()); err != nil {
					return err
				}
				s.Nodes[0].HangDisk(sim.DiskSyncs)
				defer s.Nodes[0].HangDisk(0)
				got, err := set.UndecidedReplicas(set.Catalog())
				if err == nil && !slices.Equal(got, []partition.ID{dropped}) {
					return fmt.Errorf("got the undecided replicas %v, want %v", got, dropped)
				}
				return err
			})
		})
	})
}

// runForgottenPartition adds a partition again that the recovered catalog lacks, as soon as that is allowed.
func runForgottenPartition(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2)
		s.Write(t, "first")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Host.Clock.Sleep(3 * time.Second)
		s.Must(catalog.CreatePartitions{Name: t.Name, Count: 2, Assignments: [][]int32{{3}}})
		s.Do(func() error { return s.Produce(s.Host, s.Any(), storetest.Newest(s.Any(), t), 1, "forgotten") })
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.Start(2)
		s.AcceptLosses(4, 5)
		s.Host.Tasks.Go("broker 3 returns", func() { _ = s.Up(s.Host, 2) })
		s.Await("partitions may be added", func() (allowed bool) {
			_ = s.On(s.Host, 0, func(_ host.Host, set *store.Set) error {
				allowed = storetest.Succeeded(set.Keeper.CheckNewPartitions(t.Name))
				return nil
			})
			return allowed
		})
		s.Must(catalog.CreatePartitions{Name: t.Name, Count: 2, Assignments: [][]int32{{3}}})
		s.Do(func() error { return s.Produce(s.Host, s.Any(), storetest.Newest(s.Any(), t), 1, "again") })
		s.ExpectCopy(3, partition.OffsetRange{End: 1}, "forgotten")
	})
}

// runLostRoundTrip loses the reassignments that took the only replica of a partition to another broker and back.
func runLostRoundTrip(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 3)
		s.Write(t, "first")
		s.Move(t, 4)
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Host.Clock.Sleep(3 * time.Second)
		left := storetest.Newest(s.Any(), t).Partitions[0].Shard
		s.Move(t, 5)
		s.Must(catalog.RemoveShards{Shards: []uint64{left}}) // so that it returns into another shard
		s.Move(t, 4)
		s.Write(t, "second")
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.Start(4, 5)
		s.Await("broker 4 serves both records", func() bool {
			got, _ := storetest.Values(s.Sets[3], t, 0)
			return slices.Equal(slices.Compact(got), []string{"first", "second"})
		})
	})
}

// runNewestMinority loses a reassignment, and all of its new replicas but that of broker 4.
func runNewestMinority(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3, 1)
		s.Write(t, "old")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Move(t, [][]int32{{2, 3, 4}, {2, 4}, {4, 1, 2}}[seed/2%3]...)
		s.Write(t, "newer")
		s.Host.Clock.Sleep(100 * time.Millisecond)
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.Start(4)
		preview := s.AcceptLosses(2, 3, 5)
		s.Write(t, "last")
		s.Do(func() error {
			node, _, _, _ := s.Any().PartitionLeader(storetest.Newest(s.Any(), t), 0)
			got, err := storetest.Values(s.Sets[node-1], t, 0)
			if len(preview) != 1 || preview[0].BestNode() != 4 || !slices.Equal(got, []string{"old", "newer", "last"}) {
				return fmt.Errorf("got the preview %+v and the values %v, %w; want broker 4 and all three", preview, got, err)
			}
			return nil
		})
		expectNoCopies(s, 1, 4)
	})
}

// runGivenUpHoles returns a broker after the survivor has given up offsets in the middle of its log.
func runGivenUpHoles(seed uint64) error {
	return storetest.RunLost(seed, func(l *storetest.LostWorld, h host.Host) error {
		if err := l.AcceptLoss(h, true); err != nil {
			return err
		}
		reason := l.LastReason()
		if !strings.Contains(reason, "a test") || !strings.Contains(reason, "lost may be") {
			return fmt.Errorf("got reason %q, want it to name the requester and the possible loss", reason)
		}
		s := &storetest.Story{LostWorld: l, Host: h}
		s.Start(1)
		s.Await("broker 1 reports both partitions", func() bool {
			unreviewed := func(c *aside.Copy) bool { return !c.Orphaned }
			return len(slices.DeleteFunc(s.CopiesOf(1), unreviewed)) == 2
		})
		expectNoCopies(s, 3)
		return s.Err
	})
}

// runOrdinaryAfterRecovery deletes and reassigns topics after a recovery, while one of their brokers is away.
func runOrdinaryAfterRecovery(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		moved, deleted := s.Create(1, 1, 2, 3), s.Create(2, 1, 2, 3)
		s.Write(moved, "moved")
		s.Write(deleted, "deleted")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1, 2, 3, 4, 5)
		s.RecoverOn(1)
		for _, b := range []int{2, 3, 4, 5} {
			s.Start(b)
		}
		s.Host.Clock.Sleep(10 * time.Second)
		s.Cut(3)
		s.Host.Clock.Sleep(3 * time.Second)
		s.Must(catalog.DeleteTopic{ID: deleted.ID})
		s.Move(moved, 4, 5, 1)
		s.Must(catalog.RemoveShards{Shards: []uint64{1, 2}})
		s.Host.Clock.Sleep(time.Second)
		s.Start(3)
		expectNoCopies(s, 1, 2, 3, 4, 5)
	})
}

// runLostSource loses the authoritative replica of a fenced shard before its partition has left. Another replica has
// returned by then.
func runLostSource(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 3, 4, 5)
		s.Write(t, "before")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(4, 5)
		s.AwaitFenced(4, 5)
		selectSource(s, t)
		s.Cut(3)
		s.Start(4)
		s.AcceptLosses(3, 5)
		s.Write(t, "after")
	})
}

// runNewerReplicaReturns returns a better replica after a source was selected, but too few to prove that nothing is lost.
func runNewerReplicaReturns(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 1, 2, 3, 4, 5)
		s.Write(t, "shared")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Write(t, "newer")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.AwaitFenced(2, 3, 4, 5)
		selectSource(s, t)
		s.Start(2)
		s.Await("broker 2 is the source", func() bool {
			listed, _ := s.Any().Catalog().Shard(t.Partitions[0].Shard)
			return listed.Fence.Source == listed.Members[1].Replica
		})
		s.AcceptLosses(3, 4, 5)
		s.Write(t, "last")
		expectNoCopies(s, 1, 2)
	})
}

// runNewTopicWithoutHolder creates a topic after the holder of its shard's grant has failed, and before it is fenced.
func runNewTopicWithoutHolder(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		old := s.Create(1, 4, 5)
		s.Write(old, "both")
		s.Cut(5)
		s.Write(old, "alone")
		s.Must(catalog.DeleteTopic{ID: old.ID})
		s.Cut(4)
		s.Start(5)
		t := s.Create(2, 4, 5)
		s.Expect("whether the shard is reused", func() any {
			return t.Partitions[0].Shard == old.Partitions[0].Shard
		}, true)
		s.Write(t, "new")
	})
}

// runOrphanedBySnapshot returns a replica of a forgotten topic so late that it gets a snapshot without that topic, and cuts
// its power just after the installation.
func runOrphanedBySnapshot(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		inEveryLane := slices.Repeat([][]int32{{4, 1, 3}}, 2)
		s.Topics = append(s.Topics, s.Must(catalog.CreateTopic{ID: catalog.ID{9}, Name: "kept",
			Assignments: inEveryLane}).Topic)
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Write(s.Create(1, 4, 1, 3), "forgotten")
		s.Host.Clock.Sleep(2 * time.Second)
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		s.Start(4)
		s.Do(func() error { return s.Load(s.Host, "later", 150) })
		const installed = "installed a snapshot from the leader; fetching missing records"
		all := s.Nodes[2].Said(installed) + 1 + len(inEveryLane)
		s.Boot(2, nil)
		for s.Err == nil && s.Nodes[2].Said(installed) < all {
			s.Host.Clock.Sleep(time.Millisecond)
		}
		s.Host.Clock.Sleep(time.Duration(seed%8) * time.Millisecond)
		s.Cut(3)
		s.Start(3)
		s.ExpectCopy(3, partition.OffsetRange{End: 1}, "forgotten")
	})
}

// runLostDestination loses all new replicas of a reassignment between its switch and its end.
func runLostDestination(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 1, 2)
		s.Write(t, "old")
		s.Cut(2, 5) // it switches without broker 5, because the source lacks a replica too
		s.AwaitFenced(2, 5)
		moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{3, 4, 5}}}
		s.Must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: moves})
		s.Await("the switch", func() bool { return storetest.Newest(s.Any(), t).Partitions[0].Moved != 0 })
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1, 3, 4)
		s.RecoverOn(1)
		s.AcceptLosses(2, 3, 4, 5)
		s.Await("broker 1 reports its copy", func() bool { return len(s.CopiesOf(1)) == 1 })
		s.Host.Clock.Sleep(time.Minute)
		s.Expect("the copies", func() any { return len(s.CopiesOf(1)) }, 1)
	})
}
