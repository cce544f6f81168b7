package remotecmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func freeCommand(s *cli.Session) *cobra.Command {
	var q adminapi.RemoteFreeRequest
	c := &cobra.Command{
		Use:   "free",
		Short: "Make room in a full bucket",
		Long: "Delete the objects of expired records, purged topics and deleted backups now, without " +
			"remote.delete.grace.ms. It needs no write, so it works on a full bucket. What a backup or a set-aside " +
			"copy needs stays.\n\n" +
			"Never run it on a copy of a cluster: while the bucket is full, a copy cannot be told from its original.",
		Example: "  millrace remote free --dry-run\n  millrace remote free",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				r, err := k.FreeRemote(ctx, q)
				if err != nil {
					return err
				}
				for _, warning := range r.Warnings {
					s.Note("%s", warning)
				}
				return s.Print(map[string]any{"buckets": r.Freed, "dryRun": q.DryRun}, func() error {
					printFreed(s, r.Freed, q.DryRun)
					return nil
				})
			})
		},
	}
	c.Flags().BoolVar(&q.DryRun, "dry-run", false, "count the objects, except those of deleted backups, and delete none")
	c.Flags().StringVar(&q.Orphans, "orphans", "", "also delete the orphans of the list with this `FINGERPRINT`")
	s.Destroys(c, cli.Ask("Delete expired records, purged topics and deleted backups without their grace period"))
	return c
}

func printFreed(s *cli.Session, buckets []adminapi.BucketFreed, dryRun bool) {
	verb := "deleted"
	if dryRun {
		verb = "would delete at least"
	}
	for _, b := range buckets {
		cli.Printf(s.Out, "%s: %s %s with %s\n", b.URL, verb, human.Count(b.Objects, "object"), human.Bytes(b.Bytes))
		if b.Pinned {
			fmt.Fprintln(s.Out, "brokers that are down or behind, backups or set-aside copies need other objects: "+
				"see `millrace cluster health` and `millrace backup list`")
		}
	}
	if dryRun {
		fmt.Fprintln(s.Out, "the objects of deleted backups are not counted; never run this on a copy of the cluster")
	}
}
