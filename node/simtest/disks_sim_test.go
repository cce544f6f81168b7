package simtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
)

const wholeDisk = sim.DiskWrites | sim.DiskSyncs | sim.DiskReads | sim.DiskNames

// runDiskWorld runs a test on idle brokers that all have the one partition of the topic t, with a record.
func runDiskWorld(t *testing.T, at level.Level, nodes int, run func(*configWorld)) {
	t.Helper()
	runDiskWorldWith(t, at, nodes, nil, run)
}

func runDiskWorldWith(t *testing.T, at level.Level, nodes int, configs map[string]string, run func(*configWorld)) {
	t.Helper()
	err := runConfigWorldAt(at, nodes, configs, func(x *configWorld) {
		x.c.SetReplicas(int16(nodes))
		x.must(x.createTopic("t", 1))
		x.produce(x.record("k", 1))
		x.h.Clock.Sleep(15 * time.Second)
		run(x)
	})
	if err != nil {
		t.Errorf("%d brokers at level %d: %v", nodes, at, err)
	}
}

func (x *configWorld) healthAt(i int) string {
	q := wire.NewDescribeClusterRequest()
	q.MillraceIncludeHealth = true
	return string(x.ask(x.listens[i], q).(*wire.DescribeClusterResponse).MillraceHealth)
}

func (x *configWorld) awaitHealthy() {
	x.await("the cluster is healthy", func() bool { return strings.Contains(x.healthAt(0), `"healthy":true`) })
}

// refuses reports whether a broker refuses clients, and another knows that it is fenced.
func (x *configWorld) refuses(i int) bool {
	_, err := x.c.Do(x.listens[i], &wire.MetadataRequest{})
	b, _ := node.Newest(x.started[(i+1)%len(x.brokers)]).Broker(int32(i + 1))
	return err != nil && b.Fenced
}

// TestIdleBrokerWithAHungDiskWithdraws hangs each disk in turn, and so that of the controller and of the leader.
func TestIdleBrokerWithAHungDiskWithdraws(t *testing.T) {
	const limit = 17 * time.Second
	for i := range 3 {
		runDiskWorld(t, level.Newest, 3, func(x *configWorld) {
			x.brokers[i].HangDisk(sim.DiskWrites | sim.DiskSyncs)
			x.h.Clock.Sleep(limit)
			x.want(x.refuses(i), "broker %d is not fenced or serves clients after %v, want it withdrawn", i+1, limit)
			x.must(x.createTopic("new", 3))
			x.produce(x.record("k", 1))
			x.brokers[i].HangDisk(0)
			x.awaitHealthy()
		})
	}
}

func TestBrokersReportWhenAllDisksHang(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		runDiskWorld(t, level.Newest, nodes, func(x *configWorld) {
			for _, n := range x.brokers {
				n.HangDisk(wholeDisk)
			}
			x.h.Clock.Sleep(20 * time.Second)
			for i, n := range x.brokers {
				got := x.healthAt(i)
				x.want(strings.Count(got, "disk-stalled") == nodes, "health at broker %d is %s, want all disks stalled", i+1, got)
				x.wantStallReported(n, x.started[i])
			}
			for _, n := range x.brokers {
				n.HangDisk(0)
			}
			x.produce(x.record("k", 1))
			x.awaitHealthy()
		})
	}
}

func (x *configWorld) wantStallReported(n *sim.Node, b *node.Broker) {
	var conditions []node.Condition
	var metrics []node.Metric
	n.Go("probe", func() { conditions, metrics = b.Conditions(), b.Metrics() })
	x.h.Clock.Sleep(time.Second)
	x.want(!node.ReadyBy(conditions) && strings.Contains(conditions[0].Message, "has been pending for"),
		"%s has the conditions %v, want a stalled disk", n.Name(), conditions)
	i := slices.IndexFunc(metrics, func(m node.Metric) bool { return m.Name == "millrace_disk_oldest_pending_write_seconds" })
	age := metrics[i].Samples[0].Value
	x.want(age >= 10, "the oldest pending write of %s has the age %v s, want at least 10", n.Name(), age)
}

// TestStaleBrokerWithdraws needs a disk that lags without stalling: the writes of the WAL wait for each other, and the other
// disks are too slow for a stall to be declared early.
func TestStaleBrokerWithdraws(t *testing.T) {
	runDiskWorldWith(t, level.Newest, 3, map[string]string{"millrace.wal.writes.in.flight": "1"}, func(x *configWorld) {
		x.makeMetadataStale()
		x.await("it is fenced", func() bool { return x.refuses(2) })
		for _, n := range x.brokers {
			n.DelayDisk(0)
		}
		x.awaitHealthy()
	})
}

// makeMetadataStale delays all disks, and returns when broker 3 has found its metadata stale.
func (x *configWorld) makeMetadataStale() {
	x.brokers[0].DelayDisk(600 * time.Millisecond)
	x.brokers[1].DelayDisk(600 * time.Millisecond)
	x.h.Clock.Sleep(10 * time.Second)
	x.brokers[2].DelayDisk(9 * time.Second)
	changes := 0
	x.await("broker 3 has stale metadata", func() bool {
		changes++
		_ = x.c.SetQuota(fmt.Sprint("client", changes), "producer_byte_rate", 1e6) // any change will do
		return node.Disk(x.started[2]).Stale
	})
}

func TestDemotionLastsUntilItIsUndone(t *testing.T) {
	runDiskWorld(t, level.Newest, 3, func(x *configWorld) {
		demote := func(i int, demoted bool) error {
			_, err := adminapi.CallBrokerDemote.Invoke(x.admin, &adminapi.Demotion{Broker: int32(i + 1), Demoted: demoted})
			return err
		}
		leader := func() int {
			x.h.Clock.Sleep(30 * time.Second)
			x.must(x.eventually("metadata", func() error { return x.c.Refresh("t") }))
			return x.leaderIndex()
		}
		x.wantCode("demoting an unknown broker", demote(7, true), wire.ErrResourceNotFound)
		preferred := leader()
		x.must(demote(preferred, true))
		x.must(demote(preferred, true))
		successor := leader()
		x.want(successor != preferred, "the demoted broker %d leads, want another", preferred+1)

		x.brokers[preferred].Crash(sim.Kill)
		x.boot(preferred)
		leader()
		q := wire.NewElectLeadersRequest()
		q.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{{Topic: "t", Partitions: []int32{0}}}
		result := x.ask(x.listens[successor], q).(*wire.ElectLeadersResponse).ReplicaElectionResults[0].PartitionResult[0]
		x.wantCode("a preferred election", result.ErrorCode, wire.ErrPreferredLeaderNotAvailable)

		x.must(demote(3-preferred-successor, true))
		x.must(demote(successor, true))
		got := leader()
		x.want(got == successor, "with all demoted broker %d leads, want still %d", got+1, successor+1)
		x.must(demote(preferred, false))
		got = leader()
		x.want(got == preferred, "after the undo broker %d leads, want %d", got+1, preferred+1)
	})
}
