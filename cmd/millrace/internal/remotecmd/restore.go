package remotecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/config"
)

// BrokerRunner runs a broker on a data directory while do uses it. It is a parameter of RestoreCommand, so that this
// package does not import the broker.
type BrokerRunner func(
	ctx context.Context, s *cli.Session, dir string, configs map[string]string,
	do func(context.Context, admin.Client) error,
) error

// RestoreCommand returns `millrace recover bucket`.
func RestoreCommand(s *cli.Session, withBroker BrokerRunner) *cobra.Command {
	var keyFile, dir, backupURL string
	var q adminapi.RestoreRequest
	c := &cobra.Command{
		Use:   "bucket [URL --data DIRECTORY]",
		Short: "Restore a cluster or a topic from a backup",
		Long: "Load the last backup and what tiered storage has uploaded since, or exactly the backup that --backup names. " +
			"Records keep their offsets. It stops if any are missing.\n\n" +
			"Without arguments it restores into a running, empty cluster whose configs name the bucket. With a URL it " +
			"creates the data directory of a single broker instead. The URL is " + storeURLs + ".\n\n" +
			"The bucket then belongs to the new cluster, which is refused while the old one runs. With --read-only or --topic " +
			"the restore only reads the bucket. An interrupted restore continues when it is run again. See docs/restore.md.",
		Example: "  millrace recover bucket --key-file backup.key\n  millrace recover bucket --backup 12 --topic orders --as orders-restored\n" +
			"  millrace recover bucket s3://logs/prod --data drill --read-only",
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q.Job = admin.NewJob()
			if err := checkRestoreFlags(c, &q, len(args) == 1, dir != ""); err != nil {
				return cli.Usage(c, err)
			}
			if q.Key, err = readKey(keyFile); err != nil {
				return err
			}
			if dir != "" {
				return restoreInto(c.Context(), s, withBroker, &q, args[0], backupURL, dir)
			}
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				err := restore(ctx, s, k, &q)
				if err != nil && ctx.Err() != nil && !q.DryRun {
					s.Note("the restore may still be running: see `millrace remote status`")
				}
				return err
			})
		},
	}
	f := c.Flags()
	f.StringVar(&keyFile, "key-file", "", "the `FILE` with the key of the backup")
	f.StringVar(&dir, "data", "", "data `DIRECTORY` to create")
	f.StringVar(&backupURL, "backup-url", "", "with --data: the cluster's backup.storage.url, if it had such a `URL`")
	f.Int32Var(&q.Backup, "backup", 0, "restore exactly the backup with this `NUMBER`")
	f.BoolVar(&q.Newer, "newer", false, "add to --backup what tiered storage has uploaded since")
	f.BoolVar(&q.Expired, "expired", false, "also restore older tiered records that have expired, but are still in the bucket")
	c.Flags().BoolVar(&q.AcceptUnknownHistory, "accept-unproven-uploads", false,
		"add later uploads although nothing shows that they continue the backup")
	f.StringVar(&q.Topic, "topic", "", "restore only this `TOPIC`, into a cluster that may be in use")
	f.StringVar(&q.As, "as", "", "the `NAME` under which --topic is restored")
	f.BoolVar(&q.ReadOnly, "read-only", false, "download all records and leave the bucket to its owner, as for a drill")
	f.BoolVar(&q.DryRun, "dry-run", false, "read and verify what would be restored, and change nothing")
	f.BoolVar(&q.AcceptLoss, "accept-loss", false,
		"restore what is readable although records are missing, or a queue's configs")
	f.BoolVar(&q.PartialTransactions, "partial-transactions", false, "keep the commits after the backup, although other partitions may lack them")
	f.BoolVar(&q.Quick, "quick", false, "check only that the tiered objects of the backup exist, without reading them")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	s.DestroysIf(c, cli.Changes(), "without --read-only or --topic", func(*cobra.Command, []string) string {
		if onlyReads(&q) {
			return ""
		}
		return "Take the bucket away from the cluster that wrote it"
	})
	return c
}

func onlyReads(q *adminapi.RestoreRequest) bool { return q.DryRun || q.ReadOnly || q.Topic != "" }

// checkRestoreFlags also rejects empty values, which an unset shell variable leaves, and which would restore something else.
func checkRestoreFlags(c *cobra.Command, q *adminapi.RestoreRequest, hasURL, hasDir bool) error {
	switch f := c.Flags(); {
	case hasURL != hasDir:
		return errors.New("specify both the URL and --data, or neither")
	case f.Changed("backup-url") && !hasDir:
		return errors.New("--backup-url needs --data; running brokers use their backup.storage.url")
	case f.Changed("topic") && q.Topic == "", f.Changed("as") && q.As == "":
		return errors.New("--topic and --as need a name")
	case f.Changed("backup") && q.Backup == 0:
		return errors.New("--backup must be the number of a backup")
	}
	return q.Validate()
}

