package store

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/repair"
	"millrace/partition"
	"millrace/sim"
)

// story is a script on five brokers, which stops at its first error. Brokers are named by their ids.
type story struct {
	*lostWorld
	h   host.Host
	err error
}

func runStory(seed uint64, at level.Level, script func(*story)) error {
	return runLost(seed, func(l *lostWorld, h host.Host) error {
		options := l.options
		l.options = func(i int, o *Options) {
			options(i, o)
			o.Knows = at
		}
		s := &story{lostWorld: l, h: h}
		s.start(1, 2, 3, 4, 5)
		script(s)
		return s.err
	})
}

func (s *story) do(step func() error) {
	if s.err == nil {
		s.err = step()
	}
}

func (s *story) start(brokers ...int) {
	for i := range brokers {
		brokers[i]--
	}
	s.do(func() error { return s.upWithin(s.h, followLimit, brokers...) })
}

func (s *story) cut(brokers ...int) {
	for _, b := range brokers {
		s.crash(b-1, sim.Power)
	}
}

func (s *story) await(what string, holds func() bool) {
	s.do(func() error { return until(s.h, 2*time.Minute, what, holds) })
}

func (s *story) must(c catalog.Command) (r catalog.Result) {
	s.await(fmt.Sprintf("%+v succeeds", c), func() bool {
		r, _ = s.change(s.h, slices.Index(s.sets, s.any()), c)
		return r.Error == wire.ErrNone && r.Index > 0
	})
	return r
}

func (s *story) create(id byte, replicas ...int32) *catalog.Topic {
	c := catalog.CreateTopic{ID: catalog.ID{id}, Name: fmt.Sprint("t", id), Assignments: [][]int32{replicas}}
	if t := s.must(c).Topic; t != nil {
		return t
	}
	return &catalog.Topic{ID: c.ID, Name: c.Name}
}

func (s *story) write(t *catalog.Topic, value string) {
	s.do(func() error { return s.produce(s.h, s.any(), t, 0, value) })
}

func (s *story) move(t *catalog.Topic, to ...int32) {
	moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: to}}
	s.must(catalog.MovePartitions{Token: catalog.ID{byte(to[0])}, Moves: moves})
	s.await("the move ends", func() bool { return s.any().Catalog().Moves.Len() == 0 })
}

func (s *story) recoverOn(broker int) {
	s.do(func() error {
		_, err := s.recoverCatalog(s.h, broker-1, true)
		return err
	})
	s.start(broker)
}

func (s *story) awaitFenced(brokers ...int32) {
	for _, node := range brokers {
		s.await(fmt.Sprint("broker ", node, " is fenced"), func() bool {
			b, _ := s.any().Catalog().Broker(node)
			return b.Fenced
		})
	}
}

// acceptLosses resumes all partitions without a quorum, declares the given brokers lost, and returns the preview.
func (s *story) acceptLosses(lost ...int32) (found []Judged) {
	s.awaitFenced(lost...)
	s.do(func() error {
		return s.on(s.h, slices.Index(s.sets, s.any()), func(h host.Host, set *Set) error {
			found = set.FindStranded(lost, deadline(h))
			return nil
		})
	})
	if s.err != nil {
		return nil
	}
	for _, node := range lost {
		b, _ := s.any().Catalog().Broker(node)
		s.must(catalog.LoseDirectory{Node: node, Directory: b.Directory})
	}
	for _, at := range found {
		s.must(catalog.FenceShard{Shard: at.Shard, Allows: catalog.LoseAnywhere})
	}
	return found
}

// selectSource fences a topic's shard as the unclean election of another partition would, and waits for its source.
func (s *story) selectSource(t *catalog.Topic) {
	if s.err != nil {
		return
	}
	id := t.Partitions[0].Shard
	s.must(catalog.FenceShard{Shard: id, Allows: catalog.LoseWhereAllowed})
	s.await("a source is selected", func() bool {
		fence := s.any().Catalog().Fence(id)
		return fence != nil && fence.Source != 0
	})
}

// expectCopy waits until a broker reports a copy with the given missing offsets, and checks that its files have a value.
func (s *story) expectCopy(broker int, missing partition.OffsetRange, value string) {
	var c *aside.Copy
	s.await(fmt.Sprint("broker ", broker, " reports a copy"), func() bool {
		for _, c = range s.copiesOf(broker) {
			return c.Orphaned
		}
		return false
	})
	s.do(func() error {
		return s.on(s.h, broker-1, func(h host.Host, _ *Set) error {
			var stored []byte
			for _, segment := range c.Files() {
				f, err := c.Open(h.Disk, segment)
				if err != nil {
					return err
				}
				b := make([]byte, segment.Bytes)
				_, _ = f.ReadAt(b, 0) // a short file lacks the value
				stored = append(stored, b...)
				_ = f.Close()
			}
			found := bytes.Contains(stored, []byte(value))
			if !found || !slices.Equal(c.Missing, []partition.OffsetRange{missing}) {
				return fmt.Errorf("broker %d: got offsets %v, and %q found: %t; want %v with it",
					broker, c.Missing, value, found, missing)
			}
			return nil
		})
	})
}

