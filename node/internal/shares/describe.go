package shares

import (
	"math"

	"millrace/net/wire"
	"millrace/node/internal/share"
	"millrace/partition/queue"
)

// maxRanges and maxKeys limit the ranges and the keys of a QueueStatus.
const (
	maxRanges = 100
	maxKeys   = 5
)

// QueueStatus is a queue as its leader sees it.
type QueueStatus struct {
	// Open is false if the group has no state in the partition; only LogStart, End, BehindTransaction,
	// LeaderEpoch, Config and Blocked are set then.
	Open bool
	// Below Start all records are finished; from Next on none was delivered.
	Start, Next, Lag int64
	// Unread is the offset from which the leader has not looked at the timestamps.
	Unread int64
	// BehindTransaction counts the records from End on, which an open transaction keeps from the group.
	BehindTransaction int64
	// LogStart and End are the partition's. End is the last stable offset under read_committed.
	LogStart, End int64
	LeaderEpoch   int32
	Config        share.Config
	// Full is set if the queue has too many waiting records to deliver new records, Paused while its leadership is about to move.
	Full, Paused bool
	// Blocked says why records are held up, if they are.
	Blocked                       string
	Delayed, BehindKey, Archiving int64
	// KeysKnown and Keys are for an ordered queue. Keys is set if the first unfinished ranges are listed.
	KeysKnown int64
	Keys      []share.WaitingKey
	// Locks are the locked ranges, without their timers.
	Locks []RangeStatus
	// Ranges are the first unfinished ones, or that of the requested offset. They go beyond Next if records there wait for
	// their timestamps or keys. MoreRanges counts the others.
	Ranges     []RangeStatus
	MoreRanges int
}

// RangeStatus is a range of records with the client that holds it. ClientID and Host are empty unless the range is locked by a
// member that has a share session on this broker.
type RangeStatus struct {
	share.RangeStatus
	ClientID, Host string
	// Before and Current are share.Queue.Awaited of the first record, if the range is behind its keys.
	Before, Current int64
}

// Describe returns the status of a queue whose partition this broker leads. The errors are those of store.Set.Lookup.
// It lists no ranges.
func (s *Service) Describe(key share.Key) (QueueStatus, wire.ErrorCode) {
	return s.describe(key, share.Span{})
}

// Explain is Describe with the first unfinished ranges, or with the range of an offset if that is not nil.
func (s *Service) Explain(key share.Key, offset *int64) (QueueStatus, wire.ErrorCode) {
	if offset == nil {
		return s.describe(key, share.Span{End: math.MaxInt64})
	}
	return s.describe(key, share.Span{First: *offset, End: min(*offset, math.MaxInt64-1) + 1})
}

func (s *Service) describe(key share.Key, listed share.Span) (status QueueStatus, code wire.ErrorCode) {
	code = wire.ErrNotLeaderOrFollower
	s.ask(func(l *leader) {
		var q *ledQueue
		if q, code = l.lead(key, true); code == wire.ErrNone {
			status = l.describe(q, listed)
		}
	})
	return status, code
}

func (l *leader) describe(q *ledQueue, listed share.Span) QueueStatus {
	view, applied := q.at.Log.View(), q.state.Applied()
	s := QueueStatus{LogStart: view.LogStart, LeaderEpoch: q.at.LeaderEpoch, Config: q.state.Config(), Blocked: q.blocked(l.now)}
	s.End = readableEnd(view, s.Config.Committed)
	s.BehindTransaction = view.End - s.End
	if applied == nil {
		return s
	}
	s.BehindTransaction = applied.Lag(view.End) - applied.Lag(s.End)
	s.Open, s.Start, s.Next, s.Lag = true, applied.Start, applied.Next, applied.Lag(view.End)
	s.Full, s.Paused = q.state.TooManyRanges() || q.state.TooManyWaiting(), l.paused(q.at.Shard)
	s.Delayed, s.Archiving = q.state.Delayed(l.now), applied.Archiving()
	if q.ordered() {
		s.BehindKey, s.KeysKnown = q.state.BehindKey(l.now), q.state.KeysKnown()
	}
	s.Unread = max(q.state.Unread(), s.KeysKnown)
	if q.ordered() && listed.Len() > 1 {
		s.Keys = q.state.MostWaiting(maxKeys)
	}
	for r := range applied.InFlight {
		if r.State == queue.Locked {
			s.Locks = append(s.Locks, l.withClient(q, share.RangeStatus{Range: r}))
		}
	}
	scanned := listed
	if listed.Len() == 1 { // an offset is shown with the range that it is part of
		scanned = share.Span{First: applied.Next, End: math.MaxInt64}
		for r := range applied.Scan(listed.First) {
			scanned = share.Span{First: r.First, End: r.End}
			break
		}
	}
	for r := range q.state.Ranges(scanned, l.now) {
		switch {
		case r.End <= listed.First || r.First >= listed.End:
		case listed.Len() > 1 && (r.State.Finished() || (r.First >= applied.Next && r.DueIn == 0 && !r.BehindKey)):
		case len(s.Ranges) == maxRanges:
			s.MoreRanges++
		case r.BehindKey: // its records wait for different ones, so an offset is shown alone
			r.First, r.End = max(r.First, listed.First), min(r.End, listed.End)
			before, current := q.state.Awaited(r.First)
			s.Ranges = append(s.Ranges, RangeStatus{RangeStatus: r, Before: before, Current: current})
		default:
			s.Ranges = append(s.Ranges, l.withClient(q, r))
		}
	}
	return s
}

func (l *leader) withClient(q *ledQueue, r share.RangeStatus) RangeStatus {
	held := RangeStatus{RangeStatus: r}
	if session := l.sessions.Get(share.Member{Group: q.key.Group, ID: r.Owner}); session != nil {
		held.ClientID, held.Host = session.Client.ClientID, session.Client.Host
	}
	return held
}