func restore(ctx context.Context, s *cli.Session, k admin.Client, q *adminapi.RestoreRequest) error {
	r, err := run(ctx, s, k, adminapi.CallBackupRestore, q)
	if err != nil && (r == nil || len(r.Topics) == 0) {
		return err
	}
	verb := "restored"
	if err != nil {
		verb = "cannot restore all of"
	} else if q.DryRun {
		verb = "would restore"
	}
	if q.Topic != "" {
		verb += " the topic " + q.Topic + " of"
	}
	printed := s.Print(r, func() error { return printRestore(s, r, verb) })
	return cmp.Or(err, printed)
}

// restoreInto restores into the data directory of a single broker.
func restoreInto(
	ctx context.Context, s *cli.Session, withBroker BrokerRunner, q *adminapi.RestoreRequest,
	url, backupURL, dir string,
) error {
	if err := s.Confirm(ctx, url); err != nil {
		return err
	}
	if q.DryRun {
		dir = "" // a temporary one
	}
	configs := map[string]string{config.RemoteURL: url}
	if backupURL != "" {
		configs[config.BackupURL] = backupURL
	}
	if onlyReads(q) {
		configs[config.RemoteReadOnly] = "true"
	}
	err := withBroker(ctx, s, dir, configs, func(ctx context.Context, k admin.Client) error { return restore(ctx, s, k, q) })
	if err != nil || q.DryRun {
		return err
	}
	var overrides strings.Builder
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		overrides.WriteString(" --override " + human.ShellArgument(name+"="+configs[name], name+"=URL"))
	}
	s.Note("start it with: millrace start --data %s%s", human.ShellArgument(dir, "DIRECTORY"), overrides.String())
	return nil
}

func printRestore(s *cli.Session, r *adminapi.BackupReport, verb string) error {
	from := "its tiered topics; there is no backup, so other topics, users, ACLs and group offsets are missing"
	if r.Number > 0 {
		from = fmt.Sprintf("backup %d of %s", r.Number, human.Timestamp(r.Time.UnixMilli()))
	}
	if r.Number > 0 && r.Newer {
		from += ", and any later uploads of tiered topics"
	}
	if r.UploadsOnly {
		from = "its tiered uploads alone"
	}
	cli.Printf(s.Out, "%s cluster %s from %s\n", verb, r.Cluster, from)
	w := s.Table("TOPIC", "PARTITIONS", "OFFSETS", "MISSING")
	var paused []string
	for _, t := range r.Topics {
		missing := "what was not uploaded"
		if !t.Complete.IsZero() {
			missing = "what was written after " + human.Timestamp(t.Complete.UnixMilli())
		}
		count, _ := totals(&t)
		w.Row(t.Topic, len(t.Partitions), count, missing)
		for _, p := range t.Partitions {
			for _, line := range missingOf(&p) {
				w.Row("", "", "", fmt.Sprintf("partition %d: %s", p.Partition, line))
			}
		}
		if t.RetentionPaused {
			paused = append(paused, t.Topic)
		}
	}
	err := w.Flush()
	for _, text := range r.LeftOut {
		cli.Printf(s.Out, "left out: %s\n", text)
	}
	if len(paused) > 0 {
		cli.Printf(s.Out, "retention would delete restored records, so it is paused until `millrace recover retention`: %s\n", strings.Join(paused, ", "))
	}
	if r.Quick {
		fmt.Fprintln(s.Out, "the objects that stay in the bucket were not all read: `millrace remote check --read` does that")
	}
	if r.RepairRegistry {
		fmt.Fprintln(s.Out, "some records may be newer than the schemas: the registry gives no new ids until it is repaired (docs/schema-registry.md)")
	} else if r.SkippedSchemaIDs > 0 {
		cli.Printf(s.Out, "schemas may have been registered after the backup, so new schema ids begin above %d\n", r.SkippedSchemaIDs)
	}
	printWarnings(s, r.Warnings)
	return err
}

func missingOf(p *adminapi.BackupPartition) (lines []string) {
	if p.Failure != "" {
		lines = append(lines, "not backed up in full: "+p.Failure)
	}
	for _, g := range p.Missing {
		why := "whose objects are missing or corrupt"
		if g.Expired {
			why = "which no backup has, and which have expired"
		}
		lines = append(lines, offsets(g.Start, g.End)+", "+why)
	}
	lines = append(lines, p.LeftOut...)
	if len(p.RewoundGroups) > 0 {
		lines = append(lines, fmt.Sprintf("these groups were further, and continue at offset %d: %s", p.End, strings.Join(p.RewoundGroups, ", ")))
	}
	if p.Aborted > 0 {
		lines = append(lines, human.Count(p.Aborted, "committed transaction")+" that may not be whole, restored as aborted")
	}
	if p.Open {
		lines = append(lines, "open transactions, which were aborted")
	}
	return lines
}
