package tablecmd

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func verifyCommand(s *cli.Session) *cobra.Command {
	var failOnWarnings bool
	c := &cobra.Command{
		Use:   "verify TOPIC",
		Short: "Compare a table's rows with the log",
		Long: "Compare the content of a table's rows with the committed records that the log still has. The brokers read both, " +
			"including tiered records. The exit code is 1 if they differ, or a gap or warning is not acknowledged. " +
			"The exit code is 8 if nothing could be compared, or if the table lacks records and is paused, stopped or retrying.",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				return verify(ctx, s, k, args[0], failOnWarnings)
			})
		},
	}
	c.Flags().BoolVar(&failOnWarnings, "fail-on-warnings", true, "exit with 1 for an unacknowledged warning")
	c.Flags().Lookup("fail-on-warnings").Hidden = true
	return c
}

func verify(ctx context.Context, s *cli.Session, k admin.Client, topic string, failOnWarnings bool) error {
	var done, total atomic.Int64
	stop := s.ShowProgress(cli.Progress{Noun: "row", Done: &done, Fraction: func(time.Duration) float64 {
		return float64(done.Load()) / float64(max(total.Load(), 1))
	}})
	v, err := k.VerifyTable(ctx, topic, func(compared, rows int64) {
		total.Store(rows)
		done.Store(compared)
	})
	stop()
	if err != nil {
		return err
	}
	if err := s.Print(v, func() error { return printVerification(s, v) }); err != nil {
		return err
	}
	switch argument := human.ShellArgument(topic, "TOPIC"); {
	case v.Result == admin.TableDiffers:
		return cli.CheckFailed(false, "the table differs from the log", "`millrace table rebuild "+argument+"` writes it again from the log")
	case v.Result == admin.TableHasGaps:
		return cli.CheckFailed(false, "the table lacks "+human.Count(int(v.UnacceptedOffsets), "offset")+" that the log no longer has",
			"`millrace table explain "+argument+"` lists the gaps, and `millrace table accept-gaps "+argument+"` acknowledges them; "+
				"a paused or stopped table must continue first")
	case failOnWarnings && len(v.Warnings) > 0:
		return cli.CheckFailed(false, "the table may differ from its source: "+human.Count(len(v.Warnings), "warning"),
			"repair the table, or acknowledge with `millrace table accept-warnings "+argument+"`")
	case v.Result == admin.TableInconclusive:
		return &cli.Failure{Exit: cli.ExitInconclusive, Message: "nothing was compared: no record is in both the table and the log",
			Hint: "see `millrace table explain " + argument + "`"}
	case v.Result == admin.TableStalled:
		message := "the table lacks " + human.Count(int(v.Pending), "offset") + ", and is " + v.Stalled
		return &cli.Failure{Exit: cli.ExitInconclusive, Message: message,
			Hint: "see `millrace table explain " + argument + "`"}
	}
	return nil
}

func printVerification(s *cli.Session, v *admin.TableVerification) error {
	cli.Printf(s.Out, "%d of %s matched the log of %s\n", v.Matched, human.Count(int(v.Rows), "row"), v.Topic)
	for _, line := range []struct {
		n          int64
		noun, text string
	}{
		{v.Missing, "record", "without a row"},
		{v.Different, "row", "with other content than the record"},
		{v.Duplicates, "row", "repeating another row's offset"},
		{v.Unexpected, "row", "without a committed record"},
		{v.Unchecked, "row", "not compared: the log no longer has the records"},
		{v.GapOffsets, "offset", "in recorded gaps: the log no longer had them"},
		{v.Expired, "record", "not compared: the rows have expired"},
		{v.Pending, "offset", "not in the table yet"},
	} {
		if line.n > 0 {
			cli.Printf(s.Out, "  %s %s\n", human.Count(int(line.n), line.noun), line.text)
		}
	}
	printLines(s, "  warning: ", v.Warnings)
	if len(v.Examples) == 0 {
		return nil
	}
	w := s.Subtable("DIFFERENCE", "PARTITION", "OFFSET", "FILE")
	for _, d := range v.Examples {
		w.Row(d.Kind, d.Partition, d.Offset, human.OrDash(d.File))
	}
	return w.Flush()
}

func acceptGapsCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "accept-gaps TOPIC",
		Short: "Acknowledge the records that a table has missed",
		Long: "Acknowledge the gaps that a table has now, so that `table verify` no longer fails for them. " +
			"They stay recorded. An upsert table that has paused for missed tombstones continues, " +
			"but `table verify` fails while it keeps a deleted row.",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				r, err := k.AcceptTableGaps(ctx, args[0])
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"topic": args[0], "offsets": r.Offsets}, func() error {
					_, err := cli.Printf(s.Out, "acknowledged %s that table %s lacks\n", human.Count(int(r.Offsets), "more offset"), args[0])
					return err
				})
			})
		},
	}
}

func acceptWarningsCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "accept-warnings TOPIC",
		Short: "Acknowledge a table's warnings",
		Long: "Acknowledge missing columns and large values, rows that a snapshot did not repeat, and " +
			"ambiguous aliases, so that `table verify` no longer fails for them. No row changes, but a table " +
			"that has paused for aliases continues, and may put two fields in one column. " +
			"Another column, row, snapshot or schema causes a new warning.",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				r, err := k.AcceptTableWarnings(ctx, args[0])
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"topic": args[0], "warnings": r.Warnings}, func() error {
					cli.Printf(s.Out, "acknowledged %s of table %s\n", human.Count(len(r.Warnings), "warning"), args[0])
					printLines(s, "  ", r.Warnings)
					return nil
				})
			})
		},
	}
}
