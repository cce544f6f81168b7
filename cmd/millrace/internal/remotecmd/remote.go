package remotecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

const storeURLs = "s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX?account=ACCOUNT or file:///DIRECTORY"

// Command returns `millrace remote`.
func Command(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:        "remote",
		SuggestFor: []string{"tier", "tiered", "tiering", "s3", "gcs", "azure", "bucket"},
		Short:      "Test, inspect and check tiered storage",
		Long: "Test, inspect and check the object store that the brokers' remote.storage.url names: " + storeURLs +
			". See docs/tiered-storage.md and docs/object-stores.md.",
	}
	cli.Family(c)
	s.AddClientCommands(c, testCommand(s), statusCommand(s), explainCommand(s), checkCommand(s), orphansCommand(s),
		freeCommand(s), claimCommand(s))
	return c
}

func testCommand(s *cli.Session) *cobra.Command {
	yes := map[bool]string{true: "yes", false: "no"}
	list := cli.List[admin.RemoteResult]{
		Key:     "brokers",
		Columns: []string{"BROKER", "STORE", "WRITE", "READ", "CONDITIONAL-WRITES", "CONSISTENT-LISTING"},
		Row: func(r *admin.RemoteResult) []any {
			t := r.Test
			return []any{r.Broker, r.URL, fmt.Sprintf("%.0f ms", 1000*t.WriteSeconds), fmt.Sprintf("%.0f ms", 1000*t.ReadSeconds), yes[t.ConditionalWrites], yes[t.ConsistentListing]}
		},
	}
	return &cobra.Command{
		Use:   "test",
		Short: "Have every broker write, read, list and delete an object",
		Long: "Have every broker write, read, list and delete an object in the stores of remote.storage.url, backup.storage.url and " +
			"replication.route.url. It warns if the bucket that replication would use keeps deleted objects, which are billed.",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				results, err := k.RemoteOperation(ctx, adminapi.RemoteQuery{Test: true})
				if err != nil {
					return err
				}
				for _, r := range results {
					for _, warning := range r.Warnings {
						s.Note("broker %d: %s", r.Broker, warning)
					}
				}
				if !s.JSON {
					results = withRouteRows(results)
				}
				return list.Print(s, results)
			})
		},
	}
}

// withRouteRows adds a row for each test of a second store, that of replication.
func withRouteRows(results []admin.RemoteResult) (rows []admin.RemoteResult) {
	for _, r := range results {
		rows = append(rows, r)
		if r.RouteTest != nil && r.RouteURL != r.URL {
			rows = append(rows, admin.RemoteResult{Broker: r.Broker, RemoteReport: &adminapi.RemoteReport{URL: r.RouteURL, Test: r.RouteTest}})
		}
	}
	return rows
}

func statusCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "status",
		Short:       "Show what is local, what is remote and what waits, by topic",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				status, err := k.RemoteStatus(ctx, "")
				if err != nil {
					return err
				}
				return s.Print(status, func() error { return printStatus(s, status) })
			})
		},
	}
}

func printStatus(s *cli.Session, status *admin.RemoteStatus) error {
	printWarnings(s, status.Warnings)
	if status.URL == "" {
		fmt.Fprintln(s.Out, "remote storage is off: start the brokers with --override remote.storage.url=s3://BUCKET/PREFIX (or gs://, az://, file://)")
		return nil
	}
	backup := "no backup"
	if !status.LastBackup.IsZero() {
		backup = "last backup " + human.Timestamp(status.LastBackup.UnixMilli())
	}
	cli.Printf(s.Out, "store %s, %s\n", status.URL, backup)
	for _, p := range status.Problems {
		cli.Printf(s.Out, "unavailable on %s: %s\n", human.Brokers(p.Brokers), p.Reason)
	}
	if status.Hold != "" {
		cli.Printf(s.Out, "no backup is pruned until `millrace remote check --repair`: %s\n", status.Hold)
	}
	if len(status.Topics) == 0 {
		fmt.Fprintln(s.Out, "no topic has remote.storage.enable=true")
		return nil
	}
	w := s.Table("TOPIC", "LOCAL", "REMOTE", "PENDING", "LAG", "REASON")
	for _, u := range status.Topics {
		w.Row(u.Topic, human.Bytes(u.LocalBytes), human.Bytes(u.RemoteBytes), human.Bytes(u.PendingBytes), human.Seconds(u.LagSeconds), human.OrDash(u.Reason))
	}
	return w.Flush()
}

const replaceBackup = "put the objects back, or make a new backup and then delete this one with `millrace backup delete`"

func printWarnings(s *cli.Session, warnings []string) {
	for _, w := range warnings {
		cli.Printf(s.Out, "warning: %s\n", w)
	}
}

func explainCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "explain TOPIC [PARTITION]",
		Short:       "Show where a partition's offsets are, and why uploads wait",
		Example:     "  millrace remote explain orders\n  millrace remote explain orders:3",
		Args:        cobra.RangeArgs(1, 2),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) (err error) {
			topic, index := args[0], int32(-1)
			if len(args) == 2 || strings.Contains(topic, ":") {
				if topic, index, err = cli.PartitionArgument(c, args); err != nil {
					return err
				}
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				status, err := k.RemoteStatus(ctx, topic)
				if err != nil {
					return err
				}
				status.Partitions = slices.DeleteFunc(status.Partitions, func(p adminapi.RemotePartition) bool { return index >= 0 && p.Partition != index })
				if len(status.Partitions) == 0 {
					return &admin.Error{Kind: admin.NotFound, Message: "no broker leads a tiered partition " + strings.Join(args, ":"),
						Hint: "`millrace remote status` lists the topics that have remote.storage.enable=true"}
				}
				return s.Print(status, func() error {
					for _, p := range status.Partitions {
						printPartition(s, p)
					}
					return nil
				})
			})
		},
	}
}

