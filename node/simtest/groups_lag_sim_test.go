package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node"
)

// reports scrapes all brokers but one, and compares the samples of a metric with a single value.
func (x *simBrokers) reports(except int, metric string, want float64) error {
	var got []float64
	for i, n := range x.brokers {
		if i == except {
			continue
		}
		n.Go("scrape", func() {
			for _, m := range append(x.started[i].Metrics(), x.started[i].PartitionMetrics()...) {
				if m.Name == metric && len(m.Samples) > 0 {
					got = append(got, m.Samples[0].Value)
				}
			}
		})
		x.h.Clock.Sleep(100 * time.Millisecond)
	}
	if !slices.Equal(got, []float64{want}) {
		return fmt.Errorf("%s: got %v, want one sample of %v", metric, got, want)
	}
	return nil
}

func TestGroupMetricsFollowCommitsAndCoordinators(t *testing.T) {
	properties := map[string]string{"offsets.topic.num.partitions": "1"}
	for seed := range seedsOf(3) {
		x := newSimBrokers(seed, 10*time.Minute, 3, node.Config{Lanes: 1, Properties: properties})
		err := x.drive(time.Minute, func() error {
			x.c.SetReplicas(3)
			if err := errors.Join(x.createTopic("t", 1), x.produceMany(5)); err != nil {
				return err
			}
			for offset := range int64(3) {
				err := errors.Join(
					x.eventually("commit", func() error { return x.c.CommitOffset("g", "t", 0, offset, "") }),
					x.reports(-1, "millrace_group_partition_committed_offset", float64(offset)))
				if err != nil {
					return err
				}
			}
			at, err := x.c.Coordinator("g")
			if err != nil {
				return err
			}
			old := slices.Index(x.listens, at)
			x.brokers[old].Go("stop", func() { x.started[old].Stop() })
			x.h.Clock.Sleep(2 * time.Second)
			return x.reports(old, "millrace_group_partition_lag_records", 3)
		})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
