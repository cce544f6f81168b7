package shares

import (
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/store"
	"millrace/partition/queue"
)

// shownQueues limits the pairs of group and topic in the metrics to the first by name, since clients can create any number.
const shownQueues = 2_000

// counters count records, except for sessions.
type counters struct {
	deliveries, redeliveries, expired, exhausted, sessions *host.Counter
	acks                                                   [share.Renew + 1]*host.Counter
}

func newCounters(tasks host.Tasks) *counters {
	counter := func() *host.Counter { return host.NewCounter(tasks) }
	c := &counters{deliveries: counter(), redeliveries: counter(), expired: counter(), exhausted: counter(), sessions: counter()}
	for i := range c.acks {
		c.acks[i] = counter()
	}
	return c
}

func (c *counters) countDeliveries(acquired []share.Delivery) {
	for _, d := range acquired {
		c.deliveries.Add(d.Len())
		if d.Count > 1 {
			c.redeliveries.Add(d.Len())
		}
	}
}

func (c *counters) countAcks(acks []share.Ack) {
	for _, a := range acks {
		c.acks[a.Type].Add(a.Len())
	}
}

func (c *counters) countWrite(w *share.Write) {
	if w.Expired > 0 {
		c.expired.Add(w.Expired)
	}
	for _, a := range w.Actions {
		for _, s := range a.Spans {
			if s.Cause == queue.Exhausted {
				c.exhausted.Add(s.End - s.First)
			}
		}
	}
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	c := s.counters
	acks := core.Metric{Name: "millrace_queue_acknowledgements_total", Help: "Records that share consumers have acknowledged, by type.", Kind: core.MetricCounter}
	for t, name := range []string{share.Gap: "gap", share.Accept: "accept", share.Release: "release", share.Reject: "reject", share.Renew: "renew"} {
		acks.Samples = append(acks.Samples, core.Sample{Labels: [][2]string{{"type", name}}, Value: float64(c.acks[t].Load())})
	}
	gauge := func(name, help string) core.Metric {
		return core.Metric{Name: name, Help: help, Kind: core.MetricGauge}
	}
	lag := gauge("millrace_queue_lag_records", "Records of a topic that a share group has not finished, in the partitions that this node leads.")
	locked := gauge("millrace_queue_locked_records",
		"Records of a topic that members of a share group have locked, in the partitions that this node leads.")
	delayed := gauge("millrace_queue_delayed_records", "Records of a topic that wait for their back-off or timestamp before a share group gets them.")
	behindKey := gauge("millrace_queue_behind_key_records", "Records of a topic that wait for another record of their key in an ordered share group.")
	keyBytes := gauge("millrace_queue_key_index_bytes",
		"Estimated memory of the key indexes of an ordered share group, in the partitions that this node leads.")
	blocked := gauge("millrace_queue_blocked_partitions",
		"Partitions in which a limit or the object store blocks records of a share group.")
	age := gauge("millrace_queue_oldest_unfinished_seconds",
		"Age of the first record that a share group has not finished, or with delayed delivery of the longest due, in the partition where it is highest.")
	retained := gauge("millrace_queue_delay_retained_bytes",
		"Bytes that retention.ms cannot remove, since the first record that a share group has not finished has a timestamp in the future.")
	used := gauge("millrace_queue_retention_used_ratio",
		"How close retention is to a record that a share group has not finished; from 1 on it may be removed.")
	letters := gauge("millrace_queue_recent_dead_letters",
		"Records that a share group has given up for its dead letter topic. "+
			"It returns to 0 after 15 minutes without one.")
	removed := core.Metric{Name: "millrace_queue_removed_records_total", Kind: core.MetricCounter,
		Help: "Records that retention or DeleteRecords removed before a share group had finished them."}
	totals := s.Totals()
	shown := totals[:min(len(totals), shownQueues)]
	for _, t := range shown {
		labels := [][2]string{{"group", t.Group}, {"topic", t.Topic}}
		add := func(m *core.Metric, value float64) {
			m.Append(labels, value)
		}
		add(&lag, float64(t.Lag))
		add(&locked, float64(t.Locked))
		add(&delayed, float64(t.Delayed))
		add(&behindKey, float64(t.BehindKey))
		add(&keyBytes, float64(t.KeyBytes))
		add(&blocked, float64(t.BlockedPartitions))
		add(&age, t.Oldest.Seconds())
		add(&used, t.RetentionUsed)
		add(&retained, float64(t.DelayRetained))
		add(&letters, float64(t.RecentLetters))
		add(&removed, float64(t.Removed))
	}
	return []core.Metric{
		acks, lag, locked, delayed, behindKey, keyBytes, blocked, age, used, retained, removed, letters,
		core.GaugeMetric("millrace_queue_hidden", "Pairs of share group and topic that are not shown, since there are too many.", float64(len(totals)-len(shown))),
		core.CounterMetric("millrace_queue_deliveries_total", "Records delivered to share consumers, including redeliveries.", core.MetricCounter, c.deliveries),
		core.CounterMetric("millrace_queue_redeliveries_total", "Records delivered to share consumers after their first delivery.", core.MetricCounter, c.redeliveries),
		core.CounterMetric("millrace_queue_expired_locks_total", "Records whose lock expired without an acknowledgement.", core.MetricCounter, c.expired),
		core.CounterMetric("millrace_queue_exhausted_records_total", "Records given up at the delivery limit.", core.MetricCounter, c.exhausted),
		core.CounterMetric("millrace_queue_sessions", "Open share sessions.", core.MetricGauge, c.sessions),
	}
}
