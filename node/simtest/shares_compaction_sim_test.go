package simtest_test

import (
	"testing"
	"time"

	"millrace/internal/api/health"
	"millrace/node/config"
)

func TestCompactionWaitsForAHold(t *testing.T) {
	for name, end := range map[string]func(*configWorld, *shareMember){
		"the jobs are finished": func(x *configWorld, m *shareMember) {
			for offset, want := range []string{"0-0:2", "1-1:1", "2-2:1", "3-3:1"} {
				x.must(m.gets(1, time.Second, want))
				x.acknowledge(m, int64(offset), ackAccept)
			}
		},
		"the hold is 0":     func(x *configWorld, _ *shareMember) { x.configureGroup(config.ShareRetentionHold, "0") },
		"the topic ends it": func(x *configWorld, _ *shareMember) { x.configureTopic(config.ShareMaxHold, "0") },
		"the backlog outgrows it": func(x *configWorld, _ *shareMember) {
			x.produce(x.record("large", 17_000))
			x.awaitProblem(health.QueueNearRetention)
			x.wantFirstKept()
			x.produce(x.record("larger", 30_000))
			x.roll(0)
		},
	} {
		err := runConfigWorld(3, nil, func(x *configWorld) {
			x.c.SetReplicas(3)
			x.must(x.createTopic("t", 1))
			x.configureGroup(config.ShareRetentionHold, "20000", "share.session.timeout.ms", "60000")
			x.produce(x.record("first", 1))
			m := x.holdFirstInMode(1)
			x.acknowledge(m, 0, ackRelease)
			x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
			x.roll(0)
			x.produce(x.record("first", 1))
			x.roll(0)
			x.wantFirstKept()
			x.want(!x.reports(health.QueueNearRetention), "got %s far from the limit, want no warning", x.healthAt(0))
			end(x, m)
			x.await("the first record is compacted away", func() bool { return !x.holds(0, 0) })
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHealthWarnsWhileCompactionIsAheadOfAHeldQueue(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.c.SetReplicas(3)
		x.must(x.createTopic("t", 1))
		x.configureGroup(config.ShareRetentionHold, "20000", "share.session.timeout.ms", "60000")
		x.produce(x.record("first", 1))
		m := x.holdFirstInMode(1)
		x.acknowledge(m, 0, ackRelease)
		x.configureTopic("cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0")
		x.produce(x.record("first", 1))
		x.roll(0)
		x.wantFirstKept()
		x.want(!x.reports(health.QueueRecordsRemoved), "got %s within the hold, want no warning", x.healthAt(0))
		x.produce(x.record("large", 30_000))
		x.roll(0)
		x.await("the first record is compacted away", func() bool { return !x.holds(0, 0) })
		x.awaitProblem(health.QueueRecordsRemoved)
		x.configureGroup(config.ShareRetentionHold, "1000000")
		x.h.Clock.Sleep(35 * time.Second)
		x.want(x.reports(health.QueueRecordsRemoved), "got %s with a larger hold, want the warning", x.healthAt(0))
		x.configureGroup(config.ShareRetentionHold, "0")
		x.await("the warning ends with the hold", func() bool { return !x.reports(health.QueueRecordsRemoved) })
	})
	if err != nil {
		t.Error(err)
	}
}

// wantFirstKept checks that the record at offset 0 outlasts some rounds of compaction.
func (x *configWorld) wantFirstKept() {
	x.h.Clock.Sleep(35 * time.Second)
	x.want(x.holds(0, 0), "the unfinished record is compacted away, want it kept")
}
