package topiccmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
)

func electCommand(s *cli.Session) *cobra.Command {
	var unclean bool
	c := &cobra.Command{
		Use:        "elect-leaders [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"rebalance", "elect"},
		Short:      "Run a preferred or unclean leader election",
		Long: "Make the preferred replica the leader of each partition; without a TOPIC, in the whole cluster. The preferred replica " +
			"is the first that `topic describe` lists. Broker restarts move leadership, and can leave it unbalanced.\n\n" +
			"With --unclean, partitions that have lost a majority of their replicas elect a surviving one; without a TOPIC, only in " +
			"topics with unclean.leader.election.enable. Records that only the lost replicas had are lost: run `millrace recover partitions " +
			"--dry-run` first.",
		Example: "  millrace topic elect-leaders\n  millrace topic elect-leaders orders",
		RunE: func(c *cobra.Command, args []string) error {
			if _, err := admin.ParseTopics(args); err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return elect(ctx, s, k, args, unclean) })
		},
	}
	c.Flags().BoolVar(&unclean, "unclean", false, "elect leaders for partitions without a quorum; acknowledged records may be lost")
	s.DestroysWith(c, cli.Changes(), "unclean", cli.Ask("Elect leaders that may lack acknowledged records, which are then lost"))
	return c
}

func elect(ctx context.Context, s *cli.Session, k admin.Client, args []string, unclean bool) error {
	done, none := "led by its preferred replica again", "every partition is already led by its preferred replica"
	if unclean {
		done, none = "led by a surviving replica", "every partition has a leader"
	}
	elected, err := k.ElectLeaders(ctx, args, unclean)
	if len(elected) == 0 && err == nil && !s.JSON {
		fmt.Fprintln(s.Out, none)
	}
	return cli.PrintResults(s, map[string]any{"elected": elected}, elected, err, func(e admin.ElectedLeader) {
		fmt.Fprintf(s.Out, "partition %d of topic %s is %s\n", e.Partition, e.Topic, done)
	})
}
