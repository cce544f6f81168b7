package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (s *session) topicElectCommand() *cobra.Command {
	var unclean bool
	c := &cobra.Command{
		Use:        "elect-leaders [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"rebalance", "elect"},
		Short:      "Run a preferred or unclean leader election",
		Long: "Make the preferred replica the leader of each partition; without a TOPIC, in the whole cluster. The preferred replica " +
			"is the first that `topic describe` lists. Broker restarts move leadership, and can leave it unbalanced.\n\n" +
			"With --unclean, partitions that have lost a majority of their replicas elect a surviving one, if their topic has " +
			"unclean.leader.election.enable. Records that only the lost replicas had are lost: run `millrace recover partitions " +
			"--dry-run` first.",
		Example: "  millrace topic elect-leaders\n  millrace topic elect-leaders orders",
		RunE: func(c *cobra.Command, args []string) error {
			if _, err := parseTopics(args); err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error { return s.elect(ctx, k, args, unclean) })
		},
	}
	c.Flags().BoolVar(&unclean, "unclean", false, "elect leaders for partitions without a quorum; acknowledged records may be lost")
	return c
}

// electedLeader is a partition whose preferred replica leads it from now on.
type electedLeader struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// electLeaders runs a preferred or unclean election for the selected partitions, or for all without selectors. If only some
// fail, it returns the rest together with the first error.
func (k groupClient) electLeaders(ctx context.Context, args []string, unclean bool) ([]electedLeader, error) {
	how := kadm.ElectPreferredReplica
	if unclean {
		how = kadm.ElectLiveReplica
	}
	var chosen kadm.TopicsSet // nil: all
	if len(args) > 0 {
		partitions, err := k.partitions(ctx, args)
		if err != nil {
			return nil, err
		}
		chosen = kadm.TopicsSet{}
		for topic, list := range partitions {
			chosen.Add(topic, list...)
		}
	}
	answers, err := k.admin.ElectLeaders(ctx, how, chosen)
	if err != nil {
		return nil, fmt.Errorf("electing leaders: %w", err)
	}
	elected := []electedLeader{}
	var failed error
	for _, topic := range sortedKeys(answers) {
		for _, p := range sortedPartitions(answers[topic]) {
			switch r := answers[topic][p]; {
			case r.Err == nil:
				elected = append(elected, electedLeader{topic, p})
			case errors.Is(r.Err, kerr.ElectionNotNeeded):
			case errors.Is(r.Err, kerr.PreferredLeaderNotAvailable) && failed == nil:
				failed = &failure{exit: exitRefused, kafka: kerr.PreferredLeaderNotAvailable.Message,
					message: fmt.Sprintf("the preferred replica of partition %d of topic %s cannot lead", p, topic),
					hint:    "its broker is down or lagging; see `millrace topic describe " + topic + "`"}
			case failed == nil:
				failed = onTopic{topic, r.Err, r.ErrMessage}
			}
		}
	}
	return elected, failed
}

func (s *session) elect(ctx context.Context, k groupClient, args []string, unclean bool) error {
	done, none := "led by its preferred replica again", "every partition is already led by its preferred replica"
	if unclean {
		done, none = "led by a surviving replica", "every partition has a leader"
	}
	elected, err := k.electLeaders(ctx, args, unclean)
	if len(elected) == 0 && err == nil && !s.json {
		fmt.Fprintln(s.out, none)
	}
	return printResults(s, map[string]any{"elected": elected}, elected, err, func(e electedLeader) {
		fmt.Fprintf(s.out, "partition %d of topic %s is %s\n", e.Partition, e.Topic, done)
	})
}
