//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/testkit/faultapi/faultwire"
)

// This file changes the cluster of a trial. The clients know the leaders with which each change ends, so Kafka would
// give them no error afterwards.

const trialPartitions = 12

// replicas returns the assignment of a partition. Each shift makes the next broker its leader.
func (t *trial) replicas(partition, shift int32) (ids []int32) {
	brokers := int32(t.cluster.factor)
	for i := range brokers {
		ids = append(ids, (partition+shift+i)%brokers+1)
	}
	return ids
}

func (t *trial) createTopic(ctx context.Context) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.topic, NumPartitions: -1, ReplicationFactor: -1}
	for p := range int32(trialPartitions) {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p, Replicas: t.replicas(p, 0)})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, t.admin)
	if err == nil {
		err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("creating %s: %w", t.topic, err)
	}
	return t.awaitAssignment(ctx, 0)
}

func (t *trial) deleteTopic(ctx context.Context, topic string) error {
	_, err := kadm.NewClient(t.admin).DeleteTopic(ctx, topic)
	return err
}

// awaitAssignment waits until every broker reports the replicas and leaders of a shift.
func (t *trial) awaitAssignment(ctx context.Context, shift int32) error {
	misplaced := func(p kmsg.MetadataResponseTopicPartition) bool {
		want := t.replicas(p.Partition, shift)
		return p.Leader != want[0] || !slices.Equal(p.Replicas, want) || len(p.ISR) != len(want)
	}
	return until(ctx, "the partitions have their leaders", func() (bool, error) {
		for id := 1; id <= t.cluster.factor; id++ {
			request := kmsg.NewPtrMetadataRequest()
			request.Topics = []kmsg.MetadataRequestTopic{{Topic: &t.topic}}
			response, err := request.RequestWith(ctx, t.admin.Broker(id))
			if err != nil {
				return false, err
			}
			partitions := response.Topics[0].Partitions
			if len(partitions) != trialPartitions || slices.ContainsFunc(partitions, misplaced) {
				return false, fmt.Errorf("broker %d reports %v", id, partitions)
			}
		}
		return true, nil
	})
}

// reassignAndReturn moves all partitions to other shards, and back.
func (t *trial) reassignAndReturn(ctx context.Context) error {
	admin := kadm.NewClient(t.admin)
	for _, shift := range []int32{1, 0} {
		var request kadm.AlterPartitionAssignmentsReq
		for p := range int32(trialPartitions) {
			request.Assign(t.topic, p, t.replicas(p, shift))
		}
		responses, err := admin.AlterPartitionAssignments(ctx, request)
		if err = errors.Join(err, responses.Error()); err != nil {
			return err
		}
		if err := t.awaitAssignment(ctx, shift); err != nil {
			return err
		}
	}
	return nil
}

// electAndReturn moves the leadership of all partitions to another replica, and back.
func (t *trial) electAndReturn(ctx context.Context) error {
	for _, shift := range []int32{1, 0} {
		for p := range int32(trialPartitions) {
			move := faultwire.MoveLeader{Topic: t.topic, Partition: p, To: t.replicas(p, shift)[0]}
			if err := t.cluster.request(ctx, http.MethodPost, "/leader", move, nil); err != nil {
				return err
			}
		}
	}
	return t.awaitAssignment(ctx, 0)
}

// stopLastBroker stops a broker for good, and waits until the others lead its partitions.
func (t *trial) stopLastBroker(ctx context.Context) error {
	last := int32(t.cluster.factor)
	if err := t.cluster.request(ctx, http.MethodPost, fmt.Sprintf("/brokers/%d/stop", last), nil, nil); err != nil {
		return err
	}
	t.cluster.at = t.cluster.at[:last-1]
	return until(ctx, "the other brokers lead all partitions", func() (bool, error) {
		m, err := onClusterValue(t.cluster.place, func(c *cluster) (kadm.Metadata, error) {
			return kadm.NewClient(c).Metadata(ctx)
		})
		moved := err == nil && len(m.Brokers) == len(t.cluster.at)
		m.Topics.EachPartition(func(p kadm.PartitionDetail) { moved = moved && p.Leader > 0 && p.Leader != last })
		return moved, err
	})
}

// expireProducers lowers producer.id.expiration.ms until the topic knows no producer.
func (t *trial) expireProducers(ctx context.Context) error {
	admin := kadm.NewClient(t.admin)
	alter := func(op kadm.IncrementalOp, value *string) error {
		config := kadm.AlterConfig{Op: op, Name: "producer.id.expiration.ms", Value: value}
		responses, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{config})
		for _, r := range responses {
			err = errors.Join(err, r.Err)
		}
		return err
	}
	if err := alter(kadm.SetConfig, new("500")); err != nil {
		return err
	}
	var partitions kadm.TopicsSet
	for p := range int32(trialPartitions) {
		partitions.Add(t.topic, p)
	}
	err := until(ctx, "the producers expire", func() (bool, error) {
		described, err := admin.DescribeProducers(ctx, partitions)
		described.EachPartition(func(p kadm.DescribedProducersPartition) { err = errors.Join(err, p.Err) })
		return err == nil && len(described.SortedProducers()) == 0, err
	})
	return errors.Join(err, alter(kadm.DeleteConfig, nil))
}
