package faultrule

import (
	"slices"

	"millrace/net/wire"
)

// Epochs of fetch sessions and share sessions.
const (
	openingEpoch = 0
	finalEpoch   = -1
)

// exposePartitions makes a fetch name all its partitions if a rule needs them, and reports whether it has changed the request.
func (c *conn) exposePartitions(k *call, rules []*rule) (changed bool) {
	a := table()[k.header.APIKey]
	needed := slices.ContainsFunc(rules, func(r *rule) bool {
		return r.Topic != "" || (r.Action == Error && a.place(r.code, r.Force).perTopic())
	})
	switch q := k.request.(type) {
	case *wire.FetchRequest:
		if !needed || q.SessionEpoch == finalEpoch {
			return false
		}
		if q.SessionEpoch == openingEpoch {
			q.SessionEpoch = finalEpoch
			return true
		}
		k.withheld, k.replacement = true, &wire.FetchResponse{ErrorCode: wire.ErrFetchSessionIdNotFound}
	case *wire.ShareFetchRequest:
		c.share.update(q)
		if (needed || c.share.diverged) && q.ShareSessionEpoch > openingEpoch && !q.IsRenewAck {
			c.share.addAll(q)
			return true
		}
	}
	return false
}

// shareSession is the client's view of its share session, which ends with the connection.
type shareSession struct {
	partitions []sharePartition
	// diverged says that the broker's session lacks partitions, because they got an injected error.
	diverged bool
}

type sharePartition struct {
	topic wire.UUID
	index int32
}

func (s *shareSession) update(q *wire.ShareFetchRequest) {
	if q.ShareSessionEpoch <= openingEpoch {
		*s = shareSession{}
	}
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			if added := (sharePartition{t.TopicId, p.PartitionIndex}); !slices.Contains(s.partitions, added) {
				s.partitions = append(s.partitions, added)
			}
		}
	}
	for _, t := range q.ForgottenTopicsData {
		s.partitions = slices.DeleteFunc(s.partitions, func(p sharePartition) bool {
			return p.topic == t.TopicId && slices.Contains(t.Partitions, p.index)
		})
	}
}

// addAll makes the request name every partition of the session.
func (s *shareSession) addAll(q *wire.ShareFetchRequest) {
	s.diverged = false
	for _, p := range s.partitions {
		i := slices.IndexFunc(q.Topics, func(t wire.ShareFetchRequestFetchTopic) bool { return t.TopicId == p.topic })
		if i < 0 {
			i, q.Topics = len(q.Topics), append(q.Topics, wire.ShareFetchRequestFetchTopic{TopicId: p.topic})
		}
		t := &q.Topics[i]
		if !slices.ContainsFunc(t.Partitions, func(named wire.ShareFetchRequestFetchPartition) bool { return named.PartitionIndex == p.index }) {
			t.Partitions = append(t.Partitions, wire.ShareFetchRequestFetchPartition{PartitionIndex: p.index})
		}
	}
}

// forget removes the partitions that get an error from the broker's session, so that it acquires no records in them. The next
// request adds them again.
func (s *shareSession) forget(q *wire.ShareFetchRequest, failed *wire.ShareFetchResponse) {
	s.diverged = true
	if q.ShareSessionEpoch <= openingEpoch || q.IsRenewAck {
		return
	}
	for _, t := range failed.Responses {
		forgotten := wire.ShareFetchRequestForgottenTopic{TopicId: t.TopicId}
		for _, p := range t.Partitions {
			forgotten.Partitions = append(forgotten.Partitions, p.PartitionIndex)
		}
		q.ForgottenTopicsData = append(q.ForgottenTopicsData, forgotten)
	}
}
