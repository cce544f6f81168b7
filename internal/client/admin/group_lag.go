package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// addLag sets the lag of a group and its partitions, whose committed and end offsets are set.
func (k Client) addLag(ctx context.Context, g *Group) {
	measured := map[TopicPartition]adminapi.LagInfo{}
	if g.Explanation != nil {
		for _, l := range g.Explanation.Lag {
			if l.Start >= 0 {
				measured[TopicPartition{l.Topic, l.Partition}] = l
			}
		}
	}
	topics := map[string]bool{}
	for _, p := range g.Partitions {
		_, known := measured[TopicPartition{p.Topic, p.Partition}]
		if !known && p.Committed >= 0 && p.End > 0 && p.Committed != p.End {
			topics[p.Topic] = true
		}
	}
	starts := k.optionalStarts(ctx, topics)
	for i := range g.Partitions {
		p := &g.Partitions[i]
		l, known := measured[TopicPartition{p.Topic, p.Partition}]
		if !known {
			l.Start, _ = LookupOffset(starts, p.Topic, p.Partition)
		}
		p.computeLag(l.Start)
		// The coordinator's measurement is slightly older than the committed offset.
		if known && p.Lag >= 0 && l.Committed == p.Committed && l.Seconds >= 0 {
			p.Behind = &l.Seconds
		}
		g.Lag, g.Removed = g.Lag+max(p.Lag, 0), g.Removed+p.Removed
	}
}

// computeLag sets Lag and Removed from the partition's start offset, which is -1 if unknown. As in the coordinator's
// measurement for the metrics, deleted records are no lag, since no consumer can read them. The end was read after
// the commit, so a consumer that keeps up is not beyond it.
func (p *GroupPartition) computeLag(start int64) {
	switch {
	case p.Committed < 0 || p.End < 0:
	case p.beyondEnd():
		p.Error = "the committed offset is beyond the end"
		if p.End == 0 || start >= p.End { // wherever the group resumes, there is nothing to read
			p.Lag = 0
		}
	case p.Committed == p.End:
		p.Lag = 0
	case start < 0:
		p.Error = leaderSilent
	default:
		next := min(max(p.Committed, start), p.End)
		p.Lag, p.Removed = p.End-next, next-p.Committed
	}
}

func (p *GroupPartition) beyondEnd() bool { return p.End >= 0 && p.Committed > p.End }

// BeyondEnd warns of commits beyond the ends of partitions, or is empty. The lag does not show them if those are empty.
func (g *Group) BeyondEnd() string {
	i := slices.IndexFunc(g.Partitions, func(p GroupPartition) bool { return p.beyondEnd() })
	if i < 0 || g.Type == "share" {
		return ""
	}
	p := g.Partitions[i]
	return fmt.Sprintf("the group has committed offset %d, beyond the end of %s-%d at %d, so it may skip records",
		p.Committed, p.Topic, p.Partition, p.End)
}

// optionalStarts lists the start offsets of topics, without those whose leader does not respond.
func (k Client) optionalStarts(ctx context.Context, topics map[string]bool) kadm.ListedOffsets {
	if len(topics) == 0 { // the client library would list all topics
		return nil
	}
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	starts, _ := k.Admin.ListStartOffsets(ctx, sortedKeys(topics)...) // the lag of a missing partition stays unknown
	return starts
}

// markEmpty finds the partitions of unknown lag that have no records. Many clients never commit for those.
func (k Client) markEmpty(ctx context.Context, partitions []GroupPartition) {
	topics := map[string]bool{}
	for _, p := range partitions {
		if p.Lag < 0 && p.End > 0 {
			topics[p.Topic] = true
		}
	}
	starts := k.optionalStarts(ctx, topics)
	for i := range partitions {
		p := &partitions[i]
		start, err := LookupOffset(starts, p.Topic, p.Partition)
		p.empty = p.End == 0 || (err == nil && start == p.End)
	}
}

func compareGroupPartitions(a, b GroupPartition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

// AllPartitions returns every partition of the group's topics, also those without a member or a committed offset.
func (g *Group) AllPartitions() []GroupPartition {
	all := slices.Concat(g.Partitions, g.unlisted)
	slices.SortFunc(all, compareGroupPartitions)
	return all
}

// WhyNoLag says why a consumer group's partition shows no lag, or is empty.
func (p GroupPartition) WhyNoLag() string {
	switch {
	case p.Error != "" || p.Committed >= 0:
		return p.Error
	case p.empty:
		return "no committed offset, and no records"
	}
	return "no committed offset, so the lag is unknown"
}

// Uncounted explains the partitions that the lag omits for lack of a committed offset, or is empty.
func (g *Group) Uncounted() string {
	omitted := map[string][]int32{}
	for _, p := range g.AllPartitions() {
		if p.Committed < 0 && p.lagUnknown() {
			omitted[p.Topic] = append(omitted[p.Topic], p.Partition)
		}
	}
	if len(omitted) == 0 {
		return ""
	}
	return "the lag omits " + namePartitions(omitted) + ", where the group has no committed offset; " +
		"a consumer starts there as its auto.offset.reset says"
}

// Behind returns the age in seconds of the oldest record that is known to be uncommitted. It is -1 if there is lag, but
// none of a known age.
func (g *Group) Behind() float64 {
	oldest, unknown := 0.0, false
	for _, p := range g.Partitions {
		if p.Behind != nil {
			oldest = max(oldest, *p.Behind)
		}
		unknown = unknown || (p.Behind == nil && p.Lag > 0)
	}
	if unknown && oldest == 0 {
		return -1
	}
	return oldest
}

// Removals describes the records that were deleted before the group committed them, or is empty. Its offsets show those
// only until it commits again, and its coordinator remembers them longer.
func (g *Group) Removals() string {
	switch {
	case g.Type == "share":
		return queueRemovals(g.Removed)
	case g.Removed > 0:
		return removedUnread(g.Removed) + ", by retention or a deletion; the lag counts only records that still exist"
	case g.Explanation != nil && g.Explanation.Removed > 0:
		return fmt.Sprintf("%s, by retention or a deletion, since broker %d became the coordinator",
			removedUnread(g.Explanation.Removed), g.Coordinator)
	}
	return ""
}

func removedUnread(n int64) string {
	if n == 1 {
		return "1 record was removed unread"
	}
	return human.Count(int(n), "record") + " were removed unread"
}

// queueRemovals describes the unfinished records that a share group has lost, or is empty.
func queueRemovals(n int64) string {
	if n == 0 {
		return ""
	}
	return removedUnread(n) + " or unfinished, by retention or a deletion; the last removal was within the past hour"
}

// AddQueueRemovals sets Removed if the group is a share group. Its start offsets follow those of the logs, so only the
// leaders know what it has lost.
func (k Client) AddQueueRemovals(ctx context.Context, g *Group) {
	if g.Type != "share" || g.Explanation == nil {
		return
	}
	totals, _ := k.Activity(ctx, adminapi.ActivityQuery{Queues: &adminapi.QueueQuery{Totals: true}}).QueueTotals()
	g.Removed = totals[g.Group].Removed
}
