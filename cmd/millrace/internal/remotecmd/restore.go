package remotecmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/human"
	"millrace/node"
	"millrace/node/config"
)

// RestoreCommand returns `millrace recover bucket`.
func RestoreCommand(s *cli.Session) *cobra.Command {
	var keyFile, dir string
	q := node.BackupQuery{Restore: true}
	c := &cobra.Command{
		Use:   "bucket [URL --data DIRECTORY]",
		Short: "Restore a lost cluster from its bucket",
		Long: "Load the last backup, and all that tiered storage has uploaded since, with the same offsets. It prints what each topic lacks.\n\n" +
			"Without arguments it restores into a running, empty cluster whose remote.storage.url names the bucket. With a URL it " +
			"creates the data directory of a single broker instead.\n\n" +
			"The bucket then belongs to the new cluster, and the old one can no longer write to it. To practise, use --dry-run, or a " +
			"copy of the bucket. An interrupted restore continues when it is run again. See docs/backup.md.",
		Example: "  millrace recover bucket --key-file backup.key\n  millrace recover bucket s3://logs/prod --data d1 --key-file backup.key",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if (len(args) == 1) != (dir != "") {
				return cli.Usage(c, errors.New("specify both the URL and --data, or neither"))
			}
			if q.Key, err = readKey(keyFile); err != nil {
				return err
			}
			restore := func(ctx context.Context, k admin.Client) error {
				r, err := run(ctx, s, k, q)
				if err != nil {
					return err
				}
				return s.Print(r, func() error { return printRestore(s, r, q.DryRun) })
			}
			if dir == "" {
				return s.DoLong(c, restore)
			}
			if q.DryRun {
				dir = "" // a temporary one
			}
			if err = withBroker(c.Context(), s, args[0], dir, restore); err == nil && dir != "" {
				s.Note("start it with: millrace start --data %s --override %s", human.ShellArgument(dir, "DIRECTORY"), human.ShellArgument(config.RemoteURL+"="+args[0], "remote.storage.url=URL"))
			}
			return err
		},
	}
	c.Flags().StringVar(&keyFile, "key-file", "", "the `FILE` with the key of the backup")
	c.Flags().StringVar(&dir, "data", "", "data `DIRECTORY` to create")
	c.Flags().BoolVar(&q.DryRun, "dry-run", false, "only check the key and list the topics")
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	s.AskBefore(c, func(*cobra.Command, []string) string {
		if q.DryRun {
			return ""
		}
		return "Take the bucket away from the cluster that wrote it"
	})
	return c
}

// withBroker runs a broker on a data directory for the duration of a call. It accepts only the caller, since it has no ACLs yet.
func withBroker(ctx context.Context, s *cli.Session, url, dir string, do func(context.Context, admin.Client) error) error {
	password := rand.Text()
	b, err := millrace.Start(ctx, millrace.Options{Dir: dir, Properties: map[string]string{
		config.RemoteURL: url, "listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_restore="` + password + `";`,
	}})
	if err != nil {
		return &cli.Failure{Exit: cli.ExitRefused, Message: err.Error()}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.SASL(plain.Auth{User: "restore", Pass: password}.AsMechanism()))
	if err == nil {
		err = do(ctx, admin.NewClient(c, s.Timeout))
		c.Close()
	}
	return cmp.Or(err, b.Close())
}

func printRestore(s *cli.Session, r *node.BackupReport, dry bool) error {
	verb, from := "restored", "its tiered topics; there is no backup, so other topics, users, ACLs and group offsets are missing"
	if dry {
		verb = "would restore"
	}
	if r.Number > 0 {
		from = fmt.Sprintf("backup %d of %s", r.Number, human.Timestamp(r.Time.UnixMilli()))
	}
	cli.Printf(s.Out, "%s cluster %s from %s\n", verb, r.Cluster, from)
	w := s.Table("TOPIC", "PARTITIONS", "OFFSETS", "MISSING")
	for _, t := range r.Topics {
		missing := "what was not uploaded"
		if !t.Complete.IsZero() {
			missing = "what was written after " + human.Timestamp(t.Complete.UnixMilli())
		}
		count, _ := totals(&t)
		w.Row(t.Topic, len(t.Partitions), count, missing)
		for _, p := range t.Partitions {
			for _, g := range p.Missing {
				why := "their objects are missing or corrupt"
				if g.Expired {
					why = "expired, or deleted from the bucket"
				}
				w.Row("", "", "", fmt.Sprintf("partition %d, %s: %s", p.Partition, offsets(g.Start, g.End), why))
			}
			if p.Open {
				w.Row("", "", "", fmt.Sprintf("partition %d: open transactions, which were aborted", p.Partition))
			}
		}
	}
	err := w.Flush()
	if r.RepairRegistry {
		fmt.Fprintln(s.Out, "some records are newer than the schemas: the registry gives no new ids until it is repaired (docs/schema-registry.md)")
	}
	return err
}