func (s *story) copiesOf(broker int) []*aside.Copy { return s.sets[broker-1].Keeper.Copies() }

// expectUndecidedUntilListed checks that a broker reports its old replica without a gap: as undecided, then as a copy.
func (s *story) expectUndecidedUntilListed(broker int) {
	s.do(func() error {
		return s.on(s.h, broker-1, func(h host.Host, set *Set) error {
			for end := h.Clock.Now().Add(time.Minute); h.Clock.Now() < end; h.Clock.Sleep(20 * time.Millisecond) {
				undecided, err := set.UndecidedReplicas(set.Catalog())
				switch {
				case err != nil:
					return err
				case len(undecided) > 0:
				case len(set.Keeper.AsideCopies()) > 0:
					return nil
				default:
					return fmt.Errorf("broker %d: got neither an undecided replica nor a copy, want one", broker)
				}
			}
			return fmt.Errorf("broker %d: got an undecided replica for a minute, want a copy", broker)
		})
	})
}

// expectNoCopies lets removed shards be abandoned, and checks that the brokers have no directory of a copy.
func (s *story) expectNoCopies(brokers ...int) {
	s.h.Clock.Sleep(2 * abandonAfter)
	for _, b := range brokers {
		s.do(func() error {
			return s.on(s.h, b-1, func(h host.Host, set *Set) error {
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
		for seed := range seedCount(12, 2) {
			if err := c.run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
		}
	}
}

// runFormerReplica loses the only replica of a partition, which has left a broker while that was down. No loss can be
// accepted for such a partition, but the broker must still report its old records.
func runFormerReplica(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 4, 5)
		s.write(t, "old")
		s.cut(4)
		s.awaitFenced(4)
		s.move(t, 5)
		s.cut(5)
		s.start(4)
		s.acceptLosses(5)
		s.expectUndecidedUntilListed(4)
		s.expect("the missing offsets", func() any { return s.copiesOf(4)[0].Missing }, "[{0 1}]")
		// Otherwise neither the bucket nor `topic delete` considers the copies of a broker that is down.
		s.expect("AfterRecovery", func() any { return recovery.HasOccurred(s.sets[3].Catalog()) }, "true")
	})
}

// loseRecord creates a topic, and accepts the loss of a record that only the brokers 1 and 2 have.
func (s *story) loseRecord(value string) *catalog.Topic {
	t := s.create(1, 1, 2, 3)
	s.write(t, "shared")
	s.h.Clock.Sleep(time.Second)
	s.cut(3)
	s.write(t, value)
	s.cut(1, 2)
	s.start(3)
	s.awaitFenced(1, 2)
	s.acceptLosses()
	s.write(t, "after the loss")
	return t
}

// runUncleanReturn returns a follower that has the last acknowledged record only in its WAL, and cuts its power while it
// sets the copy aside.
func runUncleanReturn(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.loseRecord("only in the WAL")
		s.start(2)
		s.h.Clock.Sleep(abandonAfter - time.Second)
		s.nodes[1].Arm(sim.CrashPoint{Point: sim.PointName, Count: 1 + seed, How: sim.Power})
		s.h.Clock.Sleep(5 * time.Second)
		s.nodes[1].Disarm()
		s.cut(2)
		s.start(2)
		s.expectCopy(2, partition.OffsetRange{Start: 1, End: 2}, "only in the WAL")
		s.expectNoCopies(3)
		s.must(catalog.DeleteTopic{ID: t.ID})
		s.expectNoCopies(2)
	})
}

// runSecondLoss loses the only replica that had the first record of a copy, after they were compared.
func runSecondLoss(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		s.loseRecord("lost first")
		s.start(1, 2)
		s.expectCopy(2, partition.OffsetRange{Start: 1, End: 2}, "lost first")
		s.cut(3)
		s.awaitFenced(3)
		s.h.Clock.Sleep(4 * repair.ReviewEvery)
		s.expectCopy(2, partition.OffsetRange{Start: 1, End: 2}, "lost first") // an outage is no loss
		s.acceptLosses(3)
		s.h.Clock.Sleep(4 * repair.ReviewEvery)
		s.expectCopy(2, partition.OffsetRange{End: 2}, "shared")
	})
}

