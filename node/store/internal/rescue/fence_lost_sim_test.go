package rescue_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/offline"
	"millrace/sim"
	"millrace/wal"
)

// TestLossIsAccepted loses two of three replicas. The partitions stay offline until the loss is accepted. They then
// continue with the third replica's records, and skip its holes.
func TestLossIsAccepted(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 1) {
		if err := storetest.RunLost(seed, func(l *storetest.LostWorld, h host.Host) error {
			if err := l.AcceptLoss(h, seed%2 == 1); err != nil {
				return err
			}
			reason := l.LastReason()
			if !strings.Contains(reason, "a test") || !strings.Contains(reason, "lost may be") {
				return fmt.Errorf("got reason %q, want it to name the requester and the possible loss", reason)
			}
			return nil
		}); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestLossWhereTopicsAllowIt loses two of three replicas of two topics in the same shards. The topic that allows loss
// resumes. The other stays offline, and has all its records once a broker returns.
func TestLossWhereTopicsAllowIt(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 3, 1) {
		if err := storetest.RunLost(seed, acceptLossWhereAllowed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func acceptLossWhereAllowed(l *storetest.LostWorld, h host.Host) error {
	if err := l.Begin(h, "loose", "strict"); err != nil {
		return err
	}
	loose, strict := l.Topics[0], l.Topics[1]
	l.Crash(2, sim.Kill) // node 3 misses the next acknowledged records
	if err := l.Load(h, "second", 5); err != nil {
		return err
	}
	l.Crash(0, sim.Power)
	l.Crash(1, sim.Power)
	if err := errors.Join(l.Up(h, 2), l.Lose(h)); err != nil {
		return err
	}
	if _, err := l.Accept(h, catalog.LoseWhereAllowed); err != nil {
		return err
	}
	for p := range loose.Partitions {
		if err := l.Produce(h, l.Sets[3], loose, p, "last0"); err != nil {
			return err
		}
	}
	if err := findLeft(l, h, loose); err != nil {
		return err
	}
	h.Clock.Sleep(3 * time.Second)
	for p := range strict.Partitions {
		if _, _, _, ok := l.Sets[3].PartitionLeader(storetest.Newest(l.Sets[3], strict), p); ok {
			return errors.New("got a leader for a topic that allows no loss, want none")
		}
	}
	if err := l.Up(h, 0); err != nil {
		return err
	}
	for p := range strict.Partitions {
		if err := l.Produce(h, l.Sets[3], strict, p, "last0"); err != nil {
			return err
		}
		node, _, _, _ := l.Sets[3].PartitionLeader(storetest.Newest(l.Sets[3], strict), p)
		got, err := storetest.Values(l.Sets[node-1], strict, int32(p))
		if err != nil || len(got) != 26 {
			return fmt.Errorf("partition %d: got %d records, %w; want 26", p, len(got), err)
		}
	}
	return nil
}

// findLeft checks that offline.ReadPartitions finds, in the directory of node 2, the five records of each partition
// that the cluster has lost.
func findLeft(l *storetest.LostWorld, h host.Host, loose *catalog.Topic) error {
	var left []offline.Partition
	var err error
	done := false
	l.Nodes[1].Boot(func(h host.Host) {
		_, left, err = offline.ReadPartitions(h, wal.Options{FileSize: 256 << 10, FirstFileSize: 64 << 10, MaxBytes: 1 << 20})
		done = true
	})
	if late := storetest.Until(h, time.Minute, "the directory is read", func() bool {
		return done
	}); late != nil || err != nil {
		return errors.Join(late, err)
	}
	l.Crash(1, sim.Kill)
	found := 0
	for i := range left {
		p := &left[i]
		if p.Name != loose.Name {
			continue
		}
		at, code := l.Sets[2].Lookup(loose.ID, p.Index)
		if code != wire.ErrNone {
			return fmt.Errorf("lookup: got error %d, want none", code)
		}
		epoch, end := at.Log.View().EpochEnd(p.Epochs[len(p.Epochs)-1].Epoch)
		if from := p.Parted(epoch, end); from != 20 || p.End != 25 {
			return fmt.Errorf("got diverged offsets %d to %d of %+v, want 20 to 25; the cluster's epoch %d ends at %d",
				from, p.End, *p, epoch, end)
		}
		found++
	}
	if found != len(loose.Partitions) {
		return fmt.Errorf("got %d partitions in the directory, want 2", found)
	}
	return nil
}

// TestOldReplicasReturnAfterAcceptedLoss restarts a majority of a recovered shard. It has records at the offsets that the
// survivor has used again.
func TestOldReplicasReturnAfterAcceptedLoss(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 2, 1) {
		if err := storetest.RunLost(seed, returnAfterLoss); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func returnAfterLoss(l *storetest.LostWorld, h host.Host) error {
	if err := l.Begin(h, "t"); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	l.Crash(2, sim.Kill)
	if err := l.Load(h, "lost", 3); err != nil {
		return err
	}
	l.Crash(0, sim.Power)
	l.Crash(1, sim.Power)
	if err := errors.Join(l.Up(h, 2), l.Lose(h)); err != nil {
		return err
	}
	if _, err := l.Accept(h, catalog.LoseAnywhere); err != nil {
		return err
	}
	h.Clock.Sleep(20 * time.Second)
	if err := errors.Join(l.Load(h, "kept", 5), l.Up(h, 0, 1)); err != nil {
		return err
	}
	h.Clock.Sleep(time.Minute)
	topic := storetest.Newest(l.Sets[3], l.Topics[0])
	for p, placed := range topic.Partitions {
		for _, node := range placed.Replicas {
			at, _ := l.Sets[node-1].Follow(topic.ID, int32(p))
			if at.Log == nil {
				return fmt.Errorf("partition %d: got no replica on node %d, want one", p, node)
			}
			got, err := storetest.ValuesOf(at.Log)
			if err != nil || len(got) != 25 || slices.Contains(got, "lost0") || got[24] != "kept4" {
				return fmt.Errorf("partition %d on node %d: got %v, %w; want the first 20 and the 5 kept values", p, node, got, err)
			}
		}
	}
	return nil
}
