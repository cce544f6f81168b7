package brokercmd

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/health"
	"millrace/internal/client/admin"
)

func canStopCommand(s *cli.Session) *cobra.Command {
	var wait, allowDowntime bool
	c := &cobra.Command{
		Use:   "can-stop ID",
		Short: "Check that a broker can stop without downtime, for a rolling restart",
		Long: "Check that, without the broker, the controller quorum and every partition keep an in-sync majority, no partition falls " +
			"below min.insync.replicas, and no partition loses its only replica. The check reserves nothing: in a rolling restart, " +
			"stop one broker at a time.\n\n" +
			"The exit code is 0 if the broker can stop, 1 if it cannot, and 7 if --wait timed out.",
		Example:     "  millrace broker can-stop 2\n  millrace broker can-stop 2 --wait --timeout 10m",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return cli.Usage(c, fmt.Errorf("%q is not a broker ID", args[0]))
			}
			var check admin.StopCheck
			_, err = s.AwaitHealth(c, wait, func(h *health.Report) (_ []health.Problem, err error) {
				check, err = admin.CheckStop(h, int32(id), allowDowntime)
				return check.Blockers, err
			})
			if err != nil {
				return err
			}
			return printStopCheck(s, check, wait)
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, cli.WaitUsage)
	c.Flags().BoolVar(&allowDowntime, "allow-downtime", false, "accept downtime that waiting cannot prevent, as for partitions with one replica")
	return c
}

func printStopCheck(s *cli.Session, check admin.StopCheck, waited bool) error {
	for _, p := range check.Accepted {
		s.Note("accepted: %s", admin.DescribeProblem(p))
	}
	switch {
	case s.JSON:
		if err := s.PrintJSON(check); err != nil {
			return err
		}
	case check.CanStop:
		cli.Printf(s.Out, "broker %d can stop\n", check.Broker)
	default:
		s.PrintProblems(check.Blockers)
	}
	if check.CanStop {
		return nil
	}
	hint := "`millrace cluster health` shows what is missing"
	if !slices.ContainsFunc(check.Blockers, func(p health.Problem) bool { return !p.Unavoidable }) {
		hint = "waiting does not help: add replicas, drain the broker, or accept the downtime with --allow-downtime"
	}
	return cli.CheckFailed(waited, fmt.Sprintf("broker %d cannot stop without downtime", check.Broker), hint)
}
