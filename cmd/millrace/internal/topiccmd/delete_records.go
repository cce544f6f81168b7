package topiccmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/starttime"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func parseBefore(text string) (admin.Cutoff, error) {
	if text == "" {
		return admin.Cutoff{}, errors.New("specify the cutoff with --before")
	}
	if text == "end" {
		return admin.Cutoff{End: true}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return admin.Cutoff{Offset: n}, nil
	}
	t, err := human.ParseTime(text, time.Now())
	if err != nil {
		return admin.Cutoff{}, fmt.Errorf("--before %s: must be an offset, end, a time such as 2006-01-02T15:04:05, or an age such as 36h", text)
	}
	return admin.Cutoff{Time: t}, nil
}

func deleteRecordsCommand(s *cli.Session) *cobra.Command {
	var text string
	c := &cobra.Command{
		Use:        "delete-records TOPIC[:PARTITION,...]...",
		SuggestFor: []string{"truncate", "purge"},
		Short:      "Delete the oldest records of topics",
		Long: "Delete the oldest records of topics, in all partitions or in the given ones. The log start offset advances; the " +
			"remaining records keep their offsets.\n\n" +
			"--before end deletes the records that a partition had when the command began, and keeps later ones. If that end cannot be " +
			"determined, the partition is not emptied, and the command fails. On Apache Kafka it depends on timestamps, and says so. " +
			"See docs/retention.md.",
		Example: "  millrace topic delete-records orders --before 36h\n" +
			"  millrace topic delete-records orders:0,3 --before 1000\n" +
			"  millrace topic delete-records orders --before end",
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			began := starttime.Of(c.Context())
			before, err := parseBefore(text)
			if err != nil {
				return cli.Usage(c, err)
			}
			selected, err := admin.ParseTopics(args)
			if err != nil {
				return cli.Usage(c, err)
			}
			query := admin.ReadersQuery{Topics: slices.Collect(maps.Keys(selected))}
			// The ends come first: listing readers may wait for a broker, and the question for the user.
			readEnds := func(ctx context.Context, k admin.Client) {
				if before.End && before.Ends == nil {
					before.Ends = k.ReadLogEnds(ctx, began, query.Topics...)
					for _, caveat := range before.Ends.Caveats() {
						fmt.Fprintln(s.Err, caveat)
					}
				}
			}
			s.WarnBeforeQuestion(func(ctx context.Context, k admin.Client) {
				readEnds(ctx, k)
				warnOfReaders(ctx, s, k, query)
				if before.End {
					fmt.Fprintln(s.Err, "the end offsets have been read; later records are kept")
				}
			})
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				readEnds(ctx, k)
				readers := readersOf(ctx, s, k, query)
				done, err := k.DeleteRecords(ctx, args, before)
				maps.DeleteFunc(readers, func(name string, _ admin.TopicReaders) bool {
					return !slices.ContainsFunc(done, func(d admin.DeletedRecords) bool { return d.Topic == name })
				})
				noteReaders(s, readers)
				return cli.PrintResults(s, map[string]any{"partitions": done, "readers": readers}, done, err, func(d admin.DeletedRecords) {
					fmt.Fprintf(s.Out, "partition %d of topic %s begins at offset %d\n", d.Partition, d.Topic, d.LogStart)
				})
			})
		},
	}
	c.Flags().StringVar(&text, "before", "", "first `offset` to keep; or a time or an age (36h), to delete older records; or end, to delete all")
	s.Destroys(c, cli.Ask("Delete records of %s", "before"))
	return c
}
