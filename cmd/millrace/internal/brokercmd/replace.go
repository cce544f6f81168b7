package brokercmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
)

// replacement is the result of `broker replace`.
type replacement struct {
	Broker int32 `json:"broker"`
	DryRun bool  `json:"dryRun,omitempty"`
	// AtRisk are the partitions that may lose records with the disk. LossUnknown is why they could not be determined.
	AtRisk      []adminapi.Verdict `json:"atRisk,omitempty"`
	LossUnknown string             `json:"lossUnknown,omitempty"`
	// MayHaveCopies is set if the disk may also have records that are set aside, or would be at its next start.
	MayHaveCopies bool `json:"mayHaveCopies,omitempty"`
}

func replaceCommand(s *cli.Session) *cobra.Command {
	var r replacement
	c := &cobra.Command{
		Use:   "replace BROKER",
		Short: "Declare a broker's disk lost, so that it can rejoin with an empty one",
		Long: "Permanently declare a broker's data directory lost. Then start the broker with an empty directory and " +
			"either its previous ID and flags, or --join and its --node-id. It regains its controller quorum vote and " +
			"its replicas automatically.\n\n" +
			"The cluster never accepts the old directory again, even if it reappears. The command first names the " +
			"partitions that may have records only there. Without a terminal it then proceeds, also if it cannot " +
			"determine them, so run it with --dry-run first.",
		Example: "  millrace broker replace 3 --dry-run\n  millrace broker replace 3",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) (err error) {
			if r.Broker, err = parseBrokerID(c, args[0]); err != nil {
				return err
			}
			if r.DryRun {
				return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return r.dryRun(ctx, s, k) })
			}
			s.Preview(func(ctx context.Context, k admin.Client) { r.warn(ctx, s, k) })
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error { return r.run(ctx, s, k) })
		},
	}
	c.Flags().BoolVar(&r.DryRun, "dry-run", false, "only name the partitions that may lose records")
	s.Destroys(c, cli.Ask("Declare the data of broker %s lost permanently"))
	return c
}

func (r *replacement) findLoss(ctx context.Context, k admin.Client) error {
	found, err := k.Verdicts(ctx, adminapi.VerdictRequest{Lost: []int32{r.Broker}})
	r.AtRisk, r.MayHaveCopies = found.Verdicts, found.AfterRecovery
	return err
}

// risks returns a line for each thing that may be lost with the disk.
func (r *replacement) risks() (lines []string) {
	for _, v := range r.AtRisk {
		names := strings.Join(v.Partitions, ", ")
		lines = append(lines, fmt.Sprintf("%s: without the disk of broker %d, %s", names, r.Broker, v.Cause))
	}
	if r.MayHaveCopies {
		lines = append(lines, fmt.Sprintf("broker %d may have records that an earlier loss or recovery has given up; "+
			"if its disk is readable, see docs/set-aside-copies.md first", r.Broker))
	}
	return lines
}

func (r *replacement) dryRun(ctx context.Context, s *cli.Session, k admin.Client) error {
	if err := r.findLoss(ctx, k); err != nil {
		return fmt.Errorf("cannot determine what only broker %d has: %w", r.Broker, err)
	}
	return s.Print(r, func() error {
		for _, line := range r.risks() {
			cli.Printf(s.Out, "%s\n", line)
		}
		if len(r.AtRisk) == 0 {
			fmt.Fprintf(s.Out, "other replicas have the current records of all partitions of broker %d\n", r.Broker)
		}
		fmt.Fprintln(s.Out, "dry run: nothing was changed")
		return nil
	})
}

func (r *replacement) warn(ctx context.Context, s *cli.Session, k admin.Client) {
	err := r.findLoss(ctx, k)
	if refusal, ok := errors.AsType[*admin.Error](err); ok && refusal.Kind == admin.NotFound {
		return // the replacement reports the unknown broker
	}
	if err != nil {
		r.LossUnknown = err.Error()
		s.WarnOfLoss("cannot determine what only broker %d has: %s", r.Broker, r.LossUnknown)
	}
	for _, line := range r.risks() {
		s.WarnOfLoss("%s", line)
	}
}

func (r *replacement) run(ctx context.Context, s *cli.Session, k admin.Client) error {
	if err := k.UnregisterBroker(ctx, r.Broker, adminapi.GoneForReplace, s.Note); err != nil {
		return err
	}
	return s.Print(r, func() error {
		fmt.Fprintf(s.Out, "declared the data directory of broker %d lost: start it with an empty one\n", r.Broker)
		return nil
	})
}
