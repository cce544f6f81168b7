package checkcmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/system/textfile"
	"millrace/linearizability"
)

// Command returns `millrace check`.
func Command(s *cli.Session) *cobra.Command {
	var o linearizability.Options
	c := &cobra.Command{
		Use:   "check FILE",
		Short: "Check a client history for consistency violations",
		Long: "Read a history (one JSON operation per line; - reads standard input) and check that no acknowledged record is lost, " +
			"duplicated or reordered, that all readers see the same log, and that produces and end-offset queries are linearizable. " +
			"`millrace sim --history FILE` and `millrace chaos --keep` write histories, but they can come from any Kafka cluster. " +
			"See docs/internals/history-format.md.",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE:        func(_ *cobra.Command, args []string) error { return check(s, args[0], o) },
	}
	c.Flags().BoolVar(&o.Compacted, "compacted", false, "allow records to be missing from within the log")
	c.Flags().BoolVar(&o.Polled, "polled", false, "consumers read every log to its end: report records that none of them saw")
	c.Flags().BoolVar(&o.WriteCycles, "write-cycles", false, "also report transactions with interleaved writes (G0), which Kafka allows")
	c.Flags().IntVar(&o.Operations, "operations", 5000, "maximum number of operations per log to check for linearizability")
	return c
}

func check(s *cli.Session, name string, o linearizability.Options) error {
	in := s.In
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		in = file
	}
	history, err := linearizability.Read(textfile.NewReader(in))
	if err != nil {
		return err
	}
	violations := linearizability.Verify(history, o)
	if s.JSON {
		if violations == nil {
			violations = []linearizability.Violation{}
		}
		if err := s.PrintJSON(map[string]any{"operations": len(history), "violations": violations}); err != nil {
			return err
		}
	} else {
		for _, v := range violations {
			fmt.Fprintln(s.Out, v)
		}
		fmt.Fprintf(s.Out, "%s, %s\n", human.Count(len(history), "operation"), human.Count(len(violations), "violation"))
	}
	if len(violations) > 0 {
		return &cli.Failure{Exit: cli.ExitFailed, Message: human.Count(len(violations), "violation")}
	}
	return nil
}
