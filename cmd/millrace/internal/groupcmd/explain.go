package groupcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "explain GROUP",
		Short: "Show what a group is waiting for, and why it rebalanced",
		Long: "Show what a group is waiting for, and the time and cause of its recent rebalances: members that joined, left or timed " +
			"out, or topics that changed. The coordinator keeps this history in memory, so it starts over when the coordinator moves " +
			"to another broker. With a client metrics subscription, it also shows the metrics that the members have pushed.",
		Example:     "  millrace group explain billing",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				g, err := k.DescribeGroup(ctx, args[0])
				if err != nil {
					return err
				}
				if g.Explanation == nil {
					return &cli.Failure{Exit: cli.ExitRefused, Message: "the broker does not report rebalance reasons",
						Hint: "only Millrace brokers do; `millrace group describe " + g.Group + "` works with any broker"}
				}
				k.AddQueueRemovals(ctx, g)
				held, clients := k.BlockingTransactions(ctx, g), k.GroupClients(ctx, g)
				if s.JSON {
					response := map[string]any{"group": g.Group, "explanation": g.Explanation}
					if g.Removed > 0 {
						response["removed"] = g.Removed
					}
					if len(held) > 0 {
						response["held"] = held
					}
					if len(clients) > 0 {
						response["clients"] = clients
					}
					return s.PrintJSON(response)
				}
				printExplained(s, g)
				for i := range held {
					fmt.Fprintln(s.Out, strings.Join(held[i].Text, "\n  "))
				}
				printClients(s, clients)
				return nil
			})
		},
	}
}

func printExplained(s *cli.Session, g *admin.Group) {
	t := g.Explanation
	cli.Printf(s.Out, "group %s is a %s group, %s with %s", g.Group, g.Type, g.State, human.Count(len(g.Members), "member"))
	if words := g.StateDescription(); words != "" {
		cli.Printf(s.Out, ": %s", words)
	}
	fmt.Fprintln(s.Out)
	if t.StateSince > 0 {
		cli.Printf(s.Out, "in this state since %s (%s)\n", human.Timestamp(t.StateSince), human.Ago(t.StateSince))
	}
	for _, w := range t.Waiting {
		cli.Printf(s.Out, "  waiting for member %s (client %s at %s): %s\n", w.Member, human.OrDash(w.Client), human.OrDash(w.Host), w.What)
	}
	if n := t.MoreWaiting; n > 0 {
		cli.Printf(s.Out, "  and for %d more\n", n)
	}
	since := fmt.Sprintf("since broker %d became the coordinator at %s (%s)", g.Coordinator, human.Timestamp(t.CoordinatedSince), human.Ago(t.CoordinatedSince))
	if len(t.Rebalances) == 0 {
		cli.Printf(s.Out, "no rebalance %s\n", since)
	} else {
		cli.Printf(s.Out, "recent rebalances, newest first, %s:\n", since)
	}
	for _, r := range t.Rebalances {
		cli.Printf(s.Out, "  %s  to %d: %s\n", human.Timestamp(r.At), r.Epoch, r.Reason)
	}
	explainLag(s, g)
	printMissedRecords(s, g)
}

// explainLag prints the partition with the oldest uncommitted record.
func explainLag(s *cli.Session, g *admin.Group) {
	worst := g.OldestLag()
	switch {
	case len(g.Partitions) == 0:
	case g.Type == "share":
		cli.Printf(s.Out, "lag %s; `millrace queue describe %s` shows locks, delays and dead letters\n", admin.LagText(g.Lag, g.LagIncomplete), human.ShellArgument(g.Group, "GROUP"))
	case worst == nil && g.LagIncomplete:
		cli.Printf(s.Out, "lag unknown: some partitions have no valid committed offset or no leader; `millrace group describe %s` shows which\n",
			human.ShellArgument(g.Group, "GROUP"))
	case worst == nil && g.BeyondEnd() != "":
		fmt.Fprintln(s.Out, "lag 0, since no record is left to read")
	case worst == nil:
		fmt.Fprintln(s.Out, "no consumer lag")
	default:
		behind := ""
		if worst.Seconds >= 0 {
			behind = ", " + human.Seconds(worst.Seconds) + " old"
		}
		cli.Printf(s.Out, "lag %s; the oldest uncommitted is offset %d of %s-%d%s\n", admin.LagText(g.Lag, g.LagIncomplete), max(worst.Committed, worst.Start),
			worst.Topic, worst.Partition, behind)
	}
}
