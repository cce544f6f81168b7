package transactions

import (
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/node/store"
)

const (
	// observePatience limits how long a scrape waits for the coordinators.
	observePatience = time.Second
	// stableTimes limits the partitions for which a scrape looks up the age of the first unstable record, since each may read
	// from disk.
	stableTimes = 1000
)

// endings are the labels of millrace_transactions_ended_total.
var endings = [...]string{txn.Committed: "committed", txn.Aborted: "aborted", txn.TimedOut: "timed_out", txn.Fenced: "fenced"}

// metrics covers the transactions that this broker coordinates, and those that hold back consumers of the partitions that it
// leads.
func (s *Service) metrics(o *store.Overview) []core.Metric {
	b := s.broker
	now := b.Host.Clock.Wall().UnixMilli()
	seen := s.observe(b.Host.Clock.Now().Add(observePatience))
	states := core.Metric{Name: "millrace_transactions", Help: "Transactional ids that this node coordinates, by the state of their transaction.", Kind: core.MetricGauge}
	for state, n := range seen.States {
		states.Samples = append(states.Samples, core.Sample{Labels: [][2]string{{"state", txn.State(state).String()}}, Value: float64(n)})
	}
	oldest := 0.0
	if seen.Oldest >= 0 {
		oldest = float64(max(now-seen.Oldest, 0)) / 1000
	}
	ended := core.Metric{Name: "millrace_transactions_ended_total", Kind: core.MetricCounter,
		Help: "Transactions decided here: committed or aborted by their producer, aborted for their timeout, or since another instance of the producer began."}
	for i, c := range s.ended {
		ended.Samples = append(ended.Samples, core.Sample{Labels: [][2]string{{"result", endings[i]}}, Value: float64(c.Load())})
	}
	return append([]core.Metric{
		states, ended,
		core.GaugeMetric("millrace_transaction_oldest_seconds", "For how long the oldest transaction has been open that this node coordinates.", oldest),
		core.GaugeMetric("millrace_transaction_markers_pending", "Markers of decided transactions that partitions do not have yet.", float64(seen.Unmarked)),
	}, s.unstableMetrics(o, now)...)
}

// unstableMetrics report the records that read_committed consumers cannot read yet, by topic.
func (s *Service) unstableMetrics(o *store.Overview, now int64) []core.Metric {
	b := s.broker
	records := core.Metric{Name: "millrace_topic_unstable_records", Kind: core.MetricGauge,
		Help: "Records that read_committed consumers cannot read yet since a transaction is open, at most over the partitions led here, by topic."}
	seconds := core.Metric{Name: "millrace_topic_unstable_seconds", Kind: core.MetricGauge, Help: "Age of the oldest of them."}
	asked := make([]store.PositionQuery, min(len(o.Unstable), stableTimes))
	for i := range asked {
		asked[i] = store.PositionQuery{Topic: o.Unstable[i].Topic.ID, Index: o.Unstable[i].Index, Offset: o.Unstable[i].Stable}
	}
	times, _ := b.Store.Positions(b.Config.NodeID, asked, b.Host.Clock.Now())
	for i := 0; i < len(o.Unstable); {
		topic, most, oldest := o.Unstable[i].Topic, int64(0), int64(-1)
		for ; i < len(o.Unstable) && o.Unstable[i].Topic == topic; i++ {
			most = max(most, o.Unstable[i].End-o.Unstable[i].Stable)
			if i < len(times) && times[i].Timestamp >= 0 {
				oldest = max(oldest, now-times[i].Timestamp)
			}
		}
		labels := [][2]string{{"topic", topic.Name}}
		records.Append(labels, float64(most))
		if oldest >= 0 {
			seconds.Append(labels, float64(oldest)/1000)
		}
	}
	return []core.Metric{records, seconds}
}

// observe queries the local coordinators, and omits those that do not respond in time.
func (s *Service) observe(deadline host.Instant) txn.Observed {
	sum := txn.Observed{Oldest: -1}
	all := s.coordinators.Current()
	answers := make([]*host.Future[txn.Response], all.Len())
	for i := range answers {
		answers[i] = all.Ask(int32(i), &txn.ObserveRequest{})
	}
	for _, f := range answers {
		a, ok := f.GetUntil(deadline)
		if !ok || a.Observed == nil {
			continue
		}
		for state, n := range a.Observed.States {
			sum.States[state] += n
		}
		sum.Unmarked += a.Observed.Unmarked
		sum.Tears = append(sum.Tears, a.Observed.Tears...)
		if a.Observed.Oldest >= 0 {
			sum.Offer(a.Observed.OldestID, a.Observed.Oldest)
		}
	}
	return sum
}