// runForgottenTopic recovers the catalog from a broker that has missed a topic, whose shard may still have a quorum.
func runForgottenTopic(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		s.cut(1)
		t := s.create(1, 2, 3)
		s.write(t, "forgotten")
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.start(3)
		if seed%4 < 2 {
			s.start(2)
		}
		s.expectCopy(3, partition.OffsetRange{End: 1}, "forgotten")
	})
}

// runSlowCheckpoint lists the copies of a broker that cannot finish the checkpoint which decides on a dropped replica.
func runSlowCheckpoint(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		s.cut(1, 2, 3, 4, 5)
		s.recoverOn(1) // from now on, a replica of an unknown topic may become a copy
		dropped := partition.ID{Topic: [16]byte{9}}
		s.do(func() error {
			return s.on(s.h, 0, func(h host.Host, set *Set) error {
				if err := h.Disk.Mkdir(shard.PartitionsDir + "/" + dropped.String()); err != nil {
					return err
				}
				s.nodes[0].HangDisk(sim.DiskSyncs)
				defer s.nodes[0].HangDisk(0)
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
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2)
		s.write(t, "first")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.h.Clock.Sleep(3 * time.Second)
		s.must(catalog.CreatePartitions{Name: t.Name, Count: 2, Assignments: [][]int32{{3}}})
		s.do(func() error { return s.produce(s.h, s.any(), newest(s.any(), t), 1, "forgotten") })
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.start(2)
		s.acceptLosses(4, 5)
		s.h.Tasks.Go("broker 3 returns", func() { _ = s.up(s.h, 2) })
		s.await("partitions may be added", func() (allowed bool) {
			_ = s.on(s.h, 0, func(_ host.Host, set *Set) error {
				allowed = succeeded(set.Keeper.CheckNewPartitions(t.Name))
				return nil
			})
			return allowed
		})
		s.must(catalog.CreatePartitions{Name: t.Name, Count: 2, Assignments: [][]int32{{3}}})
		s.do(func() error { return s.produce(s.h, s.any(), newest(s.any(), t), 1, "again") })
		s.expectCopy(3, partition.OffsetRange{End: 1}, "forgotten")
	})
}

// runLostRoundTrip loses the reassignments that took the only replica of a partition to another broker and back.
func runLostRoundTrip(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 3)
		s.write(t, "first")
		s.move(t, 4)
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.h.Clock.Sleep(3 * time.Second)
		left := newest(s.any(), t).Partitions[0].Shard
		s.move(t, 5)
		s.must(catalog.RemoveShards{Shards: []uint64{left}}) // so that it returns into another shard
		s.move(t, 4)
		s.write(t, "second")
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.start(4, 5)
		s.await("broker 4 serves both records", func() bool {
			got, _ := values(s.sets[3], t, 0)
			return slices.Equal(slices.Compact(got), []string{"first", "second"})
		})
	})
}

// runNewestMinority loses a reassignment, and all of its new replicas but that of broker 4.
func runNewestMinority(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3, 1)
		s.write(t, "old")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.move(t, [][]int32{{2, 3, 4}, {2, 4}, {4, 1, 2}}[seed/2%3]...)
		s.write(t, "newer")
		s.h.Clock.Sleep(100 * time.Millisecond)
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.start(4)
		preview := s.acceptLosses(2, 3, 5)
		s.write(t, "last")
		s.do(func() error {
			node, _, _, _ := s.any().PartitionLeader(newest(s.any(), t), 0)
			got, err := values(s.sets[node-1], t, 0)
			if len(preview) != 1 || preview[0].BestNode() != 4 || !slices.Equal(got, []string{"old", "newer", "last"}) {
				return fmt.Errorf("got the preview %+v and the values %v, %w; want broker 4 and all three", preview, got, err)
			}
			return nil
		})
		s.expectNoCopies(1, 4)
	})
}

// runGivenUpHoles returns a broker after the survivor has given up offsets in the middle of its log.
func runGivenUpHoles(seed uint64) error {
	return runLost(seed, func(l *lostWorld, h host.Host) error {
		s := &story{lostWorld: l, h: h, err: l.acceptLoss(h, true)}
		s.start(1)
		s.await("broker 1 reports both partitions", func() bool {
			unreviewed := func(c *aside.Copy) bool { return !c.Orphaned }
			return len(slices.DeleteFunc(s.copiesOf(1), unreviewed)) == 2
		})
		s.expectNoCopies(3)
		return s.err
	})
}

