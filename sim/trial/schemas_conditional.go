package trial

import (
	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim/internal/checks"
)

const conditionalTopic = "conditional"

// produceConditionally competes with another producer to append records, each conditional on the last end offset that
// it saw. A write must be appended at exactly that offset, or be rejected with a higher one.
func (w *registryClients) produceConditionally(name string) {
	t := w.t
	c := t.newClient(name, ActorPlan{})
	defer c.Close()
	for expect := int64(0); t.waitDuringLoad(t.plan.Schemas.Pause, nil); {
		if c.Refresh(conditionalTopic) != nil || c.Leader(conditionalTopic, 0) == "" {
			continue
		}
		h := batch.Header{ProducerID: batch.NoProducer, ProducerEpoch: -1, BaseSequence: batch.NoSequence}
		records, err := batch.Encode(nil, h, []batch.Record{{Timestamp: batch.NoTimestamp, Value: []byte(name)}}, nil)
		if err != nil {
			t.violate(checks.D22, "%s: %w", name, err)
			return
		}
		q := wire.NewProduceRequest()
		q.Acks, q.TimeoutMs = -1, 5000
		q.TopicData = []wire.ProduceRequestTopicProduceData{{
			Name:          conditionalTopic,
			TopicId:       c.Topic(conditionalTopic).ID,
			PartitionData: []wire.ProduceRequestPartitionProduceData{{Records: records, MillraceExpect: expect + 1}},
		}}
		known := w.end
		response, err := c.Do(c.Leader(conditionalTopic, 0), q)
		if err != nil {
			continue
		}
		switch a := &response.(*wire.ProduceResponse).Responses[0].PartitionResponses[0]; {
		case a.ErrorCode == wire.ErrNone && a.BaseOffset == expect && expect >= known:
			expect++
		case a.ErrorCode == wire.ErrOffsetOutOfRange && a.BaseOffset > expect && a.BaseOffset >= known:
			expect = a.BaseOffset
		case a.ErrorCode == wire.ErrNone, a.ErrorCode == wire.ErrOffsetOutOfRange:
			t.violate(checks.D22, "conditional produce: %s expected offset %d and got %v with offset %d; the log had reached %d",
				name, expect, a.ErrorCode, a.BaseOffset, known)
			return
		default:
			t.check(conditionalTopic, "conditional produce", a.ErrorCode)
		}
		w.end = max(w.end, expect)
	}
}
