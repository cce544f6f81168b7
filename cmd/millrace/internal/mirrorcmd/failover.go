package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func failoverCommand(s *cli.Session) *cobra.Command {
	var q adminapi.MirrorQuery
	var request adminapi.MirrorFailoverRequest
	var fence bool
	c := operation(s, &cobra.Command{
		Use:   "failover NAME",
		Short: "Stop copying, and make the topics writable here",
		Long: "Stop copying, and make the topics writable here. With --planned it first waits until the source's producers and consumer " +
			"groups have stopped and nothing is missing, and fences a Millrace source. " +
			"A queue's dead letter topic fails over with it. " +
			"The clients that a rolling mirror has moved here keep running. " +
			"Without --planned, it fails over at once, aborts open transactions, and reports what " +
			"is missing. " +
			"The exit code is 8 if a planned failover has taken place, but a group needs its offsets set. " +
			patternHelp,
		Example: "  millrace mirror failover kafka --planned\n  millrace mirror failover kafka --topics orders,payments",
	}, &q, func(ctx context.Context, k admin.Client) error {
		request.MirrorTopicsRequest, request.Planned = topicsRequest(q), q.Planned
		f, err := k.FailOver(ctx, request, s.Note)
		if pending, ok := errors.AsType[*admin.Error](err); ok && errors.Is(ctx.Err(), context.Canceled) {
			return &cli.Failure{Exit: cli.ExitInterrupted, Message: "interrupted; " + pending.Message, Hint: pending.Hint}
		} else if err != nil {
			return err
		}
		if request.DryRun {
			return s.Print(f, func() error { return printPreview(s, f) })
		}
		err = s.Print(f, func() error { return printFailover(s, f, q.Planned) })
		lacking := slices.ContainsFunc(f.Topics, func(t adminapi.MirrorTopic) bool { return t.Lag > 0 })
		if q.Planned && lacking {
			return cli.CheckFailed(false, "a producer has written to the source during the failover", "stop it, and run `millrace mirror fetch-late`")
		}
		if err == nil && q.Planned && slices.ContainsFunc(f.Offsets, isUnsettled) {
			return &cli.Failure{
				Exit: cli.ExitInconclusive, Message: "the failover has taken place, but a group is unsettled",
				Hint: "set the offsets that the report names before you start that group here",
			}
		}
		return err
	})
	c.Flags().BoolVar(&q.Planned, "planned", false, "wait until nothing is missing, or for an explicit --timeout")
	c.Flags().BoolVar(&request.DryRun, "dry-run", false, "only list last writes, groups, and what is not copied")
	c.Flags().BoolVar(&fence, "fence", false, "require a fence, on Kafka by deny ACLs; --fence=false leaves the source writable")
	c.Flags().StringVar(&request.Groups, "groups", "",
		"move only the groups that match `PATTERN`; the topics that they read stay mirrors")
	c.Flags().BoolVar(&request.AcceptLoss, "accept-loss", false,
		"with --planned: go on although a share group loses configs, dead letters or jobs")
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		request.Fence, request.NoFence = fence, !fence && c.Flags().Changed("fence")
		if request.Groups == "" && c.Flags().Changed("groups") {
			return cli.Usage(c, errors.New("--groups is empty"))
		}
		return nil
	}
	s.DestroysIf(c, cli.Changes(), "without --planned", func(_ *cobra.Command, args []string) string {
		if q.Planned {
			return ""
		}
		return "Fail over " + args[0] + " without waiting for missing records"
	})
	return c
}

func printFailover(s *cli.Session, f *adminapi.MirrorFailover, planned bool) error {
	switch {
	case f.Repeated:
		fmt.Fprintln(s.Out, "no topic was left to fail over; this is the report of the earlier failover:")
		printTopics(s, f, false)
	case len(f.Topics) > 0:
		printTopics(s, f, planned)
	case len(f.Groups) > 0:
		cli.Printf(s.Out, "moved %s: start the consumers here\n", human.Count(len(f.Groups), "group"))
	default:
		fmt.Fprintln(s.Out, "no topic was left to fail over")
	}
	return printGroups(s, f)
}

