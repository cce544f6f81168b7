package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/limits"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/client"
)

const clockError = 365 * 24 * time.Hour

// restartWithMemory restarts the brokers under a memory limit that is small enough for a test to fill its state.
func (x *configWorld) restartWithMemory(bytes int64) {
	x.config.Memory = bytes
	x.blackout()
	x.produce(x.record("after the restart", 1))
}

// repeatUntilRefused repeats a request that adds state, and returns how often it has succeeded.
func (x *configWorld) repeatUntilRefused(want wire.ErrorCode, add func(i int) error) (accepted int) {
	for ; ; accepted++ {
		x.want(accepted < 2000, "got %d accepted requests, want %v before", accepted, want)
		if err := add(accepted); err != nil {
			x.wantCode("at the limit", err, want)
			return accepted
		}
	}
}

func (x *configWorld) produceAs(producer int, index, sequence int32) error {
	h := plainBatch
	h.ProducerID, h.ProducerEpoch, h.BaseSequence = int64(producer), 0, sequence
	_, err := x.tryProduce(index, h, x.record("k", 1))
	return err
}

func (x *configWorld) fillProducers() int {
	x.restartWithMemory(128 << 10)
	return x.repeatUntilRefused(wire.ErrKafkaStorageError, func(i int) error { return x.produceAs(i, 0, 0) })
}

func fillStateWithSegments(x *configWorld) func() {
	x.restartWithMemory(512 << 10)
	x.configureTopic("segment.ms", "1")
	x.repeatUntilRefused(wire.ErrKafkaStorageError, func(int) error {
		x.h.Clock.Sleep(2 * time.Millisecond)
		_, err := x.tryProduce(0, plainBatch, x.record("k", 1))
		return err
	})
	x.must(x.produceAs(1, 1, 0))
	got := x.awaitProblem(health.StateFilling).Message
	x.want(strings.Contains(got, "segments; t-0"), "got %q, want the segments of t-0", got)
	return func() {
		x.configureTopic("retention.ms", "1")
		x.produce(x.record("k", 1))
	}
}

func fillCoordinatorWithGroups(x *configWorld) func() {
	commit := func(group string) error { return x.c.CommitOffset(group, "t", 0, 1, "") }
	x.restartWithMemory(128 << 10)
	x.must(x.eventually("commit", func() error { return commit("other") }))
	x.repeatUntilRefused(wire.ErrCoordinatorLoadInProgress, func(i int) error { return commit(fmt.Sprint("job-", i)) })
	x.must(commit("other"))
	return func() {
		x.alter(catalog.ResourceBroker, "", offsetsRetention, "1")
		x.h.Clock.Sleep(time.Minute)
		x.must(x.eventually("commit", func() error { return commit("new") }))
	}
}

func setClockBack(x *configWorld) func() {
	x.brokers[2].WallOffset = -time.Minute
	x.awaitProblem(health.ClockSkew)
	x.h.Clock.Sleep(10 * time.Second)
	for _, p := range x.problems() {
		x.want(!health.ClockSkew.Is(p) || health.IsAbout(p, 3), "got %+v, want a warning of broker 3 only", p)
	}
	return func() { x.brokers[2].WallOffset = 0 }
}

func TestOnlyTheDefaultProducerLimitFollowsTheBudget(t *testing.T) {
	for _, properties := range []map[string]string{nil, {"millrace.producer.state.max.entries": "10000"}} {
		err := runConfigWorld(1, properties, func(x *configWorld) {
			x.must(x.createTopic("t", 2))
			n := x.fillProducers()
			x.must(errors.Join(x.produceAs(0, 0, 1), x.produceAs(n, 1, 0)))
			x.h.Clock.Sleep(14 * time.Minute)
			x.want(len(x.knownProducers()) == n, "got %d producers after 14 minutes, want %d", len(x.knownProducers()), n)
			x.h.Clock.Sleep(2 * time.Minute)
			got, want := len(x.knownProducers()) < n, properties == nil
			x.want(got == want, "producers are evicted after 16 minutes: got %v, want %v", got, want)
		})
		if err != nil {
			t.Errorf("with %v: %v", properties, err)
		}
	}
}

func TestBrokerThatStartsAheadDeletesByTheMajority(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		x.produce(x.record("first", 1))
		restart, restartLate := killBrokers(0)(x), killBrokers(2)(x)
		x.brokers[0].WallOffset = clockError
		restart()
		x.h.Clock.Sleep(20 * time.Second)
		restartLate()
		x.h.Clock.Sleep(20 * time.Second)
		x.wantOffset(client.Earliest, 0)
		x.brokers[1].WallOffset = clockError
		x.await("a majority that is ahead deletes", func() bool { return x.offsetAt(client.Earliest) > 0 })
	})
	if err != nil {
		t.Error(err)
	}
}

func TestMajorityThatIsBehindDatesNoRecords(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		x.configureTopic("message.timestamp.type", "LogAppendTime")
		x.brokers[1].WallOffset, x.brokers[2].WallOffset = -clockError, -clockError
		x.h.Clock.Sleep(10 * time.Second)
		x.produce(x.record("first", 1))
		x.brokers[1].WallOffset, x.brokers[2].WallOffset = 0, 0
		x.h.Clock.Sleep(10 * time.Second)
		x.wantOffset(client.Earliest, 0)
	})
	if err != nil {
		t.Error(err)
	}
}

