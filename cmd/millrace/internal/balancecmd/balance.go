package balancecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace balance`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "balance",
		Aliases:    []string{"balancer"},
		SuggestFor: []string{"rebalance"},
		Short:      "Inspect and control automatic partition balancing",
		Long: "The balancer reassigns partitions automatically: to new brokers, off draining or lost brokers, off full disks, and when " +
			"one broker has over 20 % more than another. It spreads each topic's leaders and replicas first, and records a reason " +
			"for every reassignment.",
		Example: "  millrace balance status\n  millrace balance explain orders:7\n  millrace balance pause",
	}
	cli.Family(c)
	pause := pauseCommand(s, "pause", "Pause automatic balancing; reassignments in progress continue", "balancing paused", true)
	resume := pauseCommand(s, "resume", "Resume automatic balancing", "balancing resumed", false)
	s.AddClientCommands(c, statusCommand(s), planCommand(s), nowCommand(s), pause, resume, explainCommand(s))
	return c
}

func statusCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "status",
		Short:       "Show broker load, and running and blocked reassignments",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				report, _, err := k.Balance(ctx)
				if err != nil {
					return err
				}
				return s.Print(report, func() error { return printBalance(s, report) })
			})
		},
	}
}

func printBalance(s *cli.Session, report *adminapi.BalanceStatus) error {
	if len(report.Brokers) > 0 {
		if err := printBrokerLoad(s, report.Brokers); err != nil {
			return err
		}
	}
	switch {
	case report.Leader < 0:
		fmt.Fprintln(s.Out, "the broker that runs the balancer did not respond")
	case report.Off != "":
		cli.Printf(s.Out, "automatic balancing is off: %s\n", report.Off)
	}
	if report.Leader >= 0 {
		cli.Printf(s.Out, "%s in progress, %d ready to start, %d deferred\n", human.Count(report.Moving, "reassignment"), len(report.Next), report.Later)
	}
	for _, why := range report.Stuck {
		cli.Printf(s.Out, "blocked: %s\n", why)
	}
	const some = 5
	for _, r := range report.Reasons[:min(some, len(report.Reasons))] {
		cli.Printf(s.Out, "%s reassigned %s: %s\n", human.Ago(r.Begun), human.Count(r.Partitions, "partition"), r.Reason)
	}
	return nil
}

func printBrokerLoad(s *cli.Session, brokers []adminapi.BrokerLoad) error {
	t := s.Subtable("BROKER", "RACK", "MACHINE", "STATE", "DISK", "HOLDS", "PARTITIONS", "LEADS", "TRAFFIC")
	for _, b := range brokers {
		var disk, holds, traffic string
		if b.Answers {
			disk, holds, traffic = fmt.Sprintf("%d %%", 100*(b.Total-b.Free)/max(b.Total, 1)), human.Bytes(b.Bytes), human.Bytes(b.Traffic)+"/s"
		}
		t.Row(b.Node, b.Rack, b.Machine, admin.BalanceState(&b), disk, holds, b.Partitions, b.Leads, traffic)
	}
	return t.Flush()
}

func planCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "plan",
		Short:       "Show the balancer's next reassignments, even while it is paused",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				report, _, err := k.Balance(ctx)
				if err != nil {
					return err
				}
				if s.JSON {
					return s.PrintJSON(map[string]any{"moves": report.Next, "later": report.Later, "stuck": report.Stuck, "off": report.Off})
				}
				if report.Leader < 0 {
					return &cli.Failure{Exit: cli.ExitTimeout, Message: "the broker that runs the balancer did not respond", Hint: "try again"}
				}
				printPlan(s, report)
				return nil
			})
		},
	}
}

func printPlan(s *cli.Session, report *adminapi.BalanceStatus) {
	for _, m := range report.Next {
		cli.Printf(s.Out, "%s-%d: %s instead of %s: %s\n", m.Topic, m.Partition, human.BrokerIDs(m.Replicas), human.BrokerIDs(m.Was), m.Reason)
	}
	cli.Printf(s.Out, "%s ready to start, %d deferred\n", human.Count(len(report.Next), "reassignment"), report.Later)
	for _, why := range report.Stuck {
		cli.Printf(s.Out, "blocked: %s\n", why)
	}
}

func pauseCommand(s *cli.Session, name, short, done string, off bool) *cobra.Command {
	var dry bool
	c := &cobra.Command{
		Use:         name,
		Short:       short,
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				if err := k.PauseBalancer(ctx, off, dry); err != nil {
					return err
				}
				if s.JSON {
					return s.PrintJSON(map[string]any{"paused": off, "dryRun": dry})
				}
				if !dry {
					fmt.Fprintln(s.Out, done)
				}
				return nil
			})
		},
	}
	c.Flags().BoolVar(&dry, "dry-run", false, "validate the change without applying it")
	return c
}

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "explain TOPIC:PARTITION",
		Short:       "Show when and why a partition was reassigned",
		Example:     "  millrace balance explain orders:7",
		Args:        cobra.RangeArgs(1, 2),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			topic, index, err := cli.PartitionArgument(c, args)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return printHistory(ctx, s, k, topic, index)
			})
		},
	}
}

func printHistory(ctx context.Context, s *cli.Session, k admin.Client, topic string, index int32) error {
	report, err := k.ReassignmentHistory(ctx, topic, index)
	if err != nil {
		return err
	}
	if s.JSON {
		return s.PrintJSON(map[string]any{"topic": topic, "partition": index, "reasons": report.Reasons})
	}
	if len(report.Reasons) == 0 {
		cli.Printf(s.Out, "%s-%d has no recorded reassignments\n", topic, index)
	}
	for _, r := range report.Reasons {
		state := ""
		if r.Moving {
			state = " (in progress)"
		}
		cli.Printf(s.Out, "%s from %s to %s%s: %s\n", human.Ago(r.Begun), human.BrokerIDs(r.Moved.Was), human.BrokerIDs(r.Moved.Replicas), state, r.Reason)
	}
	return nil
}
