package shares

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/share"
	"millrace/partition/queue"
)

// Replay applies a queue.Again in a partition that this broker leads. It goes through the leader task, which must
// schedule the records.
func (s *Service) Replay(key share.Key, again queue.Action, deadline host.Instant) wire.ErrorCode {
	result := host.NewFuture[wire.ErrorCode](s.broker.Host.Tasks)
	posted := s.post(func(l *leader) {
		q, code := l.lead(key, true)
		if code != wire.ErrNone {
			result.Set(code)
			return
		}
		q.state.BeginReplay()
		l.propose(q, func(code wire.ErrorCode) {
			q.state.EndReplay()
			if current := l.queues[key]; current != nil {
				l.update(current)
				current.state.Replayed(again.Spans, l.now)
			}
			result.Set(code)
		}, again)
	})
	if !posted {
		return wire.ErrNotLeaderOrFollower
	}
	if code, ok := result.GetUntil(deadline); ok {
		return code
	}
	return errUnknownOutcome
}
