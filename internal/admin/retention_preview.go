package admin

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// RetentionPreview is what retention may delete of a topic when it resumes.
type RetentionPreview struct {
	Topic string `json:"topic"`
	// Expired are the offsets that are older than retention.ms.
	Expired []ExpiredRecords `json:"expired"`
	// MaxBytes is retention.bytes, or -1. The oldest records beyond it are deleted too.
	MaxBytes int64 `json:"retentionBytes"`
}

// ExpiredRecords are the offsets from Start up to End of a partition.
type ExpiredRecords struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"startOffset"`
	End       int64 `json:"endOffset"`
}

// PreviewRetention returns what ResumeRetention would let retention delete.
func (k Client) PreviewRetention(ctx context.Context, names []string) ([]RetentionPreview, error) {
	kind, paused, err := k.pausedTopics(ctx, names)
	if err != nil {
		return nil, err
	}
	previews := []RetentionPreview{}
	for _, topic := range paused {
		configs, err := k.DescribeConfigs(ctx, ConfigResource{kind, topic}, []string{"cleanup.policy", "retention.bytes", "retention.ms"})
		if err != nil {
			return nil, err
		}
		p := RetentionPreview{Topic: topic, Expired: []ExpiredRecords{}, MaxBytes: retentionLimit(configs, "retention.bytes")}
		if ms := retentionLimit(configs, "retention.ms"); ms >= 0 {
			if p.Expired, err = k.olderThan(ctx, topic, time.UnixMilli(max(time.Now().UnixMilli()-ms, 0))); err != nil {
				return nil, err
			}
		}
		previews = append(previews, p)
	}
	return previews, nil
}

// retentionLimit returns -1 for a limit that is not set, or that the cleanup policy ignores.
func retentionLimit(configs []Config, name string) int64 {
	values := map[string]string{}
	for _, c := range configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	limit, err := strconv.ParseInt(values[name], 10, 64)
	if err != nil || !strings.Contains(values["cleanup.policy"], "delete") {
		return -1
	}
	return limit
}

func (k Client) olderThan(ctx context.Context, topic string, at time.Time) ([]ExpiredRecords, error) {
	chosen, err := k.selectPartitions(ctx, []string{topic})
	if err != nil {
		return nil, err
	}
	kept, err := k.cutoffOffsets(ctx, chosen, Cutoff{Time: at})
	if err != nil {
		return nil, err
	}
	starts, err := k.Admin.ListStartOffsets(ctx, topic)
	if err != nil {
		return nil, fmt.Errorf("listing start offsets: %w", err)
	}
	expired := []ExpiredRecords{}
	for _, first := range kept.Sorted() {
		start, err := LookupOffset(starts, topic, first.Partition)
		if err != nil {
			return nil, err
		}
		if start < first.At {
			expired = append(expired, ExpiredRecords{first.Partition, start, first.At})
		}
	}
	return expired, nil
}
