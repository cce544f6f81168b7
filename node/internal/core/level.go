package core

import (
	"log/slog"
	"strings"

	"millrace/internal/base/level"
	"millrace/node/store"
)

// warnUnfinishedUpgrade logs at startup which features wait for the upgrade to be finalized.
func warnUnfinishedUpgrade(set *store.Set, node int32, log *slog.Logger) {
	at := set.Catalog().Level()
	if waiting := level.Waiting(at); len(waiting) > 0 && set.SupportedLevel(node, 0) > at {
		log.Warn("the cluster is at an older feature level: once every broker runs this release, finish the upgrade with `"+level.Finish+"`",
			"level", int(at), "newest", int(level.Newest), "waiting", strings.Join(waiting, "; "))
	}
}

// levelMetrics report whether an upgrade still has to be finalized.
func levelMetrics(at, knows level.Level) []Metric {
	return []Metric{
		GaugeMetric("millrace_cluster_level", "Feature level of the cluster.", float64(at)),
		GaugeMetric("millrace_cluster_level_known", "Highest feature level that this broker supports.", float64(knows)),
		GaugeMetric("millrace_upgrade_unfinished", "1 while this broker supports a higher feature level than the cluster uses: `"+level.Finish+"` raises it.", BoolValue(at < knows)),
	}
}
