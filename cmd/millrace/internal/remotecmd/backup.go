package remotecmd

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/auth/backupkey"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// readKey derives the AES key from a key file, or returns nil without one.
func readKey(file string) ([]byte, error) {
	key, err := backupkey.Read(file)
	if err != nil {
		return nil, &admin.Error{Kind: admin.Invalid, Message: "--key-file: " + err.Error(),
			Hint: "create it with `openssl rand -hex 32 > FILE`, and keep a copy away from the cluster"}
	}
	return key, nil
}

// run runs an operation on backups, and shows its progress on a terminal.
func run[Q any](ctx context.Context, s *cli.Session, k admin.Client, call adminapi.Call[Q, adminapi.BackupReport], q *Q) (*adminapi.BackupReport, error) {
	var done, total atomic.Int64
	defer s.ShowProgress(cli.Progress{Noun: "partition", Done: &done, Fraction: func(time.Duration) float64 {
		return float64(done.Load()) / float64(max(total.Load(), 1))
	}})()
	return admin.RunBackupJob(ctx, k, call, q, func(d, t int64) {
		done.Store(d)
		total.Store(t)
	})
}

// totals returns the number of a topic's offsets, and the bytes that were transferred.
func totals(t *adminapi.BackupTopic) (offsets, bytes int64) {
	for _, p := range t.Partitions {
		offsets, bytes = offsets+p.End-p.Start, bytes+p.Bytes
		for _, g := range p.Missing {
			offsets -= max(g.End-max(g.Start, p.Start), 0)
		}
	}
	return offsets, bytes
}

// BackupCommand returns `millrace backup`.
func BackupCommand(s *cli.Session) *cobra.Command {
	var keyFile string
	var q adminapi.BackupRequest
	c := &cobra.Command{
		Use:   "backup",
		Short: "Back a running cluster up, and manage its backups",
		Long: "Save records, configs, users, ACLs, quotas, schemas and group offsets in the bucket of backup.storage.url, or else of " +
			"remote.storage.url. What the bucket already has is verified and reused; compacted topics are uploaded in full.\n\n" +
			"It continues an interrupted backup, and waits for a running one. If a partition cannot be saved, it saves the others and " +
			"fails. `millrace recover bucket` restores a backup. See docs/backup.md.",
		Example:     "  openssl rand -hex 32 > backup.key\n  millrace backup --key-file backup.key",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if q.Key, err = readKey(keyFile); err != nil {
				return err
			}
			q.Job = admin.NewJob()
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				r, err := run(ctx, s, k, adminapi.CallBackupCreate, &q)
				if err != nil && ctx.Err() != nil {
					s.Note("the backup may still be running: `millrace backup list` shows it, and `millrace backup cancel` stops it")
				}
				if err != nil && (r == nil || r.Number == 0) {
					return err
				}
				printed := s.Print(r, func() error { return printBackup(s, r, err == nil) })
				return cmp.Or(err, printed)
			})
		},
	}
	c.Flags().StringVar(&keyFile, "key-file", "", "encrypt users and settings with the key in `FILE`; required if there are users")
	c.Flags().BoolVar(&q.Quick, "quick", false, "check only that the reused objects exist, without reading them")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	s.AddClientCommands(c, listCommand(s), verifyCommand(s), cancelCommand(s), deleteCommand(s))
	return c
}

func printBackup(s *cli.Session, r *adminapi.BackupReport, complete bool) error {
	state := "is complete up to"
	if !complete {
		state = "is partial, as of"
	}
	cli.Printf(s.Out, "backup %d in %s %s %s\n", r.Number, r.URL, state, human.Timestamp(r.Time.UnixMilli()))
	w := s.Table("TOPIC", "PARTITIONS", "OFFSETS", "UPLOADED", "")
	for _, t := range r.Topics {
		offsets, bytes := totals(&t)
		w.Row(t.Topic, len(t.Partitions), offsets, human.Bytes(bytes), "")
		for _, p := range t.Partitions {
			if p.Failure != "" {
				w.Row("", "", "", "", fmt.Sprintf("partition %d: %s", p.Partition, p.Failure))
			}
		}
	}
	err := w.Flush()
	if r.Joined {
		fmt.Fprintln(s.Out, "this command joined a running backup")
	}
	if r.Quick {
		fmt.Fprintln(s.Out, "the reused objects were not read: `millrace backup verify` does that")
	}
	printWarnings(s, r.Warnings)
	return err
}
