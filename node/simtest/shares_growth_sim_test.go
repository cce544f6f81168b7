package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/sim"
)

// addPartition tries to add one partition to a topic.
func (x *configWorld) addPartition(topic string) error {
	x.must(x.c.Refresh(topic))
	return x.c.CreatePartitions(topic, int32(len(x.c.Topic(topic).Partitions)+1))
}

func obeysReordering(x *configWorld) {
	x.holdFirstInOrder()
	x.wantCode("a partition under a backlog", x.addPartition("t"), wire.ErrPolicyViolation)
	x.set("true")
	x.must(x.addPartition("t"))
}

func TestAnOrderedBacklogPreventsNewPartitions(t *testing.T) {
	for _, at := range []level.Level{level.Oldest, level.Newest} {
		err := runConfigWorldAt(at, 3, nil, func(x *configWorld) {
			x.c.SetReplicas(3)
			x.must(x.createTopic("t", 1))
			x.must(x.createTopic("u", 1))
			x.produce(x.record("first", 1))
			m := x.holdFirstInOrder()
			x.wantCode("a partition under a locked job", x.addPartition("t"), wire.ErrPolicyViolation)
			x.must(x.addPartition("u"))
			x.acknowledge(m, 0, ackAccept)
			x.must(x.addPartition("t"))

			x.h.Clock.Sleep(3 * time.Second)
			x.must(x.c.Refresh("t"))
			x.produceTo(1, x.record("waiting", 1))
			x.wantCode("a partition under a job in an added one", x.addPartition("t"), wire.ErrPolicyViolation)
			x.configureGroup(config.ShareOrder, "none")
			x.must(x.addPartition("t"))
		})
		if err != nil {
			t.Errorf("level %d: %v", at, err)
		}
	}
}

func TestAnUnknownBacklogPreventsNewPartitions(t *testing.T) {
	err := runConfigWorld(3, nil, func(x *configWorld) {
		x.c.SetReplicas(1)
		x.must(x.createTopic("t", 1))
		x.produce(x.record("first", 1))
		x.holdFirstInOrder()
		leader := x.c.Leader("t", 0)
		x.brokers[slices.Index(x.listens, leader)].Crash(sim.Power)
		x.h.Clock.Sleep(20 * time.Second)
		if x.c.Any() == leader {
			x.c.Turn()
		}
		x.wantCode("a partition beside an offline one", x.c.CreatePartitions("t", 2), wire.ErrRequestTimedOut)
	})
	if err != nil {
		t.Error(err)
	}
}
