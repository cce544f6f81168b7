package remotecmd

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// RetentionCommand returns `millrace recover retention`.
func RetentionCommand(s *cli.Session) *cobra.Command {
	var dryRun, keepConfig bool
	c := &cobra.Command{
		Use:   "retention [TOPIC...]",
		Short: "Resume the retention that a recovery or a restore has paused",
		Long: "Resume retention for the topics, or for all that are paused. The next retention check then deletes " +
			"the records beyond retention.ms and retention.bytes, so raise those first if you need the records.\n\n" +
			"`recover controllers` pauses retention and compaction, because the recovered configs may be outdated. " +
			"If one of the topics has that pause, the command ends only that. Otherwise it removes " +
			"millrace.retention.paused, which a restore or a user has set.",
		RunE: func(c *cobra.Command, args []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				plan, err := k.PlanRetention(ctx, args, keepConfig)
				if err != nil {
					return err
				}
				if dryRun {
					return previewRetention(ctx, s, k, plan)
				}
				return resumeRetention(ctx, s, k, plan)
			})
		},
	}
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "list the records that retention may delete, and change nothing")
	c.Flags().BoolVar(&keepConfig, "keep-config", false, "never remove millrace.retention.paused")
	s.Destroys(c, cli.Ask("Let retention delete the records that the pause has kept"))
	return c
}

func resumeRetention(ctx context.Context, s *cli.Session, k admin.Client, plan *admin.RetentionPlan) error {
	if err := k.ResumeRetention(ctx, plan); err != nil {
		return err
	}
	return printRetention(s, plan, map[string]any{"resumed": plan.Topics()}, func() {
		topics := strings.Join(plan.Topics(), ", ")
		if len(plan.Reviewed) > 0 {
			cli.Printf(s.Out, "ended the recovery's pause of retention and compaction for %s\n", topics)
		} else if len(plan.Kept) == 0 {
			cli.Printf(s.Out, "resumed retention for %s\n", cmp.Or(topics, "no topic: it is not paused"))
		}
	})
}

// printRetention prints a result, and then the topics whose retention stays paused.
func printRetention(s *cli.Session, plan *admin.RetentionPlan, result map[string]any, text func()) error {
	if len(plan.Kept) > 0 {
		result["stillPaused"] = plan.Kept
	}
	return s.Print(result, func() error {
		text()
		if len(plan.Kept) > 0 {
			cli.Printf(s.Out, "millrace.retention.paused stays set on %s\n", strings.Join(plan.Kept, ", "))
		}
		return nil
	})
}

func previewRetention(ctx context.Context, s *cli.Session, k admin.Client, plan *admin.RetentionPlan) error {
	previews, err := k.PreviewRetention(ctx, plan)
	if err != nil {
		return err
	}
	return printRetention(s, plan, map[string]any{"wouldResume": previews}, func() {
		if len(previews) == 0 && len(plan.Kept) == 0 {
			cli.Printf(s.Out, "retention is not paused for any topic\n")
		}
		for _, p := range previews {
			cli.Printf(s.Out, "would resume retention for %s\n", p.Topic)
			if len(p.Configs) > 0 {
				cli.Printf(s.Out, "  %s\n", strings.Join(p.Configs, " "))
			}
			if p.Unknown != "" {
				cli.Printf(s.Out, "  which records are older than retention.ms is unknown: %s\n", p.Unknown)
			}
			for _, e := range p.Expired {
				cli.Printf(s.Out, "  partition %d: %s are older than retention.ms\n", e.Partition, offsets(e.Start, e.End))
			}
			if p.MaxBytes >= 0 {
				cli.Printf(s.Out, "  each partition loses its oldest records beyond %s\n", human.Bytes(p.MaxBytes))
			}
		}
	})
}
