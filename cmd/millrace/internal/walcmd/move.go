package walcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/server/walplace"
	"millrace/node/datadir"
	"millrace/node/host/machine"
	"millrace/wal"
)

// Command returns `millrace wal`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{Use: "wal", Short: "Move a stopped broker's write-ahead log to another volume"}
	cli.Family(c)
	c.AddCommand(moveCommand(s))
	return c
}

func moveCommand(s *cli.Session) *cobra.Command {
	var data, from, to string
	c := &cobra.Command{
		Use:   "move --data DIRECTORY --to DIRECTORY",
		Short: "Move the write-ahead log to another directory",
		Long: "Copy the write-ahead log (WAL) of a stopped broker to an empty directory, verify the copy, and delete the old one. " +
			"Then start the broker with --wal-dir, or the config wal.dir. To move the WAL back, give DATA/wal and remove that setting.\n\n" +
			"If the command is interrupted, run it again. See docs/wal-volume.md.",
		Example: "  millrace wal move --data /var/lib/millrace --to /var/lib/millrace-wal\n" +
			"  millrace wal move --data /var/lib/millrace --to /var/lib/millrace/wal",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if data == "" || to == "" {
				return cli.Usage(c, errors.New("specify the data directory with --data, and the new WAL directory with --to"))
			}
			done, err := move(cli.AbsPath(data), from, to)
			if err != nil {
				return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
			}
			return s.Print(done, func() error {
				report(s, cli.AbsPath(data), done)
				return nil
			})
		},
	}
	c.Flags().StringVar(&data, "data", "", "data `DIRECTORY` of a stopped broker")
	c.Flags().StringVar(&to, "to", "", "new `DIRECTORY` of the write-ahead log; it must be empty, and is created if missing")
	c.Flags().StringVar(&from, "wal-dir", "", "present `DIRECTORY` of the write-ahead log (default: where the broker last had it)")
	return c
}

// MoveOut moves a WAL that is still in the data directory to another directory, or completes such a move. It does nothing
// to a data directory that is empty or has its WAL elsewhere.
func MoveOut(data, to string) error {
	if !cli.Exists(filepath.Join(data, "meta")) {
		return nil
	}
	place, err := walplace.Recorded(data)
	if err != nil {
		return err
	}
	if place.WALDir != "" && place.MovedFrom == nil {
		return nil
	}
	_, err = move(data, "", to)
	return err
}

func move(data, from, to string) (done datadir.WALMove, err error) {
	if _, err := os.Stat(filepath.Join(data, "meta")); err != nil {
		return done, fmt.Errorf("no data of a single broker in %s: %w", data, err)
	}
	if from, err = walplace.Find(data, from, true); err != nil {
		return done, err
	}
	place, err := walplace.Recorded(data)
	if err != nil {
		return done, err
	}
	if place.MovedFrom != nil {
		from = *place.MovedFrom
	}
	from = walplace.Path(data, from)
	if machine.SameDirectory(from, to) {
		to = from
	} else if err := walplace.RefuseOtherDataDir(data, to); err != nil {
		return done, err
	}
	o := machine.Options{Dir: data, WALDir: from, OwnerLike: "meta"}
	target, release, err := machine.OpenWALDirectory(o, to)
	if err != nil {
		return done, err
	}
	defer release()
	h, wait, err := machine.New(o)
	if err != nil {
		return done, err
	}
	defer wait()
	return datadir.MoveWAL(h, wal.Options{}, data, target)
}

func report(s *cli.Session, data string, done datadir.WALMove) {
	switch {
	case done.From == done.To:
		fmt.Fprintf(s.Out, "the WAL is already in %s\n", done.To)
	case done.Files == 0:
		fmt.Fprintf(s.Out, "completed the move of the WAL from %s to %s\n", done.From, done.To)
	default:
		fmt.Fprintf(s.Out, "moved the WAL from %s to %s: %s, %s\n", done.From, done.To, human.Count(done.Files, "file"), human.Bytes(done.Bytes))
	}
	if filepath.Clean(done.To) == walplace.Path(data, "") { // on Windows, package store has joined it with a slash
		fmt.Fprintln(s.Out, "start the broker without --wal-dir and wal.dir")
		return
	}
	fmt.Fprintf(s.Out, "start the broker with --wal-dir %[1]s, or with wal.dir=%[1]s\n", done.To)
}
