package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
)

// TestFetchWhileALeaderIsRepaired flips bits in the segments of a leader, and reads them from it until all records have come.
func TestFetchWhileALeaderIsRepaired(t *testing.T) {
	for seed := range seedsOf(3) {
		if codes, err := runRepair(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		} else {
			t.Logf("seed %d: %v", seed, codes)
		}
	}
}

// survivedByJava are the codes of a fetch that a consumer of the Java client retries.
var survivedByJava = []wire.ErrorCode{wire.ErrNone, wire.ErrNotLeaderOrFollower, wire.ErrKafkaStorageError, wire.ErrOffsetNotAvailable}

func runRepair(seed uint64) (codes []wire.ErrorCode, err error) {
	x := newSimBrokers(seed, 20*time.Minute, 3, node.Config{Lanes: 1, FillRate: 500_000, CacheBytes: 64 << 10, CheckpointInterval: 200 * time.Millisecond})
	err = x.drive(10*time.Second, func() error {
		x.c.SetReplicas(3)
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		const records = 100
		for range records {
			if err := x.eventually("produce", func() error { return x.produceValue("t", 0, 10_000) }); err != nil {
				return err
			}
		}
		x.h.Clock.Sleep(5 * time.Second)
		leader := slices.Index(x.listens, x.c.Leader("t", 0))
		x.brokers[leader].Crash(sim.Kill) // what an earlier life left is checked before it is read the first time
		x.boot(leader)
		if err := x.eventually("lead again", func() error {
			if err := x.c.Refresh("t"); err != nil {
				return err
			}
			if x.c.Leader("t", 0) != x.listens[leader] {
				return fmt.Errorf("another one leads")
			}
			return nil
		}); err != nil {
			return err
		}
		for range 5 {
			x.brokers[leader].Rot(func(path string) bool {
				return strings.HasPrefix(path, "partitions/") && strings.HasSuffix(path, ".log")
			})
		}
		for offset := int64(0); offset < records; {
			q := wire.NewFetchRequest()
			q.MaxWaitMs, q.MinBytes, q.MaxBytes, q.SessionEpoch = 100, 1, 50_000, -1
			p := wire.NewFetchRequestPartition()
			p.PartitionMaxBytes, p.FetchOffset = 50_000, offset
			q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
			a, err := x.c.Do(x.listens[leader], q)
			if err != nil {
				return err
			}
			got := a.(*wire.FetchResponse).Responses[0].Partitions[0]
			if !slices.Contains(codes, got.ErrorCode) {
				codes = append(codes, got.ErrorCode)
			}
			if !slices.Contains(survivedByJava, got.ErrorCode) {
				return fmt.Errorf("%v ends consumers", got.ErrorCode)
			}
			offset += got.Records.Size() / 10_000
			if got.ErrorCode != wire.ErrNone {
				x.h.Clock.Sleep(time.Millisecond) // sooner than the leader yields
			}
		}
		return nil
	})
	return codes, err
}
