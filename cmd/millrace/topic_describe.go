package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"millrace/internal/human"
)

// describedTopic is what topic describe prints about one topic.
type describedTopic struct {
	Name       string               `json:"name"`
	ID         string               `json:"id"`
	Internal   bool                 `json:"internal"`
	Partitions []describedPartition `json:"partitions"`
	Configs    map[string]string    `json:"configs"` // what differs from the defaults
}

// describedPartition is what topic describe prints about one partition.
type describedPartition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"`
	LeaderEpoch int32   `json:"leaderEpoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	Offline     []int32 `json:"offline,omitempty"` // replicas whose brokers are gone
	LogStart    int64   `json:"logStartOffset"`
	LogEnd      int64   `json:"logEndOffset"`
	Error       string  `json:"error,omitempty"`
}

func (s *session) topicDescribeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "describe [NAME...]",
		Short: "Describe topics: partitions, leaders, offsets and configuration",
		RunE: func(c *cobra.Command, names []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				topics, err := k.describeTopics(ctx, names)
				if err != nil {
					return err
				}
				return s.print(map[string]any{"topics": topics}, func() error { return s.printDescribed(topics) })
			})
		},
	}
}

// describeTopics asks for the named topics, or all that are not internal.
func (k groupClient) describeTopics(ctx context.Context, names []string) ([]describedTopic, error) {
	details, err := k.admin.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, fmt.Errorf("describing topics: %w", err)
	}
	if len(names) == 0 {
		details.FilterInternal()
	}
	all := []describedTopic{}
	if len(details) == 0 {
		return all, nil
	}
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, onTopic{topic: d.Topic, err: d.Err}
		}
	}
	found := details.Names()
	// What cannot be told without a leader, or by one that is gone, is left out: the rest is wanted just then.
	asking, cancel := context.WithTimeout(ctx, optionalTimeout)
	defer cancel()
	starts, startErr := k.admin.ListStartOffsets(asking, found...)
	ends, endErr := k.admin.ListEndOffsets(asking, found...)
	configs, err := k.admin.DescribeTopicConfigs(ctx, found...)
	if err != nil {
		return nil, fmt.Errorf("describing topic configs: %w", err)
	}
	for _, d := range details.Sorted() {
		t := describedTopic{Name: d.Topic, ID: topicID(d.ID), Internal: d.IsInternal, Partitions: []describedPartition{}, Configs: map[string]string{}}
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

// standsIn says that the broker named as leader only lets read: without a majority nobody is in sync.
func standsIn(leader int32, inSync []int32) bool { return leader >= 0 && len(inSync) == 0 }

func describePartition(p kadm.PartitionDetail, starts, ends kadm.ListedOffsets) describedPartition {
	d := describedPartition{Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR, Offline: p.OfflineReplicas, LogStart: -1, LogEnd: -1}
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
	case standsIn(p.Leader, p.ISR):
		d.Error = fmt.Sprintf("no leader: too few replicas are reachable; broker %d serves committed records read-only", p.Leader)
	case err != nil:
		d.Error = err.Error()
	}
	return d
}

func (s *session) printDescribed(topics []describedTopic) error {
	if len(topics) == 0 {
		s.note("no topics yet; create one with `millrace topic create NAME`")
	}
	for i, t := range topics {
		if i > 0 {
			fmt.Fprintln(s.out)
		}
		printf(s.out, "topic %s, %s, id %s\n", t.Name, count(len(t.Partitions), "partition"), t.ID)
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			printf(s.out, "  %s=%s\n", name, t.Configs[name])
		}
		w := s.subtable("PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START", "END", "")
		for _, p := range t.Partitions {
			w.row(p.Partition, offsetOrDash(int64(p.Leader)), p.LeaderEpoch, p.Replicas, p.ISR, offsetOrDash(p.LogStart), offsetOrDash(p.LogEnd), p.Error)
		}
		if err := w.flush(); err != nil {
			return err
		}
	}
	return nil
}
