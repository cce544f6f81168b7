package groups

import (
	"cmp"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/store"
)

// The lag of groups: how far what they have committed is behind the ends of the partitions, in records and in seconds. A
// task measures it now and then, for the groups that this node coordinates; commits cost nothing more. Ends of partitions
// that are led elsewhere are asked for, all of a node in one call (store.Set.Positions).

const (
	// lagInterval is how often it is measured.
	lagInterval = 10 * time.Second
	// lagTimeout bounds how long a round waits for other nodes.
	lagTimeout = 5 * time.Second
	// lagOffsets bounds the committed offsets that are looked at in a round, lagTimes for how many of them the time of the
	// first record behind is read anew, which may take a read from the disk each. What did not move is known from the last
	// round; the others have their turn in the next one.
	lagOffsets = 100_000
	lagTimes   = 2_000
)

// LagReport is what a round of measuring found. It never changes.
type LagReport struct {
	Counts []group.Counted
	Lags   []PartitionLag // by group, topic and partition
	// omitted are committed offsets that were not looked at.
	omitted int
}

// PartitionLag is how far a group is behind in a partition.
type PartitionLag struct {
	group.StoredOffset
	// start and end are the partition's, -1 when they are not known.
	start, end int64
	// Seconds is the age of the first record that is not committed: 0 when there is none, -1 when it is not known.
	Seconds float64
}

// Records is the number of offsets behind the committed one, -1 when it is not known.
func (l *PartitionLag) Records() int64 {
	if l.end < 0 {
		return -1
	}
	return max(l.end-max(l.Offset, l.start), 0)
}

// LagMeter measures. It belongs to one task.
type LagMeter struct {
	service *Service
	// times are those of records that were behind committed offsets in the last round; turn is where the next round begins to
	// ask for times.
	times map[lagPoint]lagTime
	turn  int
}

// NewLagMeter returns a meter for the groups that this broker coordinates.
func (s *Service) NewLagMeter() *LagMeter { return &LagMeter{service: s} }

// CachedTimes returns how many record timestamps the next round does not have to read.
func (m *LagMeter) CachedTimes() int { return len(m.times) }

// lagPoint is an offset of a partition.
type lagPoint struct {
	topic  catalog.ID
	index  int32
	offset int64
}

// run measures until the groups end.
func (m *LagMeter) run() {
	b := m.service.broker
	w := b.Host.Tasks.NewWaiter()
	m.service.stopping.Watch(w)
	for next := b.Host.Clock.Now().Add(lagInterval); ; next = b.Host.Clock.Now().Add(lagInterval) {
		for w.WaitUntil(next) {
			if _, stop := m.service.stopping.Try(); stop {
				return
			}
		}
		m.service.report.Store(m.Round())
	}
}

// Round asks the coordinators that lead here, and measures what their groups have committed.
func (m *LagMeter) Round() *LagReport {
	b := m.service.broker
	now := m.service.coordinators.Current()
	var answers []*host.Future[group.Response]
	for i := range now.Len() {
		if _, code := b.Cluster.Lookup(now.Topic(), int32(i)); code == wire.ErrNone {
			answers = append(answers, now.Ask(int32(i), &group.ObserveRequest{Most: lagOffsets}))
		}
	}
	r := &LagReport{}
	deadline := b.Host.Clock.Now().Add(lagTimeout)
	counts := map[group.Counted]int{}
	var offsets []group.StoredOffset
	for _, f := range answers {
		answer, _ := f.GetUntil(deadline)
		seen, ok := answer.(*group.ObserveResponse)
		if !ok || seen.Error != wire.ErrNone {
			continue
		}
		for _, c := range seen.Counts {
			counts[group.Counted{Type: c.Type, State: c.State}] += c.Groups
		}
		fits := min(lagOffsets-len(offsets), len(seen.Offsets))
		offsets = append(offsets, seen.Offsets[:fits]...)
		r.omitted += seen.Omitted + len(seen.Offsets) - fits
	}
	for c, n := range counts { //door:ordered they are sorted below
		c.Groups = n
		r.Counts = append(r.Counts, c)
	}
	slices.SortFunc(r.Counts, func(a, b group.Counted) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.State, b.State))
	})
	slices.SortStableFunc(offsets, func(a, b group.StoredOffset) int { return cmp.Compare(a.Group, b.Group) })
	r.Lags = m.measure(offsets, deadline)
	return r
}

