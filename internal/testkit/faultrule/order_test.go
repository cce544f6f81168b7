package faultrule

import (
	"testing"
	"testing/synctest"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
)

// produceSequence sends an idempotent batch to partition 0 of t, and returns the error that was injected, if any.
func (l *link) produceSequence(producer int64, sequence int32) wire.ErrorCode {
	l.t.Helper()
	h := batch.Header{ProducerID: producer, BaseSequence: sequence}
	records, err := batch.Encode(nil, h, []batch.Record{{Timestamp: 1}}, nil)
	if err != nil {
		l.t.Fatal(err)
	}
	q := wire.NewProduceRequest()
	q.Acks = -1
	q.TopicData = []wire.ProduceRequestTopicProduceData{{
		Name: "t",
		PartitionData: []wire.ProduceRequestPartitionProduceData{
			{Records: records},
		},
	}}
	l.write(requestFrame(9, 1, q))
	_, served := l.serve(1)[0].(*wire.ProduceRequest)
	response := l.receive(wire.KeyProduce, 9, 1).(*wire.ProduceResponse)
	if served {
		return wire.ErrNone
	}
	return response.Responses[0].PartitionResponses[0].ErrorCode
}

func TestNoBatchOvertakesAnInjectedError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		injector := NewInjector(1, nil)
		l := connect(t, injector)
		for _, step := range []struct {
			what     string
			inject   string
			after    time.Duration
			producer int64
			sequence int32
			want     wire.ErrorCode
		}{
			{"the first batch", "NOT_ENOUGH_REPLICAS", 0, 1, 0, wire.ErrNotEnoughReplicas},
			{"the second", "", 0, 1, 1, wire.ErrNotLeaderOrFollower},
			{"another producer's", "", 0, 2, 1, wire.ErrNone},
			{"a retry that fails", "NOT_ENOUGH_REPLICAS", 0, 1, 0, wire.ErrNotEnoughReplicas},
			{"the second's retry", "", 0, 1, 1, wire.ErrNotLeaderOrFollower},
			{"a retry that passes", "", 0, 1, 0, wire.ErrNone},
			{"the second after it", "", 0, 1, 1, wire.ErrNone},
			{"a permanent error", "MESSAGE_TOO_LARGE", 0, 1, 2, wire.ErrMessageTooLarge},
			{"the batch after it", "", 0, 1, 3, wire.ErrNone},
			{"a batch without a retry", "NOT_ENOUGH_REPLICAS", 0, 1, 4, wire.ErrNotEnoughReplicas},
			{"the next one, much later", "", retryWait + time.Second, 1, 5, wire.ErrNone},
		} {
			if step.inject != "" {
				if _, err := injector.Add(Rule{API: "Produce", Error: step.inject, Times: 1}); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(step.after)
			if got := l.produceSequence(step.producer, step.sequence); got != step.want {
				t.Fatalf("%s: got %v, want %v", step.what, got, step.want)
			}
		}
	})
}
