package recovercmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/node/host"
	"millrace/node/offline"
	"millrace/wal"
)

func divergedCommand(s *cli.Session) *cobra.Command {
	var dir, walDir string
	var dry bool
	c := &cobra.Command{
		Use:   "diverged --data DIRECTORY",
		Short: "Discard a broker's replicas that are from another history",
		Long: "Empty the replicas of a stopped broker that `millrace cluster health` reports as replica-diverged. After its next start " +
			"the broker copies them from their leaders. Its other replicas stay as they are.\n\n" +
			"Records and metadata changes that only these replicas have are lost, so keep the snapshot that the directory was " +
			"restored from. See docs/snapshots.md.",
		Example: "  millrace recover diverged --data d3 --dry-run\n  millrace recover diverged --data d3",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if dir == "" {
				return cli.Usage(c, errors.New("specify the broker's data directory with --data"))
			}
			return discardDiverged(c.Context(), s, dir, walDir, dry)
		},
	}
	c.Flags().StringVar(&dir, "data", "", "data `DIRECTORY` of a stopped broker")
	c.Flags().StringVar(&walDir, "wal-dir", "", walDirUsage)
	c.Flags().BoolVar(&dry, "dry-run", false, "only list the replicas; works on a read-only mount")
	s.Destroys(c, cli.Ask("Discard this broker's replicas from another history, with the records that only they have"))
	return c
}

func discardDiverged(ctx context.Context, s *cli.Session, dir, walDir string, dry bool) error {
	var found offline.Diverged
	err := rewriteDirectory(ctx, s, dir, walDir, dry, func(h host.Host) (err error) {
		found, err = offline.DiscardDiverged(h, wal.Options{}, !dry)
		return err
	})
	if err != nil {
		return err
	}
	if s.JSON {
		return s.PrintJSON(found)
	}
	if !found.Metadata && found.Shards == 0 {
		fmt.Fprintf(s.Out, "broker %d has not found a replica from another history: nothing was changed\n", found.Node)
		return nil
	}
	fmt.Fprintf(s.Out, "broker %d has replicas from another history:\n", found.Node)
	if found.Metadata {
		fmt.Fprintln(s.Out, "  the cluster metadata, with any topics that only it has")
	}
	if found.Shards > 0 {
		fmt.Fprintf(s.Out, "  %s, with %s\n", human.Count(found.Shards, "shard"), human.Count(len(found.Partitions), "partition"))
	}
	for _, name := range found.Partitions {
		fmt.Fprintf(s.Out, "    %s\n", name)
	}
	if dry {
		fmt.Fprintln(s.Out, "nothing was changed")
		return nil
	}
	fmt.Fprintln(s.Out, "they are discarded: start the broker, then run `millrace cluster health --wait`")
	return nil
}
