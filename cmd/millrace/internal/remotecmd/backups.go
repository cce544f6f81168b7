package remotecmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// manage runs an operation on existing backups.
func manage[Q any](s *cli.Session, c *cobra.Command, call adminapi.Call[Q, adminapi.BackupReport], q *Q, show func(*adminapi.BackupReport) error) error {
	return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
		r, err := run(ctx, s, k, call, q)
		if err != nil {
			return err
		}
		return show(r)
	})
}

func backupNumber(c *cobra.Command, text string) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return 0, cli.Usage(c, fmt.Errorf("%q is not the number of a backup: see `millrace backup list`", text))
	}
	return int32(n), nil
}

func printBackups(s *cli.Session, r *adminapi.BackupReport) error {
	list := struct {
		Backups  []adminapi.BackupInfo `json:"backups"`
		Quick    bool                  `json:"quick,omitempty"`
		Warnings []string              `json:"warnings,omitempty"`
	}{append([]adminapi.BackupInfo{}, r.Backups...), r.Quick, r.Warnings}
	return s.Print(list, func() error {
		if len(r.Backups) == 0 {
			cli.Printf(s.Out, "there is no backup in %s\n", r.URL)
			return nil
		}
		w := s.Table("BACKUP", "STATE", "TIME", "TOPICS", "SIZE", "CLUSTER", "")
		for _, b := range r.Backups {
			var notes []string
			if b.Inherited {
				notes = append(notes, "kept until it is deleted")
			}
			if b.URL != r.URL {
				notes = append(notes, "in "+b.URL)
			}
			at := "-"
			if !b.Time.IsZero() {
				at = human.Timestamp(b.Time.UnixMilli())
			}
			w.Row(b.Number, string(b.State), at, b.Topics, human.Bytes(b.Bytes), human.OrDash(b.Cluster), strings.Join(notes, ", "))
		}
		err := w.Flush()
		for _, b := range r.Backups {
			for _, problem := range b.Problems {
				cli.Printf(s.Out, "backup %d: %s\n", b.Number, problem)
			}
		}
		if r.Quick {
			fmt.Fprintln(s.Out, "the records were not read, so it is unknown whether any are corrupt")
		}
		printWarnings(s, r.Warnings)
		return err
	})
}

func listCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "list",
		Short:       "List the backups in the bucket",
		Long:        "List the backups with their states as of their last check. It reads only their manifests, and also works on a new, empty cluster.",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			q := &adminapi.BackupListRequest{Job: admin.NewJob()}
			return manage(s, c, adminapi.CallBackupList, q, func(r *adminapi.BackupReport) error { return printBackups(s, r) })
		},
	}
}

func verifyCommand(s *cli.Session) *cobra.Command {
	var keyFile string
	var q adminapi.BackupVerifyRequest
	c := &cobra.Command{
		Use:         "verify [NUMBER]",
		Short:       "Download a backup, or all of them, and verify every checksum",
		Long:        "Read all that a restore would, and record which backups are damaged. The exit code is 1 if a backup is damaged or partial, or if the key does not open it.",
		Args:        cobra.MaximumNArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if len(args) == 1 {
				if q.Number, err = backupNumber(c, args[0]); err != nil {
					return err
				}
			}
			if q.Key, err = readKey(keyFile); err != nil {
				return err
			}
			q.Job = admin.NewJob()
			return manage(s, c, adminapi.CallBackupVerify, &q, func(r *adminapi.BackupReport) error {
				err := printBackups(s, r)
				for _, b := range r.Backups {
					if b.State == adminapi.BackupDamaged {
						return cli.CheckFailed(false, fmt.Sprintf("backup %d is damaged", b.Number), replaceBackup)
					}
					if len(b.Problems) > 0 {
						return cli.CheckFailed(false, fmt.Sprintf("backup %d: %s", b.Number, b.Problems[0]), "")
					}
				}
				return err
			})
		},
	}
	c.Flags().StringVar(&keyFile, "key-file", "", "also check that the key in `FILE` opens the backups")
	c.Flags().BoolVar(&q.Quick, "quick", false, "check only that the objects exist, and their indexes")
	return c
}

func cancelCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "cancel",
		Short:       "Stop the running backup, and discard what it has uploaded",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			return manage(s, c, adminapi.CallBackupCancel, &adminapi.BackupCancelRequest{Job: admin.NewJob()}, func(r *adminapi.BackupReport) error {
				return s.Print(map[string]any{"cancelled": r.Number}, func() error {
					cli.Printf(s.Out, "cancelled backup %d\n", r.Number)
					return nil
				})
			})
		},
	}
}

func deleteCommand(s *cli.Session) *cobra.Command {
	var q adminapi.BackupDeleteRequest
	var dryRun bool
	c := &cobra.Command{
		Use:   "delete NUMBER",
		Short: "Delete a backup",
		Long: "Remove a backup from the list. The objects that only it needs are deleted after remote.delete.grace.ms. " +
			"Until then `millrace recover bucket` can still restore it by its number. It lists the records that no other backup has.",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if q.Number, err = backupNumber(c, args[0]); err != nil {
				return err
			}
			q.Job = admin.NewJob()
			if dryRun {
				preview := &adminapi.BackupPreviewRequest{Job: q.Job, Number: q.Number}
				return manage(s, c, adminapi.CallBackupPreview, preview, func(r *adminapi.BackupReport) error {
					return printDeletion(s, r, map[string]any{"wouldDelete": r.Number}, fmt.Sprintf("would delete backup %d", r.Number))
				})
			}
			return manage(s, c, adminapi.CallBackupDelete, &q, func(r *adminapi.BackupReport) error {
				heading := fmt.Sprintf("deleted backup %d; its objects stay until %s", r.Number, human.Timestamp(r.DeleteAfter.UnixMilli()))
				return printDeletion(s, r, map[string]any{"deleted": r.Number, "deleteAfter": r.DeleteAfter}, heading)
			})
		},
	}
	c.Flags().BoolVar(&q.Force, "force", false, "delete it even if no complete backup is left")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "list the records that no other backup has, and delete nothing")
	s.Destroys(c, cli.Ask("Delete backup %s"))
	return c
}

func printDeletion(s *cli.Session, r *adminapi.BackupReport, result map[string]any, heading string) error {
	result["soleCopies"] = append([]adminapi.BackupRange{}, r.SoleCopies...)
	if len(r.Warnings) > 0 {
		result["warnings"] = r.Warnings
	}
	return s.Print(result, func() error {
		cli.Printf(s.Out, "%s\n", heading)
		if !r.Time.IsZero() {
			cli.Printf(s.Out, "it has the users, ACLs, configs, schemas and group offsets of %s\n", human.Timestamp(r.Time.UnixMilli()))
		}
		for _, sole := range r.SoleCopies {
			cli.Printf(s.Out, "no other backup is known to have %s of %s:%d\n", offsets(sole.Start, sole.End), sole.Topic, sole.Partition)
		}
		printWarnings(s, r.Warnings)
		return nil
	})
}