func TestMajorityThatIsBehindDatesNoTombstones(t *testing.T) {
	if err := compactWithVotersBehind(); err != nil {
		t.Error(err)
	}
}

func compactWithVotersBehind() error {
	return runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "delete.retention.ms", "600000")
		x.brokers[1].WallOffset, x.brokers[2].WallOffset = -clockError, -clockError
		x.h.Clock.Sleep(10 * time.Second)
		value, tombstone := x.produce(x.record("k", 1)), x.produce(x.tombstone("k"))
		x.roll(0)
		x.await("the partition is compacted", func() bool { return !x.holds(0, value) })
		x.brokers[1].WallOffset, x.brokers[2].WallOffset = 0, 0
		x.h.Clock.Sleep(9 * time.Minute)
		x.want(x.holds(0, tombstone), "got no tombstone after 9 minutes, want it for 10")
		x.h.Clock.Sleep(time.Minute)
		x.await("the tombstone expires", func() bool { return !x.holds(0, tombstone) })
	})
}

func TestMajorityThatIsBehindExpiresNoSnapshots(t *testing.T) {
	if err := commitWithVotersBehind(); err != nil {
		t.Error(err)
	}
}

func commitWithVotersBehind() error {
	return runConfigWorld(3, nil, func(x *configWorld) {
		x.placeOnFirst()
		x.produce(x.record("k", 1))
		x.configureTopic("table.snapshot.retention.ms", "600000")
		controller := x.ask(x.listens[0], wire.NewMetadataRequest()).(*wire.MetadataResponse).ControllerId
		for i, b := range x.brokers {
			if int32(i+1) != controller {
				b.WallOffset = -clockError
			}
		}
		x.h.Clock.Sleep(10 * time.Second)
		x.commitSingly(5)
		for _, b := range x.brokers {
			b.WallOffset = 0
		}
		x.h.Clock.Sleep(8 * time.Minute)
		got := x.awaitRows(5).Snapshots
		x.want(got == 5, "got %d snapshots after 8 minutes, want 5 for 10 minutes", got)
		x.h.Clock.Sleep(3 * time.Minute)
		x.awaitTable("one snapshot", func(s adminapi.TableStatus) bool { return s.Snapshots == 1 })
	})
}

func TestProducersOfAClockThatWasAheadExpire(t *testing.T) {
	if err := produceWithClockAhead(); err != nil {
		t.Error(err)
	}
}

func produceWithClockAhead() error {
	properties := map[string]string{
		"producer.id.expiration.ms": "60000", "producer.id.expiration.check.interval.ms": "5000",
	}
	return runConfigWorld(1, properties, func(x *configWorld) {
		x.must(x.createTopic("t", 1))
		x.produce(x.record("first", 1))
		x.configureTopic("message.timestamp.type", "LogAppendTime")
		x.h.Clock.Sleep(50 * time.Second) // a period of the expiry ends just after the writes
		x.brokers[0].WallOffset = clockError
		x.must(errors.Join(x.produceAs(1, 0, 0), x.produceAs(2, 0, 0)))
		x.brokers[0].WallOffset = 0
		for i := range int32(14) {
			got := x.knownProducers()
			x.want(i > 5 || len(got) == 2, "after %d s: got the producers %v, want both for a minute", 10*i, got)
			x.must(x.produceAs(2, 0, i+1))
			x.h.Clock.Sleep(10 * time.Second)
		}
		got := x.knownProducers()
		x.want(slices.Equal(got, []int64{2}), "got the producers %v, want only the active one, 2", got)
	})
}

func TestAbandonedGroupsDoNotHideLiveOnes(t *testing.T) {
	err := runConfigWorld(1, nil, func(x *configWorld) {
		x.brokers[0].SetLimits(map[string]int{limits.ExportedGroups.Name: 3, limits.ExportedOffsets.Name: 3})
		x.must(x.createTopic("t", 1))
		x.produce(x.record("first", 1))
		commit := func(group string) {
			x.must(x.eventually("commit", func() error { return x.c.CommitOffset(group, "t", 0, 0, "") }))
		}
		commit("g")
		for i := range 10 {
			x.h.Clock.Sleep(time.Second) // commits of the same millisecond have no order
			commit(fmt.Sprint("abandoned-", i))
		}
		x.h.Clock.Sleep(2 * time.Minute)
		x.heartbeat("member", 0)
		commit("without-members")
		x.h.Clock.Sleep(11 * time.Second)
		groups := map[string][]string{}
		x.onEachBroker(func(b *node.Broker) {
			for _, m := range append(b.Metrics(), b.PartitionMetrics()...) {
				for _, s := range m.Samples {
					if len(s.Labels) > 0 {
						groups[m.Name] = append(groups[m.Name], s.Labels[0][1])
					}
				}
			}
		})
		for _, name := range []string{
			"members", "lag_records", "partition_lag_records", "stalled_seconds", "retention_used_ratio",
			"removed_records_total", "partition_committed_offset",
		} {
			got, want := groups["millrace_group_"+name], []string{"g", "without-members", "abandoned-9"}
			x.want(slices.Equal(got, want), "%s: got the groups %v, want %v", name, got, want)
		}
	})
	if err != nil {
		t.Error(err)
	}
}
