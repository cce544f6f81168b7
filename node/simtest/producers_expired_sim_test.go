package simtest_test

import (
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
)

var shortProducerExpiry = map[string]string{
	"producer.id.expiration.ms": "5000", "producer.id.expiration.check.interval.ms": "1000",
}

// idleProducer lets a producer write sequence 0 to t, and waits for longer than a short expiry and a checkpoint take.
func (x *configWorld) idleProducer(replicas int16) int64 {
	x.c.SetReplicas(replicas)
	x.must(x.createTopic("t", 1))
	x.produce(x.record("first", 1))
	id := x.newProducer()
	x.h.Clock.Sleep(10 * time.Second)
	return id
}

// resumeWithoutWitness restarts all brokers but one follower of t, so that none remembers or can vouch for anything.
// It returns the result of a producer's batch with the given sequence.
func (x *configWorld) resumeWithoutWitness(id int64, sequence int32) error {
	x.blackout()
	x.produce(x.record("after the restart", 1))
	leader := int32(x.leaderIndex() + 1)
	replicas := x.c.Topic("t").Partitions[0].Replicas
	follower := replicas[slices.IndexFunc(replicas, func(node int32) bool { return node != leader })]
	x.brokers[follower-1].Crash(sim.Kill)
	defer x.boot(int(follower - 1))
	x.h.Clock.Sleep(15 * time.Second)
	x.produce(x.record("without a replica", 1))
	x.want(!slices.Contains(x.knownProducers(), id), "got the state of producer %d, want it discarded", id)
	_, err := x.tryProduce(0, batch.Header{LeaderEpoch: -1, ProducerID: id, BaseSequence: sequence}, x.record("k", 1))
	return err
}

func TestExpiredProducerResumesAfterARestart(t *testing.T) {
	for _, c := range []struct {
		sequence int32
		want     wire.ErrorCode
	}{
		{1, wire.ErrNone},
		{2, wire.ErrNotLeaderOrFollower}, // it would overtake sequence 1
	} {
		err := runConfigWorld(3, shortProducerExpiry, func(x *configWorld) {
			got := x.resumeWithoutWitness(x.idleProducer(3), c.sequence)
			x.want(got == c.want.Err(), "got %v, want %v", got, c.want)
		})
		if err != nil {
			t.Errorf("sequence %d: %v", c.sequence, err)
		}
	}
}

func TestEvictedProducerResumesAfterARestart(t *testing.T) {
	err := runConfigWorld(3, map[string]string{"millrace.producer.state.max.entries": "10"}, func(x *configWorld) {
		id := x.idleProducer(3)
		for range 20 {
			x.newProducer()
		}
		x.h.Clock.Sleep(5 * time.Second)
		x.must(x.resumeWithoutWitness(id, 1))
	})
	if err != nil {
		t.Error(err)
	}
}

func TestExpiredProducerResumesAfterAReassignment(t *testing.T) {
	err := runConfigWorld(3, shortProducerExpiry, func(x *configWorld) {
		id := x.idleProducer(1)
		x.await("t is reassigned", func() bool {
			return client.Reassign(x.c, x.listens[0], "t", 0, []int32{1, 2, 3}) == nil
		})
		x.await("all brokers have t", func() bool { return len(x.describedAt(0).IsrNodes) == 3 })
		x.h.Clock.Sleep(5 * time.Second)
		x.must(x.resumeWithoutWitness(id, 1))
	})
	if err != nil {
		t.Error(err)
	}
}
