package admin

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/base/level"
	"millrace/internal/system/ctxtime"
)

// ListReassignments returns the reassignments in progress that match the selectors, or all without selectors.
func (k Client) ListReassignments(ctx context.Context, args []string) ([]Reassignment, error) {
	moves, err := k.Reassignments(ctx)
	if err != nil || len(args) == 0 {
		return moves, err
	}
	partitions, err := k.selectPartitions(ctx, args)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(moves, func(m Reassignment) bool { return !slices.Contains(partitions[m.Topic], m.Partition) }), nil
}

// CancelReassignments cancels the reassignments that the selectors match, or all without selectors. With dry it only lists them. If only
// some fail, it returns the rest together with the first error.
func (k Client) CancelReassignments(ctx context.Context, args []string, dry bool) ([]Reassignment, error) {
	moves, err := k.ListReassignments(ctx, args)
	if err != nil {
		return nil, err
	}
	moves = slices.DeleteFunc(moves, func(m Reassignment) bool { return m.Decided })
	if len(moves) == 0 {
		return nil, &Error{Kind: Rejected, Code: kerr.NoReassignmentInProgress.Message, Message: "no reassignment can be cancelled",
			Hint: "see `millrace move list`; a partition that has switched to its new replicas needs another reassignment to move back"}
	}
	wanted := map[TopicPartition][]int32{}
	for _, m := range moves {
		wanted[TopicPartition{m.Topic, m.Partition}] = nil
	}
	refused := map[TopicPartition]error{}
	if !dry {
		if refused, err = k.reassign(ctx, wanted, ""); err != nil {
			return nil, err
		}
	}
	cancelled := slices.DeleteFunc(moves, func(m Reassignment) bool { return refused[TopicPartition{m.Topic, m.Partition}] != nil })
	return cancelled, FirstRejection(refused)
}

// ExecutePlan starts the reassignments of a plan that are not in progress, and returns the rejected partitions.
func (k Client) ExecutePlan(ctx context.Context, plan *Plan, reason string) (map[TopicPartition]error, error) {
	wanted := map[TopicPartition][]int32{}
	for _, m := range plan.Partitions {
		if !m.InProgress {
			wanted[m.TopicPartition()] = m.Replicas
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	return k.reassign(ctx, wanted, reason)
}

// reassign sets the target replicas of partitions; nil cancels a reassignment. It returns the rejected partitions.
func (k Client) reassign(ctx context.Context, wanted map[TopicPartition][]int32, reason string) (map[TopicPartition]error, error) {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.TimeoutMillis = 30_000
	if reason != "" { // a compact string: its length + 1 and its bytes
		q.UnknownTags.Set(adminapi.TellTag, append(binary.AppendUvarint(nil, uint64(len(reason)+1)), reason...))
	}
	for _, p := range sortedTopicPartitions(wanted) {
		if last := len(q.Topics) - 1; last < 0 || q.Topics[last].Topic != p.Topic {
			q.Topics = append(q.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: p.Topic})
		}
		t := &q.Topics[len(q.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: p.Partition, Replicas: wanted[p]})
	}
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, explainUnsupported(fmt.Errorf("requesting reassignments: %w", err))
	}
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		return nil, fmt.Errorf("requesting reassignments: %w", err)
	}
	refused := map[TopicPartition]error{}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				why := ""
				if p.ErrorMessage != nil {
					why = *p.ErrorMessage
				}
				refused[TopicPartition{t.Topic, p.Partition}] = TopicError{Topic: t.Topic, Err: err, Detail: why}
			}
		}
	}
	return refused, nil
}

// explainUnsupported explains that the cluster does not support reassignment. Other errors are unchanged.
func explainUnsupported(err error) error {
	var code *kerr.Error
	if LacksRequest(err) || (errors.As(err, &code) && errors.Is(code, kerr.UnsupportedVersion)) {
		return &Error{Kind: Rejected, Message: "the cluster does not support partition reassignment yet",
			Hint: "once every broker runs this release, finish the upgrade with `" + level.Finish + "`"}
	}
	return err
}

// FirstRejection returns an error for the first rejected partition that also counts the others, or nil if there are none.
func FirstRejection(refused map[TopicPartition]error) error {
	if len(refused) == 0 {
		return nil
	}
	first := sortedTopicPartitions(refused)[0]
	on := refused[first].(TopicError)
	var code *kerr.Error
	if errors.As(on.Err, &code) && errors.Is(code, kerr.UnknownTopicOrPartition) {
		return on
	}
	f := &Error{Kind: Rejected, Message: fmt.Sprintf("%s: %s", first, on.Err)}
	if code != nil {
		f.Code = code.Message
	}
	if on.Detail != "" {
		f.Message = fmt.Sprintf("%s: %s", first, strings.TrimSuffix(on.Detail, "."))
	}
	if more := len(refused) - 1; more > 0 {
		f.Message += fmt.Sprintf("; and %s more rejected", human.Count(more, "partition"))
	}
	return f
}

// VerifyReassigned fails if partitions are not on their target replicas, because their reassignments were cancelled or
// replaced, or a target's disk was declared lost. A broker's metadata may lag behind the controller's, so a difference
// counts only if it lasts.
func (k Client) VerifyReassigned(ctx context.Context, moves []PlannedReassignment) error {
	var elsewhere []string
	settling, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	err := ctxtime.Poll(settling, 100*time.Millisecond, func() (done bool, err error) {
		topics, err := k.freshMetadata(ctx, TopicsOf(moves))
		if err != nil {
			elsewhere = nil
			return true, fmt.Errorf("fetching replica assignments: %w", err)
		}
		elsewhere = notOnTarget(topics, moves)
		return len(elsewhere) == 0, nil
	})
	if len(elsewhere) == 0 {
		return err
	}
	shown := strings.Join(elsewhere[:min(len(elsewhere), 5)], ", ")
	return &Error{Kind: Rejected, Message: fmt.Sprintf("%s not on the target replicas: %s", human.Count(len(elsewhere), "partition"), shown),
		Hint: "the reassignment was cancelled or replaced in the meantime, or a new replica is offline; see `millrace topic describe`"}
}

// notOnTarget names the partitions whose replicas in the metadata are not those of their reassignment, or of which
// an added replica is offline.
func notOnTarget(topics []kmsg.MetadataResponseTopic, moves []PlannedReassignment) []string {
	current := map[TopicPartition]kmsg.MetadataResponseTopicPartition{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			current[TopicPartition{*t.Topic, p.Partition}] = p
		}
	}
	var names []string
	for _, m := range moves {
		p := current[m.TopicPartition()]
		added := func(node int32) bool { return !slices.Contains(m.From, node) }
		if !slices.Equal(p.Replicas, m.Replicas) || slices.ContainsFunc(p.OfflineReplicas, added) {
			names = append(names, m.TopicPartition().String())
		}
	}
	return names
}

// TopicsOf returns the distinct topics of a plan, sorted.
func TopicsOf(moves []PlannedReassignment) []string {
	var topics []string
	for _, m := range moves {
		topics = append(topics, m.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// WithoutReassignments returns those of the topics that have no reassignment in progress.
func (k Client) WithoutReassignments(ctx context.Context, topics []string) ([]string, error) {
	moves, err := k.Reassignments(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool {
		return slices.ContainsFunc(moves, func(m Reassignment) bool { return m.Topic == topic })
	}), nil
}
