package harness

import (
	"slices"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
)

// The types of acknowledgement that finish a record.
const (
	accepted int8 = 1
	rejected int8 = 3
)

// acknowledged returns, for each partition in which a request finishes records, the offset after the highest finished so far.
func (r *recorder) acknowledged(m wire.Message) map[verdict.Partition]int64 {
	offsets := map[verdict.Partition]int64{}
	note := func(topic wire.UUID, index int32, last int64, types []int8) {
		p := r.partition("", topic, index)
		if slices.Contains(types, accepted) || slices.Contains(types, rejected) {
			offsets[p] = max(offsets[p], r.committed[p], last+1)
		}
	}
	switch q := m.(type) {
	case *wire.ShareFetchRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				for _, b := range p.AcknowledgementBatches {
					note(t.TopicId, p.PartitionIndex, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	case *wire.ShareAcknowledgeRequest:
		for _, t := range q.Topics {
			for _, p := range t.Partitions {
				for _, b := range p.AcknowledgementBatches {
					note(t.TopicId, p.PartitionIndex, b.LastOffset, b.AcknowledgeTypes)
				}
			}
		}
	}
	return offsets
}

func (r *recorder) shareFetch(e faultrule.Exchange, q *wire.ShareFetchRequest) {
	a, ok := e.Response.(*wire.ShareFetchResponse)
	if !ok || a.ErrorCode != 0 {
		return
	}
	r.s.consuming = true
	for _, t := range q.Topics {
		topic := r.topicNames[t.TopicId]
		r.habits.ShareGroup = r.habits.ShareGroup || topic == r.expect.From || r.expect.From == ""
		if q.GroupId != nil {
			r.subscribe(*q.GroupId, topic)
		}
		for _, p := range t.Partitions {
			put(r.positioned, r.partition("", t.TopicId, p.PartitionIndex), true)
		}
	}
	offsets := r.acknowledged(q)
	for _, t := range a.Responses {
		for _, data := range t.Partitions {
			p := r.partition("", t.TopicId, data.PartitionIndex)
			if data.AcknowledgeErrorCode != 0 {
				delete(offsets, p)
			}
			for _, acquired := range data.AcquiredRecords {
				r.read(p)
				if acquired.DeliveryCount >= manyDeliveries {
					r.s.redeliveredAt = r.now()
				}
			}
		}
	}
	r.finish(e, q.GroupId, offsets)
}

// manyDeliveries ends a fault, well before the brokers would give a record up.
const manyDeliveries = 4

func (r *recorder) shareAcknowledge(e faultrule.Exchange, q *wire.ShareAcknowledgeRequest) {
	a, ok := e.Response.(*wire.ShareAcknowledgeResponse)
	if !ok || a.ErrorCode != 0 {
		return
	}
	offsets := r.acknowledged(q)
	for _, t := range a.Responses {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				delete(offsets, r.partition("", t.TopicId, p.PartitionIndex))
			}
		}
	}
	r.finish(e, q.GroupId, offsets)
}

// finish treats applied acknowledgements as a commit.
func (r *recorder) finish(e faultrule.Exchange, group *string, offsets map[verdict.Partition]int64) {
	if len(offsets) > 0 && group != nil {
		r.commit()
		r.finishUpTo(*group, offsets)
		r.advance(e, offsets)
		r.s.committedAt, r.s.plainCommits = r.began(e), true
		r.repeat(e, request{api: acknowledge})
	}
}
