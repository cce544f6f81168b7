package store

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

func (s *story) grantOf(t *catalog.Topic) catalog.Grant {
	listed, _ := s.any().Catalog().Shard(newest(s.any(), t).Partitions[0].Shard)
	return listed.Grant
}

func (s *story) inSync(t *catalog.Topic) []int32 {
	_, _, isr, _ := s.any().PartitionLeader(newest(s.any(), t), 0)
	return isr
}

// expect fails the story unless got returns a value that prints like want.
func (s *story) expect(what string, got func() any, want any) {
	s.do(func() error {
		if got := got(); fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("%s: got %v, want %v", what, got, want)
		}
		return nil
	})
}

// writeWithin writes a value, which must be acknowledged in time.
func (s *story) writeWithin(limit time.Duration, t *catalog.Topic, value string) {
	began := s.h.Clock.Now()
	s.write(t, value)
	s.expect("the write's time beyond its limit", func() any { return max(s.h.Clock.Now().Sub(began)-limit, 0) }, "0s")
}

func (s *story) expectValues(broker int, t *catalog.Topic, want ...string) {
	s.expect("the values", func() any {
		got, err := values(s.sets[broker-1], t, 0)
		if err != nil {
			return err
		}
		return slices.Compact(got) // a write may be retried
	}, want)
}

func TestOneOfTwoReplicas(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(uint64) error
	}{
		{"outages in turn", runPairOutages}, {"stale replica", runStaleOfTwo}, {"short stall", runPairStall},
		{"min.insync.replicas", runPairMinInSync}, {"recovered catalog", runPairRecovered},
		{"return with holes", runPairHoles},
	} {
		for seed := range seedCount(20, 2) {
			if err := c.run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
		}
	}
}

// runPairOutages cuts the power of one replica and then stops the other gracefully, while an unrelated broker is down.
func runPairOutages(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, [][]int32{{2, 3}, {3, 2}}[seed%2]...)
		s.write(t, "both")
		s.cut(5, 2)
		s.writeWithin(2*time.Second, t, "without 2")
		s.start(2)
		s.await("both are in sync", func() bool { return len(s.inSync(t)) == 2 })
		s.do(func() error {
			return s.on(s.h, 2, func(h host.Host, set *Set) error {
				set.StepDown(deadline(h))
				return nil
			})
		})
		s.cut(3)
		s.writeWithin(100*time.Millisecond, t, "without 3")
		s.cut(2)
		s.start(2)
		s.writeWithin(time.Second, t, "restarted")
		s.expectValues(2, t, "both", "without 2", "without 3", "restarted")
		s.expect("reassignments", func() any { return s.any().Catalog().Reasons.Len() }, 0)
	})
}

// expectOffline checks that a partition stays without a leader, and that resuming it is reported as a loss.
func (s *story) expectOffline(t *catalog.Topic, lost ...int32) {
	s.h.Clock.Sleep(20 * time.Second)
	s.expect("the ISR without an eligible replica", func() any { return s.inSync(t) }, "[]")
	found := s.acceptLosses(lost...)
	s.expect("one shard with a loss", func() any { return len(found) == 1 && !found[0].Clean }, true)
}

// runStaleOfTwo leaves only the replica that has missed a write.
func runStaleOfTwo(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3)
		s.write(t, "both")
		s.cut(2)
		s.write(t, "only on 3")
		s.cut(3)
		s.start(2)
		s.expectOffline(t)
		s.write(t, "after the loss")
		s.expectValues(2, t, "both", "after the loss")
	})
}

// runPairHoles returns a replica that needs a snapshot, and cannot fetch the records.
func runPairHoles(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3)
		s.topics = append(s.topics, t)
		s.write(t, "both")
		s.cut(3)
		s.do(func() error { return s.load(s.h, "only on 2", 300) })
		s.slow = true
		s.start(3)
		s.h.Clock.Sleep(5 * time.Second)
		s.expect("the grant is held", func() any { return s.grantOf(t).Holder != 0 }, true)
		s.slow = false
		s.await("both are in sync", func() bool { return len(s.inSync(t)) == 2 })
	})
}

// runPairRecovered recovers the catalog from the replica that has missed a takeover.
func runPairRecovered(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 1, 2)
		s.write(t, "both")
		s.h.Clock.Sleep(time.Second)
		s.cut(1)
		s.write(t, "only on 2")
		s.cut(2, 3, 4, 5)
		s.recoverOn(1)
		if seed%2 == 0 {
			s.expectOffline(t, 2, 3, 4, 5)
			return
		}
		s.start(2)
		s.await("the grant is free", func() bool { return s.grantOf(t).Holder == 0 })
		s.cut(2)
		s.write(t, "only on 1")
		s.expectValues(1, t, "both", "only on 2", "only on 1")
	})
}

func runPairStall(seed uint64) error {
	return runStory(seed, level.Newest, func(s *story) {
		t := s.create(1, 2, 3)
		for i := range 6 {
			s.write(t, "before a stall")
			s.h.Clock.Sleep(time.Duration(seed*31+uint64(i)*70) * time.Millisecond)
			s.nodes[1+i%2].Pause(990 * time.Millisecond)
			s.h.Clock.Sleep(3 * time.Second)
		}
		s.expect("the grant", func() any { return s.grantOf(t) }, catalog.Grant{})
	})
}

// runPairMinInSync lets a takeover commit a batch that was admitted while both replicas were in sync.
func runPairMinInSync(seed uint64) error {
	return runLost(seed, func(l *lostWorld, h host.Host) error {
		l.options = func(_ int, o *Options) {
			o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
				settings := shard.DefaultSettings()
				settings.MinInSync = 2
				return settings
			}
		}
		s := &story{lostWorld: l, h: h}
		s.start(1, 2, 3, 4, 5)
		t := s.create(1, 2, 3)
		s.write(t, "both")
		s.crash(2, sim.Power)
		for _, want := range []wire.ErrorCode{wire.ErrNotEnoughReplicasAfterAppend, wire.ErrNotEnoughReplicas} {
			s.expect("the result of a write", func() any {
				pending, err := send(s.sets[1], t, 0, -1, partitiontest.Producer{}, "one copy")
				if err != nil {
					return err
				}
				h.Clock.Sleep(5 * time.Second)
				result, _ := pending.Try()
				return result.Error
			}, want)
		}
		s.start(3)
		s.writeWithin(2*time.Second, t, "both again")
		return s.err
	})
}
