package mirrorcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

var settledList = cli.List[adminapi.MirrorOffsetChange]{
	Key:     "offsets",
	Empty:   "nothing was changed: no such offset is open; `millrace group reset-offsets` changes the others",
	Columns: []string{"GROUP", "TOPIC", "PARTITION", "OFFSET", "CONTINUES-AT"},
	Row: func(o *adminapi.MirrorOffsetChange) []any {
		return []any{o.Group, o.Topic, o.Partition, human.NumberOrDash(o.From), o.To}
	},
}

func settleCommand(s *cli.Session) *cobra.Command {
	var q adminapi.MirrorSettleRequest
	uses := []string{adminapi.UseEarliest, adminapi.UseLatest, adminapi.UseHere, adminapi.UseSource}
	c := &cobra.Command{
		Use:   "settle NAME GROUP --use CHOICE",
		Short: "Decide where a group of a rolling mirror continues",
		Long: "Decide where a group continues when a rolling mirror cannot know that. " +
			"It changes nothing at the source.\n\n" +
			"For partitions with records but no committed offset, give the group's auto.offset.reset: earliest, or " +
			"latest, which is the end at which the mirror first saw them assigned. The group may keep running.\n\n" +
			"For a group that has committed on both sides, here keeps this cluster's offsets. source replaces them " +
			"with the source's, and needs the group to be stopped here.",
		Example: "  millrace mirror settle kafka billing --use latest",
		Args:    cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if !slices.Contains(uses, q.Use) {
				return cli.Usage(c, errors.New("--use must be earliest, latest, here or source"))
			}
			q.Name, q.Group = args[0], args[1]
			return s.DoLong(c, func(ctx context.Context, k admin.Client) error {
				r, err := admin.MirrorJob(ctx, k, adminapi.CallMirrorSettle, &q, &q.Job)
				if err != nil {
					return err
				}
				if q.DryRun {
					defer s.Note("dry run: nothing was changed")
				}
				return settledList.Print(s, append([]adminapi.MirrorOffsetChange{}, r.Preview.Offsets...))
			})
		},
	}
	c.Flags().StringVar(&q.Use, "use", "", "the `CHOICE`: earliest, latest, here or source")
	c.Flags().BoolVar(&q.DryRun, "dry-run", false, "only show where the group would continue")
	s.DestroysIf(c, cli.Changes(), "with --use source", func(_ *cobra.Command, args []string) string {
		if q.Use != adminapi.UseSource {
			return ""
		}
		return fmt.Sprintf("Replace the offsets of group %q here with the source's", args[1])
	})
	return c
}
