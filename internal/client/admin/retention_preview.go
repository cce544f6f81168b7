package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// RetentionPreview is what retention may delete of a topic when it resumes.
type RetentionPreview struct {
	Topic string `json:"topic"`
	// Expired are the offsets that are older than retention.ms.
	Expired []ExpiredRecords `json:"expired"`
	// Unknown is why Expired could not be determined, as for a partition without a leader.
	Unknown string `json:"unknown,omitempty"`
	// MaxBytes is retention.bytes, or -1. The oldest records beyond it are deleted too.
	MaxBytes int64 `json:"retentionBytes"`
	// Configs are those to review after a recovery of the metadata, as NAME=VALUE.
	Configs []string `json:"configs,omitempty"`
}

// ExpiredRecords are the offsets from Start up to End of a partition.
type ExpiredRecords struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"startOffset"`
	End       int64 `json:"endOffset"`
}

// PreviewRetention returns what ResumeRetention would let retention delete.
func (k Client) PreviewRetention(ctx context.Context, plan *RetentionPlan) ([]RetentionPreview, error) {
	kind, err := ConfigKindNamed("topic")
	if err != nil {
		return nil, err
	}
	previews := []RetentionPreview{}
	for _, topic := range plan.Topics() {
		configs, err := k.DescribeConfigs(ctx, ConfigResource{kind, topic}, nil)
		if err != nil {
			return nil, err
		}
		values := configValues(configs)
		p := RetentionPreview{Topic: topic, Expired: []ExpiredRecords{}, MaxBytes: -1}
		if len(plan.Reviewed) > 0 {
			p.Configs = deletingConfigs(values)
		}
		if slices.Contains(plan.Kept, topic) {
			previews = append(previews, p)
			continue
		}
		p.MaxBytes = retentionLimit(values, "retention.bytes")
		if ms := retentionLimit(values, "retention.ms"); ms >= 0 {
			var expired map[string][]ExpiredRecords
			expired, err = k.olderThan(ctx, ms, topic)
			p.Expired = append(p.Expired, expired[topic]...)
		}
		if errors.Is(err, kerr.LeaderNotAvailable) {
			p.Expired, p.Unknown = []ExpiredRecords{}, "a partition has no leader"
		} else if err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
		previews = append(previews, p)
	}
	return previews, nil
}

// deletingConfigs returns the configs by which a topic deletes records or rows, as NAME=VALUE.
func deletingConfigs(values map[string]string) (all []string) {
	names := []string{"cleanup.policy"}
	if strings.Contains(values["cleanup.policy"], "delete") {
		names = append(names, "retention.ms", "retention.bytes")
	}
	if strings.Contains(values["cleanup.policy"], "compact") {
		names = append(names, "min.compaction.lag.ms", "delete.retention.ms")
	}
	if values["remote.log.delete.on.disable"] == "true" {
		names = append(names, "remote.storage.enable", "remote.log.delete.on.disable")
	}
	for _, name := range append(names, "table.retention.ms", "table.snapshot.retention.ms") {
		if value, listed := values[name]; listed {
			all = append(all, name+"="+value)
		}
	}
	return all
}

func configValues(configs []Config) map[string]string {
	values := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	return values
}

// retentionLimit returns -1 for a limit that is not set, or that the cleanup policy ignores.
func retentionLimit(values map[string]string, name string) int64 {
	limit, err := strconv.ParseInt(values[name], 10, 64)
	if err != nil || !strings.Contains(values["cleanup.policy"], "delete") {
		return -1
	}
	return limit
}

// olderThan returns the records that are older than a retention.ms, by topic.
func (k Client) olderThan(ctx context.Context, ms int64, topics ...string) (map[string][]ExpiredRecords, error) {
	at := time.UnixMilli(max(time.Now().UnixMilli()-ms, 0))
	chosen, err := k.selectPartitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	kept, err := k.cutoffOffsets(ctx, chosen, Cutoff{Time: at})
	if err != nil {
		return nil, err
	}
	starts, err := k.Admin.ListStartOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing start offsets: %w", err)
	}
	expired := map[string][]ExpiredRecords{}
	for _, first := range kept.Sorted() {
		start, err := LookupOffset(starts, first.Topic, first.Partition)
		if err != nil {
			return nil, err
		}
		if start < first.At {
			expired[first.Topic] = append(expired[first.Topic], ExpiredRecords{first.Partition, start, first.At})
		}
	}
	return expired, nil
}
