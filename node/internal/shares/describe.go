package shares

import (
	"millrace/net/wire"
	"millrace/node/share"
)

// QueueStatus is a queue as its leader sees it.
type QueueStatus struct {
	// Open is false if the group has no state in the partition; only LogStart, End, LeaderEpoch and Config are set then.
	Open bool
	// Below Start all records are finished; from Next on none was delivered.
	Start, Next, Lag int64
	// LogStart and End are the partition's. End is the last stable offset under read_committed.
	LogStart, End int64
	LeaderEpoch   int32
	Config        share.Config
	// Full is set if the queue has too many ranges to deliver new records, Paused while its leadership is about to move.
	Full, Paused bool
	// Ranges ascend from Start. They go beyond Next if records there wait for their timestamps.
	Ranges []RangeStatus
}

// RangeStatus is a range of records with the client that holds it. ClientID and Host are empty unless the range is locked by a
// member that has a share session on this broker.
type RangeStatus struct {
	share.RangeStatus
	ClientID, Host string
}

// Describe returns the status of a queue whose partition this broker leads. The errors are those of store.Set.Lookup.
func (s *Service) Describe(key share.Key) (status QueueStatus, code wire.ErrorCode) {
	code = wire.ErrNotLeaderOrFollower
	s.ask(func(l *leader) {
		var q *ledQueue
		if q, code = l.lead(key, true); code == wire.ErrNone {
			status = l.describe(q)
		}
	})
	return status, code
}

func (l *leader) describe(q *ledQueue) QueueStatus {
	view, applied := q.at.Log.View(), q.state.Applied()
	s := QueueStatus{LogStart: view.LogStart, LeaderEpoch: q.at.LeaderEpoch, Config: q.state.Config()}
	if s.End = readableEnd(view, s.Config.Committed); applied == nil {
		return s
	}
	s.Open, s.Start, s.Next, s.Lag = true, applied.Start, applied.Next, applied.Lag(view.End)
	s.Full, s.Paused = applied.Full(), l.paused(q.at.Shard)
	for _, r := range q.state.Ranges(l.now) {
		held := RangeStatus{RangeStatus: r}
		if session := l.sessions.Get(share.Member{Group: q.key.Group, ID: r.Owner}); session != nil {
			held.ClientID, held.Host = session.Client.ClientID, session.Client.Host
		}
		s.Ranges = append(s.Ranges, held)
	}
	return s
}
