package mirror

import (
	"maps"
	"slices"

	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition"
)

func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	var (
		bytes    = m.Add("millrace_mirror_bytes_total", core.MetricCounter, "Bytes of records that this broker has copied from the source.")
		problems = m.Add("millrace_mirror_problems", core.MetricGauge, "On the controller: topics, configs, ACLs or group offsets that the last round could not copy.")
		lag      = m.Add("millrace_mirror_lag_records", core.MetricGauge, "Offsets by which the source of the led partitions was last seen to be ahead, or at which it has other records.")
		seconds  = m.Add("millrace_mirror_lag_seconds", core.MetricGauge, "How far back a failover would take the led partitions.")
		paused   = m.Add("millrace_mirror_paused_partitions", core.MetricGauge, "Led partitions that cannot follow their source.")
		skipped  = m.Add("millrace_mirror_skipped_records", core.MetricGauge, "Offsets that the source deleted before their present leader could copy them.")
		late     = m.Add("millrace_mirror_late_records", core.MetricGauge, "On the controller: offsets that only the source has, of a topic that has failed over.")
	)
	forwarded := m.Add("millrace_mirror_forwarded_bytes_total", core.MetricCounter,
		"Bytes of records that this broker has forwarded to the source of a rolling mirror.")
	held := m.Add("millrace_mirror_waiting_groups", core.MetricGauge,
		"On the controller: groups that wait here until they have stopped at the source of a rolling mirror.")
	waits := m.Add("millrace_mirror_forward_wait_seconds", core.MetricGauge,
		"Longest wait of a forwarded write in the last 15 seconds, or 0 if that was below a second.")
	if !s.tasks.Used() {
		return m.List()
	}
	for _, r := range s.runners.Load().All {
		status := s.localStatus(&r.name)
		bytes.Sample(float64(r.bytes.Load()), "mirror", r.name)
		if r.link.Load().Rolling != "" {
			forwarded.Sample(float64(r.forwardedBytes.Load()), "mirror", r.name)
			held.Sample(float64(len(status.Held)), "mirror", r.name)
		}
		if status.Synced != nil {
			problems.Sample(float64(len(status.Synced.Problems)+len(status.Synced.Topics)), "mirror", r.name)
			for _, name := range slices.Sorted(maps.Keys(status.Synced.Late)) {
				late.Sample(float64(status.Synced.Late[name]), "mirror", r.name, "topic", name)
			}
		}
		for _, t := range status.Topics {
			if len(t.Partitions) == 0 || t.Partitions[0].Writable {
				continue
			}
			var behind, age, stuck, lost float64
			for _, p := range t.Partitions {
				behind += float64(max(p.SourceEnd-p.End, 0))
				r.update(partition.ID{Topic: t.ID, Index: p.Partition}, func(seen *progress) { behind += float64(seen.surplus) })
				age = max(age, p.LagSeconds)
				lost += float64(p.Skipped)
				if p.Paused {
					stuck++
				}
			}
			labels := []string{"mirror", r.name, "topic", t.Name}
			if len(t.Traffic) > 0 {
				waits.Sample(t.longestWait().Seconds(), labels...)
			}
			lag.Sample(behind, labels...)
			seconds.Sample(age, labels...)
			paused.Sample(stuck, labels...)
			skipped.Sample(lost, labels...)
		}
	}
	return m.List()
}
