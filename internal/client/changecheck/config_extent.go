package changecheck

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node/config"
)

// retentionConfig returns the topic config that a change sets, directly or as the default of brokers, if it decides
// what retention deletes. Otherwise it returns "".
func (ch *Config) retentionConfig() string {
	name := ch.ID.Key
	if ch.ID.Kind == KindBroker {
		name = strings.TrimPrefix(name, "log.")
	} else if ch.ID.Kind != KindTopic {
		return ""
	}
	if slices.Contains([]string{"retention.ms", "retention.bytes", "cleanup.policy", config.RetentionPaused}, name) {
		return name
	}
	return ""
}

// measureLoss sets the Extent of the first change that lets retention delete more. The changes are of one resource.
func (c *Checker) measureLoss(ctx context.Context, changes []*Config) {
	var first *Config
	after := map[string]string{}
	for _, ch := range changes {
		name := ch.retentionConfig()
		if name == "" || len(ch.Transitions) == 0 {
			continue
		}
		after[name] = ch.Transitions[0].After
		if ch.Loss == nil || ch.Secret {
			continue
		}
		after[name] = ch.Loss.After
		// What compaction removes depends on the keys, and cannot be counted from offsets.
		compacts := name == "cleanup.policy" && strings.Contains(ch.Loss.After, "compact") &&
			!strings.Contains(ch.Loss.Before, "compact")
		if ch.Loss.After == config.UnknownValue || compacts {
			return
		}
		if first == nil {
			first = ch
		}
	}
	if first == nil {
		return
	}
	var scope admin.RetentionScope
	if first.ID.Kind == KindTopic {
		scope.Topic = first.ID.Name
	} else if id, err := strconv.ParseInt(first.ID.Name, 10, 32); err == nil {
		scope.Broker = new(int32(id))
	}
	first.Extent, first.ExtentRecords = c.Admin.DescribeRetentionLoss(ctx, scope, after)
	first.DataLoss += "; " + first.Extent
	for _, ch := range changes {
		if ch.Loss != nil && ch.retentionConfig() == "retention.bytes" {
			ch.warn("retention.bytes removes only the segments without which a partition still has that size, so it " +
				"frees nothing in a partition with one segment; a lower retention.ms or deleting the records does")
		}
	}
}
