package remotecmd

import (
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/human"
	"millrace/internal/textfile"
	"millrace/node"
)

// leastKey is the length of the shortest key. It is not stretched, so it must be random and not a password.
const leastKey = 32

// readKey derives the AES key from a key file, or returns nil without one.
func readKey(file string) ([]byte, error) {
	if file == "" {
		return nil, nil
	}
	const hint = "create it with `openssl rand -hex 32 > FILE`, and keep a copy away from the cluster"
	text, err := textfile.Load(file)
	if err != nil {
		return nil, &admin.Error{Kind: admin.Invalid, Message: "--key-file: " + err.Error(), Hint: hint}
	}
	secret := strings.Join(strings.Fields(string(text)), "")
	if len(secret) < leastKey {
		return nil, &admin.Error{Kind: admin.Invalid, Message: fmt.Sprintf("the key in %s has fewer than %d characters", file, leastKey), Hint: hint}
	}
	return hkdf.Key(sha256.New, []byte(secret), nil, "millrace backup", 32)
}

// run runs a backup or a restore, and shows its progress on a terminal.
func run(ctx context.Context, s *cli.Session, k admin.Client, q node.BackupQuery) (*node.BackupReport, error) {
	var done, total atomic.Int64
	defer s.ShowProgress(cli.Progress{Noun: "partition", Done: &done, Fraction: func(time.Duration) float64 {
		return float64(done.Load()) / float64(max(total.Load(), 1))
	}})()
	return k.Backup(ctx, q, func(d, t int64) { done.Store(d); total.Store(t) })
}

// totals returns the number of a topic's offsets, and the bytes that were transferred.
func totals(t *node.BackupTopic) (offsets, bytes int64) {
	for _, p := range t.Partitions {
		offsets, bytes = offsets+p.End-p.Start, bytes+p.Bytes
	}
	return offsets, bytes
}

// BackupCommand returns `millrace backup`.
func BackupCommand(s *cli.Session) *cobra.Command {
	var keyFile string
	c := &cobra.Command{
		Use:   "backup",
		Short: "Back a running cluster up into its bucket",
		Long: "Make the bucket of remote.storage.url complete up to now: records, configs, users, ACLs, quotas, schemas and group offsets. " +
			"Only what the bucket lacks is uploaded, and compacted topics in full. The backup replaces the previous one. " +
			"`millrace recover bucket` restores it. See docs/backup.md.",
		Example: "  openssl rand -hex 32 > backup.key\n  millrace backup --key-file backup.key",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			key, err := readKey(keyFile)
			if err != nil {
				return err
			}
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				r, err := run(ctx, s, k, node.BackupQuery{Key: key})
				if err != nil {
					return err
				}
				return s.Print(r, func() error {
					cli.Printf(s.Out, "backup %d in %s is complete up to %s\n", r.Number, r.URL, human.Timestamp(r.Time.UnixMilli()))
					w := s.Table("TOPIC", "PARTITIONS", "OFFSETS", "UPLOADED")
					for _, t := range r.Topics {
						offsets, bytes := totals(&t)
						w.Row(t.Topic, len(t.Partitions), offsets, human.Bytes(bytes))
					}
					return w.Flush()
				})
			})
		},
	}
	c.Flags().StringVar(&keyFile, "key-file", "", "encrypt users and settings with the key in `FILE`; required if there are users")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	return c
}
