package recovercmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/client/recopy"
)

// discard is one run of `recover copies discard`.
type discard struct {
	copySelection
	session *cli.Session
	dryRun  bool
	// losses has an entry for each copy that was examined.
	losses []recopy.CopyLoss
}

func discardCopiesCommand(s *cli.Session) *cobra.Command {
	d := &discard{session: s}
	c := &cobra.Command{
		Use:   "discard [COPY...]",
		Short: "Delete copies for good",
		Long: "Delete copies, and release their objects in the bucket. The command first counts their records that the " +
			"partitions lack. Without a terminal it then proceeds, also if it cannot count them, so run it with " +
			"--dry-run first. See docs/set-aside-copies.md.",
		Example: "  millrace recover copies discard --topic orders --dry-run\n" +
			"  millrace recover copies discard 3fa81c09d2e4",
		RunE: func(c *cobra.Command, ids []string) error {
			if err := d.parse(c, ids, true); err != nil {
				return err
			}
			if !d.dryRun {
				// A preview ignores errors, because the run itself reports them.
				s.Preview(func(ctx context.Context, k admin.Client) { _ = d.inCluster(ctx, k, d.examine) })
			}
			return withCopies(c, s, &d.copySelection, d.dryRun, d.run)
		},
	}
	d.flags(c)
	c.Flags().BoolVar(&d.dryRun, "dry-run", false, "only count the records that would be lost")
	s.Destroys(c, func(c *cobra.Command, ids []string) string {
		if d.dir != "" && d.parse(c, ids, true) == nil {
			_ = d.inDirectory(c.Context(), s, true, d.examine)
		}
		return cli.Ask("Delete the copies %s, with the records that only they have", "topic")(c, ids)
	})
	return c
}

// examine determines the loss of each copy that it has not seen yet. Except in a dry run, it warns of it.
func (d *discard) examine(from copySource) error {
	for _, c := range from.list.Copies {
		if slices.ContainsFunc(d.losses, func(l recopy.CopyLoss) bool { return l.Copy == c.ID }) {
			continue
		}
		loss := from.loss(c)
		d.losses = append(d.losses, loss)
		if !d.dryRun && !loss.IsEmpty() {
			d.session.WarnOfLoss("%s", loss.String())
		}
	}
	return nil
}

func (d *discard) run(from copySource) error {
	s := d.session
	if len(from.list.Copies) == 0 {
		return noCopy(from.list, "of topic "+d.topic)
	}
	if !d.dryRun && d.dir == "" {
		// A comparison now would use up the --timeout of the deletion.
		from.loss = func(c adminapi.Copy) recopy.CopyLoss { return recopy.UnknownLoss(c, "it was listed too late") }
	}
	if err := d.examine(from); err != nil {
		return err
	}
	if d.dryRun {
		result := map[string]any{"discarded": []adminapi.Copy{}, "losses": d.losses, "dryRun": true}
		return cmp.Or(s.Print(result, d.printLosses), incomplete(from.list))
	}
	done, err := discardCopies(from)
	return cli.PrintResults(s, map[string]any{"discarded": done, "losses": d.losses}, done, err, func(c adminapi.Copy) {
		cli.Printf(s.Out, "discarded copy %s of %s on broker %d\n", c.ID, c.Name(), c.Broker)
	})
}

func (d *discard) printLosses() error {
	for _, loss := range d.losses {
		cli.Printf(d.session.Out, "%s\n", loss.String())
	}
	fmt.Fprintln(d.session.Out, "dry run: nothing was changed")
	return nil
}

// discardCopies returns the copies that it has deleted, also with an error.
func discardCopies(from copySource) ([]adminapi.Copy, error) {
	for i, c := range from.list.Copies {
		if err := from.discard(c); err != nil {
			return from.list.Copies[:i], fmt.Errorf("copy %s: %w", c.ID, err)
		}
	}
	return from.list.Copies, incomplete(from.list)
}
