package groups

import (
	"cmp"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
)

const (
	// stallOutlivesMembers is how long a stall must have lasted to continue when the last member leaves. A consumer that hangs
	// leaves its group after max.poll.interval.ms; one that is stopped on purpose has just made progress.
	stallOutlivesMembers = 2 * time.Minute
	// abandonedAfter is how long a stall is remembered without members.
	abandonedAfter = 24 * time.Hour
)

// TopicLag is the lag of a group in one topic.
type TopicLag struct {
	Group, Topic string
	// Records and Seconds are the sum and the maximum over the partitions whose lag is known; Unknown counts the others.
	Records int64
	Seconds float64
	Unknown int
	// Committed counts the partitions that have a committed offset.
	Committed int
	// Idle is 0 if a member subscribes to the topic, and otherwise the time since the last commit in it.
	Idle time.Duration
	// Stalled is the longest time for which a record has waited in a partition whose committed offset did not change.
	Stalled time.Duration
	// RetentionUsed is oldest as a share of retention.ms, or 0 if no record is deleted by age.
	RetentionUsed float64
	// Removed counts the offsets that were deleted before the group committed them, since this broker coordinates it.
	Removed int64
	// oldest is the largest age of a partition.
	oldest float64
}

// progressKey names a partition of a group.
type progressKey struct {
	group string
	topic catalog.ID
	index int32
}

// progress is what a LagMeter remembers of a partition of a group between rounds.
type progress struct {
	// committed is -1 before the first commit. position is the first offset that the group has yet to commit. Before the first
	// commit it is the end of the partition when the subscription was first seen, because the broker does not know whether the
	// consumer skips earlier records. It is -1 until the leader has responded and a member subscribes.
	committed, position int64
	// unplaced is set without a commit, and for one beyond the end, which is treated alike.
	unplaced bool
	// waiting is set if a record waits at position. A transaction marker is no record.
	waiting bool
	// absent is the time since a member last subscribed to the topic.
	stalled, absent time.Duration
	removed         int64
}

// advance returns the progress after a round that took place elapsed after the last one.
func (p progress) advance(l *PartitionLag, g *group.Reader, elapsed time.Duration) progress {
	moved := l.Offset != p.committed
	if moved {
		p.committed, p.stalled = l.Offset, 0
	}
	if l.end < 0 {
		return p
	}
	subscribed, waited := subscribes(g, l.Topic), p.waiting && !moved
	switch {
	case l.placed():
		if p.waiting {
			p.removed += max(l.start-max(p.position, l.Offset), 0)
		}
		p.position, p.unplaced = max(l.Offset, l.start), false
	case moved, !p.unplaced, p.position < 0:
		p.position, p.unplaced, p.waiting, p.stalled = -1, true, false, 0
		// A consumer that assigns its own partitions may never read this one.
		if subscribed {
			p.position = l.end
		}
		return p
	default:
		if p.waiting {
			p.removed += max(l.start-p.position, 0)
		}
		p.position = max(p.position, l.start)
	}
	if l.waiting == waitingUnknown {
		p.waiting = waited
		return p
	}
	p.waiting = l.waiting == waitingRecord
	p.absent += elapsed
	if subscribed {
		p.absent = 0
	}
	unsubscribed := g.Members > 0 && !subscribed
	switch {
	case !p.waiting, unsubscribed, p.absent > abandonedAfter:
		p.stalled = 0
	case waited && (subscribed || p.stalled >= stallOutlivesMembers):
		p.stalled += elapsed
	}
	return p
}

func subscribes(g *group.Reader, topic string) bool {
	_, found := slices.BinarySearch(g.Subscribed, topic)
	return found
}

// topicOfGroup names a topic of a group.
type topicOfGroup struct{ group, topic string }

// topicsRead returns the topics that groups subscribe to or are stalled in, and then the others in which they have offsets.
func (m *LagMeter) topicsRead(readers []group.Reader, offsets []group.StoredOffset) (all []topicOfGroup) {
	listed := map[topicOfGroup]bool{}
	add := func(read topicOfGroup) {
		if !listed[read] {
			listed[read], all = true, append(all, read)
		}
	}
	for _, g := range readers {
		if g.Type == sharegroup.Name {
			continue
		}
		topics := g.Subscribed
		if g.Members == 0 {
			topics = m.stalledTopics[g.Group]
		}
		for _, name := range topics {
			add(topicOfGroup{g.Group, name})
		}
	}
	for _, o := range offsets {
		add(topicOfGroup{o.Group, o.Topic})
	}
	return all
}

