package podcmd

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/securecmd"
	"millrace/cmd/millrace/internal/walcmd"
	"millrace/internal/system/ctxtime"
	"millrace/node/config"
)

// retryEvery is the pause between two looks at the Secrets, or at a Service without an address.
const retryEvery = 2 * time.Second

// errPending marks an error that another controller or the operator resolves without changing the pod.
var errPending = errors.New("waiting")

// Command returns `millrace pod`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{Use: "pod", Short: "Run the Helm chart's helpers in a broker's pod", Hidden: true}
	cli.Family(c)
	c.AddCommand(prepareCommand(s), syncKeysCommand(s), awaitStopCommand(s), stopNowCommand())
	return c
}

func prepareCommand(s *cli.Session) *cobra.Command {
	var k keys
	var p placement
	var data, walDir string
	c := &cobra.Command{
		Use:         "prepare",
		Short:       "Write a broker's keys and configs, and move its WAL to its volume",
		Example:     "  millrace pod prepare --node-id 0 --secrets secrets --out secure/node-0",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if walDir != "" {
				if err := walcmd.MoveOut(data, walDir); err != nil {
					return err
				}
			}
			p.api = inCluster
			var last repeatedNote
			for {
				err := prepare(c.Context(), k, p)
				if !errors.Is(err, errPending) {
					return err
				}
				last.print(s, err)
				if ctxtime.Sleep(c.Context(), retryEvery) != nil {
					return c.Context().Err()
				}
			}
		},
	}
	k.addFlags(c)
	p.addFlags(c.Flags())
	c.Flags().StringVar(&data, "data", "", "the broker's data `DIRECTORY`, for --wal-dir")
	c.Flags().StringVar(&walDir, "wal-dir", "", "move a WAL that is in the data directory to this `DIRECTORY`")
	c.MarkFlagsRequiredTogether("data", "wal-dir")
	return c
}

// prepare writes the broker's directory.
func prepare(ctx context.Context, k keys, p placement) error {
	files, err := k.read()
	if err != nil {
		return err
	}
	properties, err := config.ParseProperties(files[securecmd.PropertiesFile])
	if err != nil {
		return err
	}
	added, err := p.properties(ctx, properties, files[securecmd.ServerFile])
	if err != nil {
		return err
	}
	// The last value of a property counts.
	var text strings.Builder
	text.WriteString(string(files[securecmd.PropertiesFile]) + "\n")
	for _, name := range slices.Sorted(maps.Keys(added)) {
		text.WriteString(name + "=" + strings.ReplaceAll(added[name], `\`, `\\`) + "\n")
	}
	files[securecmd.PropertiesFile] = []byte(text.String())
	if k.issuedFor != "" {
		if files[securecmd.UsersFile], err = k.initialUsers(); err != nil {
			return err
		}
	}
	return k.write(files)
}

func syncKeysCommand(s *cli.Session) *cobra.Command {
	var k keys
	c := &cobra.Command{
		Use:         "sync-keys",
		Short:       "Copy a broker's keys whenever their Secrets change",
		Example:     "  millrace pod sync-keys --node-id 0 --secrets secrets --out secure/node-0",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			s.Note("copying renewed keys to %s; the broker's log is in the container \"broker\"", filepath.Clean(k.out))
			var last repeatedNote
			for ctxtime.Sleep(c.Context(), retryEvery) == nil {
				last.print(s, k.sync())
			}
			return nil
		},
	}
	k.addFlags(c)
	return c
}

// repeatedNote prints an error unless it is the same as the previous one.
type repeatedNote string

func (n *repeatedNote) print(s *cli.Session, err error) {
	if err == nil {
		*n = ""
		return
	}
	if text := repeatedNote(err.Error()); text != *n {
		*n = text
		s.Note("%s", text)
	}
}
