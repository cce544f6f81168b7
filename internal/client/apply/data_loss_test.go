package apply

import (
	"os"
	"slices"
	"strings"
	"testing"

	"millrace/node/config"
)

// TestConsentsOfReleasedConfigs guards users' pipelines: a new consent for a released config would stop them, and a dropped one
// would let records go unnoticed.
func TestConsentsOfReleasedConfigs(t *testing.T) {
	consents := map[config.Removal][]string{
		config.IfLowered: {
			"retention.ms", "log.retention.ms", "retention.bytes", "log.retention.bytes",
			"delete.retention.ms", "log.cleaner.delete.retention.ms",
			"min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", "max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms",
			"millrace.undelete.window.ms", "millrace.topic.undelete.window.ms", "millrace.share.retention.hold.bytes", "remote.delete.grace.ms",
			"table.deletion.wait.ms", "table.retention.ms", "table.retention.hold.bytes", "table.snapshot.retention.ms",
			"offsets.retention.minutes", "transactional.id.expiration.ms",
		},
		config.IfChanged: {
			"cleanup.policy", "log.cleanup.policy", "backup.keep.ms", "backup.keep.count",
			"millrace.share.retention.hold.max.bytes",
		},
		config.IfDisabled: {"remote.storage.enable", "millrace.retention.paused"},
	}
	released, err := os.ReadFile("../../../node/config/testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]string{"topic": kindTopic, "broker": kindBroker, "group": kindGroup, "metrics": kindMetrics}
	for line := range strings.Lines(string(released)) {
		fields := strings.Fields(line)
		id, want := ID{Kind: kinds[fields[0]], Key: fields[1]}, config.Never
		for rule, names := range consents {
			if slices.Contains(names, id.Key) {
				want = rule
			}
		}
		if got := removal(id); got != want {
			t.Errorf("%s config %s: got consent %v, want %v", id.Kind, id.Key, got, want)
		}
	}
}
