package clustercmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func healthCommand(s *cli.Session) *cobra.Command {
	var wait bool
	c := &cobra.Command{
		Use:   "health",
		Short: "Check that all brokers are up and all replicas are in sync",
		Long: "Check that all brokers are up and have working disks with free space, that the controller quorum has a leader and all its voters, and that\n" +
			"every partition has a leader and all its replicas in sync. Buckets, backups, mirrors, tables and queues are checked too.\n" +
			"Each problem comes with its cause and remedy. Warnings, such as a paused mirror, do not change the exit code.\n\n" +
			"The exit code is 0 when the cluster is healthy, 1 when it is not, and 7 when --wait has timed out.",
		Example:     "  millrace cluster health\n  millrace cluster health --wait --timeout 10m",
		Args:        cobra.NoArgs,
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, _ []string) error {
			h, err := s.AwaitHealth(c, wait, func(h *health.Report) ([]health.Problem, error) { return h.Problems, nil })
			if err != nil {
				return err
			}
			findings := diagnose(c.Context(), s, h, !wait)
			switch {
			case s.JSON:
				err = s.PrintJSON(struct {
					*health.Report
					Findings []admin.Finding `json:"findings"`
				}{h, findings})
			case h.Healthy && h.Derived:
				cli.Printf(s.Out, "healthy: %s up, %s in sync\n", human.Count(len(h.Brokers), "broker"), human.Count(h.Partitions, "partition"))
			case h.Healthy:
				cli.Printf(s.Out, "healthy: %s up, %s in sync, %d being reassigned\n", human.Count(len(h.Brokers), "broker"), human.Count(h.Partitions, "partition"), h.Moving)
			}
			if !s.JSON {
				printFindings(s, findings)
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

// diagnose explains the health. If the brokers have stopped responding meanwhile, the findings are the bare problems.
// With recheck, it updates h if a broker that it lists as up does not respond: its peers may not have noticed yet.
func diagnose(ctx context.Context, s *cli.Session, h *health.Report, recheck bool) (findings []admin.Finding) {
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		activity := k.DiagnosisActivity(ctx, h)
		if recheck && slices.ContainsFunc(h.Brokers, func(b health.Broker) bool { return b.Up && activity[b.Broker] == nil }) {
			if current, err := k.Health(ctx); err == nil {
				*h = *current
			}
		}
		findings = k.Diagnose(ctx, h, activity)
		return nil
	})
	if err != nil {
		return admin.Client{}.Diagnose(ctx, h, nil)
	}
	return findings
}

// printFindings prints a line for each problem. Explanations and warnings are notes, so that the output stays one problem a line.
func printFindings(s *cli.Session, findings []admin.Finding) {
	for _, f := range findings {
		if f.Warning {
			s.Note("warning: %s", f.Message)
		} else {
			cli.Printf(s.Out, "%s\n", f.Message)
		}
		if !f.SomeSince.IsZero() {
			s.Note("  since: %s; for some partitions, %s", human.Ago(f.Since.UnixMilli()),
				human.Ago(f.SomeSince.UnixMilli()))
		} else if !f.Since.IsZero() {
			s.Note("  since: %s", human.Ago(f.Since.UnixMilli()))
		}
		s.Explain(f.Why, f.Action)
	}
}
