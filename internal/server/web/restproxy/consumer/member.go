package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/rest"
)

func (s *session) memberOptions() []kgo.Opt {
	options := []kgo.Opt{
		kgo.ConsumerGroup(s.Group), kgo.ConsumeTopics(s.topics...), kgo.DisableAutoCommit(), kgo.MetadataMaxAge(s.MetadataAge),
		kgo.Balancers(kgo.RangeBalancer(), kgo.RoundRobinBalancer(), eager{kgo.CooperativeStickyBalancer()}),
		kgo.SessionTimeout(15 * time.Second), kgo.HeartbeatInterval(time.Second), kgo.WithHooks(s),
		kgo.OnPartitionsAssigned(s.onAssigned), kgo.OnPartitionsLost(s.onLost),
		kgo.OnPartitionsRevoked(func(ctx context.Context, k *kgo.Client, revoked map[string][]int32) {
			if len(s.assigned()) > 0 {
				s.autoCommit()
			}
			s.onLost(ctx, k, revoked)
		}),
		// Without offsets, the member fetches nothing.
		kgo.AdjustFetchOffsetsFn(func(context.Context, map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
			return map[string]map[int32]kgo.Offset{}, nil
		}),
	}
	if s.pattern != "" {
		options = append(options, kgo.ConsumeTopics(s.pattern), kgo.ConsumeRegex())
	}
	return options
}

// eager offers a cooperative assignor under the eager protocol, as the Java client does by default. An instance can thus share a group
// with clients that know only that assignor.
type eager struct{ kgo.GroupBalancer }

func (eager) IsCooperative() bool { return false }

func (e eager) JoinGroupMetadata(topics []string, _ map[string][]int32, generation int32) []byte {
	return e.GroupBalancer.JoinGroupMetadata(topics, nil, generation)
}

func (s *session) onAssigned(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for topic, partitions := range assigned {
		for _, p := range partitions {
			s.positions[rest.TopicPartition{Topic: topic, Partition: p}] = &position{-1, -1}
		}
	}
	s.groupErr = nil
	s.changed()
}

func (s *session) onLost(context.Context, *kgo.Client, map[string][]int32) {
	s.committing.Lock()
	defer s.committing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.positions)
	s.changed()
}

// OnGroupManageError implements kgo.HookGroupManageError. It keeps errors that joining again does not cure.
func (s *session) OnGroupManageError(err error) {
	k, ok := errors.AsType[*kerr.Error](err)
	if !ok || k.Retriable || rebalancing(err) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groupErr = err
	s.changed()
}

func rebalancing(err error) bool {
	return errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.UnknownMemberID)
}
