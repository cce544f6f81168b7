package clustercmd

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/level"
	"millrace/internal/client/admin"
)

func upgradeCommand(s *cli.Session) *cobra.Command {
	var finish bool
	c := &cobra.Command{
		Use:   "upgrade",
		Short: "Show feature levels, and with --finish finalize a rolling upgrade",
		Long: "Show the cluster's feature level, and the highest level that each broker supports.\n\n" +
			"To upgrade, do a rolling restart with the new release. No new format is written until --finish, so until then every " +
			"broker can be rolled back. Afterwards the old release refuses the data directories. See docs/upgrading.md.",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return withCluster(c.Context(), s, func(ctx context.Context, k admin.Client, d *admin.Cluster) error {
				if d.Level == nil {
					return &cli.Failure{Exit: cli.ExitRefused, Message: "the brokers run a release without feature levels",
						Hint: "if they are Millrace, do a rolling restart with this release first; for Apache Kafka, use kafka-features.sh"}
				}
				if finish && d.Level.Current < int16(level.Newest) {
					if err := k.FinishUpgrade(ctx); err != nil {
						return err
					}
					d.Level.Current, d.Level.Waiting = int16(level.Newest), []string{}
				}
				return s.Print(d.Level, func() error { return printUpgrade(s, d) })
			})
		},
	}
	c.Flags().BoolVar(&finish, "finish", false, "raise the cluster's feature level; the old release can then no longer open the data directories")
	s.DestroysWith(c, cli.Reads(), "finish", cli.Ask("Finish the upgrade, after which no broker can be downgraded"))
	return c
}

// printLevel lists the features that await an unfinished upgrade.
func printLevel(out io.Writer, l *admin.FeatureLevel) {
	if l == nil || len(l.Waiting) == 0 {
		return
	}
	fmt.Fprintf(out, "feature level %d of %d: these features require `%s`\n", l.Current, level.Newest, level.Finish)
	for _, what := range l.Waiting {
		fmt.Fprintln(out, "  "+what)
	}
}

func printUpgrade(s *cli.Session, d *admin.Cluster) error {
	l := d.Level
	fmt.Fprintf(s.Out, "cluster %s uses feature level %d; this release supports up to %d\n", d.ID, l.Current, level.Newest)
	w := s.Subtable("BROKER", "ADDRESS", "KNOWS LEVEL", "")
	for i, p := range l.Programs {
		knows, what := fmt.Sprint(p.Knows), ""
		switch {
		case p.Knows == 0:
			knows, what = "unknown", "unreachable: start it, or remove it if it is permanently gone"
		case p.Knows < int16(level.Newest):
			what = "restart it with this release"
		}
		w.Row(p.Broker, fmt.Sprintf("%s:%d", d.Brokers[i].Host, d.Brokers[i].Port), knows, what)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	printLevel(s.Out, l)
	return nil
}
