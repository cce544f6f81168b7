package groups

import (
	"strconv"

	"millrace/node/internal/core"
	"millrace/node/store"
)

// Clients can create any number of groups, so the lag metrics are limited to the first groups and partitions by name.
// millrace_group_lag_hidden counts the omitted partitions.
const (
	shownGroups     = 2_000
	shownPartitions = 5_000
)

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
		groups, rebalances,
		core.CounterMetric("millrace_group_offsets_committed_total", "Offsets that groups have committed.", core.MetricCounter, s.commits),
	}
	return append(list, report.Metrics()...)
}

// Metrics returns the lag of each group, in total and by partition.
func (r *LagReport) Metrics() []core.Metric {
	gauge := func(name, help string) core.Metric {
		return core.Metric{Name: name, Help: help, Kind: core.MetricGauge}
	}
	records := gauge("millrace_group_lag_records", "Consumer lag of a group in records, over all its partitions.")
	seconds := gauge("millrace_group_lag_seconds", "Age of the oldest record that a group has not committed.")
	eachRecords := gauge("millrace_group_partition_lag_records", "Consumer lag of a group in one partition, in records.")
	eachSeconds := gauge("millrace_group_partition_lag_seconds", "Age of the oldest record of a partition that a group has not committed.")
	hidden := r.omitted
	partitions := 0
	for i := 0; i < len(r.Lags); {
		first := i
		var sum int64
		oldest := -1.0
		for ; i < len(r.Lags) && r.Lags[i].Group == r.Lags[first].Group; i++ {
			l := &r.Lags[i]
			if l.Records() < 0 {
				continue // its leader did not respond
			}
			sum, oldest = sum+l.Records(), max(oldest, l.Seconds)
			if partitions == shownPartitions {
				hidden++
				continue
			}
			partitions++
			labels := [][2]string{{"group", l.Group}, {"partition", strconv.Itoa(int(l.Partition))}, {"topic", l.Topic}}
			eachRecords.Samples = append(eachRecords.Samples, core.Sample{Labels: labels, Value: float64(l.Records())})
			if l.Seconds >= 0 {
				eachSeconds.Samples = append(eachSeconds.Samples, core.Sample{Labels: labels, Value: l.Seconds})
			}
		}
		if len(records.Samples) == shownGroups {
			continue
		}
		labels := [][2]string{{"group", r.Lags[first].Group}}
		records.Samples = append(records.Samples, core.Sample{Labels: labels, Value: float64(sum)})
		if oldest >= 0 {
			seconds.Samples = append(seconds.Samples, core.Sample{Labels: labels, Value: oldest})
		}
	}
	return []core.Metric{
		records, seconds, eachRecords, eachSeconds,
		core.GaugeMetric("millrace_group_lag_hidden", "Partitions of groups whose lag is not shown, since there are too many.", float64(hidden)),
	}
}
