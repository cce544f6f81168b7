package transactioncmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "explain TOPIC[:PARTITION,...]",
		Short: "Show which transaction blocks read_committed consumers",
		Long: "Consumers with isolation.level=read_committed read a partition only up to its last stable offset: the first record of " +
			"the oldest open transaction. Show that transaction, its age, and what will end it.",
		Example:     "  millrace transaction explain orders\n  millrace transaction explain orders:3",
		Args:        cobra.RangeArgs(1, 2),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			topic, partitions, err := cli.SplitPartitions(strings.Join(args, ":"))
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				held, err := k.BlockedPartitions(ctx, topic, partitions)
				if err != nil {
					return err
				}
				if s.JSON {
					return s.PrintJSON(map[string]any{"held": held})
				}
				if len(held) == 0 {
					fmt.Fprintf(s.Out, "no transaction blocks consumers of %s: they can read all committed records\n", strings.Join(args, ":"))
				}
				for i := range held {
					fmt.Fprintln(s.Out, strings.Join(held[i].Text, "\n  "))
				}
				return nil
			})
		},
	}
}