func offsets(start, end int64) string {
	if start >= end {
		return "nothing"
	}
	return fmt.Sprintf("offsets %d to %d", start, end-1)
}

func printPartition(s *cli.Session, p adminapi.RemotePartition) {
	cli.Printf(s.Out, "%s:%d, led by broker %d\n", p.Topic, p.Partition, p.Leader)
	cli.Printf(s.Out, "  remote   %s, %s in %s below %s\n", offsets(p.LogStart, p.PendingFrom), human.Bytes(p.RemoteBytes), human.Count(p.Extents, "extent"), p.Prefix)
	cli.Printf(s.Out, "  local    %s, %s\n", offsets(p.LocalStart, p.End), human.Bytes(p.LocalBytes))
	why := p.Reason
	switch {
	case why != "":
	case p.LagSeconds > 0:
		why = "the upload is in progress"
	case p.PendingFrom < p.End:
		why = "the active segment is uploaded once it is full, or after remote.upload.max.wait.ms"
	default:
		why = "everything is uploaded"
	}
	cli.Printf(s.Out, "  pending  %s, %s: %s\n", offsets(p.PendingFrom, p.End), human.Bytes(p.PendingBytes), why)
}

func checkCommand(s *cli.Session) *cobra.Command {
	var check adminapi.RemoteCheck
	c := &cobra.Command{
		Use:   "check",
		Short: "Find missing, corrupt and orphaned objects",
		Long: "Compare the bucket with what the tiered partitions and the backups need. It fails if records are unreadable. " +
			"Without --read it only lists the objects, which does not find corrupt ones. It deletes nothing itself, but --repair ends the hold " +
			"that follows a claim or a recovery, so that old backups are pruned again.",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				f, err := k.CheckRemote(ctx, check)
				if err != nil {
					return err
				}
				err = s.Print(f, func() error {
					printFindings(s, &f)
					return nil
				})
				for _, d := range f.Damaged {
					if !d.Repaired && d.Backup == 0 {
						return cli.CheckFailed(false, "the bucket has missing or corrupt objects",
							"--repair uploads what the leaders still have; otherwise restore the objects, or delete the records up to there")
					}
				}
				if slices.ContainsFunc(f.Damaged, func(d adminapi.RemoteDamage) bool { return d.Backup > 0 }) {
					return cli.CheckFailed(false, "a backup has missing or corrupt objects", replaceBackup)
				}
				return err
			})
		},
	}
	c.Flags().BoolVar(&check.Read, "read", false, "download and verify every byte")
	c.Flags().BoolVar(&check.Repair, "repair", false, "upload unreadable ranges again, and end the hold that follows a claim or a recovery")
	s.DestroysWith(c, cli.Reads(), "repair", cli.Ask("Repair, and let old backups be pruned if a claim or a recovery has put them on hold"))
	return c
}

func printFindings(s *cli.Session, f *adminapi.RemoteFindings) {
	cli.Printf(s.Out, "%s with %s in %s; %s with %s\n", human.Count(f.Partitions, "partition"), human.Bytes(f.Bytes),
		human.Count(f.Objects, "object"), human.Count(f.Orphans, "orphan"), human.Bytes(f.OrphanBytes))
	if f.Orphans > f.Deleted {
		fmt.Fprintln(s.Out, "orphans are kept: `millrace remote orphans` lists them")
	}
	for _, d := range f.Damaged {
		state := "are unreadable"
		if d.Repaired {
			state = "were uploaded again"
		}
		if d.Backup > 0 {
			cli.Printf(s.Out, "backup %d: ", d.Backup)
		}
		if d.Topic == "" {
			cli.Printf(s.Out, "%s\n", d.Reason)
			continue
		}
		cli.Printf(s.Out, "%s:%d: %s %s: %s\n", d.Topic, d.Partition, offsets(d.Start, d.End), state, d.Reason)
	}
}

func claimCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{
		Use:   "claim",
		Short: "Take the bucket over for this cluster",
		Long: "Make this cluster the owner of its bucket, after `recover controllers` or a change of remote.storage.url. It is refused " +
			"while the previous owner is running, which takes about 15 s to find out. " +
			"Objects and backups that this cluster does not know are kept. " +
			"It then waits until every tiered partition has published its list of uploads; repeat it if that times out.",
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				r, err := k.ChangeRemote(ctx, adminapi.RemoteQuery{Claim: true})
				if err != nil && r != nil {
					for _, warning := range r.Warnings { // a second run finds the bucket owned, and has none
						s.Note("%s", warning)
					}
				}
				if err != nil {
					return err
				}
				return s.Print(map[string]bool{"claimed": true}, func() error {
					printWarnings(s, r.Warnings)
					_, err := fmt.Fprintln(s.Out, "the bucket belongs to this cluster: now run `millrace remote check`, and then `millrace backup`: "+
						"earlier backups may have other records than this cluster")
					return err
				})
			})
		},
	}
	s.Destroys(c, cli.Ask("Take the bucket over from its present owner"))
	return c
}
