package recopy

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// Policy is what the guards of a copy know of the topic that it writes to.
type Policy struct {
	Topic string
	adminapi.TopicPolicy
	// Err is why the policy is unknown. The guards then assume the worst.
	Err error
	// configs is nil unless the user may describe them.
	configs map[string]string
}

// ReadPolicy asks the brokers for a topic's policy, which needs only WRITE on it.
func ReadPolicy(ctx context.Context, k admin.Client, topic string) Policy {
	told, err := k.TopicPolicy(ctx, topic)
	if err != nil {
		return Policy{Topic: topic, Err: err}
	}
	return Policy{Topic: topic, TopicPolicy: *told}
}

// PolicyOf returns the policy of a topic whose configs were described, and asks the brokers if that has failed.
func PolicyOf(ctx context.Context, k admin.Client, topic kadm.ResourceConfig) Policy {
	if topic.Err == nil {
		return describedPolicy(topic.Name, topic.Configs)
	}
	p := ReadPolicy(ctx, k, topic.Name)
	if !errors.Is(p.Err, admin.ErrNoPolicyCalls) {
		return p
	}
	p.Err = topic.Err
	if !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
		return p
	}
	validated, _ := k.Admin.ValidateCreateTopics(ctx, -1, -1, nil, topic.Name) // a failure has no configs
	created := validated[topic.Name]
	if len(created.Configs) > 0 {
		p = describedPolicy(topic.Name, slices.Collect(maps.Values(created.Configs)))
	}
	p.NewPartitions = max(created.NumPartitions, 1)
	return p
}

func describedPolicy(topic string, configs []kadm.Config) Policy {
	p := Policy{Topic: topic, configs: map[string]string{}}
	for _, c := range configs {
		p.configs[c.Key] = c.MaybeValue()
	}
	cleanup := p.configs["cleanup.policy"]
	p.Compacted, p.Upserts = strings.Contains(cleanup, "compact"), p.configs["table.mode"] == "upsert"
	p.RetentionMs = -1
	deletes := strings.Contains(cleanup, "delete") && p.configs["millrace.retention.paused"] != "true"
	if deletes && p.configs["message.timestamp.type"] != "LogAppendTime" {
		p.RetentionMs = p.number("retention.ms", -1)
	}
	return p
}

// number returns a numeric config, or a fallback if that is unknown.
func (p Policy) number(name string, fallback int64) int64 {
	n, err := strconv.ParseInt(p.configs[name], 10, 64)
	if err != nil {
		return fallback
	}
	return n
}

// mayReplaceKeys reports whether a record replaces the earlier ones of its key, or whether that is unknown.
func (p Policy) mayReplaceKeys() bool { return p.Compacted || p.Upserts || p.Err != nil }

// policyDoubt ends a risk that concerns keys. It says why the risk applies to a topic that may not be compacted.
func (p Policy) policyDoubt() string {
	switch {
	case p.Compacted:
		return ""
	case p.Upserts:
		return " (the topic has an upsert table)"
	case p.Err == nil:
		return " (the topic's offsets have gaps, as after compaction)"
	}
	return " (whether the topic is compacted is unknown: " + p.whyUnknown() + ")"
}

func (p Policy) whyUnknown() string {
	if errors.Is(p.Err, kerr.TopicAuthorizationFailed) {
		return "this cluster reveals that only with DESCRIBE_CONFIGS on the topic"
	}
	return p.Err.Error()
}

// emptyPartitionRoom stands in for adminapi.CallSegmentRoom at brokers that lack it, and holds only for a partition
// without records. It is zero if the configs are unknown, or if tiering may roll the segment.
func (p Policy) emptyPartitionRoom(timestamp int64) adminapi.SegmentRoom {
	if p.configs == nil || p.configs["remote.storage.enable"] == "true" {
		return adminapi.SegmentRoom{}
	}
	// Kafka's offset index has an entry of eight bytes for each interval.
	indexed := (p.number("segment.index.bytes", 0)/8 - 1) * p.number("index.interval.bytes", 0)
	span := p.number("segment.ms", 0)
	if p.Compacted {
		span = min(span, p.number("max.compaction.lag.ms", span))
	}
	span -= p.number("segment.jitter.ms", 0)
	return adminapi.SegmentRoom{
		Bytes: min(p.number("segment.bytes", 0), indexed), MaxTimestamp: timestamp + min(span, math.MaxInt64-timestamp),
	}
}