// uncommitted returns the partitions of topicsRead that have no offset, with the offset -1. It adds at most limit, and counts
// the others.
func (m *LagMeter) uncommitted(image *catalog.Image, readers []group.Reader, offsets []group.StoredOffset, limit int) (all []group.StoredOffset, omitted int) {
	committed, counts := make(map[group.StoredOffset]bool, len(offsets)), map[topicOfGroup]int{}
	for _, o := range offsets {
		o.Offset = -1
		committed[o] = true
		counts[topicOfGroup{o.Group, o.Topic}]++
	}
	for _, read := range m.topicsRead(readers, offsets) {
		t, exists := image.Topic(read.topic)
		if !exists {
			continue
		}
		if len(all) >= limit {
			omitted += max(len(t.Partitions)-counts[read], 0)
			continue
		}
		for index := range t.Partitions {
			switch o := (group.StoredOffset{Group: read.group, Topic: read.topic, Partition: int32(index), Offset: -1}); {
			case committed[o]:
			case len(all) < limit:
				all = append(all, o)
			default:
				omitted++
			}
		}
	}
	return all, omitted
}

// track updates the progress of all partitions, and returns the totals by group and topic. lags are sorted by group and topic.
func (m *LagMeter) track(image *catalog.Image, readers []group.Reader, lags []PartitionLag, now host.Instant) (totals []TopicLag) {
	last, elapsed := m.progress, now.Sub(m.tracked)
	m.progress, m.stalledTopics, m.tracked = make(map[progressKey]progress, len(lags)), map[string][]string{}, now
	var g *group.Reader
	for i := range lags {
		l := &lags[i]
		if n := len(totals); n == 0 || totals[n-1].Group != l.Group || totals[n-1].Topic != l.Topic {
			totals, g = append(totals, TopicLag{Group: l.Group, Topic: l.Topic}), readerOf(readers, l.Group)
			if !subscribes(g, l.Topic) {
				totals[n].Idle = g.CommitAges[l.Topic]
			}
		}
		key := progressKey{l.Group, l.topicID, l.Partition}
		p, seen := last[key]
		if !seen {
			p = progress{committed: l.Offset, position: -1}
		}
		p = p.advance(l, g, elapsed)
		m.progress[key] = p
		totals[len(totals)-1].add(l, p)
	}
	for i := range totals {
		sum := &totals[i]
		if sum.Stalled > 0 {
			m.stalledTopics[sum.Group] = append(m.stalledTopics[sum.Group], sum.Topic)
		}
		if sum.oldest > 0 {
			sum.RetentionUsed = m.retentionUsed(image, sum)
		}
	}
	return totals
}

func readerOf(readers []group.Reader, id string) *group.Reader {
	if i, found := slices.BinarySearchFunc(readers, id, func(g group.Reader, id string) int { return cmp.Compare(g.Group, id) }); found {
		return &readers[i]
	}
	return &group.Reader{Group: id}
}

func (t *TopicLag) add(l *PartitionLag, p progress) {
	if l.Offset >= 0 {
		t.Committed++
	}
	if l.Records() < 0 {
		t.Unknown++
	} else {
		t.Records, t.Seconds = t.Records+l.Records(), max(t.Seconds, l.Seconds)
	}
	t.oldest = max(t.oldest, l.age)
	t.Stalled, t.Removed = max(t.Stalled, p.stalled), t.Removed+p.removed
}

func (m *LagMeter) retentionUsed(image *catalog.Image, lag *TopicLag) float64 {
	t, exists := image.Topic(lag.Topic)
	if !exists {
		return 0
	}
	c := m.service.broker.TopicConfig(image, t)
	if !c.Delete || c.RetentionPaused || c.RetentionMs <= 0 || image.AwaitsReview(t.ID) {
		return 0
	}
	return lag.oldest * 1000 / float64(c.RetentionMs)
}