func printPreview(s *cli.Session, f *adminapi.MirrorFailover) error {
	w := s.Subtable("TOPIC", "STATE", "LAG", "LAST-WRITE")
	for _, t := range f.Topics {
		last := "unknown"
		if !t.LastWrite.IsZero() {
			last = human.Ago(t.LastWrite.UnixMilli())
		}
		w.Row(t.Topic, t.State, human.NumberOrDash(t.Lag), last)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	err := printGroups(s, f)
	printLines(s, "a planned failover would wait: ", f.Waiting)
	fmt.Fprintln(s.Out, "dry run: nothing was changed")
	return err
}

// printGroups prints all of a result that is not about single topics.
func printGroups(s *cli.Session, f *adminapi.MirrorFailover) (err error) {
	if len(f.Groups) > 0 {
		w := s.Subtable("GROUP", "TYPE", "AT-SOURCE", "BACKLOG")
		for _, g := range f.Groups {
			w.Row(g.Group, choose(g.Share, "share", "consumer"), choose(g.Active, "active", "stopped"), g.Backlog)
		}
		err = w.Flush()
	}
	for _, o := range f.Offsets {
		if isUnsettled(o) {
			continue // Missing has its position
		}
		cli.Printf(s.Out, "group %s, %s:%d: offset %s at the source and %d here; it continues at %s\n", o.Group, o.Topic, o.Partition,
			human.NumberOrDash(o.Source), o.Here, choose(o.Kept, "its own", "the source's"))
	}
	printLines(s, "incomplete: ", f.Missing)
	printLines(s, "note: ", f.Notes)
	return err
}

// isUnsettled reports whether a group has an offset in neither cluster, in a partition that was assigned to it.
func isUnsettled(o adminapi.MirrorOffset) bool { return o.Source < 0 && o.Here < 0 }

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func printTopics(s *cli.Session, f *adminapi.MirrorFailover, planned bool) {
	var names []string
	for _, t := range f.Topics {
		names = append(names, t.Topic)
	}
	cli.Printf(s.Out, "failed over %s\n  %s\n", human.Count(len(names), "topic"), strings.Join(names, ", "))
	seconds := 0.0
	for _, t := range f.Topics {
		seconds = max(seconds, t.LagSeconds)
		for _, p := range t.Partitions {
			switch {
			case p.SourceEnd > p.End:
				cli.Printf(s.Out, "  %s:%d lacks offsets %d to %d\n", t.Topic, p.Partition, p.End, p.SourceEnd-1)
			case p.Leader < 0, f.Confirmed && p.Paused:
				cli.Printf(s.Out, "  %s:%d may lack records: %s\n", t.Topic, p.Partition, p.Reason)
			}
			if p.LastStable < p.End {
				cli.Printf(s.Out, "  %s:%d: aborted the transactions that were open from offset %d on\n", t.Topic, p.Partition, p.LastStable)
			}
		}
	}
	switch {
	case f.Complete() && f.Fenced:
		fmt.Fprintln(s.Out, "nothing is missing\nthe source is fenced: it refuses writes to these topics")
	case f.Complete():
		cli.Printf(s.Out, "nothing is missing so far, but the failover could not prove that the source's producers have stopped%s\n",
			choose(planned, ": they were only silent", ""))
		fmt.Fprintln(s.Out, "`millrace mirror status` shows late writes until the mirror is deleted")
	case !f.Confirmed:
		cli.Printf(s.Out, "the source could not confirm its ends: what it took in the last %s may be missing; --json has the ends here\n", human.Seconds(max(seconds, 2)))
	}
	if f.GroupsAt.IsZero() {
		fmt.Fprintln(s.Out, "the age of the group offsets is unknown: groups may repeat records")
	} else {
		cli.Printf(s.Out, "group offsets are as of %s\n", human.Timestamp(f.GroupsAt.UnixMilli()))
	}
	printInUse(s, f.GroupsInUse)
	if f.RepairRegistry {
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
			"topics, with their partitions and offsets: read them with `millrace consume`, put them back with " +
			"`millrace mirror restore`, and delete the topics when you are done.",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Reads(),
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
