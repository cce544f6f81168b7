package tablecmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// Command returns `millrace table`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "table",
		SuggestFor: []string{"iceberg", "parquet", "lake"},
		Short:      "Inspect, verify, rebuild and drop Iceberg tables",
		Long: "A topic with table.enable=true is also written to an Iceberg table, which DuckDB, Spark and pyiceberg can query. " +
			"See docs/tables.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, listCommand(s), describeCommand(s), explainCommand(s), verifyCommand(s), rebuildCommand(s), takeOverCommand(s),
		acceptGapsCommand(s), acceptWarningsCommand(s), dropCommand(s))
	return c
}

func listCommand(s *cli.Session) *cobra.Command {
	list := cli.List[adminapi.TableStatus]{
		Key:     "tables",
		Empty:   "no tables; the topic config table.enable=true creates one",
		Columns: []string{"TOPIC", "STATE", "ROWS", "FILES", "SIZE", "LAG", "LAST-COMMIT", ""},
		Row: func(t *adminapi.TableStatus) []any {
			remarks := t.Warnings
			if t.Reason != "" {
				remarks = append([]string{t.Reason}, remarks...)
			}
			remark := strings.Join(remarks, "; ")
			if t.UUID == "" {
				return []any{t.Topic, t.State, "-", "-", "-", "-", "-", remark}
			}
			lag := t.Lag
			if lag == 0 && t.State == adminapi.TableRetrying { // the sum omits a partition whose leader did not respond
				lag = -1
			}
			return []any{t.Topic, t.State, human.NumberOrDash(t.Rows), human.NumberOrDash(t.Files), size(t.Bytes),
				human.NumberOrDash(lag), lastCommit(t), remark}
		},
	}
	return &cobra.Command{
		Use:         "list",
		Short:       "List tables with their state, size and lag",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				tables, err := k.Tables(ctx)
				if err != nil {
					return err
				}
				return list.Print(s, tables)
			})
		},
	}
}

// size is unknown if another engine has left it out of its snapshot.
func size(bytes int64) string {
	if bytes < 0 {
		return "-"
	}
	return human.Bytes(bytes)
}

func lastCommit(t *adminapi.TableStatus) string {
	if t.LastCommitMs == 0 {
		return "-"
	}
	return human.Timestamp(t.LastCommitMs)
}

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "explain TOPIC",
		Short:       "Explain why a table lacks records or is paused",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				t, err := k.DescribeTable(ctx, args[0])
				if err != nil {
					return err
				}
				findings := t.Explain()
				return s.Print(map[string]any{"topic": t.Topic, "state": t.State, "findings": findings}, func() error {
					for _, f := range findings {
						cli.Printf(s.Out, "%s\n", f.Message)
						if f.Action != "" {
							cli.Printf(s.Out, "  %s\n", f.Action)
						}
					}
					return nil
				})
			})
		},
	}
}

func rebuildCommand(s *cli.Session) *cobra.Command {
	var q adminapi.TableRebuildRequest
	c := &cobra.Command{
		Use:   "rebuild TOPIC",
		Short: "Empty a table and fill it again from the log",
		Long: "Empty a table and fill it again from the beginning of the log. Rows whose records the log no longer has do not return. " +
			"The old rows are not deleted from the bucket: see docs/table-operations.md.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Topic = args[0]
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				if err := k.RebuildTable(ctx, q); err != nil {
					return err
				}
				return s.Print(map[string]any{"topic": q.Topic, "requested": true}, func() error {
					_, err := cli.Printf(s.Out, "requested a rebuild; `millrace table describe --wait %s` waits for its end\n",
						human.ShellArgument(q.Topic, "TOPIC"))
					return err
				})
			})
		},
	}
	c.Flags().BoolVar(&q.TakeOver, "take-over", false, "rebuild a table that another cluster has written")
	s.Destroys(c, cli.Ask("Replace the rows of table %s with the records that the log has now", "take-over"))
	return c
}

func takeOverCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "take-over TOPIC",
		Short: "Continue a table that a copy of the cluster has paused",
		Long: "Continue a table with this cluster's rows, after a copy of the data directories has paused it. " +
			"The rows that the other cluster has added leave the table, and its files are kept. " +
			"It fails while the other cluster runs, which takes up to 13 s to tell, and if that cluster has deleted files of the table.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				if err := k.RebuildTable(ctx, adminapi.TableRebuildRequest{Topic: args[0], KeepRows: true}); err != nil {
					return err
				}
				return s.Print(map[string]any{"topic": args[0], "owned": true}, func() error {
					_, err := cli.Printf(s.Out, "this cluster owns table %s, with its rows\n", args[0])
					return err
				})
			})
		},
	}
	s.Destroys(c, cli.Ask("Take table %s over, and remove the rows that the other cluster has added"))
	return c
}