// runOrdinaryAfterRecovery deletes and reassigns topics after a recovery, while one of their brokers is away.
func runOrdinaryAfterRecovery(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		moved, deleted := s.create(1, 1, 2, 3), s.create(2, 1, 2, 3)
		s.write(moved, "moved")
		s.write(deleted, "deleted")
		s.h.Clock.Sleep(time.Second)
		s.cut(1, 2, 3, 4, 5)
		s.recoverOn(1)
		for _, b := range []int{2, 3, 4, 5} {
			s.start(b)
		}
		s.h.Clock.Sleep(10 * time.Second)
		s.cut(3)
		s.h.Clock.Sleep(3 * time.Second)
		s.must(catalog.DeleteTopic{ID: deleted.ID})
		s.move(moved, 4, 5, 1)
		s.must(catalog.RemoveShards{Shards: []uint64{1, 2}})
		s.h.Clock.Sleep(time.Second)
		s.start(3)
		s.expectNoCopies(1, 2, 3, 4, 5)
	})
}

// runLostSource loses the authoritative replica of a fenced shard before its partition has left. Another replica has
// returned by then.
func runLostSource(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 3, 4, 5)
		s.write(t, "before")
		s.h.Clock.Sleep(time.Second)
		s.cut(4, 5)
		s.awaitFenced(4, 5)
		s.selectSource(t)
		s.cut(3)
		s.start(4)
		s.acceptLosses(3, 5)
		s.write(t, "after")
	})
}

// runNewerReplicaReturns returns a better replica after a source was selected, but too few to prove that nothing is lost.
func runNewerReplicaReturns(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 1, 2, 3, 4, 5)
		s.write(t, "shared")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.write(t, "newer")
		s.h.Clock.Sleep(time.Second)
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.awaitFenced(2, 3, 4, 5)
		s.selectSource(t)
		s.start(2)
		s.await("broker 2 is the source", func() bool {
			listed, _ := s.any().Catalog().Shard(t.Partitions[0].Shard)
			return listed.Fence.Source == listed.Members[1].Replica
		})
		s.acceptLosses(3, 4, 5)
		s.write(t, "last")
		s.expectNoCopies(1, 2)
	})
}

// runNewTopicWithoutHolder creates a topic after the holder of its shard's grant has failed, and before it is fenced.
func runNewTopicWithoutHolder(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		old := s.create(1, 4, 5)
		s.write(old, "both")
		s.cut(5)
		s.write(old, "alone")
		s.must(catalog.DeleteTopic{ID: old.ID})
		s.cut(4)
		s.start(5)
		t := s.create(2, 4, 5)
		s.expect("whether the shard is reused", func() any { return t.Partitions[0].Shard == old.Partitions[0].Shard }, true)
		s.write(t, "new")
	})
}

// runOrphanedBySnapshot returns a replica of a forgotten topic so late that it gets a snapshot without that topic, and cuts
// its power just after the installation.
func runOrphanedBySnapshot(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		inEveryLane := slices.Repeat([][]int32{{4, 1, 3}}, 2)
		s.topics = append(s.topics, s.must(catalog.CreateTopic{ID: catalog.ID{9}, Name: "kept", Assignments: inEveryLane}).Topic)
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.write(s.create(1, 4, 1, 3), "forgotten")
		s.h.Clock.Sleep(2 * time.Second)
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		s.start(4)
		s.do(func() error { return s.load(s.h, "later", 150) })
		const installed = "installed a snapshot from the leader; fetching missing records"
		all := s.nodes[2].Said(installed) + 1 + len(inEveryLane)
		s.boot(2, nil)
		for s.err == nil && s.nodes[2].Said(installed) < all {
			s.h.Clock.Sleep(time.Millisecond)
		}
		s.h.Clock.Sleep(time.Duration(seed%8) * time.Millisecond)
		s.cut(3)
		s.start(3)
		s.expectCopy(3, partition.OffsetRange{End: 1}, "forgotten")
	})
}

// runLostDestination loses all new replicas of a reassignment between its switch and its end.
func runLostDestination(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 1, 2)
		s.write(t, "old")
		s.cut(2, 5) // it switches without broker 5, because the source lacks a replica too
		s.awaitFenced(2, 5)
		moves := []catalog.Reassignment{{ID: catalog.PartitionID{Topic: t.ID}, Replicas: []int32{3, 4, 5}}}
		s.must(catalog.MovePartitions{Token: catalog.ID{1}, Moves: moves})
		s.await("the switch", func() bool { return newest(s.any(), t).Partitions[0].Moved != 0 })
		s.h.Clock.Sleep(time.Second)
		s.cut(1, 3, 4)
		s.recoverOn(1)
		s.acceptLosses(2, 3, 4, 5)
		s.await("broker 1 reports its copy", func() bool { return len(s.copiesOf(1)) == 1 })
		s.h.Clock.Sleep(time.Minute)
		s.expect("the copies", func() any { return len(s.copiesOf(1)) }, 1)
	})
}
