package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/health"
)

// deriveHealth checks a cluster with Kafka's own APIs, so that a rolling upgrade can begin on any release.
func (k Client) deriveHealth(ctx context.Context, up []int32) (*health.Report, error) {
	broker := k.responsive(ctx)
	d, err := requestBrokers(ctx, broker)
	if err != nil {
		return nil, err
	}
	if err := d.addQuorum(ctx, broker); err != nil {
		return nil, err
	}
	partitions, err := replicaSets(ctx, broker)
	if err != nil {
		return nil, err
	}
	var brokers []int32
	for _, b := range d.Brokers {
		brokers = append(brokers, b.ID)
	}
	for _, p := range partitions { // DescribeCluster lists fenced brokers only from version 2 on
		brokers = append(brokers, p.Replicas...)
	}
	slices.Sort(brokers)
	quorum := health.ReplicaSet{Leader: -1}
	if d.Quorum != nil {
		quorum.Leader = d.Quorum.Leader
		for _, v := range d.Quorum.Voters {
			quorum.Replicas = append(quorum.Replicas, v.Node)
			if v.End >= d.Quorum.Committed && (slices.Contains(up, v.Node) || d.Quorum.current(v.LastHeard)) {
				quorum.InSync = append(quorum.InSync, v.Node)
			}
		}
	}
	h := health.Derive(slices.Compact(brokers), up, quorum, partitions)
	return &h, nil
}

// replicaSets returns all partitions that the client may see.
func replicaSets(ctx context.Context, of requestor) ([]health.ReplicaSet, error) {
	metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, of)
	if err != nil {
		return nil, fmt.Errorf("fetching partition metadata: %w", err)
	}
	minInSync, err := minInSyncOf(ctx, of, metadata.Topics)
	if err != nil {
		return nil, err
	}
	var all []health.ReplicaSet
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			all = append(all, health.ReplicaSet{
				Topic: *t.Topic, Partition: int(p.Partition), Leader: p.Leader, Replicas: p.Replicas, InSync: p.ISR,
				MinInSync: minInSync[*t.Topic],
			})
		}
	}
	return all, nil
}

// minInSyncOf returns min.insync.replicas by topic. It omits topics that have been deleted meanwhile.
func minInSyncOf(ctx context.Context, of requestor, topics []kmsg.MetadataResponseTopic) (map[string]int, error) {
	const name = "min.insync.replicas"
	q := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		q.Resources = append(q.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: *t.Topic, ConfigNames: []string{name},
		})
	}
	a, err := q.RequestWith(ctx, of)
	if err != nil {
		return nil, fmt.Errorf("fetching %s: %w", name, err)
	}
	values := map[string]int{}
	for _, r := range a.Resources {
		err := kerr.ErrorForCode(r.ErrorCode)
		switch {
		case r.ErrorCode == kerr.UnknownTopicOrPartition.Code:
			continue
		case err != nil:
		case len(r.Configs) != 1 || r.Configs[0].Value == nil:
			err = kerr.InvalidConfig
		default:
			values[r.ResourceName], err = strconv.Atoi(*r.Configs[0].Value)
		}
		if err != nil {
			return nil, fmt.Errorf("fetching %s of %s: %w", name, r.ResourceName, err)
		}
	}
	return values, nil
}
