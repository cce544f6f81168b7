package remotecmd

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/human"
)

// RetentionCommand returns `millrace recover retention`.
func RetentionCommand(s *cli.Session) *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "retention [TOPIC...]",
		Short: "Resume the retention that a restore has paused",
		Long: "Remove millrace.retention.paused from the topics, or from all that have it. The next retention check then deletes " +
			"the records beyond retention.ms and retention.bytes, so raise those first if you need the records.",
		RunE: func(c *cobra.Command, args []string) error {
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				if dryRun {
					return previewRetention(ctx, s, k, args)
				}
				resumed, err := k.ResumeRetention(ctx, args)
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"resumed": resumed}, func() error {
					cli.Printf(s.Out, "resumed retention for %s\n", cmp.Or(strings.Join(resumed, ", "), "no topic: it is not paused"))
					return nil
				})
			})
		},
	}
	s.ClientFlags(c)
	s.TimeoutFlag(c)
	c.Flags().BoolVar(&dryRun, "dry-run", false, "list the records that retention may delete, and change nothing")
	s.Destroys(c, cli.Ask("Let retention delete restored records"))
	return c
}

func previewRetention(ctx context.Context, s *cli.Session, k admin.Client, topics []string) error {
	previews, err := k.PreviewRetention(ctx, topics)
	if err != nil {
		return err
	}
	return s.Print(map[string]any{"wouldResume": previews}, func() error {
		if len(previews) == 0 {
			cli.Printf(s.Out, "retention is not paused for any topic\n")
		}
		for _, p := range previews {
			cli.Printf(s.Out, "would resume retention for %s\n", p.Topic)
			for _, e := range p.Expired {
				cli.Printf(s.Out, "  partition %d: %s are older than retention.ms\n", e.Partition, offsets(e.Start, e.End))
			}
			if p.MaxBytes >= 0 {
				cli.Printf(s.Out, "  each partition loses its oldest records beyond %s\n", human.Bytes(p.MaxBytes))
			}
		}
		return nil
	})
}