// lagRound is a measurement under way: what is asked about, where, and what is known from the last round.
type lagRound struct {
	lags     []PartitionLag
	points   []lagPoint
	leaders  []int32 // -1: none is known
	known    map[lagPoint]lagTime
	deadline host.Instant
	times    int // that were asked for
}

// lagTime is when the first record at or behind an offset is, as long as the partition starts where it did or before that
// offset.
type lagTime struct{ start, millis int64 }

// leaderQuery is what a leader is asked, and about which of the offsets.
type leaderQuery struct {
	node int32
	ask  []store.PositionQuery
	of   []int
}

// queries sorts offsets by who can tell about them. For a bounded number of those whose time is not known the time is
// asked, beginning where the last round ended.
func (m *LagMeter) queries(r *lagRound, which []int) []*leaderQuery {
	var all []*leaderQuery
	by := map[int32]*leaderQuery{}
	from := 0
	if len(which) > 0 {
		from = m.turn % len(which)
	}
	for i := range which {
		at := which[(from+i)%len(which)]
		node := r.leaders[at]
		if node < 0 {
			continue
		}
		if by[node] == nil {
			by[node] = &leaderQuery{node: node}
			all = append(all, by[node])
		}
		point := r.points[at]
		q := store.PositionQuery{Topic: point.topic, Index: point.index, Offset: -1}
		if _, has := r.known[point]; !has && r.times < lagTimes {
			q.Offset = point.offset
			if r.times++; r.times == lagTimes {
				m.turn = at
			}
		}
		by[node].ask, by[node].of = append(by[node].ask, q), append(by[node].of, at)
	}
	slices.SortFunc(all, func(a, b *leaderQuery) int { return cmp.Compare(a.node, b.node) })
	return all
}

// measure finds out how far the offsets are behind. The answers are in the order of the offsets; those of topics that no
// longer exist are left out.
func (m *LagMeter) measure(offsets []group.StoredOffset, deadline host.Instant) []PartitionLag {
	b := m.service.broker
	image := b.Store.Catalog()
	lags := make([]PartitionLag, 0, len(offsets))
	points := make([]lagPoint, 0, len(offsets))
	leaders := make([]int32, 0, len(offsets))
	for _, o := range offsets {
		t, ok := image.Topic(o.Topic)
		if !ok || o.Partition < 0 || int(o.Partition) >= len(t.Partitions) {
			continue
		}
		node, _, _, ok := b.Cluster.PartitionLeader(t, int(o.Partition))
		if !ok {
			node = -1
		}
		lags = append(lags, PartitionLag{StoredOffset: o, start: -1, end: -1, Seconds: -1})
		points, leaders = append(points, lagPoint{t.ID, o.Partition, o.Offset}), append(leaders, node)
	}
	r := &lagRound{lags: lags, points: points, leaders: leaders, known: m.times, deadline: deadline}
	m.times = make(map[lagPoint]lagTime, len(r.known))
	all := make([]int, len(lags))
	for i := range all {
		all[i] = i
	}
	stale := m.ask(r, all)
	for _, at := range stale {
		delete(r.known, points[at])
	}
	m.ask(r, stale)
	return lags
}

// ask asks about some of the offsets, and returns those of which the time that was known is not right any more, because what
// it belonged to was deleted.
func (m *LagMeter) ask(r *lagRound, which []int) (stale []int) {
	b := m.service.broker
	for _, q := range m.queries(r, which) {
		answers, ok := b.Store.Positions(q.node, q.ask, r.deadline)
		if !ok {
			continue
		}
		for i, at := range q.of {
			answer, point := answers[i], r.points[at]
			if time, has := r.known[point]; has && answer.Known {
				if answer.Start > point.offset && answer.Start != time.start {
					stale = append(stale, at)
				}
				answer.Timestamp = time.millis
			}
			r.lags[at].put(answer, b.Host.Clock.Wall().UnixMilli())
			if answer.Timestamp >= 0 {
				m.times[point] = lagTime{answer.Start, answer.Timestamp}
			}
		}
	}
	return stale
}

// put puts in what a leader has answered.
func (l *PartitionLag) put(p store.Position, wall int64) {
	if !p.Known {
		return
	}
	l.start, l.end = p.Start, p.End
	switch {
	case l.Records() == 0:
		l.Seconds = 0
	case p.Timestamp >= 0:
		l.Seconds = float64(max(wall-p.Timestamp, 0)) / 1000
	}
}
