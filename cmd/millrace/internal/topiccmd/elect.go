package topiccmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

func electCommand(s *cli.Session) *cobra.Command {
	var unclean bool
	var e election
	c := &cobra.Command{
		Use:        "elect-leaders [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"rebalance", "elect"},
		Short:      "Run a preferred or unclean leader election",
		Long: "Make the preferred replica the leader of each partition; without a TOPIC, in the whole cluster. The preferred replica " +
			"is the first that `topic describe` lists. Broker restarts move leadership, and can leave it unbalanced.\n\n" +
			"With --unclean, partitions that have lost a majority of their replicas elect a surviving one; without a TOPIC, only in " +
			"topics with unclean.leader.election.enable. Records that only the lost replicas had are lost: run `millrace recover partitions " +
			"--dry-run` first. Stop the brokers that this command's --dry-run names: one that is only cut off does not " +
			"learn of the election, and keeps acknowledging records.",
		Example: "  millrace topic elect-leaders\n  millrace topic elect-leaders orders",
		RunE: func(c *cobra.Command, args []string) error {
			topics, err := admin.ParseTopics(args)
			if err != nil {
				return cli.Usage(c, err)
			}
			if e.DryRun && (!unclean || len(args) == 0) {
				return cli.Usage(c, errors.New("--dry-run needs --unclean and a TOPIC"))
			}
			if unclean && !e.DryRun {
				s.Preview(func(ctx context.Context, k admin.Client) { e.warn(ctx, s, k, topics) })
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				if e.DryRun {
					return e.dryRun(ctx, s, k, args)
				}
				return e.run(ctx, s, k, args, unclean)
			})
		},
	}
	c.Flags().BoolVar(&unclean, "unclean", false, "elect leaders for partitions without a quorum; acknowledged records may be lost")
	c.Flags().BoolVar(&e.DryRun, "dry-run", false, "with --unclean and a TOPIC: only name the brokers to stop first")
	s.DestroysWith(c, cli.Changes(), "unclean", cli.Ask("Elect leaders that may lack acknowledged records, which are then lost"))
	return c
}

func (e *election) run(ctx context.Context, s *cli.Session, k admin.Client, args []string, unclean bool) error {
	done, none := "led by its preferred replica again", "every partition is already led by its preferred replica"
	if unclean {
		done, none = "led by a surviving replica", "every partition has a leader"
	}
	elected, err := k.ElectLeaders(ctx, args, unclean)
	if unclean && len(elected) == 0 && err == nil {
		err = checkNotWaiting(ctx, k, args)
	}
	if len(elected) == 0 && err == nil && !s.JSON {
		fmt.Fprintln(s.Out, none)
	}
	e.Elected = elected
	return cli.PrintResults(s, e, elected, err, func(p admin.ElectedLeader) {
		fmt.Fprintf(s.Out, "partition %d of topic %s is %s\n", p.Partition, p.Topic, done)
	})
}
