package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
)

// TestTopicRecreatedWithoutCoordinator replaces a topic while the only replica of __consumer_offsets is down.
func TestTopicRecreatedWithoutCoordinator(t *testing.T) {
	for seed := range seedsOf(4) {
		x := newSimBrokers(seed, 20*time.Minute, 3, node.Config{Lanes: 1, Properties: map[string]string{
			"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1", "auto.create.topics.enable": "false"}})
		if err := x.drive(20*time.Second, x.recreateTopic); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (x *simBrokers) recreateTopic() error {
	var at string
	for _, topic := range []string{"kept", "replaced"} {
		if err := x.createTopic(topic, 1); err != nil {
			return err
		}
		err := x.eventually("commit", func() (err error) {
			if at, err = x.c.Coordinator("g"); err != nil {
				return err
			}
			a, err := x.c.Do(at, &wire.OffsetCommitRequest{GroupId: "g", GenerationIdOrMemberEpoch: -1, RetentionTimeMs: -1,
				Topics: []wire.OffsetCommitRequestTopic{{Name: topic, TopicId: x.c.Topic(topic).ID,
					Partitions: []wire.OffsetCommitRequestPartition{{CommittedOffset: 500}}}}})
			if err != nil {
				return err
			}
			return a.(*wire.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode.Err()
		})
		if err != nil {
			return err
		}
	}
	down := slices.Index(x.listens, at)
	x.brokers[down].Crash(sim.Power)
	x.h.Clock.Sleep(5 * time.Second)
	other := x.listens[(down+1)%3]
	for _, q := range []wire.Message{
		&wire.DeleteTopicsRequest{TimeoutMs: 10_000, Topics: []wire.DeleteTopicsRequestDeleteTopicState{{Name: new("replaced")}}},
		&wire.CreateTopicsRequest{TimeoutMs: 10_000, Topics: []wire.CreateTopicsRequestCreatableTopic{{Name: "replaced", NumPartitions: 1, ReplicationFactor: 1}}},
	} {
		if _, err := x.c.Do(other, q); err != nil {
			return err
		}
	}
	x.boot(down)
	x.h.Clock.Sleep(10 * time.Second)
	var got []string
	err := x.eventually("fetch offsets", func() error {
		a, err := x.c.Do(at, &wire.OffsetFetchRequest{Groups: []wire.OffsetFetchRequestGroup{{GroupId: "g", MemberEpoch: -1}}})
		if err != nil {
			return err
		}
		g := a.(*wire.OffsetFetchResponse).Groups[0]
		for _, t := range g.Topics {
			got = append(got, fmt.Sprint(t.TopicId == x.c.Topic("kept").ID, t.Partitions[0].CommittedOffset))
		}
		return g.ErrorCode.Err()
	})
	if want := []string{"true 500"}; err == nil && !slices.Equal(got, want) {
		return fmt.Errorf("offsets (of the kept topic?, offset) %q, want %q", got, want)
	}
	return err
}
