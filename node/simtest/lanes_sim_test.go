package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
)

func TestPartitionsSpreadOnALargerMachine(t *testing.T) {
	for seed := range 2 * seedsOf(2) {
		if err := runLargerMachine(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runLargerMachine restarts one broker, or three for an odd seed, with 16 cores instead of 2. The power fails again while
// the partitions spread.
func runLargerMachine(seed uint64) error {
	brokers := 1 + 2*int(seed%2)
	partitions := int32(8 * brokers)
	x := newSimBrokers(seed, 20*time.Minute, brokers, node.Config{Cores: 2, WALFileBytes: 1 << 20})
	usesLanes := func(lanes int) error {
		image, shards := node.Newest(x.started[0]), map[uint64]bool{}
		topic, _ := image.Topic("t")
		for _, p := range topic.Partitions {
			shards[p.Shard] = true
		}
		if len(shards) != lanes*brokers || image.Moves.Len() > 0 {
			return fmt.Errorf("got %d shards and %d reassignments, want %d and none", len(shards), image.Moves.Len(), lanes*brokers)
		}
		return nil
	}
	produceAndRead := func(total int64) error {
		for p := range partitions {
			if err := x.eventually("produce", func() error { return x.produceValue("t", p, 100) }); err != nil {
				return err
			}
			if err := x.eventually("read", func() error { return x.readsAll(p, total, "") }); err != nil {
				return err
			}
		}
		return nil
	}
	return x.drive(10*time.Second, func() error {
		x.h.Clock.Sleep(5 * time.Second)
		x.c.SetReplicas(int16(brokers))
		if err := x.createTopic("t", partitions); err != nil {
			return err
		}
		if err := produceAndRead(1); err != nil {
			return err
		}
		x.config.Cores, x.config.Properties = 16, map[string]string{adminapi.BalanceConfig: "false"}
		x.blackout()
		x.h.Clock.Sleep(40 * time.Second)
		if err := usesLanes(4); err != nil {
			return fmt.Errorf("while balancing is paused: %w", err)
		}
		x.config.Properties = nil
		x.blackout()
		for end := x.h.Clock.Now().Add(time.Minute); usesLanes(4) == nil && x.h.Clock.Now() < end; {
			x.h.Clock.Sleep(time.Millisecond)
		}
		x.h.Clock.Sleep(time.Duration(seed) * 3 * time.Millisecond)
		x.blackout()
		x.h.Clock.Sleep(40 * time.Second)
		if err := usesLanes(8); err != nil {
			return err
		}
		return produceAndRead(2)
	})
}
