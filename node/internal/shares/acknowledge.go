package shares

import (
	"cmp"
	"slices"
	"time"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

const (
	// writeTimeout limits how long a request waits for its writes. Clients give up five seconds after a fetch's own wait.
	writeTimeout = 4 * time.Second
	// leaderAgain is the pause before the leader of a partition is looked up and called again.
	leaderAgain = 20 * time.Millisecond
)

// acknowledgeCall is the acknowledgements of one partition, which a former leader forwards.
type acknowledgeCall struct {
	Key    wireKey     `json:"key"`
	Member []byte      `json:"member"`
	Acks   []share.Ack `json:"acks"`
	// Repeated says that an earlier attempt may have taken effect.
	Repeated bool        `json:"repeated,omitempty"`
	Times    share.Times `json:"times,omitzero"`
}

// ackResult is the outcome of an acknowledgeCall. Only members without a session get more than the code.
type ackResult struct {
	Code wire.ErrorCode `json:"code"`
	// Lock is the chosen lock that a renewal has begun, or 0.
	Lock  time.Duration       `json:"lock,omitempty"`
	State httpmember.JobState `json:"state,omitempty"`
}

// acknowledge decides on the acknowledgements of a partition. The future is set when they are durable or have failed.
// valid is false if they are certain to fail at this broker.
func (l *leader) acknowledge(call *acknowledgeCall) (result *host.Future[ackResult], valid bool) {
	result = host.NewFuture[ackResult](l.broker.Host.Tasks)
	q, code := l.lead(call.Key.key(), false)
	if q == nil {
		result.Set(ackResult{Code: cmp.Or(code, wire.ErrUnknownTopicOrPartition)})
		return result, false
	}
	w, lock, code := l.decide(q, call)
	var state httpmember.JobState
	if code == wire.ErrNone && l.renewsBeyondRetention(q, call.Acks, lock) {
		state = httpmember.JobExpiring
	}
	done := func(code wire.ErrorCode) {
		if code == wire.ErrNone {
			l.service.counters.countAcks(call.Acks)
		} else if code == wire.ErrUnknownTopicOrPartition { // it may have left the shard
			code = wire.ErrNotLeaderOrFollower
		}
		result.Set(ackResult{Code: code, Lock: lock, State: state})
	}
	switch {
	case code == wire.ErrInvalidRecordState && httpmember.Is(string(call.Member)):
		l.refuseStale(q, call.Acks, result)
	case code != wire.ErrNone:
		result.Set(ackResult{Code: code})
	case w != nil:
		l.store(q, w, func(code wire.ErrorCode, _ []share.Delivery) { done(code) })
	case slices.ContainsFunc(call.Acks, func(a share.Ack) bool { return a.Type == share.Renew }):
		l.track(q, q.at.Shard.ReadIndex(), done) // a deposed leader must not promise a lock
	default:
		done(wire.ErrNone)
	}
	return result, code == wire.ErrNone
}

func (s *Service) serveAcknowledge(received host.Instant, q *acknowledgeCall) wire.ErrorCode {
	return s.serveSettle(received, q).Code
}

func (s *Service) serveSettle(received host.Instant, q *acknowledgeCall) ackResult {
	var result *host.Future[ackResult]
	if !s.ask(func(l *leader) { result, _ = l.acknowledge(q) }) {
		return ackResult{Code: wire.ErrNotLeaderOrFollower}
	}
	if outcome, ok := result.GetUntil(received.Add(writeTimeout)); ok {
		return outcome
	}
	return ackResult{Code: errUnknownOutcome}
}

// acknowledgeAt makes one attempt at a broker.
func (r *request) acknowledgeAt(node int32, q *acknowledgeCall, deadline host.Instant) (result ackResult) {
	ok := true
	switch b := r.Broker; {
	case node == b.Config.NodeID:
		result = r.service.serveSettle(deadline.Add(-writeTimeout), q)
	case r.sessionless():
		result, ok = core.CallPeer[ackResult](b, node, callSettle, *q, deadline)
	default:
		result.Code, ok = core.CallPeer[wire.ErrorCode](b, node, callAcknowledge, *q, deadline)
	}
	if !ok {
		return ackResult{Code: errUnknownOutcome}
	}
	return result
}

// callFor returns the acknowledgements of one of the request's partitions.
func (r *request) callFor(p *namedPartition) *acknowledgeCall {
	member := cmp.Or(r.holder, r.member.ID)
	return &acknowledgeCall{Key: toWire(r.key(p.Partition)), Member: []byte(member), Acks: p.acks, Times: r.times}
}

// needsLeader reports whether an error calls for another attempt at the partition's current leader.
func needsLeader(code wire.ErrorCode) bool {
	return code == wire.ErrNotLeaderOrFollower || code == wire.ErrLeaderNotAvailable || code == errUnknownOutcome
}

// awaitAcks waits for the results of a request's acknowledgements, and forwards those whose partition is led elsewhere.
func (r *request) awaitAcks() {
	deadline := r.Now().Add(writeTimeout)
	for i := range r.named {
		p := &r.named[i]
		if p.result == nil {
			continue
		}
		result, ok := core.AwaitOutcome(r.Request, p.result, deadline)
		if !ok {
			result.Code = errUnknownOutcome
		}
		p.result = nil
		p.ackCode, p.lock, p.state = result.Code, result.Lock, result.State
		if needsLeader(result.Code) {
			r.Blocked(func() { p.ackCode = r.forward(p, deadline) })
		}
	}
}

// forward sends acknowledgements to the current leader of their partition. The error is definite only if no attempt can have
// taken effect.
func (r *request) forward(p *namedPartition, deadline host.Instant) wire.ErrorCode {
	s, b, code := r.service, r.Broker, p.ackCode
	q := r.callFor(p)
	q.Repeated = code == errUnknownOutcome
	for attempt := 0; needsLeader(code) && r.Now() < deadline && s.stopping.Load() < closingConnections; attempt++ {
		if attempt > 0 {
			b.Host.Clock.Sleep(leaderAgain)
		}
		node, found := s.leaderOf(b.Store.Catalog(), q.Key.key())
		if code = found; code != wire.ErrNone {
			continue
		}
		result := r.acknowledgeAt(node, q, deadline)
		code, p.lock, p.state = result.Code, result.Lock, result.State
		q.Repeated = q.Repeated || code == errUnknownOutcome
	}
	switch {
	case code != wire.ErrNone && q.Repeated:
		return errUnknownOutcome
	case needsLeader(code):
		return wire.ErrNotLeaderOrFollower
	}
	return code
}
