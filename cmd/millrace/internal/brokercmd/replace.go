package brokercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// replacement is one run of `broker replace`, and its result.
type replacement struct {
	admin.DiskLoss
	DryRun bool `json:"dryRun,omitempty"`
	// Code is what --accept needs. Only a dry run with risks has one.
	Code string `json:"code,omitempty"`

	accept string
}

func replaceCommand(s *cli.Session) *cobra.Command {
	var r replacement
	c := &cobra.Command{
		Use:   "replace BROKER",
		Short: "Declare a broker's disk lost, so that it can rejoin with an empty one",
		Long: "Permanently declare a broker's data directory lost. Then start the broker with an empty directory and " +
			"either its previous ID and flags, or --join and its --node-id. It regains its controller quorum vote and " +
			"its replicas automatically.\n\n" +
			"The cluster never accepts the old directory again, even if it reappears. If it may have the only copy of " +
			"some records, or that cannot be determined, the command refuses, and prints the code for --accept.",
		Example: "  millrace broker replace 3 --dry-run\n  millrace broker replace 3",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if r.Broker, err = parseBrokerID(c, args[0]); err != nil {
				return err
			}
			if r.DryRun {
				return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return r.dryRun(ctx, s, k) })
			}
			s.WarnBeforeQuestion(func(ctx context.Context, k admin.Client) { r.preview(ctx, s, k) })
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return r.run(ctx, s, k) })
		},
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "only name the partitions that may lose records")
	cli.AcceptFlag(c, &r.accept)
	s.Destroys(c, cli.Ask("Declare the data of broker %s lost permanently"))
	return c
}

func (r *replacement) dryRun(ctx context.Context, s *cli.Session, k admin.Client) error {
	loss, err := k.FindDiskLoss(ctx, r.Broker)
	if err != nil {
		return err
	}
	if loss.LossUnknown != "" {
		message := fmt.Sprintf("cannot determine what only broker %d has: %s", r.Broker, loss.LossUnknown)
		return &admin.Error{Kind: admin.Rejected, Message: message, Hint: "see `millrace cluster health`"}
	}
	r.DiskLoss = loss
	r.Code, _ = r.RequireConsent("", true) // a dry run is never refused
	return s.Print(r, func() error {
		for _, line := range r.Risks() {
			cli.Printf(s.Out, "%s\n", line)
		}
		if len(r.AtRisk) == 0 {
			fmt.Fprintf(s.Out, "other replicas have the current records of all partitions of broker %d\n", r.Broker)
		}
		s.PrintDryRun("--accept", r.Code)
		return nil
	})
}

// preview names the risks before the question.
func (r *replacement) preview(ctx context.Context, s *cli.Session, k admin.Client) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	loss, _ := k.FindDiskLoss(ctx, r.Broker) // the run reports the same error
	for _, line := range loss.Risks() {
		s.WarnOfLoss("%s", line)
	}
}

func (r *replacement) run(ctx context.Context, s *cli.Session, k admin.Client) (err error) {
	if r.DiskLoss, err = k.ReplaceBroker(ctx, r.Broker, r.accept, s.Note); err != nil {
		return err
	}
	return s.Print(r, func() error {
		fmt.Fprintf(s.Out, "declared the data directory of broker %d lost: start it with an empty one\n", r.Broker)
		return nil
	})
}
