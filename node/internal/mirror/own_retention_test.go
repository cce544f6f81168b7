package mirror

import (
	"testing"

	"millrace/node/config"
	"millrace/node/internal/mirror/source"
)

func TestShorterConfigs(t *testing.T) {
	log := config.Topic{Delete: true, RetentionMs: 1000, RetentionBytes: -1, DeleteRetentionMs: 50}
	table := config.Topic{Compact: true, RetentionMs: 1000, DeleteRetentionMs: 50}
	for _, c := range []struct {
		here        config.Topic
		name, value string
		own, want   bool
	}{
		{log, "retention.ms", "999", false, true},
		{log, "retention.ms", "1000", false, false},
		{log, "retention.ms", "-1", false, false},
		{log, "retention.ms", "999", true, false},
		{log, "retention.bytes", "5", false, true},
		{log, "retention.bytes", "-1", false, false},
		{log, "cleanup.policy", "delete", false, false},
		{log, "cleanup.policy", "compact", true, true},
		{log, "delete.retention.ms", "1", false, false},
		{log, "segment.bytes", "1", false, false},
		{table, "cleanup.policy", "compact,delete", false, true},
		{table, "delete.retention.ms", "1", false, true},
		{table, "retention.ms", "999", true, true},
	} {
		got := shorterConfigs(c.here, []source.Config{{Name: c.name, Value: c.value}}, c.own)
		if (len(got) > 0) != c.want {
			t.Errorf("%s=%s, compacted %t, own retention %t: got %v, want shorter %t", c.name, c.value, c.here.Compact, c.own, got, c.want)
		}
	}
}

func TestKeepRule(t *testing.T) {
	log, paused := config.Topic{Delete: true, RetentionMs: 7, RetentionBytes: 8}, config.Topic{Delete: true, RetentionPaused: true}
	table, all := config.Topic{Compact: true}, keepRule{ms: -1, bytes: -1, belowSource: true}
	for name, c := range map[string]struct {
		optionMs  int64
		protected bool
		config    config.Topic
		want      keepRule
	}{
		"a plain mirror":               {0, false, log, keepRule{followsSource: true}},
		"its own retention":            {5, false, log, keepRule{ms: 5, bytes: -1}},
		"that is not for tables":       {5, false, table, keepRule{followsSource: true}},
		"a failback":                   {0, true, log, keepRule{ms: 7, bytes: 8, belowSource: true}},
		"a failback with a retention":  {5, true, log, keepRule{ms: 5, bytes: -1}},
		"a failback of a table":        {5, true, table, all},
		"a failback, retention paused": {0, true, paused, all},
	} {
		if got := keepRuleOf(c.optionMs, c.protected, c.config); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestStartForSize(t *testing.T) {
	pieces := []piece{{end: 10, bytes: 100}, {end: 20, bytes: 100}, {end: 30, bytes: 50}}
	for limit, want := range map[int64]int64{300: 0, 250: 0, 151: 0, 150: 10, 50: 20, 0: 30} {
		if got := startForSize(pieces, limit); got != want {
			t.Errorf("a limit of %d bytes: got start %d, want %d", limit, got, want)
		}
	}
}
