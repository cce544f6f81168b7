package topiccmd

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/admin"
	"millrace/internal/human"
)

func describeCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "describe [NAME...]",
		Short: "Describe topics: partitions, leaders, offsets and configuration",
		RunE: func(c *cobra.Command, names []string) error {
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				topics, err := k.DescribeTopics(ctx, names)
				if err != nil {
					return err
				}
				return s.Print(map[string]any{"topics": topics}, func() error { return printDescribed(s, topics) })
			})
		},
	}
}

func printDescribed(s *cli.Session, topics []admin.Topic) error {
	if len(topics) == 0 {
		s.Note("no topics yet; create one with `millrace topic create NAME`")
	}
	for i, t := range topics {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		cli.Printf(s.Out, "topic %s, %s, id %s\n", t.Name, human.Count(len(t.Partitions), "partition"), t.ID)
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			cli.Printf(s.Out, "  %s=%s\n", name, t.Configs[name])
		}
		w := s.Subtable("PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START", "END", "")
		for _, p := range t.Partitions {
			w.Row(p.Partition, human.NumberOrDash(int64(p.Leader)), p.LeaderEpoch, p.Replicas, p.ISR, human.NumberOrDash(p.LogStart), human.NumberOrDash(p.LogEnd), p.Error)
		}
		if err := w.Flush(); err != nil {
			return err
		}
	}
	return nil
}
