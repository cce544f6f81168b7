package topiccmd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
)

// Command returns `millrace topic`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "topic",
		Short: "Create, describe, alter and delete topics",
	}
	cli.Family(c)
	s.AddClientCommands(c,
		createCommand(s), listCommand(s), describeCommand(s), alterCommand(s), deleteCommand(s),
		deleteRecordsCommand(s), electCommand(s), explainCommand(s),
	)
	s.AddClientCommands(c, deletedCommands(s)...)
	return c
}

func createCommand(s *cli.Session) *cobra.Command {
	var (
		partitions  int32
		replication int16
		configs     []string
		ifNotExists bool
	)
	c := &cobra.Command{
		Use:        "create NAME...",
		SuggestFor: []string{"add", "new"},
		Short:      "Create topics",
		Example: "  millrace topic create orders --partitions 6 --config retention.ms=7d\n" +
			"  millrace topic create logs -p 12 -r 3 -c retention.bytes=10GB",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, names []string) error {
			set, err := cli.ParsePairs("--config", configs)
			if err != nil {
				return cli.Usage(c, err)
			}
			values := map[string]*string{}
			for _, p := range set {
				if values[p.Name], err = cli.ConfigValue(p.Name, p.Value); err != nil {
					return err
				}
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				checker, changes := changecheck.Checker{Admin: k}, changecheck.NewTopicConfigs(names[0], values)
				warnings, err := checker.Approve(ctx, changecheck.Consent{}, changes...)
				if err != nil {
					return err
				}
				created, err := k.CreateTopics(ctx, names, partitions, replication, values, ifNotExists)
				result := map[string]any{"topics": created}
				if len(created) > 0 {
					s.Warn(result, warnings)
				}
				return cli.PrintResults(s, result, created, err, func(t admin.CreatedTopic) {
					if t.Existed {
						cli.Printf(s.Out, "topic %s already exists\n", t.Name)
					} else {
						cli.Printf(s.Out, "created topic %s with %s\n", t.Name, human.Count(int(t.Partitions), "partition"))
					}
				})
			})
		},
	}
	c.Flags().Int32VarP(&partitions, "partitions", "p", -1, "number of partitions (-1: the broker's num.partitions)")
	c.Flags().Int16VarP(&replication, "replication-factor", "r", -1, "replicas per partition (-1: the broker's default.replication.factor)")
	c.Flags().StringArrayVarP(&configs, "config", "c", nil, "a topic config, as `name=value`; may be repeated")
	c.Flags().BoolVar(&ifNotExists, "if-not-exists", false, "ignore topics that already exist")
	return c
}

func deleteCommand(s *cli.Session) *cobra.Command {
	var ifExists bool
	c := &cobra.Command{
		Use:        "delete NAME...",
		SuggestFor: []string{"remove", "rm", "drop"},
		Short:      "Delete topics with all their records",
		Long: "Delete topics with all their records. The confirmation and the output name the groups, tables and mirrors that read " +
			"them, and their set-aside copies, which are deleted too. Neither prevents the deletion.",
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			copies := copyWarner{session: s}
			s.WarnBeforeQuestion(func(ctx context.Context, k admin.Client) {
				warnOfReaders(ctx, s, k, admin.ReadersQuery{Topics: names})
				copies.ofTopics(ctx, k, names)
			})
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				copies.ofTopics(ctx, k, names)
				readers := readersOf(ctx, s, k, admin.ReadersQuery{Topics: names, Lag: true})
				d, err := k.DeleteTopics(ctx, names, ifExists)
				if d != nil {
					maps.DeleteFunc(readers, func(name string, _ admin.TopicReaders) bool { return !slices.Contains(d.Deleted, name) })
					d.Readers = readers
					noteReaders(s, readers)
					noteIncompleteTables(s, d)
				}
				return s.PrintDeletion("topic", d, err)
			})
		},
	}
	c.Flags().BoolVar(&ifExists, "if-exists", false, "ignore topics that do not exist")
	s.Destroys(c, cli.Ask("Delete topic %s with all records"))
	return c
}

func noteIncompleteTables(s *cli.Session, d *admin.Deletion) {
	const waiting = "it has table.deletion.wait.ms to catch up"
	for _, name := range d.Deleted {
		for _, r := range d.Readers[name].Known {
			switch {
			case r.Kind != adminapi.ReaderTable:
			case r.LagIncomplete:
				s.Note("the table of %s is kept, but may lack records: its lag was unknown; %s", name, waiting)
			case r.Lag > 0:
				s.Note("the table of %s is kept, but lacked %s just before the deletion; %s", name, human.Count(int(r.Lag), "offset"), waiting)
			}
		}
	}
}

// alterCommand returns `topic alter`, which adds partitions. `millrace config alter` changes configs.
func alterCommand(s *cli.Session) *cobra.Command {
	var partitions int32
	c := &cobra.Command{
		Use:     "alter NAME...",
		Aliases: []string{"add-partitions"},
		Short:   "Add partitions to topics",
		Long: "Add partitions to topics. Existing records stay in place, so new records may go to a different partition than earlier " +
			"ones with the same key. The partition count cannot be reduced.\n\n" +
			"A topic in which an ordered share group has unfinished records is refused, unless it has " +
			"millrace.share.reordering.enable=true.\n\n" +
			"To change configs, use `millrace config alter topic NAME`.",
		Example:     "  millrace topic alter orders --partitions 12",
		Args:        cobra.MinimumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, names []string) error {
			if partitions < 1 {
				return cli.Usage(c, fmt.Errorf("specify the new partition count with --partitions"))
			}
			return addPartitions(c.Context(), s, names, partitions)
		},
	}
	c.Flags().Int32VarP(&partitions, "partitions", "p", 0, "new total number of partitions")
	c.Flags().BoolP("yes", "y", false, "accepted for older scripts; the command does not ask")
	c.Flags().Lookup("yes").Hidden = true
	return c
}

func addPartitions(ctx context.Context, s *cli.Session, names []string, partitions int32) error {
	return s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		done, err := k.AddPartitions(ctx, names, partitions)
		result := map[string]any{"topics": done}
		return cli.PrintResults(s, result, done, err, func(t admin.AlteredTopic) {
			fmt.Fprintf(s.Out, "topic %s has %s\n", t.Name, human.Count(int(t.Partitions), "partition"))
		})
	})
}
