package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

const uncleanConfig = "unclean.leader.election.enable"

// electUncleanWhereEnabled runs an unclean election for the leaderless partitions of topics with unclean.leader.election.enable.
// The broker would elect in any topic, but a command without arguments must not discard records of topics that nobody chose.
func (k Client) electUncleanWhereEnabled(ctx context.Context) ([]ElectedLeader, error) {
	topics, err := k.Admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	var leaderless kadm.TopicsSet
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Leader < 0 || readOnlyLeader(p.Leader, p.ISR) {
			leaderless.Add(p.Topic, p.Partition)
		}
	})
	if len(leaderless) == 0 {
		return []ElectedLeader{}, nil
	}
	configs, err := k.Admin.DescribeTopicConfigs(ctx, sortedKeys(leaderless)...)
	if err != nil {
		return nil, fmt.Errorf("describing topic configs: %w", err)
	}
	enabled := map[string]bool{}
	for _, topic := range configs {
		for _, c := range topic.Configs {
			if c.Key == uncleanConfig {
				enabled[topic.Name] = c.MaybeValue() == "true"
			}
		}
	}
	var skipped error
	for _, topic := range sortedKeys(leaderless) {
		if enabled[topic] {
			continue
		}
		delete(leaderless, topic)
		if skipped == nil {
			skipped = &Error{Kind: Rejected, Code: kerr.EligibleLeadersNotAvailable.Message,
				Message: "topic " + topic + " has partitions without a leader, and does not have " + uncleanConfig,
				Hint:    "to accept the loss of its records, name it: `millrace topic elect-leaders --unclean " + topic + "`"}
		}
	}
	if len(leaderless) == 0 {
		return []ElectedLeader{}, skipped
	}
	elected, err := k.elect(ctx, kadm.ElectLiveReplica, leaderless)
	if err == nil {
		err = skipped
	}
	return elected, err
}
