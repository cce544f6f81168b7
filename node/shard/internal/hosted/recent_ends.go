package hosted

import (
	"time"

	"millrace/node/host"
	"millrace/partition"
)

// A leader remembers when the end of each partition advanced. A client can so find the end as of a moment before its
// request arrived, however long that took. The times are local observations: they are neither replicated nor stored.

const (
	// endsHorizon is how far back the ends are kept. It exceeds the time that a client waits for them.
	endsHorizon = 30 * time.Second
	// endsResolution is the distance below which even the newest ends are thinned out.
	endsResolution = time.Millisecond
)

// LogEnd is an end offset that a partition has had.
type LogEnd struct {
	Offset int64
	// From is a time at which all records below Offset were committed.
	From host.Instant
	// Until is when the leader saw the next record committed, or host.Never.
	Until host.Instant
}

// recentEnds lists the end offsets that a partition has had under the current leader. The zero value knows no end.
type recentEnds struct {
	// offset is the current end, and from its LogEnd.From.
	offset int64
	from   host.Instant
	// earlier is ascending. It has gaps, which grow with their age.
	earlier []LogEnd
}

// advance notes the end after the entries that were committed by now.
func (e *recentEnds) advance(end int64, now host.Instant) {
	truncated := end < e.offset // the offsets from end on will name other records
	if e.from == 0 || truncated {
		*e = recentEnds{offset: end, from: now}
	}
	if end == e.offset {
		return
	}
	if len(e.earlier) == cap(e.earlier) {
		e.thin(now)
	}
	e.earlier = append(e.earlier, LogEnd{Offset: e.offset, From: e.from, Until: now})
	e.offset, e.from = end, now
}

// thin discards each earlier end offset whose neighbours differ in age by at most a factor of two, and all but one of
// those older than endsHorizon. That leaves about 30. A missing end is safe: a client then uses an earlier one.
func (e *recentEnds) thin(now host.Instant) {
	kept := e.earlier[:0]
	for i, end := range e.earlier {
		nextAge := now.Sub(e.from)
		if i+1 < len(e.earlier) {
			nextAge = now.Sub(e.earlier[i+1].From)
		}
		expired := nextAge > endsHorizon
		dense := len(kept) > 0 && now.Sub(kept[len(kept)-1].Until) <= 2*nextAge+endsResolution
		if !expired && !dense {
			kept = append(kept, end)
		}
	}
	e.earlier = kept
}

// list returns the end offsets, oldest first.
func (e *recentEnds) list() []LogEnd {
	all := append(make([]LogEnd, 0, len(e.earlier)+1), e.earlier...)
	return append(all, LogEnd{Offset: e.offset, From: e.from, Until: host.Never})
}

// noteEnd records a partition's end after the entries that were committed by now.
func (p *hostedPartition) noteEnd(now host.Instant) {
	if p.Migration.Arriving() { // its records were committed in another shard, at unknown times
		p.ends = recentEnds{}
		return
	}
	p.ends.advance(p.log.End(), now)
}

// restartEnds resets the recentEnds of all partitions for a new leader, which does not know when the earlier records
// were committed.
func (s *Partitions) restartEnds(now host.Instant) {
	for p := range s.all {
		p.ends = recentEnds{}
		p.noteEnd(now)
	}
}

// RecentEnds returns ends that a partition has had under this leader, oldest first. The last is the current one. The
// future yields nil if this replica does not serve the partition. false means that the shard has stopped.
func (h *Handle) RecentEnds(id partition.ID) (*host.Future[[]LogEnd], bool) {
	return ask(h, func(s *Partitions) []LogEnd {
		p := s.byID[id]
		if s.failed() || !s.serving() || p == nil {
			return nil
		}
		if p.ends.from == 0 || p.ends.offset != p.log.End() {
			// Publish has not seen this end, so only the present is safe.
			p.ends = recentEnds{offset: p.log.End(), from: s.host.Clock.Now()}
		}
		return p.ends.list()
	})
}
