package core

import (
	"log/slog"
	"strings"

	"millrace/node/level"
	"millrace/node/store"
)

// warnUnfinishedUpgrade says at the start what waits until somebody finishes the upgrade of the cluster.
func warnUnfinishedUpgrade(set *store.Set, node int32, log *slog.Logger) {
	at := set.Catalog().Level()
	if waiting := level.Waiting(at); len(waiting) > 0 && set.Knows(node, 0) > at {
		log.Warn("the cluster is at the level of an older release: once every broker runs this one, finish the upgrade with `"+level.Finish+"`",
			"level", int(at), "newest", int(level.Newest), "waiting", strings.Join(waiting, "; "))
	}
}

// levelMetrics say whether an upgrade waits for its finish.
func levelMetrics(at, knows level.Level) []Metric {
	return []Metric{
		GaugeMetric("millrace_cluster_level", "Level of formats and abilities that the cluster uses.", float64(at)),
		GaugeMetric("millrace_cluster_level_known", "Newest level that this broker's program knows.", float64(knows)),
		GaugeMetric("millrace_upgrade_unfinished", "1 while this program knows a newer level than the cluster uses: `"+level.Finish+"` raises it.", boolValue(at < knows)),
	}
}
