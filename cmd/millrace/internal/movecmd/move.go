package movecmd

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace move`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "move",
		Aliases:    []string{"reassign", "reassign-partitions"},
		SuggestFor: []string{"moves", "reassignment"},
		Short:      "Reassign partitions to other brokers",
		Long: "Reassign partitions online: move replicas to other brokers, change the replication factor, or change the preferred " +
			"leader.\n\n" +
			"Reassignments continue after the command exits. Plans use the file format of kafka-reassign-partitions.sh. See " +
			"docs/reassignment.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, planCommand(s), startCommand(s), listCommand(s), explainCommand(s), cancelCommand(s), throttleCommand(s))
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:        "list [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"ls", "status", "describe"},
		Short:      "List reassignments in progress, with bytes, rate and time left",
		Long: "List reassignments in progress, including the refill of a replaced broker. While data is left to copy, the command " +
			"observes it for up to three seconds to measure the rate. A broker copies a few partitions at a time, so the others have no rate yet.",
		Example:     "  millrace move list\n  millrace move list orders",
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			if _, err := admin.ParseTopics(args); err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				moves, err := k.ListReassignments(ctx, args)
				if err != nil {
					return err
				}
				all := k.MeasureRates(ctx, moves)
				if err := moveList.Print(s, moves); err != nil || s.JSON {
					return err
				}
				if all.Total > 0 {
					cli.Printf(s.Out, "%s: %s\n", human.Count(len(moves), "reassignment"), all.Summary())
				}
				if slices.ContainsFunc(moves, awaitsNewReplica) {
					cli.Printf(s.Out, "%s\n", cancelHint)
				}
				return nil
			})
		},
	}
}

const cancelHint = "if a new replica will not return, or has no space, run `millrace move cancel TOPIC`"

func awaitsNewReplica(m admin.Reassignment) bool {
	return !m.Decided && !m.NoController && len(m.Down)+len(m.Full) > 0
}

// moveList is the output of the list command.
var moveList = cli.List[admin.Reassignment]{
	Key:     "moves",
	Empty:   "no reassignments in progress",
	Columns: []string{"TOPIC", "PARTITION", "FROM", "TO", "BEGUN", "STATE", "COPIED", "RATE", "TIME LEFT", "WHY"},
	Row: func(m *admin.Reassignment) []any {
		rate, timeLeft := m.Pace()
		return []any{m.Topic, m.Partition, m.From, m.To, human.Ago(m.Begun), admin.ReassignmentState(m), m.Copied(), rate, timeLeft, human.OrDash(m.Reason)}
	},
}

func cancelCommand(s *cli.Session) *cobra.Command {
	var all, dry bool
	c := &cobra.Command{
		Use:        "cancel [TOPIC[:PARTITION,...]...]",
		SuggestFor: []string{"stop", "abort"},
		Short:      "Cancel reassignments and keep the current replicas",
		Long: "Cancel reassignments: the partitions keep their current replicas, and partial copies are deleted. A partition that has " +
			"already switched to its new replicas is not moved back; start another reassignment for that.",
		Example:     "  millrace move cancel orders:0,1\n  millrace move cancel --all",
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			_, err := admin.ParseTopics(args)
			if err == nil && all == (len(args) > 0) {
				err = errors.New("specify either topics or --all")
			}
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				cancelled, err := k.CancelReassignments(ctx, args, dry)
				if !dry {
					defer noteThrottle(ctx, s, k, topicsOf(cancelled))
				}
				return cli.PrintResults(s, map[string]any{"cancelled": cancelled, "dryRun": dry}, cancelled, err, func(m admin.Reassignment) {
					cli.Printf(s.Out, "%s stays on %s%s\n", m.TopicPartition(), human.Brokers(m.From), map[bool]string{true: " (not cancelled yet: --dry-run)"}[dry])
				})
			})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "cancel all reassignments in progress")
	c.Flags().BoolVar(&dry, "dry-run", false, "only show which reassignments would be cancelled")
	return c
}

func topicsOf(moves []admin.Reassignment) (topics []string) {
	for _, m := range moves {
		topics = append(topics, m.Topic)
	}
	return topics
}

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "explain TOPIC:PARTITION",
		Short:       "Explain a partition's placement and the state of its reassignment",
		Example:     "  millrace move explain orders:0",
		Args:        cobra.RangeArgs(1, 2),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			topic, index, err := cli.PartitionArgument(c, args)
			if err != nil {
				return err
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				e, err := k.ExplainReassignment(ctx, topic, index)
				if err != nil {
					return err
				}
				return cli.PrintResults(s, e, e.Text, nil, func(line string) { cli.Printf(s.Out, "%s\n", line) })
			})
		},
	}
}
