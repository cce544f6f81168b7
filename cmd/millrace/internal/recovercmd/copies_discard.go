package recovercmd

import (
	"cmp"
	"context"
	"fmt"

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
	accept  string
}

func discardCopiesCommand(s *cli.Session) *cobra.Command {
	d := &discard{session: s}
	c := &cobra.Command{
		Use:   "discard [COPY...]",
		Short: "Delete copies for good",
		Long: "Delete copies, and release their objects in the bucket. If they have records that the partitions lack, " +
			"or cannot be compared with them, the command refuses, and prints the code for --accept. " +
			"See docs/set-aside-copies.md.",
		Example: "  millrace recover copies discard --topic orders --dry-run\n" +
			"  millrace recover copies discard 3fa81c09d2e4",
		RunE: func(c *cobra.Command, ids []string) error {
			if err := d.parse(c, ids, true); err != nil {
				return err
			}
			// A preview ignores errors, because the run itself reports them.
			s.WarnBeforeQuestion(func(ctx context.Context, k admin.Client) { _ = d.inCluster(ctx, k, d.preview) })
			return withCopies(c, s, &d.copySelection, d.dryRun, d.run)
		},
	}
	d.flags(c)
	c.Flags().BoolVar(&d.dryRun, "dry-run", false, "only count the records that would be lost")
	cli.AcceptFlag(c, &d.accept)
	s.Destroys(c, func(c *cobra.Command, ids []string) string {
		if d.dir != "" && d.parse(c, ids, true) == nil {
			_ = d.inDirectory(c.Context(), s, true, d.preview)
		}
		return cli.Ask("Delete the copies %s, with the records that only they have", "topic")(c, ids)
	})
	return c
}

// examine returns the loss of each copy, and describes those that are not proven to be empty.
func examine(from copySource) (losses []recopy.CopyLoss, risks []string) {
	for _, c := range from.list.Copies {
		loss := from.loss(c)
		losses = append(losses, loss)
		if !loss.IsEmpty() {
			risks = append(risks, loss.String())
		}
	}
	return losses, risks
}

// preview names the risks before the question.
func (d *discard) preview(from copySource) error {
	_, risks := examine(from)
	for _, risk := range risks {
		d.session.WarnOfLoss("%s", risk)
	}
	return nil
}

func (d *discard) run(from copySource) error {
	s := d.session
	if len(from.list.Copies) == 0 {
		return noCopy(from.list, "of topic "+d.topic)
	}
	losses, risks := examine(from)
	code, err := admin.RequireConsent(risks, "--accept", d.accept, d.dryRun)
	if err != nil {
		return err
	}
	if d.dryRun {
		result := map[string]any{"discarded": []adminapi.Copy{}, "losses": losses, "dryRun": true}
		if code != "" {
			result["code"] = code
		}
		return cmp.Or(s.Print(result, func() error { return printCopyLosses(s, losses, code) }), incomplete(from.list))
	}
	done, err := discardCopies(from)
	return cli.PrintResults(s, map[string]any{"discarded": done, "losses": losses}, done, err, func(c adminapi.Copy) {
		cli.Printf(s.Out, "discarded copy %s of %s on broker %d\n", c.ID, c.Name(), c.Broker)
	})
}

func printCopyLosses(s *cli.Session, losses []recopy.CopyLoss, code string) error {
	for _, loss := range losses {
		cli.Printf(s.Out, "%s\n", loss.String())
	}
	s.PrintDryRun("--accept", code)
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
