package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
)

// ErrNoPolicyCalls is the error of brokers that reveal a topic's policy only by DescribeConfigs, as Kafka's do.
var ErrNoPolicyCalls = errors.New("the brokers do not tell producers the policy of a topic")

// TopicPolicy returns a topic's cleanup policy and retention. It needs WRITE on the topic.
func (k Client) TopicPolicy(ctx context.Context, topic string) (*adminapi.TopicPolicy, error) {
	if err := k.requirePolicyCalls(ctx); err != nil {
		return nil, err
	}
	first, err := k.ControllerID(ctx)
	if err != nil {
		return nil, err
	}
	q := &adminapi.TopicPolicyRequest{Topic: topic}
	policy, err := adminapi.CallTopicPolicy.Invoke(k.transport(ctx, first), q)
	if !adminapi.IsUnknown(err) {
		return policy, callError(err)
	}
	// During an upgrade, another broker may know the call.
	brokers, err := k.brokerIDs(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range brokers {
		if policy, err := adminapi.CallTopicPolicy.Invoke(k.transport(ctx, id), q); err == nil {
			return policy, nil
		}
	}
	return nil, ErrNoPolicyCalls
}

// SegmentRoom returns what shares a segment with the next record of a partition. It needs WRITE on the topic.
// It asks the given leader first, unless that is -1, so that a copy of many partitions does not list them for each.
func (k Client) SegmentRoom(
	ctx context.Context, leader int32, q adminapi.SegmentRoomRequest,
) (room *adminapi.SegmentRoom, _ error) {
	if err := k.requirePolicyCalls(ctx); err != nil {
		return nil, err
	}
	err := retryQueueStep(ctx, func() (err error) {
		broker := leader
		leader = -1 // a retry looks it up again
		if broker < 0 {
			if broker, err = k.leaderOrAnyBroker(ctx, q.Topic, q.Partition); err != nil {
				return err
			}
		}
		room, err = adminapi.CallSegmentRoom.Invoke(k.transport(ctx, broker), &q)
		if adminapi.IsUnknown(err) {
			room = nil
			return nil
		}
		return err
	})
	if err == nil && room == nil {
		return nil, ErrNoPolicyCalls
	}
	return room, err
}

func (k Client) requirePolicyCalls(ctx context.Context) error {
	foreign, err := k.isForeign(ctx)
	if foreign {
		return ErrNoPolicyCalls
	}
	return err
}

// leaderOrAnyBroker returns the leader of a partition, or any broker if its topic does not exist.
func (k Client) leaderOrAnyBroker(ctx context.Context, topic string, partition int32) (int32, error) {
	t, err := k.topicMetadata(ctx, topic)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return k.ControllerID(ctx)
	}
	if err != nil {
		return 0, err
	}
	for _, p := range t.Partitions {
		if p.Partition == partition && p.Leader >= 0 {
			return p.Leader, nil
		}
	}
	return 0, kerr.LeaderNotAvailable
}
