package clustercmd

import (
	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/human"
	"millrace/node"
)

func healthCommand(s *cli.Session) *cobra.Command {
	var wait bool
	c := &cobra.Command{
		Use:   "health",
		Short: "Check that all brokers are up and all replicas are in sync",
		Long: "Check that all brokers are up and have disk space, that the metadata quorum has a leader and all its voters, and that\n" +
			"every partition has a leader and all its replicas in sync.\n\n" +
			"The exit code is 0 when the cluster is healthy, 1 when it is not, and 7 when --wait has timed out.",
		Example: "  millrace cluster health\n  millrace cluster health --wait --timeout 10m",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			h, err := s.AwaitHealth(c, wait, func(h *node.Health) ([]node.Problem, error) { return h.Problems, nil })
			if err != nil {
				return err
			}
			switch {
			case s.JSON:
				err = s.PrintJSON(h)
			case h.Healthy:
				cli.Printf(s.Out, "healthy: %s up, %s in sync, %d being reassigned\n", human.Count(len(h.Brokers), "broker"), human.Count(h.Partitions, "partition"), h.Moving)
			default:
				s.PrintProblems(h.Problems)
			}
			if err != nil || h.Healthy {
				return err
			}
			return cli.CheckFailed(wait, "the cluster is not healthy", "see `millrace cluster describe` and `millrace move list`")
		},
	}
	c.Flags().BoolVar(&wait, "wait", false, cli.WaitUsage)
	return c
}
