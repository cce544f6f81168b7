package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
)

// TestASealedEndIsNotTheEnd fetches what came after a move from the broker where the partition was, which has not heard of the move's end.
func TestASealedEndIsNotTheEnd(t *testing.T) {
	for seed := range 4 * seedsOf(8) {
		if err := runSealedEnd(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runSealedEnd(seed uint64) error {
	x := newSimBrokers(seed, 10*time.Minute, 3, node.Config{Lanes: 1})
	return x.drive(time.Minute, func() error {
		if err := errors.Join(x.awaitBrokers(), x.createTopic("t", 1)); err != nil {
			return err
		}
		a, err := x.c.Do(x.listens[0], wire.NewMetadataRequest())
		if err != nil {
			return err
		}
		leads := int(a.(*wire.MetadataResponse).ControllerId) - 1
		from, to := (leads+1)%3, (leads+2)%3
		if err := errors.Join(x.moveTo(leads, from), x.eventually("the partition is where it begins", func() error { return x.ledBy(from) })); err != nil {
			return err
		}
		for range 3 {
			if err := x.eventually("produce", func() error { return x.produceValue("t", 0, 10) }); err != nil {
				return err
			}
		}
		if err := x.moveTo(leads, to); err != nil {
			return err
		}
		x.h.Clock.Sleep(time.Duration(seed) * 5 * time.Millisecond)
		x.world.Cut(x.brokers[leads], x.brokers[from]) // so that it hears nothing of the decision, if that is still to come
		x.h.Clock.Sleep(time.Second)
		if x.ledBy(to) != nil { // it was too early: the move waits
			return nil
		}
		for range 3 {
			if err := x.eventually("produce", func() error { return x.produceValue("t", 0, 10) }); err != nil {
				return err
			}
		}
		q, p := wire.NewFetchRequest(), wire.NewFetchRequestPartition()
		q.MaxWaitMs, q.MinBytes, q.SessionEpoch = 300, 1, -1
		p.FetchOffset, p.PartitionMaxBytes = 5, 1<<20
		q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
		if a, err = x.c.Do(x.listens[from], q); err != nil {
			return err
		}
		if code := a.(*wire.FetchResponse).Responses[0].Partitions[0].ErrorCode; code == wire.ErrOffsetOutOfRange {
			return fmt.Errorf("offset 5 of 6: %w", code)
		}
		return nil
	})
}

// moveTo asks for the only partition of t to live on one broker.
func (x *simBrokers) moveTo(through, broker int) error {
	return x.eventually("move", func() error {
		q := wire.NewAlterPartitionReassignmentsRequest()
		q.TimeoutMs = 5000
		q.Topics = []wire.AlterPartitionReassignmentsRequestReassignableTopic{{Name: "t",
			Partitions: []wire.AlterPartitionReassignmentsRequestReassignablePartition{{Replicas: []int32{int32(broker + 1)}}}}}
		a, err := x.c.Do(x.listens[through], q)
		if err != nil {
			return err
		}
		r := a.(*wire.AlterPartitionReassignmentsResponse)
		return errors.Join(r.ErrorCode.Err(), r.Responses[0].Partitions[0].ErrorCode.Err())
	})
}

// ledBy says whether a broker leads the partition and alone has it.
func (x *simBrokers) ledBy(broker int) error {
	if err := x.c.Refresh("t"); err != nil {
		return err
	}
	if at := x.c.Leader("t", 0); at != x.listens[broker] {
		return wire.ErrNotLeaderOrFollower
	}
	return nil
}
