package simcmd

import (
	"fmt"
	"strings"
	"time"

	"millrace/internal/base/human"
	"millrace/sim/rehearsal"
)

// resultTable is a table that both the terminal and the page show.
type resultTable struct {
	Columns []string
	Rows    [][]any
}

func (s *simulation) printRehearsal(r *rehearsalResults) error {
	fmt.Fprintf(s.Out, "%s\n\n", strings.Join(r.Plan, "\n"))
	for _, t := range []resultTable{r.latencyTable(), volumeTable(r.Scenarios...)} {
		out := s.Table(t.Columns...)
		for _, row := range t.Rows {
			out.Row(row...)
		}
		if err := out.Flush(); err != nil {
			return err
		}
		fmt.Fprintln(s.Out)
	}
	for _, result := range r.Scenarios {
		for _, text := range result.Warnings {
			fmt.Fprintf(s.Out, "warning: %s: %s\n", result.Scenario, text)
		}
	}
	_, err := fmt.Fprintln(s.Out, r.Note)
	return err
}

// describeRehearsal returns the figures in effect, including the defaults, as lines of text.
func describeRehearsal(p rehearsal.Plan) []string {
	h := p.Hardware
	rate := func(n int64) string { return human.ByteRate(float64(n)) }
	cluster := fmt.Sprintf("cluster: %d brokers, %s each, %s, %s stored", p.Brokers, human.Count(p.Cores, "core"),
		human.Count(p.Partitions, "partition"), human.Bytes(p.Stored))
	if p.Retention > 0 {
		cluster += ", retention " + human.Bytes(p.Retention)
	}
	if p.Throttle > 0 {
		cluster += ", throttle " + rate(p.Throttle)
	}
	return []string{
		cluster,
		fmt.Sprintf("hardware: %s, %d IOPS, latency %v, page cache %s, network %s, round trip %v",
			rate(h.Bandwidth), h.IOPS, h.Latency, human.Bytes(h.PageCache), rate(h.Network), p.RoundTrip),
		fmt.Sprintf("load: %s, records of %s, batches of %s, %s, seed %d", rate(p.Rate), human.Bytes(p.Record),
			human.Bytes(p.BatchBytes()), human.Count(p.Consumers, "consumer"), p.Seed),
	}
}

func (r *rehearsalResults) latencyTable() resultTable {
	t := resultTable{Columns: []string{"SCENARIO", "TIME", "P50", "P99", "MAX", "PAUSE", "FAILOVER", "REDUNDANCY"}}
	for _, s := range r.Scenarios {
		row, l := []any{s.Scenario}, s.Latency
		if s.Error != "" {
			row[0] = s.Scenario + " (failed)"
		}
		for _, d := range []time.Duration{s.Duration, l.P50, l.P99, l.Max, l.Pause, s.Failover.Max, s.Redundancy} {
			row = append(row, shortDuration(d))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// volumeTable shows for which share of a scenario each volume was busy, and with what.
func volumeTable(scenarios ...scenarioResult) resultTable {
	t := resultTable{Columns: []string{"SCENARIO", "BROKER", "BUSY"}}
	for _, work := range rehearsal.KindsOfWork() {
		t.Columns = append(t.Columns, strings.ToUpper(string(work)))
	}
	for _, s := range scenarios {
		for _, v := range s.Volumes {
			var total time.Duration
			var shares []any
			for _, work := range rehearsal.KindsOfWork() {
				total += v.Use[work].Busy
				shares = append(shares, shareOf(v.Use[work].Busy, s.Duration))
			}
			t.Rows = append(t.Rows, append([]any{s.Scenario, v.Broker, shareOf(total, s.Duration)}, shares...))
		}
	}
	return t
}

func shareOf(part, total time.Duration) string {
	if part == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f%%", 100*part.Seconds()/total.Seconds())
}

func shortDuration(d time.Duration) string {
	switch {
	case d == 0:
		return "-"
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1fms", d.Seconds()*1000)
	case d < time.Second:
		return fmt.Sprintf("%.0fms", d.Seconds()*1000)
	}
	return fmt.Sprintf("%.1fs", d.Seconds())
}
