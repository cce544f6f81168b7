package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
)

// catchUp is the circumstances of a broker's return.
type catchUp struct {
	// throttle is the rate of the reassignments, or empty.
	throttle string
	// With more lanes than one, the balancer adds reassignments of its own.
	lanes     int
	diskDelay time.Duration
}

func TestCatchUpWhileReassignmentsArrive(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for _, c := range []catchUp{{lanes: 1}, {lanes: 1, throttle: "2000"}, {lanes: 4, diskDelay: 50 * time.Millisecond}} {
		if err := runCatchUp(c); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// runCatchUp keeps broker 3 down for minutes, so that it needs snapshots for the topic t. Meanwhile and afterwards, the partitions of
// the topic m are reassigned again and again.
func runCatchUp(c catchUp) error {
	const partitions, limit = 12, 30 * time.Second
	return runConfigWorld(3, nil, func(x *configWorld) {
		x.config.WALFileBytes, x.config.WALMaxBytes = 1<<20, 8<<20
		x.blackout()
		x.c.SetReplicas(2)
		x.must(x.createTopic("m", partitions))
		x.c.SetReplicas(3)
		x.must(x.createTopic("t", partitions))
		x.fillTopic("m", partitions)
		if c.throttle != "" {
			x.alter(catalog.ResourceBroker, "", "follower.replication.throttled.rate", c.throttle)
			x.alter(catalog.ResourceTopic, "m", "follower.replication.throttled.replicas", "*")
		}
		x.brokers[2].Crash(sim.Power)
		round := int32(0)
		reassign := func() {
			round++
			// It is refused for a partition that has no quorum, or whose last reassignment cannot be replaced yet.
			_ = client.Reassign(x.c, x.listens[0], "m", round%partitions, []int32{1 + round/partitions%2, 3})
		}
		for range 7 {
			x.h.Clock.Sleep(30 * time.Second)
			x.fillTopic("t", partitions)
			reassign()
		}
		x.config.Lanes = c.lanes
		x.brokers[2].DelayDisk(c.diskDelay)
		x.boot(2)
		began := x.h.Clock.Now()
		for x.underReplicated("t") > 0 {
			x.want(x.h.Clock.Now().Sub(began) < limit, "%d partitions lack a replica in their ISR after %v, want none", x.underReplicated("t"), limit)
			reassign()
			x.h.Clock.Sleep(200 * time.Millisecond)
		}
		var metrics []node.Metric
		x.brokers[2].Go("metrics", func() { metrics = x.started[2].Metrics() })
		x.await("the metrics are collected", func() bool { return metrics != nil })
		i := slices.IndexFunc(metrics, func(m node.Metric) bool { return m.Name == "millrace_snapshots_installed_total" })
		x.want(metrics[i].Samples[0].Value > 0, "broker 3 installed no snapshot, want it to have needed some")
	})
}

func (x *configWorld) fillTopic(topic string, partitions int32) {
	for p := range partitions {
		x.must(x.eventually("produce", func() error {
			if err := x.c.Refresh(topic); err != nil {
				return err
			}
			return x.produceValue(topic, p, 300_000)
		}))
	}
}

func (x *configWorld) underReplicated(topic string) (n int) {
	q := &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{{Name: &topic}}}
	for _, p := range x.ask(x.listens[0], q).(*wire.MetadataResponse).Topics[0].Partitions {
		if len(p.IsrNodes) < len(p.ReplicaNodes) {
			n++
		}
	}
	return n
}
