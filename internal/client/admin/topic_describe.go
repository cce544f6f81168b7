package admin

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
)

// Topic describes a topic with its partitions.
type Topic struct {
	Name       string            `json:"name"`
	ID         string            `json:"id"`
	Internal   bool              `json:"internal"`
	Partitions []Partition       `json:"partitions"`
	Configs    map[string]string `json:"configs"` // overrides only
	// Readers is nil unless the caller has set it.
	Readers *TopicReaders `json:"readers,omitempty"`
}

// Partition describes a partition. Offsets are -1 if unknown.
type Partition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	LeaderEpoch int32   `json:"leaderEpoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	Offline     []int32 `json:"offline,omitempty"` // replicas on brokers that are down
	LogStart    int64   `json:"logStartOffset"`
	LogEnd      int64   `json:"logEndOffset"`
	Error       string  `json:"error,omitempty"`
	// Reassignment is nil unless one is in progress and the caller has looked for it.
	Reassignment *ReplicaChange `json:"reassignment,omitempty"`
}

// DescribeTopics describes the named topics, or without names all that are not internal.
func (k Client) DescribeTopics(ctx context.Context, names []string) ([]Topic, error) {
	details, err := hedged(ctx, k.Admin.ListTopicsWithInternal, names...)
	if err != nil {
		return nil, fmt.Errorf("describing topics: %w", k.nameDenied(ctx, err, names, kmsg.ACLOperationDescribe))
	}
	if len(names) == 0 {
		details.FilterInternal()
	}
	all := []Topic{}
	if len(details) == 0 {
		return all, nil
	}
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, TopicError{Topic: d.Topic, Err: d.Err}
		}
	}
	found := details.Names()
	// Offsets that need an unreachable leader are omitted: the rest of the description matters most during an outage.
	optionalCtx, cancel := optionalContext(ctx)
	defer cancel()
	starts, startErr := hedged(optionalCtx, k.Admin.ListStartOffsets, found...)
	ends, endErr := hedged(optionalCtx, k.Admin.ListEndOffsets, found...)
	configs, err := k.TopicConfigs(ctx, found...)
	if err != nil {
		return nil, fmt.Errorf("describing topic configs: %w", err)
	}
	for _, d := range details.Sorted() {
		t := Topic{Name: d.Topic, ID: topicID(d.ID), Internal: d.IsInternal, Partitions: []Partition{}, Configs: map[string]string{}}
		for _, p := range d.Partitions.Sorted() {
			d := describePartition(p, starts, ends)
			if err := cmp.Or(startErr, endErr); d.Error == "" && (d.LogStart < 0 || d.LogEnd < 0) && err != nil {
				d.Error = "the leader did not respond: " + human.RootCause(err).Error()
			}
			t.Partitions = append(t.Partitions, d)
		}
		if r, err := configs.On(d.Topic, nil); err == nil {
			for _, c := range r.Configs {
				if c.Source.String() == "DYNAMIC_TOPIC_CONFIG" {
					t.Configs[c.Key] = c.MaybeValue()
				}
			}
		}
		all = append(all, t)
	}
	return all, nil
}

func describePartition(p kadm.PartitionDetail, starts, ends kadm.ListedOffsets) Partition {
	d := Partition{Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR, Offline: p.OfflineReplicas, LogStart: -1, LogEnd: -1}
	if p.Leader < 0 {
		d.Error = "no leader: too few replicas are reachable"
		return d
	}
	err := p.Err
	if o, ok := starts.Lookup(p.Topic, p.Partition); ok && err == nil {
		d.LogStart, err = o.Offset, o.Err
	}
	if o, ok := ends.Lookup(p.Topic, p.Partition); ok && err == nil {
		d.LogEnd, err = o.Offset, o.Err
	}
	switch {
	case readOnlyLeader(p.Leader, p.ISR):
		d.Error = fmt.Sprintf("no leader: too few replicas are reachable; broker %d serves committed records read-only", p.Leader)
	case err != nil:
		d.Error = err.Error()
	}
	return d
}
