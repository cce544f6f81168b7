package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim/client"
)

// idleSession is a fetch session on the topic t at the first broker. A response has at most one batch.
type idleSession struct {
	*simBrokers
	request *wire.FetchRequest
	offsets map[int32]int64
}

// fetch names some partitions at their offsets, and returns the partitions of the response.
func (s *idleSession) fetch(wait time.Duration, named ...int32) (got []wire.FetchResponsePartitionData, err error) {
	q := s.request
	q.MaxWaitMs, q.MinBytes, q.MaxBytes = int32(wait.Milliseconds()), 1, 1
	q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: s.c.Topic("t").ID}}
	for _, index := range named {
		p := wire.NewFetchRequestPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = index, s.offsets[index], 1
		q.Topics[0].Partitions = append(q.Topics[0].Partitions, p)
	}
	m, err := s.c.Do(s.listens[0], q)
	if err != nil {
		return nil, err
	}
	a := m.(*wire.FetchResponse)
	q.SessionId, q.SessionEpoch, q.ForgottenTopicsData = a.SessionId, q.SessionEpoch+1, nil
	for _, topic := range a.Responses {
		got = append(got, topic.Partitions...)
	}
	return got, a.ErrorCode.Err()
}

// wantBatches fetches until no records are left, and compares the partitions of the batches.
func (s *idleSession) wantBatches(named []int32, want ...int32) error {
	var got []int32
	for more := true; more; more = len(named) > 0 {
		partitions, err := s.fetch(0, named...)
		if err != nil {
			return err
		}
		named = nil
		for _, p := range partitions {
			if p.Records.Size() > 0 {
				named = append(named, p.PartitionIndex)
				s.offsets[p.PartitionIndex]++
			}
		}
		got = append(got, named...)
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("got batches of partitions %v, want %v", got, want)
	}
	return nil
}

func (s *idleSession) produceTo(partitions ...int32) (err error) {
	for _, p := range partitions {
		err = errors.Join(err, s.produceValue("t", p, 10))
	}
	return err
}

func (s *idleSession) takesTurns() error {
	return errors.Join(s.produceTo(5, 5, 5, 2, 2, 7), s.wantBatches(nil, 2, 5, 7, 2, 5, 5),
		s.produceTo(2, 5, 7, 3), s.wantBatches(nil, 3, 7, 2, 5))
}

func (s *idleSession) seeksBack() error {
	s.offsets[7] = 0
	return s.wantBatches([]int32{7}, 7, 7)
}

func (s *idleSession) forgetsAndAddsAgain() error {
	forgotten := wire.FetchRequestForgottenTopic{Topic: "t", TopicId: s.c.Topic("t").ID, Partitions: []int32{0, 1}}
	s.request.ForgottenTopicsData = []wire.FetchRequestForgottenTopic{forgotten}
	return errors.Join(s.produceTo(0), s.wantBatches(nil), s.produceTo(1), s.wantBatches(nil),
		s.wantBatches([]int32{1, 0}, 1, 0))
}

func (s *idleSession) reportsLogStart() error {
	q := wire.NewDeleteRecordsRequest()
	q.TimeoutMs = 5000
	q.Topics = []wire.DeleteRecordsRequestTopic{
		{Name: "t", Partitions: []wire.DeleteRecordsRequestPartition{{PartitionIndex: 5, Offset: 2}}},
	}
	if _, err := s.c.Do(s.listens[0], q); err != nil {
		return err
	}
	got, err := s.fetch(0)
	if err != nil || len(got) != 1 || got[0].LogStartOffset != 2 {
		return fmt.Errorf("got %+v, %v; want only the log start 2", got, err)
	}
	return nil
}

func (s *idleSession) wakesUp() error {
	var produceErr error
	s.h.Tasks.Go("producer", func() {
		producer := *s.simBrokers
		producer.c = client.New(s.h, client.Options{Name: "p", Brokers: s.listens, Timeout: time.Minute})
		defer producer.c.Close()
		s.h.Clock.Sleep(time.Second)
		produceErr = errors.Join(producer.c.Refresh("t"), producer.produceValue("t", 6, 10))
	})
	began := s.h.Clock.Now()
	got, err := s.fetch(10 * time.Second)
	took := s.h.Clock.Now().Sub(began)
	if len(got) != 1 || got[0].Records.Size() == 0 || took > 2*time.Second {
		return fmt.Errorf("got %+v after %v (%v, %v), want a record after a second", got, took, err, produceErr)
	}
	return nil
}

func TestIdlePartitionsOfAFetchSession(t *testing.T) {
	for seed := range seedsOf(8) {
		x := newSimBrokers(seed, 10*time.Minute, 1, node.Config{Lanes: 2})
		s := &idleSession{x, wire.NewFetchRequest(), map[int32]int64{}}
		s.request.SessionEpoch = 0
		err := x.drive(time.Minute, func() error {
			if err := x.createTopic("t", 8); err != nil {
				return err
			}
			return errors.Join(s.wantBatches([]int32{0, 1, 2, 3, 4, 5, 6, 7}),
				s.takesTurns(), s.seeksBack(), s.forgetsAndAddsAgain(), s.reportsLogStart(), s.wakesUp())
		})
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
