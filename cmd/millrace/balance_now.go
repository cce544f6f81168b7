package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node"
)

func (s balanceCommands) now() *cobra.Command {
	var dry, wait bool
	c := &cobra.Command{
		Use:   "now",
		Short: "Rebalance now, including partitions reassigned within the last hour",
		Long: "Rebalance now, including partitions that were reassigned within the last hour, manually or automatically. The command " +
			"prints the first reassignments; the cluster starts the others as those complete. It fails while balancing is paused.",
		Example: "  millrace balance now --dry-run\n  millrace balance now --wait",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if wait && dry {
				return usageOf(c, errors.New("--wait and --dry-run are mutually exclusive"))
			}
			var told *node.ToldBalance
			err := s.ask(c.Context(), func(ctx context.Context, k groupClient) (err error) {
				told, err = k.requestBalance(ctx, dry)
				return err
			})
			if err != nil {
				return err
			}
			if !s.json {
				s.printPlan(told)
			}
			if wait {
				err = s.awaitBalanced(c)
			}
			if err != nil || !s.json {
				return err
			}
			return s.printJSON(map[string]any{"moves": told.Next, "later": told.Later, "stuck": told.Stuck, "dryRun": dry, "done": wait})
		},
	}
	c.Flags().BoolVar(&dry, "dry-run", false, "show the first reassignments without starting them")
	c.Flags().BoolVar(&wait, "wait", false, "wait until all reassignments complete; unlimited unless --timeout is set")
	return c
}

// requestBalance has the controller plan at once, and returns the plan.
func (k groupClient) requestBalance(ctx context.Context, dry bool) (*node.ToldBalance, error) {
	mode := byte(node.BalanceNow)
	if dry {
		mode = node.BalanceDryRun
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.TimeoutMillis = int32(min(k.timeout.Milliseconds(), int64(q.TimeoutMillis)))
	q.UnknownTags.Set(node.BalanceTag, []byte{mode})
	a, err := q.RequestWith(ctx, k.client)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if errors.Is(err, kerr.UnsupportedVersion) && a != nil && a.ErrorMessage != nil {
		return nil, &failure{exit: exitRefused, kafka: kerr.UnsupportedVersion.Message, message: *a.ErrorMessage}
	}
	if err != nil {
		return nil, fmt.Errorf("starting the balancer: %w", err)
	}
	told := new(node.ToldBalance)
	if !taggedJSON(&a.UnknownTags, told) {
		return nil, &failure{exit: exitRefused, message: "the broker does not support balancing on request", hint: "it runs an older release"}
	}
	if !dry && len(told.Brokers) > 1 && told.Off != "" {
		return nil, balancingOff(told)
	}
	return told, nil
}

func balancingOff(told *node.ToldBalance) error {
	return &failure{exit: exitRefused, message: "balancing is off: " + told.Off, hint: "if it is paused, run `millrace balance resume`"}
}

// awaitBalanced waits until nothing moves and nothing is planned.
func (s balanceCommands) awaitBalanced(c *cobra.Command) error {
	done := false
	err := s.poll(c, true, func(ctx context.Context, k groupClient) (bool, error) {
		told, _, err := k.askBalance(ctx)
		if err != nil {
			return false, err
		}
		done = told.Leader >= 0 && told.Moving+told.Later+len(told.Next) == 0
		if !done && told.Off != "" {
			return false, balancingOff(told)
		}
		return done, nil
	})
	switch {
	case err != nil:
		return err
	case !done:
		return checkFailed(true, "reassignments are still in progress", "they continue; see `millrace move list`")
	case !s.json:
		fmt.Fprintln(s.out, "no reassignments remain")
	}
	return nil
}
