package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
)

// topicAlterCommand gives topics more partitions. Their configs are changed by `millrace config alter`.
func (s *session) topicAlterCommand() *cobra.Command {
	var partitions int32
	c := &cobra.Command{
		Use:        "alter NAME...",
		SuggestFor: []string{"add-partitions"},
		Short:      "Add partitions to topics",
		Long: "Add partitions to topics. Existing records stay in place, so new records may go to a different partition than earlier " +
			"ones with the same key. The partition count cannot be reduced.\n\n" +
			"To change configs, use `millrace config alter topic NAME`.",
		Example: "  millrace topic alter orders --partitions 12",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, names []string) error {
			if partitions < 1 {
				return usageOf(c, fmt.Errorf("specify the new partition count with --partitions"))
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				done, err := k.addTopicPartitions(ctx, names, partitions)
				return printResults(s, map[string]any{"topics": done}, done, err, func(t alteredTopic) {
					fmt.Fprintf(s.out, "topic %s has %s\n", t.Name, count(int(t.Partitions), "partition"))
				})
			})
		},
	}
	c.Flags().Int32Var(&partitions, "partitions", 0, "new total number of partitions")
	return c
}

// alteredTopic is a topic with its new partition count.
type alteredTopic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
}

// addTopicPartitions raises the partition count of topics. If only some fail, it returns the rest together with the first error.
func (k groupClient) addTopicPartitions(ctx context.Context, names []string, partitions int32) ([]alteredTopic, error) {
	answers, err := k.admin.UpdatePartitions(ctx, int(partitions), names...)
	if err != nil {
		return nil, fmt.Errorf("adding partitions: %w", err)
	}
	done := []alteredTopic{}
	var failed error
	for _, name := range names {
		if r := answers[name]; r.Err != nil {
			if failed == nil {
				failed = onTopic{name, r.Err, r.ErrMessage}
			}
			continue
		}
		done = append(done, alteredTopic{name, partitions})
	}
	return done, failed
}
