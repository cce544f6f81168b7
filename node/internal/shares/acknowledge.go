package shares

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/share"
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
	Repeated bool `json:"repeated,omitempty"`
}

// acknowledge decides on the acknowledgements of a partition. The future is set when they are durable or have failed.
func (l *leader) acknowledge(key share.Key, member string, acks []share.Ack, repeated bool) *host.Future[wire.ErrorCode] {
	result := host.NewFuture[wire.ErrorCode](l.broker.Host.Tasks)
	done := func(code wire.ErrorCode) {
		if code == wire.ErrNone {
			l.service.counters.countAcks(acks)
		} else if code == wire.ErrUnknownTopicOrPartition { // it may have left the shard
			code = wire.ErrNotLeaderOrFollower
		}
		result.Set(code)
	}
	q, code := l.lead(key, false)
	if q == nil {
		if code == wire.ErrNone {
			code = wire.ErrUnknownTopicOrPartition
		}
		result.Set(code)
		return result
	}
	switch w, code := l.decide(q, member, acks, repeated); {
	case code != wire.ErrNone:
		result.Set(code)
	case w != nil:
		l.store(q, w, func(code wire.ErrorCode, _ []share.Delivery) { done(code) })
	case slices.ContainsFunc(acks, func(a share.Ack) bool { return a.Type == share.Renew }):
		l.track(q, q.at.Shard.ReadIndex(), done) // a deposed leader must not promise a lock
	default:
		done(wire.ErrNone)
	}
	return result
}

func (s *Service) serveAcknowledge(received host.Instant, q *acknowledgeCall) wire.ErrorCode {
	var result *host.Future[wire.ErrorCode]
	if !s.ask(func(l *leader) { result = l.acknowledge(q.Key.key(), string(q.Member), q.Acks, q.Repeated) }) {
		return wire.ErrNotLeaderOrFollower
	}
	if code, ok := result.GetUntil(received.Add(writeTimeout)); ok {
		return code
	}
	return errUnknownOutcome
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
		code, ok := core.AwaitOutcome(r.Request, p.result, deadline)
		if !ok {
			code = errUnknownOutcome
		}
		p.result, p.ackCode = nil, code
		if needsLeader(code) {
			r.Blocked(func() { p.ackCode = r.forward(p, deadline) })
		}
	}
}

// forward sends acknowledgements to the current leader of their partition. The error is definite only if no attempt can have
// taken effect.
func (r *request) forward(p *namedPartition, deadline host.Instant) wire.ErrorCode {
	s, b, code := r.service, r.Broker, p.ackCode
	q := acknowledgeCall{Key: toWire(r.key(p.Partition)), Member: []byte(r.member.ID), Acks: p.acks, Repeated: code == errUnknownOutcome}
	for attempt := 0; needsLeader(code) && r.Now() < deadline && s.stopping.Load() < closingConnections; attempt++ {
		if attempt > 0 {
			b.Host.Clock.Sleep(leaderAgain)
		}
		node, found := s.leaderOf(b.Store.Catalog(), q.Key.key())
		if code = found; code != wire.ErrNone {
			continue
		}
		var ok bool
		if node == b.Config.NodeID {
			code = s.serveAcknowledge(deadline.Add(-writeTimeout), &q)
		} else if code, ok = core.CallPeer[wire.ErrorCode](b, node, callAcknowledge, q, deadline); !ok {
			code = errUnknownOutcome
		}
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
