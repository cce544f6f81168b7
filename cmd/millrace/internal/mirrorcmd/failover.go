package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/human"
	"millrace/node"
)

func failoverCommand(s *cli.Session) *cobra.Command {
	var q node.MirrorQuery
	c := operation(s, &cobra.Command{
		Use:   "failover NAME",
		Short: "Stop copying, and make the topics writable here",
		Long: "Stop copying, and make the topics writable here. With --planned it first waits until the source's producers and consumer " +
			"groups have stopped and nothing is missing. Without, it fails over at once, aborts open transactions, and reports what " +
			"is missing. " + patternHelp,
		Example: "  millrace mirror failover kafka --planned\n  millrace mirror failover kafka --topics orders,payments",
	}, &q, func(ctx context.Context, k admin.Client) error {
		f, err := k.FailOver(ctx, q, s.Note)
		if pending, ok := errors.AsType[*admin.Error](err); ok && errors.Is(ctx.Err(), context.Canceled) {
			return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted; " + pending.Message, Hint: pending.Hint}
		} else if err != nil {
			return err
		}
		err = s.Print(f, func() error { printFailover(s, f); return nil })
		if q.Planned && slices.ContainsFunc(f.Topics, func(t node.MirrorTopic) bool { return t.Lag > 0 }) {
			return cli.CheckFailed(false, "a producer has written to the source during the failover", "stop it, and produce the missing records here")
		}
		return err
	})
	c.Flags().BoolVar(&q.Planned, "planned", false, "wait until nothing is missing, or for an explicit --timeout")
	s.AskBefore(c, func(_ *cobra.Command, args []string) string {
		if q.Planned {
			return ""
		}
		return "Fail over " + args[0] + " without waiting for missing records"
	})
	return c
}

func printFailover(s *cli.Session, f *node.MirrorFailover) {
	if len(f.Topics) == 0 {
		fmt.Fprintln(s.Out, "no topic was left to fail over")
		return
	}
	cli.Printf(s.Out, "failed over %s\n", human.Count(len(f.Topics), "topic"))
	complete, seconds := f.Confirmed, 0.0
	for _, t := range f.Topics {
		complete, seconds = complete && t.Lag == 0, max(seconds, t.LagSeconds)
		for _, p := range t.Partitions {
			switch {
			case p.SourceEnd > p.End:
				cli.Printf(s.Out, "  %s:%d lacks offsets %d to %d\n", t.Topic, p.Partition, p.End, p.SourceEnd-1)
			case p.Leader < 0 || f.Confirmed && p.Paused:
				complete = false
				cli.Printf(s.Out, "  %s:%d may lack records: %s\n", t.Topic, p.Partition, p.Reason)
			}
			if p.LastStable < p.End {
				cli.Printf(s.Out, "  %s:%d: aborted the transactions that were open from offset %d on\n", t.Topic, p.Partition, p.LastStable)
			}
		}
	}
	if complete {
		fmt.Fprintln(s.Out, "nothing is missing")
	} else if !f.Confirmed {
		cli.Printf(s.Out, "the source could not confirm its ends: what it took in the last %s may be missing; --json has the ends here\n", human.Seconds(max(seconds, 2)))
	}
	if f.GroupsAt.IsZero() {
		fmt.Fprintln(s.Out, "the age of the group offsets is unknown: groups may repeat records")
	} else {
		cli.Printf(s.Out, "group offsets are as of %s\n", human.Timestamp(f.GroupsAt.UnixMilli()))
	}
	if printInUse(s, f.GroupsInUse); f.RepairRegistry {
		fmt.Fprintln(s.Out, "schemas are missing: the registry gives no new ids until it is repaired (docs/schema-registry.md)")
	}
}

func lostCommand(s *cli.Session) *cobra.Command {
	list := cli.List[admin.LostRange]{
		Key:     "lost",
		Empty:   "no records were truncated",
		Columns: []string{"MIRROR", "TOPIC", "PARTITION", "FIRST", "LAST", "KEPT-IN"},
		Row: func(r *admin.LostRange) []any {
			return []any{r.Mirror, r.Topic, r.Partition, r.Start, r.End - 1, r.KeptIn}
		},
	}
	return &cobra.Command{
		Use:   "lost [NAME]",
		Short: "List the records that a failback has truncated",
		Long: "List the records that a failback or `mirror resume` has removed because the source lacks them. They are kept in read-only " +
			"topics, with their partitions and offsets: read them with `millrace consume`, and delete the topics when you are done.",
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				all, err := k.Lost(ctx, strings.Join(args, ""))
				if err != nil {
					return err
				}
				return list.Print(s, all)
			})
		},
	}
}
