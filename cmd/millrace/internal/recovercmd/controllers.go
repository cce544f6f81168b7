package recovercmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/server/walplace"
	"millrace/node/host"
	"millrace/node/host/machine"
	"millrace/node/offline"
	"millrace/wal"
)

const walDirUsage = "`DIRECTORY` of the write-ahead log (default: where the broker last had it)"

func controllersCommand(s *cli.Session) *cobra.Command {
	var dir, walDir string
	var dry bool
	c := &cobra.Command{
		Use:   "controllers --data DIRECTORY",
		Short: "Rebuild the controller quorum from one surviving broker",
		Long: "Make a stopped broker the only voter of the controller quorum, which holds the cluster metadata: topics, configs, users " +
			"and replica assignments. Use it when a majority of the voters is permanently lost. Other brokers become voters again " +
			"automatically when they join, with empty or existing data directories. If a majority of the voters is still working, " +
			"it refuses this broker, which must then be replaced.\n\n" +
			"Metadata changes that only the lost brokers had are lost. If several directories survive, choose the one with the " +
			"highest term, and within that term the highest entry: --dry-run shows both. On a tie, choose one that has " +
			"not dropped a write. See docs/recovering.md.",
		Example: "  millrace recover controllers --data d1 --dry-run\n  millrace recover controllers --data d1",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if dir == "" {
				return cli.Usage(c, errors.New("specify the surviving data directory with --data"))
			}
			return recoverControllers(c.Context(), s, dir, walDir, dry)
		},
	}
	c.Flags().StringVar(&dir, "data", "", "data `DIRECTORY` of a stopped broker")
	c.Flags().StringVar(&walDir, "wal-dir", "", walDirUsage)
	c.Flags().BoolVar(&dry, "dry-run", false, "only report the directory's metadata position; works on a read-only mount")
	s.Destroys(c, cli.Ask("Make this broker the only voter, and discard the metadata that only the others have"))
	return c
}

// rewriteDirectory asks for confirmation, and calls rewrite with the data directory of a stopped broker. With dry it is read-only.
func rewriteDirectory(ctx context.Context, s *cli.Session, dir, walDir string, dry bool, rewrite func(host.Host) error) error {
	if !cli.HoldsData(dir) {
		return &cli.Failure{Exit: cli.ExitRefused, Message: "no broker data in " + cli.AbsPath(dir)}
	}
	if err := s.Confirm(ctx, "data directory "+cli.AbsPath(dir)); err != nil {
		return err
	}
	walDir, err := walplace.Find(dir, walDir, !dry)
	if err != nil {
		return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
	}
	h, wait, err := machine.New(machine.Options{Dir: dir, WALDir: walDir, ReadOnly: dry, OwnerLike: "meta"})
	if err != nil {
		return err
	}
	err = rewrite(h)
	wait()
	if err != nil {
		return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
	}
	return nil
}

func recoverControllers(ctx context.Context, s *cli.Session, dir, walDir string, dry bool) error {
	var left offline.Catalog
	err := rewriteDirectory(ctx, s, dir, walDir, dry, func(h host.Host) (err error) {
		left, err = offline.RecoverCatalog(h, wal.Options{}, !dry)
		return err
	})
	if err != nil {
		return err
	}
	if s.JSON {
		return s.PrintJSON(left)
	}
	fmt.Fprintf(s.Out, "cluster %s: broker %d has the metadata up to entry %d of term %d\n", left.ClusterID, left.Node, left.Entry, left.Term)
	if left.Retired != "" {
		fmt.Fprintf(s.Out, "  it lost metadata earlier: %s\n", left.Retired)
	}
	if left.DroppedWrite {
		fmt.Fprintln(s.Out, "  it has dropped a torn or corrupt write, so another survivor may have newer metadata: "+
			"prefer one with a higher term or entry, or with the same and no dropped write")
	}
	others := slices.DeleteFunc(slices.Clone(left.Voters), func(n int32) bool { return n == left.Node })
	if len(others) > 0 {
		fmt.Fprintf(s.Out, "  other voters: %s; changes that only they had are lost\n", human.Brokers(others))
	}
	if dry {
		fmt.Fprintln(s.Out, "nothing was changed")
		return nil
	}
	fmt.Fprintf(s.Out, "broker %d is now the only voter: start it as usual, then run `millrace recover partitions --lost BROKER,...`\n", left.Node)
	fmt.Fprintln(s.Out, "first start all other survivors, and wait until they have joined, by default up to three minutes")
	fmt.Fprintln(s.Out, "retention and compaction are paused until `millrace recover retention`")
	return nil
}
