package groups

import (
	"fmt"
	"strings"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/host"
)

// beyondPatience is how long an offset must stay beyond the end, since a deposed leader can report an old end.
const beyondPatience = lagInterval / 2

// beyondEnd is a committed offset that was beyond the end of its partition. It counts until the group commits another
// one, because the records that arrive meanwhile are those that the group would skip.
type beyondEnd struct {
	group.StoredOffset
	// end is the partition's at since, when the offset was first seen beyond it.
	end       int64
	since     host.Instant
	confirmed bool
}

// trackBeyond returns the confirmed offsets beyond an end, in the order of lags. A mirrored topic has none: its
// records may still be on their way.
func (m *LagMeter) trackBeyond(image *catalog.Image, lags []PartitionLag, now host.Instant) (all []beyondEnd) {
	last := m.beyond
	m.beyond = map[progressKey]beyondEnd{}
	for i := range lags {
		l := &lags[i]
		key := progressKey{l.Group, l.topicID, l.Partition}
		b, seen := last[key]
		seen = seen && b.Offset == l.Offset
		switch isBeyond := l.end >= 0 && l.Offset > l.end; {
		case seen && b.confirmed:
		case !isBeyond || image.ImportOf(l.topicID).Active:
			continue
		case seen:
			b.confirmed = now.Sub(b.since) >= beyondPatience
			if b.confirmed { // the next coordinator cannot tell, once the log has passed the offset
				m.service.broker.Host.Log.Warn("a group has committed beyond the end of a partition",
					"group", b.Group, "topic", b.Topic, "partition", b.Partition, "offset", b.Offset, "end", b.end)
			}
		default:
			b = beyondEnd{StoredOffset: l.StoredOffset, end: l.end, since: now}
		}
		m.beyond[key] = b
		if b.confirmed {
			all = append(all, b)
		}
	}
	return all
}

// beyondProblems returns a problem for each group and topic with offsets beyond an end.
func (r *LagReport) beyondProblems() (all []health.Problem) {
	const maxNamed = 5
	for rest := r.beyond; len(rest) > 0; {
		first := rest[0]
		var named []string
		for len(rest) > 0 && rest[0].Group == first.Group && rest[0].Topic == first.Topic {
			b := rest[0]
			named = append(named, fmt.Sprintf("offset %d in partition %d (end %d)", b.Offset, b.Partition, b.end))
			rest = rest[1:]
		}
		if len(named) > maxNamed {
			named = append(named[:maxNamed], fmt.Sprintf("and %d more", len(named)-maxNamed))
		}
		message := fmt.Sprintf("group %q has committed beyond the end of topic %s: %s",
			first.Group, first.Topic, strings.Join(named, ", "))
		subject := health.Subject{Group: first.Group, Topic: first.Topic}
		all = append(all, health.OffsetBeyondEnd.Problem(subject, message))
	}
	return all
}
