package topiccmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func describeCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "describe [TOPIC[:PARTITION,...]...]",
		Short:       "Describe topics: partitions, leaders, offsets, reassignments, configuration and readers",
		Annotations: cli.Reads(),
		RunE: func(c *cobra.Command, args []string) error {
			selected, err := admin.ParseTopics(args)
			if err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				topics, err := k.DescribeTopics(ctx, slices.Sorted(maps.Keys(selected)))
				if err == nil {
					err = keepSelected(topics, selected)
				}
				if err != nil {
					return err
				}
				addActivity(ctx, s, k, topics)
				return s.Print(map[string]any{"topics": topics}, func() error { return printDescribed(s, topics, selected) })
			})
		},
	}
}

// addActivity looks up readers and reassignments at once, so that a broker that hangs delays the command only once.
func addActivity(ctx context.Context, s *cli.Session, k admin.Client, topics []admin.Topic) {
	changes := make(chan error)
	own := slices.Clone(topics) // addReaders writes to the topics, and AddReassignments to their partitions
	go func() { changes <- k.AddReassignments(ctx, own) }()
	addReaders(ctx, s, k, topics)
	if err := <-changes; err != nil {
		s.Note("warning: %v", err)
	}
}

// keepSelected removes the other partitions from topics of which some are selected.
func keepSelected(topics []admin.Topic, selected map[string][]int32) error {
	for i := range topics {
		t, wanted := &topics[i], selected[topics[i].Name]
		if len(wanted) == 0 {
			continue
		}
		if last := slices.Max(wanted); int(last) >= len(t.Partitions) {
			return admin.NoPartition(t.Name, last, len(t.Partitions))
		}
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p admin.Partition) bool { return !slices.Contains(wanted, p.Partition) })
	}
	return nil
}

func printDescribed(s *cli.Session, topics []admin.Topic, selected map[string][]int32) error {
	if len(topics) == 0 {
		s.Note("no topics yet; create one with `millrace topic create NAME`")
	}
	for i, t := range topics {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		noun := "partition"
		if len(selected[t.Name]) > 0 {
			noun = "selected partition"
		}
		cli.Printf(s.Out, "topic %s, %s, id %s\n", t.Name, human.Count(len(t.Partitions), noun), t.ID)
		for _, name := range slices.Sorted(maps.Keys(t.Configs)) {
			cli.Printf(s.Out, "  %s=%s\n", name, t.Configs[name])
		}
		w := s.Subtable("PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "START", "END", "")
		for _, p := range t.Partitions {
			w.Row(p.Partition, human.NumberOrDash(int64(p.Leader)), p.LeaderEpoch, p.Replicas, p.ISR, human.NumberOrDash(p.LogStart), human.NumberOrDash(p.LogEnd), remarks(p))
		}
		if err := w.Flush(); err != nil {
			return err
		}
		printReaders(s, t.Readers)
	}
	return nil
}

// remarks is the last column of a partition's row.
func remarks(p admin.Partition) string {
	var all []string
	if p.Error != "" {
		all = append(all, p.Error)
	}
	if p.Reassignment != nil {
		all = append(all, p.Reassignment.String())
	}
	return strings.Join(all, "; ")
}
