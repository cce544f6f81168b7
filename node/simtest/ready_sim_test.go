package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/node"
	"millrace/sim"
)

// probe reports whether the "caught up" condition of a broker lets it be ready.
func (x *configWorld) probe(i int) bool {
	var conditions []node.Condition
	x.brokers[i].Go("probe", func() { conditions = x.started[i].Conditions() })
	x.h.Clock.Sleep(time.Second)
	at := slices.IndexFunc(conditions, func(c node.Condition) bool { return c.Name == "caught up" })
	x.want(at >= 0, "broker %d has the conditions %v, want one named caught up", i+1, conditions)
	return node.ReadyBy(conditions[at : at+1])
}

// TestReadinessFollowsLag stalls the disk of a follower that was ready. Only that broker becomes unready, until it is in sync
// again. The loss of a partition's majority is not held against the survivor.
func TestReadinessFollowsLag(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.c.SetReplicas(3)
		x.must(x.createTopic("t", 1))
		x.produce(x.record("k", 1))
		x.await("all are ready", func() bool { return x.probe(0) && x.probe(1) && x.probe(2) })
		leader := x.leaderIndex()
		slow := (leader + 1) % 3
		x.brokers[slow].StickDisk(2 * time.Minute)
		x.await("the stalled broker is not ready", func() bool {
			x.produce(x.record("k", 1))
			return !x.probe(slow)
		})
		x.want(x.probe(leader), "the leader is not ready, want only the stalled follower to be")
		x.h.Clock.Sleep(2 * time.Minute)
		x.await("it is ready again", func() bool { return x.probe(slow) })
		x.brokers[leader].Crash(sim.Kill)
		x.brokers[(leader+2)%3].Crash(sim.Kill)
		for range 10 {
			x.want(x.probe(slow), "the survivor counts as behind, want it to be caught up")
		}
	})
	if err != nil {
		t.Error(err)
	}
}
