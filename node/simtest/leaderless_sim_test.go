package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
)

// TestReadingWithoutAMajority ends two of three brokers: what was committed can be read from the third one all the same, and
// nothing can be written until one of the others is back.
func TestReadingWithoutAMajority(t *testing.T) {
	for seed := range uint64(3) {
		if err := runLeaderless(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runLeaderless(seed uint64) error {
	x := newSimBrokers(seed, 20*time.Minute, 3, node.Config{Lanes: 1})
	return x.drive(10*time.Second, func() error {
		x.c.SetReplicas(3)
		if err := x.createTopic("t", 3); err != nil {
			return err
		}
		const records = 5
		for p := range int32(3) {
			for range records {
				if err := x.eventually("produce", func() error { return x.produceValue("t", p, 100) }); err != nil {
					return err
				}
			}
		}
		x.h.Clock.Sleep(5 * time.Second) // everybody has applied everything
		left := int(seed) % 3
		for i := range x.brokers {
			if i != left {
				x.brokers[i].Crash(sim.Power)
			}
		}
		for p := range int32(3) {
			if err := x.eventually("read", func() error { return x.readsAll(p, records, x.listens[left]) }); err != nil {
				return fmt.Errorf("partition %d without a majority: %w", p, err)
			}
		}
		if err := x.produceValue("t", 0, 100); !errors.Is(err, wire.ErrNotLeaderOrFollower) {
			return fmt.Errorf("a produce without a majority: %v", err)
		}
		x.boot((left + 1) % 3)
		for p := range int32(3) {
			if err := x.eventually("produce", func() error {
				if err := x.c.Refresh("t"); err != nil {
					return err
				}
				return x.produceValue("t", p, 100)
			}); err != nil {
				return err
			}
			if err := x.eventually("read", func() error { return x.readsAll(p, records+1, "") }); err != nil {
				return fmt.Errorf("partition %d with a majority: %w", p, err)
			}
		}
		return nil
	})
}

// readsAll reads a partition as a consumer without a group does: metadata, the earliest offset, where the epoch of the last
// record ends, and fetches from whom Metadata names. from is who that must be, if not empty.
func (x *simBrokers) readsAll(partition int32, want int64, from string) error {
	if err := x.c.Refresh("t"); err != nil {
		return err
	}
	leader := x.c.Leader("t", partition)
	if leader == "" || (from != "" && leader != from) {
		return fmt.Errorf("metadata names %q", leader)
	}
	offset, _, err := x.c.ListOffset("t", partition, -2)
	if err != nil || offset != 0 {
		return fmt.Errorf("the earliest offset is %d, %w", offset, err)
	}
	q := wire.NewFetchRequest()
	q.MaxWaitMs, q.MinBytes, q.MaxBytes, q.SessionEpoch = 100, 1, 1<<20, -1
	p := wire.NewFetchRequestPartition()
	p.Partition, p.PartitionMaxBytes, p.CurrentLeaderEpoch = partition, 1<<20, x.c.Topic("t").Partitions[partition].LeaderEpoch
	q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
	a, err := x.c.Do(leader, q)
	if err != nil {
		return err
	}
	got := a.(*wire.FetchResponse).Responses[0].Partitions[0]
	if got.ErrorCode != wire.ErrNone || got.HighWatermark != want || got.Records.Size() == 0 {
		return fmt.Errorf("%v, %d records, %d bytes", got.ErrorCode, got.HighWatermark, got.Records.Size())
	}
	if _, end, err := x.c.EpochEnd("t", partition, p.CurrentLeaderEpoch); err != nil || end < want {
		return fmt.Errorf("the leader epoch ends at %d, %w", end, err)
	}
	return nil
}
