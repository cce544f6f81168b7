package groups

import (
	"cmp"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/store"
)

// Consumer lag is the distance from a group's committed offsets to the ends of the partitions, in records and in seconds. A task
// measures it periodically for the groups that this broker coordinates, so commits cost nothing extra. The ends of remote
// partitions take one call per leader (store.Set.Positions).

const (
	// lagTimeout limits how long a round waits for other brokers.
	lagTimeout = 5 * time.Second
	// lagOffsets limits the partitions in a round. lagTimes limits the timestamp lookups, each of which may read from
	// disk. Timestamps of unchanged offsets are cached; lookups over the limit are left for the next round.
	lagOffsets = 100_000
	lagTimes   = 2_000
	// recheckRounds is the age at which the timestamp of a stalled group is read again if the partition has grown: the record
	// may have been in a transaction that has been aborted since.
	recheckRounds = 6
)

// LagReport is the immutable result of a round.
type LagReport struct {
	// Began is when the round began.
	Began  host.Instant
	Counts []group.Counted
	// Lags are sorted by group, topic and partition. A partition without a commit, in a topic that the group reads, has the offset -1.
	Lags []PartitionLag
	// Topics are the totals of Lags by group and topic.
	Topics []TopicLag
	// Readers are the measured groups, sorted by id.
	Readers []group.Reader
	// Lagging are the groups that have lag or may have, those with the most first.
	Lagging []GroupLag
	// Coordinated are the partitions of the offsets topic whose groups the round has seen, in ascending order.
	Coordinated []int32
	// beyond are the committed offsets beyond the ends of their partitions.
	beyond []beyondEnd
	// omitted counts the partitions that were skipped. failed is set if a coordinator did not respond.
	omitted int
	failed  bool
	// priority numbers the measured groups in the order in which they get series. The other groups have
	// unmeasuredOffsets in unmeasuredTopics.
	priority                            map[string]int
	unmeasuredOffsets, unmeasuredTopics int
	// host has the limits of the exported series.
	host host.Host
}

// Incomplete reports whether groups or partitions are missing from the report.
func (r *LagReport) Incomplete() bool { return r.omitted > 0 || r.unmeasuredOffsets > 0 || r.failed }

// waiting says whether a partition has a record at or after the position of a group.
type waiting int8

const (
	waitingUnknown waiting = iota
	waitingNone
	waitingRecord
)

// PartitionLag is the lag of a group in one partition.
type PartitionLag struct {
	group.StoredOffset
	// start and end are the partition's, -1 when they are not known.
	start, end int64
	// Seconds is the age of the first record that is not committed: 0 when there is none, -1 when it is not known.
	Seconds float64
	// age is Seconds, but is also known without a valid commit, for the records that arrived after the subscription.
	age     float64
	topicID catalog.ID
	waiting waiting
}

// placed reports whether the committed offset says where the group is. A round reads commits before ends, so a consumer
// that keeps up is not beyond the end.
func (l *PartitionLag) placed() bool { return l.Offset >= 0 && l.Offset <= l.end }

// Records returns the lag in offsets, or -1 if it is unknown. Without a commit, or with one beyond the end, it is known only if
// the partition is empty.
func (l *PartitionLag) Records() int64 {
	if l.end < 0 || (!l.placed() && l.start < l.end) {
		return -1
	}
	return max(l.end-max(l.Offset, l.start), 0)
}

