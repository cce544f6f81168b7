package clientusage

import "millrace/net/wire"

// topicRef is a topic as a message has it: by name or by ID, depending on the version.
type topicRef struct {
	name string
	id   wire.UUID
}

func (t *Table) nameOf(topic topicRef) string {
	if topic.name == "" && !topic.id.IsZero() {
		return t.topicName(topic.id)
	}
	return wholeName(topic.name)
}

// wholeName omits a name that is too long to keep. Its beginning could not be authorized in its place.
func wholeName(name string) string {
	if len(name) > maxName {
		return ""
	}
	return name
}

// failedTopic returns the first topic with the request's error, for the APIs that applications repeat.
func failedTopic(r *Request) topicRef {
	switch a := r.Response.(type) {
	case *wire.ProduceResponse:
		for _, t := range a.Responses {
			for i := range t.PartitionResponses {
				if t.PartitionResponses[i].ErrorCode == r.Error {
					return topicRef{t.Name, t.TopicId}
				}
			}
		}
	case *wire.FetchResponse:
		for _, t := range a.Responses {
			for i := range t.Partitions {
				if t.Partitions[i].ErrorCode == r.Error {
					return topicRef{t.Topic, t.TopicId}
				}
			}
		}
	case *wire.ListOffsetsResponse:
		for _, t := range a.Topics {
			for i := range t.Partitions {
				if t.Partitions[i].ErrorCode == r.Error {
					return topicRef{name: t.Name}
				}
			}
		}
	case *wire.MetadataResponse:
		for _, t := range a.Topics {
			if t.ErrorCode == r.Error && t.Name != nil {
				return topicRef{name: *t.Name}
			}
		}
	}
	if q, ok := r.Message.(*wire.ProduceRequest); ok && len(q.TopicData) == 1 { // acks=0 has no response
		return topicRef{q.TopicData[0].Name, q.TopicData[0].TopicId}
	}
	return topicRef{}
}

// groupOf returns the group of a member's request, or "".
func groupOf(request wire.Message) string {
	switch q := request.(type) {
	case *wire.OffsetCommitRequest:
		return q.GroupId
	case *wire.TxnOffsetCommitRequest:
		return q.GroupId
	case *wire.JoinGroupRequest:
		return q.GroupId
	case *wire.SyncGroupRequest:
		return q.GroupId
	case *wire.HeartbeatRequest:
		return q.GroupId
	case *wire.ConsumerGroupHeartbeatRequest:
		return q.GroupId
	case *wire.ShareGroupHeartbeatRequest:
		return q.GroupId
	}
	return ""
}
