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

func orphansCommand(s *cli.Session) *cobra.Command {
	var fingerprint string
	c := &cobra.Command{
		Use:   "orphans",
		Short: "List the objects that the cluster does not know, or delete them",
		Long: "List the objects that no partition and no backup needs, and whose deletion was never decided. They may be the only copy " +
			"of records that this cluster has lost or never had, so nothing else deletes them.\n\n" +
			"The list ends with a fingerprint. With --delete and that fingerprint, exactly these objects are deleted after remote.delete.grace.ms.",
		Example: "  millrace remote orphans\n  millrace remote orphans --delete 5d41402abc4b",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				o, err := k.Orphans(ctx, fingerprint)
				if err != nil {
					return err
				}
				return s.Print(o, func() error { return printOrphans(s, o) })
			})
		},
	}
	c.Flags().StringVar(&fingerprint, "delete", "", "delete the orphans, if they are still those of the list with this `FINGERPRINT`")
	s.DestroysWith(c, cli.Reads(), "delete", cli.Ask("Delete the orphaned objects, which may be the only copy of their records"))
	return c
}

func printOrphans(s *cli.Session, o *adminapi.RemoteOrphans) error {
	total := 0
	for _, b := range o.Buckets {
		total += len(b.Objects)
		cli.Printf(s.Out, "%s: %s with %s\n", b.URL, human.Count(len(b.Objects), "orphan"), human.Bytes(b.Bytes))
		if len(b.Objects) > 0 && o.DeleteAfter.IsZero() {
			w := s.Table("OBJECT", "SIZE", "TOPIC")
			for _, object := range b.Objects {
				w.Row(object.Name, human.Bytes(object.Bytes), human.OrDash(object.Topic))
			}
			if err := w.Flush(); err != nil {
				return err
			}
		}
		if len(b.AwaitedBrokers) > 0 {
			cli.Printf(s.Out, "the set-aside copies of %s are unknown and may need these objects, so their deletion waits\n",
				human.Brokers(b.AwaitedBrokers))
		}
		for _, topic := range b.LiveTopics {
			cli.Printf(s.Out, "they include the topic %s, which this cluster lacks and the bucket does not mark as "+
				"purged: `millrace recover bucket --topic %s` may restore it\n", topic, topic)
		}
		if b.More {
			fmt.Fprintln(s.Out, "there may be more: they are listed once these are deleted")
		}
		if b.Foreign > 0 {
			cli.Printf(s.Out, "not written by Millrace, and never deleted by it: %s\n", human.Count(b.Foreign, "object"))
		}
	}
	switch {
	case total == 0:
	case o.DeleteAfter.IsZero():
		cli.Printf(s.Out, "they may hold records that exist nowhere else; to delete them: millrace remote orphans --delete %s\n", o.Fingerprint)
	default:
		cli.Printf(s.Out, "they will be deleted after %s\n", human.Timestamp(o.DeleteAfter.UnixMilli()))
	}
	return nil
}
