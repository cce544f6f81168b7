package trial

import (
	"cmp"
	"fmt"

	"millrace/node"
	"millrace/sim/internal/checks"
)

// checkSeries creates more groups than a broker exports, and scrapes their coordinator (A7).
func (x *oldCluster) checkSeries() {
	for i := range oldSeries + 2 {
		x.commit(fmt.Sprint("exported-", i), x.busy)
	}
	offsets := &oldPartition{topic: "__consumer_offsets"}
	x.atLeader(offsets, "scrape the lag", func(b *broker) error {
		return b.call("harness: scrape", func(running *node.Broker) error { return x.compareSeries(running.Metrics()) })
	})
}

func (x *oldCluster) compareSeries(metrics []node.Metric) error {
	series, sums := map[string]int{}, map[string]int{}
	for _, m := range metrics {
		series[m.Name] = len(m.Samples)
		for _, s := range m.Samples {
			sums[m.Name] += int(s.Value)
		}
	}
	// The lag is measured periodically, and may not include all groups yet.
	const unknown = "millrace_group_lag_unknown_partitions"
	err := cmp.Or(differs("groups", sums["millrace_groups"], x.groups), differs(unknown, sums[unknown], 0))
	if err != nil {
		return err
	}
	for _, name := range []string{"members", "lag_records", "partition_lag_records", "stalled_seconds"} {
		name = "millrace_group_" + name
		err = cmp.Or(err, differs("series of "+name, series[name], oldSeries))
	}
	for _, name := range []string{"millrace_group_lag_hidden", "millrace_group_topics_hidden"} {
		err = cmp.Or(err, differs(name, sums[name], x.groups-oldSeries))
	}
	return checks.A7.Wrap(err)
}
