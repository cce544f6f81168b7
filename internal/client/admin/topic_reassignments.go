package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
)

// ReplicaChange is a partition's reassignment in progress.
type ReplicaChange struct {
	From []int32 `json:"from"`
	To   []int32 `json:"to"`
}

// String describes the reassignment in a partition's row.
func (c *ReplicaChange) String() string {
	if slices.Equal(c.From, c.To) {
		return "reassigning within " + human.Brokers(c.To)
	}
	return "reassigning from " + human.Brokers(c.From) + " to " + human.Brokers(c.To)
}

// AddReassignments marks the partitions of topics that are being reassigned. It marks none for a user without DESCRIBE
// on the cluster, or if the cluster cannot reassign.
func (k Client) AddReassignments(ctx context.Context, topics []Topic) error {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	// Listing without the permission would be audited as a denial.
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeClusterAuthorizedOperations = true
	cluster, err := q.RequestWith(ctx, k.Kafka)
	if err == nil && cluster.ClusterAuthorizedOperations == 0 {
		return nil
	}
	moves, err := k.Reassignments(ctx)
	if LacksRequest(err) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reassignments are unknown: %w", human.RootCause(err))
	}
	changes := map[TopicPartition]*ReplicaChange{}
	for _, m := range moves {
		changes[m.TopicPartition()] = &ReplicaChange{m.From, m.To}
	}
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			p.Reassignment = changes[TopicPartition{t.Name, p.Partition}]
		}
	}
	return nil
}
