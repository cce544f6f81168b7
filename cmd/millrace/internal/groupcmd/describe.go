package groupcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func describeCommand(s *cli.Session) *cobra.Command {
	var members, all bool
	c := &cobra.Command{
		Use:     "describe GROUP...",
		Aliases: []string{"lag"},
		Short:   "Show members, committed offsets, consumer lag and the last rebalance",
		Long: "Describe classic, consumer (KIP-848), share and streams groups: members, committed offsets, and consumer lag in records and in seconds. " +
			"Lag in seconds is the age of the first uncommitted record. It and the reason for the last rebalance are reported only " +
			"by Millrace brokers. For a share group, `millrace queue describe` shows more.",
		Example:     "  millrace group describe billing\n  millrace group describe --all --json",
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, names []string) error {
			if all == (len(names) > 0) {
				return cli.Usage(c, errors.New("specify either group names or --all"))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				var groups []*admin.Group
				var err error
				if all {
					groups, err = k.DescribeAllGroups(ctx)
				} else {
					groups, err = k.DescribeGroups(ctx, names)
				}
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"groups": groups}, func() error { return printDescribedGroups(s, groups, members) })
			})
		},
	}
	c.Flags().BoolVar(&members, "members", false, "list the members instead of the partitions")
	c.Flags().BoolVar(&all, "all", false, "describe all groups")
	return c
}

func printDescribedGroups(s *cli.Session, groups []*admin.Group, members bool) error {
	if len(groups) == 0 {
		s.Note("no groups")
	}
	for i, g := range groups {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		printGroupHead(s, g)
		print := printGroupPartitions
		if members {
			print = printGroupMembers
		}
		if err := print(s, g); err != nil {
			return err
		}
	}
	return nil
}

func printGroupHead(s *cli.Session, g *admin.Group) {
	members := human.Count(len(g.Members), "member")
	if g.MembersHidden {
		members = "members unknown"
	}
	cli.Printf(s.Out, "group %s, %s, %s, %s, coordinator %d", g.Group, g.Type, g.State, members, g.Coordinator)
	if g.Assignor != "" {
		cli.Printf(s.Out, ", assignor %s", g.Assignor)
	}
	if g.Epoch != nil {
		word := "epoch"
		if g.Type == "classic" {
			word = "generation"
		}
		cli.Printf(s.Out, ", %s %d", word, *g.Epoch)
	}
	if g.ReplayOf == "" {
		cli.Printf(s.Out, ", lag %s\n", admin.LagText(g.Lag, g.LagIncomplete))
	} else {
		cli.Printf(s.Out, "\n%s; `millrace queue describe %s` counts the letters that await one\n",
			admin.ReplayPositionText(g.ReplayOf), human.ShellArgument(g.ReplayOf, "GROUP"))
	}
	if omissions := g.Omissions(); omissions != "" {
		cli.Printf(s.Out, "%s\n", omissions)
	}
	printMissedRecords(s, g)
	if len(g.Uncommitted) > 0 {
		cli.Printf(s.Out, "no committed offset in %s, so the lag there is unknown\n", human.Partitions(g.Uncommitted))
	}
	if len(g.Rebalances) > 0 {
		last := g.Rebalances[0]
		cli.Printf(s.Out, "last rebalance %s, to %d: %s\n", human.Ago(last.At.UnixMilli()), last.Epoch, last.Reason)
	}
}

func printGroupPartitions(s *cli.Session, g *admin.Group) error {
	if len(g.Partitions) == 0 && g.Omissions() != "" {
		return nil
	}
	if g.Type == "share" {
		return printSharePartitions(s, g)
	}
	if len(g.Partitions) == 0 {
		fmt.Fprintln(s.Out, "  no committed offsets and no assigned partitions")
		return nil
	}
	w := s.Subtable("TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "BEHIND", "MEMBER", "CLIENT", "HOST", "")
	for _, p := range g.Partitions {
		behind := "-"
		if p.Behind != nil {
			behind = human.Seconds(*p.Behind)
		}
		w.Row(p.Topic, p.Partition, human.NumberOrDash(p.Committed), human.NumberOrDash(p.End), human.NumberOrDash(p.Lag), behind, human.OrDash(p.Member), human.OrDash(p.Client), human.OrDash(p.Host), p.Error)
	}
	return w.Flush()
}

func printSharePartitions(s *cli.Session, g *admin.Group) error {
	if len(g.Partitions) == 0 {
		fmt.Fprintln(s.Out, "  no partitions")
		return nil
	}
	w := s.Subtable("TOPIC", "PARTITION", "START", "END", "LAG", "MEMBERS", "")
	for _, p := range g.Partitions {
		w.Row(p.Topic, p.Partition, human.NumberOrDash(p.Committed), human.NumberOrDash(p.End), human.NumberOrDash(p.Lag), p.Members, p.Error)
	}
	return w.Flush()
}

func printGroupMembers(s *cli.Session, g *admin.Group) error {
	w := s.Subtable("MEMBER", "INSTANCE", "CLIENT", "HOST", "EPOCH", "PARTITIONS", "")
	for _, m := range g.Members {
		epoch := "-"
		if m.Epoch != nil {
			epoch = fmt.Sprint(*m.Epoch)
		}
		w.Row(m.Member, human.OrDash(m.Instance), m.Client, m.Host, epoch, human.OrDash(human.Partitions(m.Assigned)), "")
	}
	return w.Flush()
}

// printMissedRecords warns of the records that a group may skip or has lost, which its lag does not show.
func printMissedRecords(s *cli.Session, g *admin.Group) {
	if beyond := g.BeyondEnd(); beyond != "" {
		cli.Printf(s.Out, "%s\n", beyond)
	}
	if removals := g.Removals(); removals != "" {
		cli.Printf(s.Out, "%s\n", removals)
	}
}
