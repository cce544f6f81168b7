package tablecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// description is the result of `table describe`.
type description struct {
	*admin.Table
	Readers []admin.TableReader `json:"readers"`
}

func describeCommand(s *cli.Session) *cobra.Command {
	var wait bool
	var reader string
	c := &cobra.Command{
		Use:         "describe TOPIC",
		Short:       "Show columns, offsets, and how to connect readers",
		Example:     "  millrace table describe orders\n  millrace table describe orders --wait --reader duckdb > lake.sql",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			only := slices.Index(admin.TableReaderNames, reader)
			if only < 0 && c.Flags().Changed("reader") {
				return cli.Usage(c, fmt.Errorf("--reader must be one of %s", strings.Join(admin.TableReaderNames, ", ")))
			}
			t, err := awaitTable(c, s, args[0], wait)
			if err != nil {
				return err
			}
			access, err := catalogAccess(c.Context(), s, t)
			if err != nil {
				return err
			}
			d := description{t, t.Readers(access)}
			if only < 0 {
				return s.Print(d, func() error { return d.print(s) })
			}
			return s.Print(d.Readers[only], func() error {
				printLines(s, "", d.Readers[only].Connect)
				return nil
			})
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, "wait until the table has the records committed so far")
	c.Flags().StringVar(&reader, "reader", "", "print only the lines that connect `ENGINE`: duckdb, pyiceberg or spark")
	return c
}

// awaitTable waits for fixed offsets, because the lag of a busy topic is never zero.
func awaitTable(c *cobra.Command, s *cli.Session, topic string, wait bool) (t *admin.Table, _ error) {
	var goal *admin.Table
	var reached bool
	var reported string
	hint := "see `millrace table explain " + human.ShellArgument(topic, "TOPIC") + "`"
	err := s.Poll(c, wait, func(ctx context.Context, k admin.Client) (bool, error) {
		current, err := k.DescribeTable(ctx, topic)
		if err != nil {
			return false, err
		}
		t = current
		if !wait {
			return true, nil
		}
		if t.State == adminapi.TableStopped || (t.State == adminapi.TablePaused && !t.Rebuilding) {
			return false, cli.CheckFailed(false, fmt.Sprintf("the table is %s: %s", t.State, t.Reason), hint)
		}
		if t.Reason != "" && t.Reason != reported {
			reported = t.Reason
			s.Note("waiting: %s", human.OneLine(reported))
		}
		if goal == nil && t.State == adminapi.TableActive && len(t.Partitions) > 0 {
			goal = t
		}
		reached = goal != nil && t.Reached(goal)
		return reached, nil
	})
	if err == nil && wait && !reached {
		return nil, cli.CheckFailed(true, "the table has not caught up", hint)
	}
	return t, err
}

// catalogAccess assumes that a reader authenticates to the built-in catalog as this command does to the brokers.
func catalogAccess(ctx context.Context, s *cli.Session, t *admin.Table) (access admin.CatalogAccess, _ error) {
	if t.Catalog.URL != "" {
		return access, nil
	}
	if s.Config != nil && s.Config.Mechanism != nil {
		access.Auth = "basic"
		if s.Config.User == "" {
			access.Auth = "bearer"
		}
	}
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) (err error) {
		access.BaseURL, err = k.HTTPAddress(ctx)
		return err
	})
	if err == nil && access.BaseURL == "" {
		s.Note("no broker reports an address with the HTTP APIs, which the catalog needs: see --http in `millrace start --help`")
	}
	return access, err
}

func printLines(s *cli.Session, prefix string, lines []string) {
	for _, line := range lines {
		cli.Printf(s.Out, "%s%s\n", prefix, line)
	}
}

func (d description) print(s *cli.Session) error {
	cli.Printf(s.Out, "table %s, %s, commit interval %s\n", d.Name, d.State, d.Interval())
	if d.Reason != "" {
		cli.Printf(s.Out, "  reason: %s\n", d.Reason)
	}
	if d.Rebuilding {
		cli.Printf(s.Out, "  a rebuild was requested\n")
	}
	printLines(s, "  warning: ", d.Warnings)
	printLines(s, "  not checked: ", d.NotChecked)
	if d.UUID != "" {
		cli.Printf(s.Out, "  rows: %s, of which %s with kafka_error\n", human.NumberOrDash(d.Rows), human.NumberOrDash(d.ErrorRows))
		cli.Printf(s.Out, "  files: %s, %s\n", human.NumberOrDash(d.Files), size(d.Bytes))
		cli.Printf(s.Out, "  snapshots: %d, last commit %s\n", d.Snapshots, lastCommit(&d.TableStatus))
		cli.Printf(s.Out, "  metadata: %s\n", cmp.Or(d.MetadataLocation, d.Location))
	}
	if len(d.PartitionedBy) > 0 {
		cli.Printf(s.Out, "  partitioned by: %s\n", strings.Join(d.PartitionedBy, ", "))
	}
	for _, g := range d.Gaps {
		offsets := "offsets"
		if g.Removed > 0 {
			offsets = fmt.Sprint(g.Removed, " of the offsets")
		}
		cli.Printf(s.Out, "  gap: partition %d lacks %s %d to %d\n", g.Partition, offsets, g.First, g.End-1)
	}
	for _, tag := range d.Tags {
		cli.Printf(s.Out, "  tag: %s, snapshot %d\n", tag.Name, tag.SnapshotID)
	}
	for _, c := range d.SplitColumns {
		cli.Printf(s.Out, "  note: %s\n", c)
	}
	if err := d.printColumns(s); err != nil {
		return err
	}
	if err := d.printPartitions(s); err != nil {
		return err
	}
	for _, r := range d.Readers {
		// Python would reject indented lines.
		cli.Printf(s.Out, "\n# %s\n", r.Name)
		printLines(s, "", append(r.Connect, r.Query))
	}
	return nil
}

func (d description) printColumns(s *cli.Session) error {
	if len(d.Columns) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	w := s.Subtable("COLUMN", "TYPE")
	for _, c := range d.Columns {
		w.Row(c.Name, c.Type)
	}
	return w.Flush()
}

func (d description) printPartitions(s *cli.Session) error {
	if len(d.Partitions) == 0 {
		return nil
	}
	fmt.Fprintln(s.Out)
	w := s.Subtable("PARTITION", "LOG-START", "TABLE-END", "STABLE-END", "")
	for _, p := range d.Partitions {
		w.Row(p.Partition, human.NumberOrDash(p.LogStart), p.Offset, human.NumberOrDash(p.StableEnd), admin.TablePartitionRemark(p))
	}
	return w.Flush()
}
