package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/node"
)

func (s *session) groupExplainCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "explain GROUP",
		Short: "Show what a group is waiting for, and why it rebalanced",
		Long: "Show what a group is waiting for, and the time and cause of its recent rebalances: members that joined, left or timed " +
			"out, or topics that changed. The coordinator keeps this history in memory, so it starts over when the coordinator moves " +
			"to another broker.",
		Example: "  millrace group explain billing",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				g, err := k.describe(ctx, args[0])
				if err != nil {
					return err
				}
				if g.Told == nil {
					return &failure{exit: exitRefused, message: "the broker does not report rebalance reasons",
						hint: "only Millrace brokers do; `millrace group describe " + g.Group + "` works with any broker"}
				}
				held := k.holdingBack(ctx, g)
				if s.json {
					answer := map[string]any{"group": g.Group, "explanation": g.Told}
					if len(held) > 0 {
						answer["held"] = held
					}
					return s.printJSON(answer)
				}
				s.printExplained(g)
				for i := range held {
					fmt.Fprintln(s.out, strings.Join(held[i].Text, "\n  "))
				}
				return nil
			})
		},
	}
}

// holdingBack finds the transactions at which the group stands, if its consumers read what is committed only. Brokers that
// cannot be asked about transactions have none to tell.
func (k groupClient) holdingBack(ctx context.Context, g *describedGroup) []heldPartition {
	behind := map[string][]int32{}
	for _, p := range g.Partitions {
		if p.Lag > 0 {
			behind[p.Topic] = append(behind[p.Topic], p.Partition)
		}
	}
	var all []heldPartition
	for _, topic := range sortedKeys(behind) {
		held, err := k.held(ctx, topic, behind[topic])
		if err != nil {
			continue
		}
		for _, h := range held {
			if slices.ContainsFunc(g.Partitions, func(p groupPartition) bool {
				return h.End >= 0 && p.Topic == h.Topic && p.Partition == h.Partition && p.Committed >= h.Stable
			}) {
				all = append(all, h)
			}
		}
	}
	return all
}

// stateWords say what a state means.
var stateWords = map[string]string{
	"classic Empty":               "no members; offsets are retained until they expire",
	"classic PreparingRebalance":  "waiting for the members to join the next generation",
	"classic CompletingRebalance": "all members have joined; waiting for the leader's assignment",
	"classic Stable":              "every member has its assignment",
	"consumer Empty":              "no members; offsets are retained until they expire",
	"consumer Assigning":          "the group has changed, and the target assignment is not computed yet",
	"consumer Reconciling":        "members are converging on the target assignment",
	"consumer Stable":             "every member has its target assignment",
}

func (s *session) printExplained(g *describedGroup) {
	t := g.Told
	printf(s.out, "group %s is a %s group, %s with %s", g.Group, g.Type, g.State, count(len(g.Members), "member"))
	if words := g.stateDescription(); words != "" {
		printf(s.out, ": %s", words)
	}
	fmt.Fprintln(s.out)
	if t.StateSince > 0 {
		printf(s.out, "in this state since %s (%s)\n", clock(t.StateSince), ago(t.StateSince))
	}
	for _, w := range t.Waiting {
		printf(s.out, "  waiting for member %s (client %s at %s): %s\n", w.Member, orDash(w.Client), orDash(w.Host), w.What)
	}
	if n := t.MoreWaiting; n > 0 {
		printf(s.out, "  and for %d more\n", n)
	}
	since := fmt.Sprintf("since broker %d became the coordinator at %s (%s)", g.Coordinator, clock(t.CoordinatedSince), ago(t.CoordinatedSince))
	if len(t.Rebalances) == 0 {
		printf(s.out, "no rebalance %s\n", since)
	} else {
		printf(s.out, "recent rebalances, newest first, %s:\n", since)
	}
	for _, r := range t.Rebalances {
		printf(s.out, "  %s  to %d: %s\n", clock(r.At), r.Epoch, r.Reason)
	}
	s.explainLag(g)
}

// explainLag says which partition is the furthest behind.
func (s *session) explainLag(g *describedGroup) {
	worst := g.oldestLag()
	switch {
	case len(g.Partitions) == 0:
	case worst == nil:
		fmt.Fprintln(s.out, "no consumer lag")
	default:
		behind := ""
		if worst.Seconds >= 0 {
			behind = ", " + seconds(worst.Seconds) + " old"
		}
		printf(s.out, "lag %s; the oldest uncommitted is offset %d of %s-%d%s\n", count(int(g.Lag), "record"), max(worst.Committed, worst.Start),
			worst.Topic, worst.Partition, behind)
	}
}

// oldestLag returns the partition with the oldest uncommitted record, or nil if the group has no lag.
func (g *describedGroup) oldestLag() *node.ToldLag {
	var worst *node.ToldLag
	for i := range g.Told.Lag {
		if l := &g.Told.Lag[i]; l.Lag > 0 && (worst == nil || l.Seconds > worst.Seconds) {
			worst = l
		}
	}
	return worst
}

// stateDescription explains the group's state; it is empty for an unknown state.
func (g *describedGroup) stateDescription() string { return stateWords[g.Type+" "+g.State] }

// clock shows a time in milliseconds since 1970.
func clock(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.000")
}
