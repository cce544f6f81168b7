package balancecmd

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

func nowCommand(s *cli.Session) *cobra.Command {
	var dry, wait bool
	c := &cobra.Command{
		Use:   "now",
		Short: "Rebalance now, including partitions reassigned within the last hour",
		Long: "Rebalance now, including partitions that were reassigned within the last hour, manually or automatically. The command " +
			"prints the first reassignments; the cluster starts the others as those complete. It fails while balancing is paused.",
		Example:     "  millrace balance now --dry-run\n  millrace balance now --wait",
		Args:        cobra.NoArgs,
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, _ []string) error {
			if wait && dry {
				return cli.Usage(c, errors.New("--wait and --dry-run are mutually exclusive"))
			}
			var report *adminapi.BalanceStatus
			err := s.Do(c.Context(), func(ctx context.Context, k admin.Client) (err error) {
				report, err = k.BalanceNow(ctx, dry)
				return err
			})
			if err != nil {
				return err
			}
			if !s.JSON {
				printPlan(s, report)
			}
			if wait {
				err = awaitBalanced(s, c)
			}
			if err != nil || !s.JSON {
				return err
			}
			return s.PrintJSON(map[string]any{"moves": report.Next, "later": report.Later, "stuck": report.Stuck, "dryRun": dry, "done": wait})
		},
	}
	c.Flags().BoolVar(&dry, "dry-run", false, "show the first reassignments without starting them")
	c.Flags().BoolVar(&wait, "wait", false,
		"wait until all reassignments complete, and fail if some are blocked; unlimited unless --timeout is set")
	return c
}

// awaitBalanced waits until no reassignment is running or planned. It fails if needed ones are impossible.
func awaitBalanced(s *cli.Session, c *cobra.Command) error {
	done := false
	var blocked []string
	err := s.Poll(c, true, func(ctx context.Context, k admin.Client) (bool, error) {
		report, _, err := k.Balance(ctx)
		if err != nil {
			return false, err
		}
		done = report.Leader >= 0 && report.Moving+report.Later+len(report.Next) == 0
		blocked = report.Stuck
		if !done && report.Off != "" {
			return false, admin.BalancingOff(report)
		}
		return done, nil
	})
	switch {
	case err != nil:
		return err
	case !done:
		return cli.CheckFailed(true, "reassignments are still in progress", "they continue; see `millrace move list`")
	case len(blocked) > 0:
		message := "reassignments are blocked: " + strings.Join(blocked, "; ")
		return cli.CheckFailed(false, message, "see `millrace balance status`")
	case !s.JSON:
		fmt.Fprintln(s.Out, "no reassignments remain")
	}
	return nil
}
