package shares

import (
	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// locksCall counts or releases the locks of HTTP workers.
type locksCall struct {
	Keys    []wireKey `json:"keys"`
	Release bool      `json:"release,omitempty"`
}

func unknownLocks(code wire.ErrorCode) share.Locks { return share.Locks{Error: code} }

// HTTPLocks implements share.Leaders.
func (s *Service) HTTPLocks(keys []share.Key, release bool, deadline host.Instant) []share.Locks {
	call := func(node int32, some []wireKey, by host.Instant) []share.Locks {
		q := locksCall{Keys: some, Release: release}
		if node == s.broker.Config.NodeID {
			return s.serveLocks(by.Add(-callTimeout), &q)
		}
		locks, _ := core.CallPeer[[]share.Locks](s.broker, node, callLocks, q, by)
		return locks
	}
	codeOf := func(l share.Locks) wire.ErrorCode { return l.Error }
	return atLeaders(s, toWireAll(keys), deadline, codeOf, unknownLocks, call)
}

func (s *Service) serveLocks(received host.Instant, q *locksCall) []share.Locks {
	// This confirms the leadership, since a deposed leader lacks the newest locks.
	positions := s.servePositions(received, &q.Keys)
	results := make([]*host.Future[share.Locks], len(q.Keys))
	for i := range results {
		results[i] = host.NewFuture[share.Locks](s.broker.Host.Tasks)
	}
	s.ask(func(l *leader) {
		for i, k := range q.Keys {
			if p := positions[i]; p.Error != wire.ErrNone || p.Start < 0 {
				results[i].Set(share.Locks{Error: p.Error})
			} else {
				l.httpLocks(k.key(), q.Release, results[i])
			}
		}
	})
	all := make([]share.Locks, len(results))
	for i, result := range results {
		var done bool
		if all[i], done = result.GetUntil(received.Add(callTimeout)); !done {
			all[i] = unknownLocks(errUnknownOutcome)
		}
	}
	return all
}

// httpLocks sets the result at once, or after a release when that is stored.
func (l *leader) httpLocks(key share.Key, release bool, result *host.Future[share.Locks]) {
	q, code := l.lead(key, true)
	if code != wire.ErrNone {
		result.Set(unknownLocks(code))
		return
	}
	holders, records := q.state.Held(httpmember.Is, l.now)
	if !release || records == 0 {
		result.Set(share.Locks{Records: records})
		return
	}
	for _, holder := range holders {
		q.state.Release(holder, l.now)
	}
	w := q.state.Expire(l.now)
	if w == nil { // other writes of these records are in flight, or have just failed
		result.Set(unknownLocks(errUnknownOutcome))
		return
	}
	l.store(q, w, func(code wire.ErrorCode, _ []share.Delivery) {
		result.Set(share.Locks{Records: records, Error: code})
	})
}