// LagMeter measures consumer lag. It belongs to one task.
type LagMeter struct {
	service *Service
	// times caches the timestamps of the first uncommitted records from the last round; turn is where the next round starts its
	// lookups.
	times map[lagPoint]lagTime
	turn  int
	// progress is that of the round at the time tracked. stalledTopics has the topics in which each group was stalled then.
	progress      map[progressKey]progress
	stalledTopics map[string][]string
	tracked       host.Instant
	beyond        map[progressKey]beyondEnd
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

func compareOffsets(a, b group.StoredOffset) int {
	if a.Group != b.Group {
		return cmp.Compare(a.Group, b.Group)
	}
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// Round measures the lag of the groups whose coordinators this broker leads.
func (m *LagMeter) Round() *LagReport {
	b := m.service.broker
	began := b.Host.Clock.Now()
	r := &LagReport{Began: began, host: b.Host}
	deadline := began.Add(lagTimeout)
	request := group.ObserveRequest{Most: lagOffsets, Readers: true}
	offsets := m.service.observeChosen(r, m.stalledTopics, request, deadline)
	image := b.Store.Catalog()
	offsets = withoutReplays(image, r.Readers, offsets)
	uncommitted, omitted := m.uncommitted(image, r.Readers, offsets, lagOffsets-len(offsets))
	offsets, r.omitted = append(offsets, uncommitted...), r.omitted+omitted
	slices.SortFunc(offsets, compareOffsets)
	r.Lags = m.measure(image, offsets, deadline)
	r.Topics = m.track(image, r.Readers, r.Lags, began)
	r.beyond = m.trackBeyond(image, r.Lags, began)
	r.Lagging = SumLag(r.Lags, func(l *PartitionLag) bool { return l.Records() != 0 })
	return r
}

// lagRound is the state of one measurement.
type lagRound struct {
	lags     []PartitionLag
	points   []lagPoint
	leaders  []int32 // -1: none is known
	known    map[lagPoint]lagTime
	deadline host.Instant
	times    int // timestamp lookups so far
}

// lagTime is the timestamp of the first record at or after an offset. It is valid while the log start is unchanged or not past
// the offset. store.NoRecord is valid while the end is unchanged.
type lagTime struct {
	start, end, millis int64
	// rounds counts the rounds since it was read.
	rounds int
}

// outdated reports whether records that were appended since the lookup may have changed its result.
func (t lagTime) outdated(end int64, stalled bool) bool {
	return end != t.end && (t.millis == store.NoRecord || (stalled && t.rounds >= recheckRounds))
}

// leaderQuery is the query for one leader, with the indexes of the offsets that it covers.
type leaderQuery struct {
	node int32
	ask  []store.PositionQuery
	of   []int
	// asked has the index in ask of each point, since groups at the same offset share a query.
	asked map[lagPoint]int
}

// queries groups offsets by leader. It requests up to lagTimes uncached timestamps, starting where the last round stopped.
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
			by[node] = &leaderQuery{node: node, asked: map[lagPoint]int{}}
			all = append(all, by[node])
		}
		point, leader := r.points[at], by[node]
		leader.of = append(leader.of, at)
		if _, shared := leader.asked[point]; shared {
			continue
		}
		leader.asked[point] = len(leader.ask)
		q := store.PositionQuery{Topic: point.topic, Index: point.index, Offset: -1}
		_, has := r.known[point]
		if !has && point.offset >= 0 && r.times < lagTimes {
			q.Offset = point.offset
			if r.times++; r.times == lagTimes {
				m.turn = at
			}
		}
		leader.ask = append(leader.ask, q)
	}
	slices.SortFunc(all, func(a, b *leaderQuery) int { return cmp.Compare(a.node, b.node) })
	return all
}

// measure returns the lag of the offsets, in their order. Offsets of deleted topics are omitted.
func (m *LagMeter) measure(image *catalog.Image, offsets []group.StoredOffset, deadline host.Instant) []PartitionLag {
	b := m.service.broker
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
		lags = append(lags, PartitionLag{StoredOffset: o, start: -1, end: -1, Seconds: -1, topicID: t.ID})
		point := lagPoint{t.ID, o.Partition, o.Offset}
		p, seen := m.progress[progressKey{o.Group, t.ID, o.Partition}]
		if seen && p.unplaced && o.Offset == p.committed {
			point.offset = p.position
		}
		points, leaders = append(points, point), append(leaders, node)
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
		delete(m.times, points[at])
	}
	m.ask(r, stale)
	return lags
}

// ask queries the leaders for some offsets, and returns those whose cached timestamp is no longer valid.
func (m *LagMeter) ask(r *lagRound, which []int) (stale []int) {
	b := m.service.broker
	for _, q := range m.queries(r, which) {
		answers, ok := b.Store.Positions(q.node, q.ask, r.deadline)
		if !ok {
			continue
		}
		for _, at := range q.of {
			point := r.points[at]
			answer := answers[q.asked[point]]
			l := &r.lags[at]
			cached := lagTime{start: answer.Start, end: answer.End, millis: answer.Timestamp}
			if time, has := r.known[point]; has && answer.Known {
				stalled := m.progress[progressKey{l.Group, l.topicID, l.Partition}].stalled > 0
				if answer.Start > point.offset && answer.Start != time.start {
					stale = append(stale, at)
				} else if time.outdated(answer.End, stalled) {
					stale = append(stale, at)
				}
				answer.Timestamp = time.millis
				cached = lagTime{answer.Start, time.end, time.millis, time.rounds + 1}
			}
			l.put(answer, point.offset, b.Host.Clock.Wall().UnixMilli())
			if answer.Timestamp >= 0 || answer.Timestamp == store.NoRecord {
				m.times[point] = cached
			}
		}
	}
	return stale
}

// put records a leader's response about the records from an offset on.
func (l *PartitionLag) put(p store.Position, from, wall int64) {
	if !p.Known {
		return
	}
	l.start, l.end = p.Start, p.End
	if l.placed() && from != l.Offset { // the log has grown up to a commit that was beyond its end
		from, p.Timestamp = l.Offset, -1
	}
	switch {
	case max(from, p.Start) >= p.End, p.Timestamp == store.NoRecord:
		l.Seconds, l.waiting = 0, waitingNone
	case p.Timestamp >= 0:
		l.Seconds, l.waiting = float64(max(wall-p.Timestamp, 0))/1000, waitingRecord
	default:
		l.Seconds, l.waiting = -1, waitingUnknown
	}
	l.age = l.Seconds
	if l.Records() < 0 {
		l.Seconds = -1
	}
}
