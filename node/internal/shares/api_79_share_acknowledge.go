package shares

import (
	"millrace/net/wire"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// shareAcknowledge acknowledges records in a share session, and responds when that is durable. Version 2 can renew locks.
func (s *Service) shareAcknowledge(c *core.Request, q *wire.ShareAcknowledgeRequest) wire.Message {
	r, code := s.newRequest(c, q.GroupId, q.MemberId, q.ShareSessionEpoch)
	if code == wire.ErrNone {
		if code, why := r.choose(q.MillraceLockMs, q.MillraceDelay, ""); code != wire.ErrNone {
			return &wire.ShareAcknowledgeResponse{ErrorCode: code, ErrorMessage: &why}
		}
		code = r.beginAcknowledge(q)
	}
	if code != wire.ErrNone {
		return &wire.ShareAcknowledgeResponse{ErrorCode: code}
	}
	r.awaitAcks()
	a := &wire.ShareAcknowledgeResponse{AcquisitionLockTimeoutMs: r.lockTimeout()}
	topics := map[wire.UUID]int{}
	for _, p := range r.named {
		if len(p.batches) == 0 && p.ackCode == wire.ErrNone {
			continue
		}
		if p.ackCode == wire.ErrPolicyViolation && r.times.Delay != nil {
			p.refusal = r.delayRefusal()
		}
		d := wire.ShareAcknowledgeResponsePartitionData{PartitionIndex: p.Index, ErrorCode: p.ackCode, ErrorMessage: p.ackMessage()}
		d.MillraceLockMs, d.MillraceState = p.lock.Milliseconds(), int64(p.state)
		if p.ackCode == wire.ErrNotLeaderOrFollower {
			d.CurrentLeader.LeaderId, d.CurrentLeader.LeaderEpoch = r.currentLeader(p.Partition)
		}
		if p.ackCode != wire.ErrNone {
			s.broker.CountError(p.ackCode)
		}
		i, seen := topics[p.Topic]
		if !seen {
			i, topics[p.Topic] = len(a.Responses), len(a.Responses)
			a.Responses = append(a.Responses, wire.ShareAcknowledgeResponseTopicResponse{TopicId: p.Topic})
		}
		a.Responses[i].Partitions = append(a.Responses[i].Partitions, d)
	}
	for _, e := range r.leaders {
		a.NodeEndpoints = append(a.NodeEndpoints, wire.ShareAcknowledgeResponseNodeEndpoint{
			NodeId: e.NodeID, Host: e.Host, Port: e.Port, Rack: core.NullString(e.Rack),
		})
	}
	return a
}

// beginAcknowledge advances the session and proposes the acknowledgements. It returns the error of the whole request.
func (r *request) beginAcknowledge(q *wire.ShareAcknowledgeRequest) wire.ErrorCode {
	for _, t := range q.Topics {
		for _, p := range t.Partitions {
			if !r.name(t.TopicId, p.PartitionIndex, p.AcknowledgementBatches) {
				return wire.ErrInvalidRequest
			}
		}
	}
	for i := range r.named {
		r.parseAcks(&r.named[i], q.IsRenewAck)
	}
	code := wire.ErrShareSessionNotFound
	r.inLeader(func(l *leader) {
		var session *share.Session
		if session, code = r.continueSession(l); code == wire.ErrNone {
			r.acknowledge(l, session)
		}
	})
	return code
}
