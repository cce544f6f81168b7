package transactioncmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func checkCommand(s *cli.Session) *cobra.Command {
	var accept bool
	c := &cobra.Command{
		Use:   "check",
		Short: "List the transactions that a return to snapshots has torn",
		Long: "Each transaction coordinator compares its log with the partitions when it starts. List those that are from another " +
			"moment, so that transactions may be committed in only some of their partitions. The exit code is 1 if there are any, " +
			"and 8 if a coordinator or a partition has not responded within half of --timeout. See docs/exactly-once.md.",
		Example:     "  millrace transaction check\n  millrace transaction check --accept",
		Args:        cobra.NoArgs,
		Annotations: cli.ChangesIf("with --accept"),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				check, err := k.CheckTransactions(ctx, time.Now().Add(s.Timeout/2), accept)
				if err != nil {
					return err
				}
				if err := s.Print(check, func() error { return printCheck(s, check, accept) }); err != nil {
					return err
				}
				return checkResult(check, accept)
			})
		},
	}
	c.Flags().BoolVar(&accept, "accept", false, "acknowledge what is listed, which ends the warning and repairs nothing")
	return c
}

func printCheck(s *cli.Session, check *adminapi.TransactionCheck, accepted bool) error {
	for _, t := range check.Tears {
		cli.Printf(s.Out, "%s\n", human.Printable(t.Message))
	}
	for _, topic := range check.NotCompared {
		cli.Printf(s.Out, "not compared: topic %s may have partial transactions from before its failover\n", topic)
	}
	found := human.Count(len(check.Tears), "contradiction")
	if accepted {
		found += " acknowledged"
	}
	_, err := cli.Printf(s.Out, "%s in %s of a partition with a coordinator\n", found, human.Count(check.Compared, "comparison"))
	return err
}

func checkResult(check *adminapi.TransactionCheck, accepted bool) error {
	if !check.Complete() {
		return &cli.Failure{
			Exit: cli.ExitInconclusive,
			Message: fmt.Sprintf("the check is incomplete: it waits for %s and %s",
				human.Count(check.UnavailableCoordinators, "coordinator"), human.Count(check.Pending, "comparison")),
			Hint: "run it again when `millrace cluster health` passes",
		}
	}
	if len(check.Tears) > 0 && !accepted {
		return cli.CheckFailed(false, "transactions may be torn",
			"repair them as docs/exactly-once.md describes, then run `millrace transaction check --accept`")
	}
	return nil
}
