package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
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
				return usageError{fmt.Errorf("specify the new partition count with --partitions"), c.CommandPath()}
			}
			return s.admin(c.Context(), func(ctx context.Context, a *kadm.Client) error {
				answers, err := a.UpdatePartitions(ctx, int(partitions), names...)
				if err != nil {
					return fmt.Errorf("adding partitions: %w", err)
				}
				return s.printPartitionsAdded(answers, names, partitions)
			})
		},
	}
	c.Flags().Int32Var(&partitions, "partitions", 0, "new total number of partitions")
	return c
}

func (s *session) printPartitionsAdded(answers kadm.CreatePartitionsResponses, names []string, partitions int32) error {
	type altered struct {
		Name       string `json:"name"`
		Partitions int32  `json:"partitions"`
	}
	done := []altered{}
	var failed error
	for _, name := range names {
		if r := answers[name]; r.Err != nil {
			if failed == nil {
				failed = onTopic{name, r.Err, r.ErrMessage}
			}
			continue
		}
		done = append(done, altered{name, partitions})
		if !s.json {
			fmt.Fprintf(s.out, "topic %s has %s\n", name, count(int(partitions), "partition"))
		}
	}
	if s.json {
		if err := s.printJSON(map[string]any{"topics": done}); err != nil {
			return err
		}
	}
	return failed
}
