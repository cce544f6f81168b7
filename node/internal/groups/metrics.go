package groups

import (
	"slices"
	"strconv"
	"time"

	"millrace/internal/base/limits"
	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// scrapeTimeout limits how long a scrape waits for the coordinators.
const scrapeTimeout = time.Second

// metrics returns the metrics of the groups that this broker coordinates.
func (s *Service) metrics(*store.Overview) []core.Metric {
	report := s.report.Load()
	groups := core.Metric{Name: "millrace_groups", Help: "Groups that this node coordinates, by type and state.", Kind: core.MetricGauge}
	for _, c := range report.Counts {
		groups.Samples = append(groups.Samples, core.Sample{Labels: [][2]string{{"state", c.State}, {"type", c.Type}}, Value: float64(c.Groups)})
	}
	rebalances := core.Metric{Name: "millrace_group_rebalances_total", Kind: core.MetricCounter,
		Help: "Rebalances started, by group type. For all but classic groups, new group epochs."}
	for i, typ := range groupTypes {
		rebalances.Samples = append(rebalances.Samples, core.Sample{Labels: [][2]string{{"type", typ}}, Value: float64(s.rebalances[i].Load())})
	}
	list := []core.Metric{
		groups, rebalances, report.memberMetric(),
		core.CounterMetric("millrace_group_offsets_committed_total", "Offsets that groups have committed.", core.MetricCounter, s.commits),
	}
	return slices.Concat(list, report.Metrics(), report.topicMetrics())
}

// PartitionMetrics returns the committed offsets of the groups that this broker coordinates. It reads them now:
// a rate over those of the last round would swing with the number of rounds between two scrapes.
func (s *Service) PartitionMetrics() []core.Metric {
	r := LagReport{host: s.broker.Host}
	image, deadline := s.broker.Store.Catalog(), s.broker.Host.Clock.Now().Add(scrapeTimeout)
	// A coordinator that does not respond is left out: an older offset would look like the reset of a counter.
	for _, o := range s.observeChosen(&r, nil, group.ObserveRequest{Most: limits.ExportedOffsets.On(r.host)}, deadline) {
		if _, exists := image.Topic(o.Topic); exists {
			r.Lags = append(r.Lags, PartitionLag{StoredOffset: o})
		}
	}
	return r.offsetMetrics()
}

func (r *LagReport) offsetMetrics() []core.Metric {
	offsets := gauge("millrace_group_partition_committed_offset", "On request: the offset that a group has committed in a partition.")
	hidden := r.omitted + r.unmeasuredOffsets
	for i := range r.Lags {
		switch l := &r.Lags[i]; {
		case l.Offset < 0:
		case len(offsets.Samples) == limits.ExportedOffsets.On(r.host):
			hidden++
		default:
			offsets.Sample(float64(l.Offset), "group", l.Group, "partition", strconv.Itoa(int(l.Partition)), "topic", l.Topic)
		}
	}
	return []core.Metric{
		offsets,
		core.GaugeMetric("millrace_group_offsets_hidden", "On request: committed offsets that are not shown, since there are too many.", float64(hidden)),
	}
}

func gauge(name, help string) core.Metric {
	return core.Metric{Name: name, Help: help, Kind: core.MetricGauge}
}

func (r *LagReport) memberMetric() core.Metric {
	members := gauge("millrace_group_members", "Members of a group.")
	readers := byPriority(r, r.Readers, func(g *group.Reader) string { return g.Group })
	for _, g := range readers[:min(len(readers), limits.ExportedGroups.On(r.host))] {
		members.Samples = append(members.Samples, core.Sample{Labels: [][2]string{{"group", g.Group}}, Value: float64(g.Members)})
	}
	return members
}

// topicMetrics returns the progress of each group in each topic.
func (r *LagReport) topicMetrics() []core.Metric {
	unknown := gauge("millrace_group_lag_unknown_partitions",
		"Partitions that the lag of a group omits: their leader did not respond, or they have records and no committed offset, or one beyond their end.")
	committed := gauge("millrace_group_committed_partitions", "Partitions of a topic for which a group has a committed offset.")
	idle := gauge("millrace_group_idle_seconds", "Time since a group last committed in a topic; 0 while a member subscribes to it.")
	stalled := gauge("millrace_group_stalled_seconds",
		"How long a record has waited while a group did not advance its committed offset, in the partition where that is longest.")
	used := gauge("millrace_group_retention_used_ratio",
		"Age of the oldest record that a group has not committed, divided by retention.ms; from 1 on it may be removed.")
	removed := core.Metric{Name: "millrace_group_removed_records_total", Kind: core.MetricCounter,
		Help: "Records that retention or DeleteRecords removed before a group had committed them."}
	shown := byPriority(r, r.Topics, func(t *TopicLag) string { return t.Group })
	shown = shown[:min(len(shown), limits.ExportedOffsets.On(r.host))]
	hidden := len(r.Topics) - len(shown) + r.unmeasuredTopics
	for _, t := range shown {
		labels := [][2]string{{"group", t.Group}, {"topic", t.Topic}}
		unknown.Append(labels, float64(t.Unknown))
		committed.Append(labels, float64(t.Committed))
		idle.Append(labels, t.Idle.Seconds())
		stalled.Append(labels, t.Stalled.Seconds())
		used.Append(labels, t.RetentionUsed)
		removed.Append(labels, float64(t.Removed))
	}
	return []core.Metric{
		unknown, committed, idle, stalled, used, removed,
		core.GaugeMetric("millrace_group_topics_hidden", "Pairs of group and topic that are not shown, since there are too many.", float64(hidden)),
	}
}

// Metrics returns the lag of each group, in total and by partition. It is limited to the first groups and partitions
// by priority, and millrace_group_lag_hidden counts the omitted partitions.
func (r *LagReport) Metrics() []core.Metric {
	records := gauge("millrace_group_lag_records", "Consumer lag of a group in records, over the partitions whose lag is known.")
	seconds := gauge("millrace_group_lag_seconds", "Age of the oldest record that a group has not committed.")
	eachRecords := gauge("millrace_group_partition_lag_records", "Consumer lag of a group in one partition, in records.")
	eachSeconds := gauge("millrace_group_partition_lag_seconds", "Age of the oldest record of a partition that a group has not committed.")
	hidden := r.omitted + r.unmeasuredOffsets
	lags := byPriority(r, r.Lags, func(l *PartitionLag) string { return l.Group })
	partitions := 0
	for i := 0; i < len(lags); {
		first := i
		var sum int64
		oldest, committed := -1.0, false
		for ; i < len(lags) && lags[i].Group == lags[first].Group; i++ {
			l := &lags[i]
			committed = committed || l.Offset >= 0
			if l.Offset < 0 || l.Records() < 0 {
				continue // it has no commit, or its leader did not respond
			}
			sum, oldest = sum+l.Records(), max(oldest, l.Seconds)
			if partitions == limits.ExportedOffsets.On(r.host) {
				hidden++
				continue
			}
			partitions++
			labels := [][2]string{{"group", l.Group}, {"partition", strconv.Itoa(int(l.Partition))}, {"topic", l.Topic}}
			eachRecords.Append(labels, float64(l.Records()))
			if l.Seconds >= 0 {
				eachSeconds.Append(labels, l.Seconds)
			}
		}
		if !committed || len(records.Samples) == limits.ExportedGroups.On(r.host) {
			continue
		}
		labels := [][2]string{{"group", lags[first].Group}}
		records.Append(labels, float64(sum))
		if oldest >= 0 {
			seconds.Append(labels, oldest)
		}
	}
	return []core.Metric{
		records, seconds, eachRecords, eachSeconds,
		core.GaugeMetric("millrace_group_lag_hidden", "Partitions of groups whose lag is not shown, since there are too many.", float64(hidden)),
	}
}
