package groupcmd

import (
	"maps"
	"slices"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// shownMetrics is the number of metrics that are printed for each client.
const shownMetrics = 10

// relevance ranks a metric by how well it explains a slow or rebalancing group. Lower is better.
func relevance(v adminapi.TelemetryValue) int {
	parts := []string{"_time_between_poll_max", "_poll_idle_ratio", "_last_poll_", "_rebalance_latency_max", "_rebalance_total", "_manager_records_lag_max",
		"_commit_latency_max", "_fetch_latency_max", "_manager_records_consumed_rate", "_assigned_partitions"}
	if i := slices.IndexFunc(parts, func(part string) bool { return strings.Contains(v.Name, part) }); i >= 0 && v.Labels["topic"] == "" {
		return i
	}
	return len(parts)
}

// printClients prints the metrics that the members have pushed.
func printClients(s *cli.Session, clients []adminapi.TelemetryClient) {
	for _, c := range clients {
		cli.Printf(s.Out, "metrics of client %s at %s (%s, instance %s), pushed %s:\n", human.OrDash(c.Client), c.Host, c.Software, c.Instance, human.Ago(c.At))
		values := slices.SortedStableFunc(slices.Values(c.Metrics), func(a, b adminapi.TelemetryValue) int { return relevance(a) - relevance(b) })
		for _, v := range values[:min(len(values), shownMetrics)] {
			var name strings.Builder
			name.WriteString(strings.TrimPrefix(v.Name, "org_apache_kafka_"))
			for _, label := range slices.Sorted(maps.Keys(v.Labels)) {
				if label != "group_id" {
					name.WriteString(" " + label + "=" + v.Labels[label])
				}
			}
			cli.Printf(s.Out, "  %s: %.10g\n", name.String(), v.Value)
		}
		if n := len(values) - shownMetrics; n > 0 {
			cli.Printf(s.Out, "  and %d more; --json lists all\n", n)
		}
	}
}
