package recovercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

func copiesCommand(s *cli.Session) *cobra.Command {
	c := &cobra.Command{Use: "copies", Short: "List, restore and discard the replicas that brokers have set aside"}
	cli.Family(c)
	s.AddClientCommands(c, listCopiesCommand(s), restoreCopiesCommand(s), discardCopiesCommand(s))
	return c
}

// withCopies calls use with the selected copies. It does not connect to the cluster if they are in a directory.
func withCopies(c *cobra.Command, s *cli.Session, q *copySelection, readOnly bool, use func(copySource) error) error {
	if q.dir != "" {
		return q.inDirectory(c.Context(), s, readOnly, use)
	}
	return s.DoLong(c, func(ctx context.Context, k admin.Client) error { return q.inCluster(ctx, k, use) })
}

func listCopiesCommand(s *cli.Session) *cobra.Command {
	var q copySelection
	c := &cobra.Command{
		Use:   "list",
		Short: "List the copies that are set aside",
		Long: "List the replicas that brokers have set aside after a recovery or an unclean election. MISSING are the " +
			"offsets that the partition is not proven to have. The command fails if a broker cannot be asked. " +
			"With --data, exit code 8 means that the list may be incomplete, as that of a stopped broker always is. " +
			"See docs/set-aside-copies.md.",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			if err := q.parse(c, nil, false); err != nil {
				return err
			}
			return withCopies(c, s, &q, true, func(from copySource) error {
				err := cmp.Or(s.Print(from.list, func() error { return printCopies(s, from.list) }), incomplete(from.list))
				if err == nil && from.stopped {
					const message = "the list may be incomplete, because only a running broker sets replicas aside"
					return &cli.Failure{Exit: cli.ExitInconclusive, Message: message}
				}
				return err
			})
		},
	}
	q.flags(c)
	return c
}

func printCopies(s *cli.Session, list *admin.Copies) error {
	if len(list.Copies) == 0 {
		if len(list.Unknown) == 0 {
			s.Note("no copies are set aside")
		}
		return nil
	}
	t := s.Table("COPY", "BROKER", "PARTITION", "MISSING", "SIZE", "IN BUCKET", "SET ASIDE")
	for _, c := range list.Copies {
		if c.Unreadable != "" {
			t.Row(c.ID, c.Broker, "unknown", "unknown", "-", "-", "-")
			s.Note("copy %s: %s", c.ID, c.Unreadable)
			continue
		}
		t.Row(c.ID, c.Broker, c.Name(), adminapi.FormatOffsets(c.Missing), human.Bytes(c.Bytes),
			human.Bytes(c.RemoteBytes), human.Timestamp(c.SetAsideAt))
	}
	return t.Flush()
}

func restoreCopiesCommand(s *cli.Session) *cobra.Command {
	var q copySelection
	var o recopy.CopyOptions
	c := &cobra.Command{
		Use:   "restore [COPY...]",
		Short: "Produce the committed records of copies into a topic",
		Long: "Append the missing records of copies to their partitions, with new offsets. Records of aborted and open " +
			"transactions are left out, as are those that the destination already has, so the command can be repeated. " +
			"The copies stay until you discard them. See docs/set-aside-copies.md.",
		Example: "  millrace recover copies restore --topic orders --dry-run\n" +
			"  millrace recover copies restore 3fa81c09d2e4 --to orders-saved --whole",
		RunE: func(c *cobra.Command, ids []string) error {
			if err := q.parse(c, ids, true); err != nil {
				return err
			}
			if o.Whole && o.To == "" {
				return cli.Usage(c, errors.New("--whole needs --to: it also restores records that the topic has deleted"))
			}
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				restore := func(from copySource) error {
					if len(from.list.Copies) == 0 {
						return noCopy(from.list, "of topic "+q.topic)
					}
					return restoreCopies(ctx, s, k, from, o)
				}
				if q.dir != "" {
					return q.inDirectory(ctx, s, true, restore)
				}
				return q.inCluster(ctx, k, restore)
			})
		},
	}
	q.flags(c)
	c.Flags().StringVar(&o.To, "to", "", "produce into this existing `TOPIC` instead, with the same partition numbers")
	c.Flags().BoolVar(&o.Whole, "whole", false, "restore all records of the copies, not only the missing offsets")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "count the records, and change nothing")
	cli.AcceptFlag(c, &o.Accept)
	s.DestroysWith(c, cli.Changes(), "accept", cli.Ask("Restore the records despite the risks"))
	return c
}

func restoreCopies(ctx context.Context, s *cli.Session, k admin.Client, from copySource, o recopy.CopyOptions) error {
	var copies []recopy.AsideCopy
	for _, c := range from.list.Copies {
		copies = append(copies, recopy.AsideCopy{
			Copy: c, Reader: from.read(c), Uncompared: from.stopped, Cluster: from.clusters[c.ID],
		})
	}
	o.Warn = func(text string) { cli.Printf(s.Err, "warning: %s\n", text) }
	report, err := recopy.RestoreCopies(ctx, k, copies, o)
	if err != nil {
		return err
	}
	return cmp.Or(s.Print(report, func() error { return printRestored(s, report) }), incomplete(from.list))
}

func printRestored(s *cli.Session, r *recopy.Report) error {
	t := s.Table("COPY", "INTO", "RECORDS", "ALREADY THERE", "UNDECIDED")
	for _, p := range r.Partitions {
		t.Row(p.Copy, fmt.Sprintf("%s-%d", p.Topic, p.Partition), p.Records, p.Present, p.Undecided)
	}
	err := t.Flush()
	for _, text := range r.LeftOut {
		cli.Printf(s.Out, "left out: %s\n", text)
	}
	for _, text := range r.Risks {
		cli.Printf(s.Out, "risk: %s\n", text)
	}
	if r.DryRun {
		s.PrintDryRun("--accept", r.Code)
	}
	return err
}
