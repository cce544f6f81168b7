package store_test

import (
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/partitiontest"
	"millrace/sim"
)

func grantOf(s *storetest.Story, t *catalog.Topic) catalog.Grant {
	listed, _ := s.Any().Catalog().Shard(storetest.Newest(s.Any(), t).Partitions[0].Shard)
	return listed.Grant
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
		for seed := range storetest.SeedCount(testing.Short(), 20, 2) {
			if err := c.run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", c.name, seed, err)
			}
		}
	}
}

// runPairOutages cuts the power of one replica and then stops the other gracefully, while an unrelated broker is down.
func runPairOutages(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, [][]int32{{2, 3}, {3, 2}}[seed%2]...)
		s.Write(t, "both")
		s.Cut(5, 2)
		s.WriteWithin(2*time.Second, t, "without 2")
		s.Start(2)
		s.Await("both are in sync", func() bool { return len(s.InSync(t)) == 2 })
		s.Do(func() error {
			return s.On(s.Host, 2, func(h host.Host, set *store.Set) error {
				set.StepDown(storetest.Deadline(h))
				return nil
			})
		})
		s.Cut(3)
		s.WriteWithin(100*time.Millisecond, t, "without 3")
		s.Cut(2)
		s.Start(2)
		s.WriteWithin(time.Second, t, "restarted")
		s.ExpectValues(2, t, "both", "without 2", "without 3", "restarted")
		s.Expect("reassignments", func() any { return s.Any().Catalog().Reasons.Len() }, 0)
	})
}

// expectOffline checks that a partition stays without a leader, and that resuming it is reported as a loss.
func expectOffline(s *storetest.Story, t *catalog.Topic, lost ...int32) {
	s.Host.Clock.Sleep(20 * time.Second)
	s.Expect("the ISR without an eligible replica", func() any { return s.InSync(t) }, "[]")
	found := s.AcceptLosses(lost...)
	s.Expect("one shard with a loss", func() any { return len(found) == 1 && !found[0].Clean }, true)
}

// runStaleOfTwo leaves only the replica that has missed a write.
func runStaleOfTwo(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3)
		s.Write(t, "both")
		s.Cut(2)
		s.Write(t, "only on 3")
		s.Cut(3)
		s.Start(2)
		expectOffline(s, t)
		s.Write(t, "after the loss")
		s.ExpectValues(2, t, "both", "after the loss")
	})
}

// runPairHoles returns a replica that needs a snapshot, and cannot fetch the records.
func runPairHoles(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3)
		s.Topics = append(s.Topics, t)
		s.Write(t, "both")
		s.Cut(3)
		s.Do(func() error { return s.Load(s.Host, "only on 2", 300) })
		s.Slow = true
		s.Start(3)
		s.Host.Clock.Sleep(5 * time.Second)
		s.Expect("the grant is held", func() any { return grantOf(s, t).Holder != 0 }, true)
		s.Slow = false
		s.Await("both are in sync", func() bool { return len(s.InSync(t)) == 2 })
	})
}

// runPairRecovered recovers the catalog from the replica that has missed a takeover.
func runPairRecovered(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 1, 2)
		s.Write(t, "both")
		s.Host.Clock.Sleep(time.Second)
		s.Cut(1)
		s.Write(t, "only on 2")
		s.Cut(2, 3, 4, 5)
		s.RecoverOn(1)
		if seed%2 == 0 {
			expectOffline(s, t, 2, 3, 4, 5)
			return
		}
		s.Start(2)
		s.Await("the grant is free", func() bool { return grantOf(s, t).Holder == 0 })
		s.Cut(2)
		s.Write(t, "only on 1")
		s.ExpectValues(1, t, "both", "only on 2", "only on 1")
	})
}

func runPairStall(seed uint64) error {
	return storetest.RunStory(seed, level.Newest, func(s *storetest.Story) {
		t := s.Create(1, 2, 3)
		for i := range 6 {
			s.Write(t, "before a stall")
			s.Host.Clock.Sleep(time.Duration(seed*31+uint64(i)*70) * time.Millisecond)
			s.Nodes[1+i%2].Pause(990 * time.Millisecond)
			s.Host.Clock.Sleep(3 * time.Second)
		}
		s.Expect("the grant", func() any { return grantOf(s, t) }, catalog.Grant{})
	})
}

// runPairMinInSync lets a takeover commit a batch that was admitted while both replicas were in sync.
func runPairMinInSync(seed uint64) error {
	return storetest.RunLost(seed, func(l *storetest.LostWorld, h host.Host) error {
		l.Options = func(_ int, o *store.Options) {
			o.Settings = func(*catalog.Image, *catalog.Topic) shard.Settings {
				settings := shard.DefaultSettings()
				settings.MinInSync = 2
				return settings
			}
		}
		s := &storetest.Story{LostWorld: l, Host: h}
		s.Start(1, 2, 3, 4, 5)
		t := s.Create(1, 2, 3)
		s.Write(t, "both")
		s.Crash(2, sim.Power)
		for _, want := range []wire.ErrorCode{wire.ErrNotEnoughReplicasAfterAppend, wire.ErrNotEnoughReplicas} {
			s.Expect("the result of a write", func() any {
				pending, err := storetest.Send(s.Sets[1], t, 0, -1, partitiontest.Producer{}, "one copy")
				if err != nil {
					return err
				}
				h.Clock.Sleep(5 * time.Second)
				result, _ := pending.Try()
				return result.Error
			}, want)
		}
		s.Start(3)
		s.WriteWithin(2*time.Second, t, "both again")
		return s.Err
	})
}
