package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func replayCommand(s *cli.Session) *cobra.Command {
	var o admin.ReplayRequest
	var since string
	c := &cobra.Command{
		Use:        "replay DEAD-LETTER-TOPIC",
		SuggestFor: []string{"redrive", "retry", "requeue"},
		Short:      "Make the records of dead letters available again",
		Long: "Make the records that the letters of a dead letter topic name available again, in place, with a delivery count of 0. " +
			"Only the share group that gave a record up gets it again, and its consumers may keep running.\n\n" +
			"The position is saved as the offsets of the consumer group GROUP.replay, so the next run takes up " +
			"only the letters that this one has not replayed. One replay of a group runs at a time: a second one " +
			"waits up to 12 seconds, or fails at once with --from-beginning. " +
			"Records that retention or compaction has removed are reported.",
		Example:     "  millrace queue replay dlq.billing --dry-run\n  millrace queue replay dlq.billing --group billing --since 1h",
		Args:        cobra.ExactArgs(1),
		Annotations: cli.Changes(),
		RunE: func(c *cobra.Command, args []string) (err error) {
			o.Topic, o.Waiting = args[0], s.Note
			if c.Flags().Changed("since") {
				if o.Since, err = human.ParseTime(since, time.Now()); err != nil {
					return cli.Usage(c, fmt.Errorf("--since: %w", err))
				}
			}
			if c.Flags().Changed("group") && o.Group == "" {
				return cli.Usage(c, fmt.Errorf("--group must not be empty; omit it to replay the letters of all groups in %s", o.Topic))
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				if o.Group != "" {
					if _, err := k.DescribeShareGroup(ctx, o.Group); err != nil {
						return err
					}
				}
				r, err := k.ReplayLetters(ctx, o)
				if r == nil {
					return err
				}
				// A replay that has failed midway still reports what it has done.
				printErr := s.Print(r, func() error { return printReplay(s, r) })
				return cmp.Or(err, printErr)
			})
		},
	}
	f := c.Flags()
	f.StringVarP(&o.Group, "group", "g", "", "only the letters of this share group")
	f.StringVar(&since, "since", "", "leave to a later run the letters written before this `time`: "+
		"2006-01-02T15:04:05 (UTC unless a zone such as +01:00 follows), or an age such as 1h")
	f.BoolVar(&o.FromBeginning, "from-beginning", false, "include the letters that earlier runs have replayed")
	f.BoolVar(&o.CopyRemoved, "copy-removed", false, "produce removed records anew from the copies in their letters; all consumers of the topic get those")
	f.BoolVar(&o.DryRun, "dry-run", false, "only show what would be replayed")
	return c
}

func printReplay(s *cli.Session, r *admin.Replay) error {
	if len(r.Queues) == 0 && r.Older+r.Uncopied == 0 {
		s.Note("no new dead letters in topic %s; --from-beginning includes those of earlier runs", r.Topic)
	} else if len(r.Queues) > 0 {
		w := s.Table("GROUP", "TOPIC", "PARTITION", "REPLAYED", "UNFINISHED", "REMOVED", "COPIED", "ORPHANED")
		for _, q := range r.Queues {
			w.Row(q.Group, q.Topic, q.Partition, q.Replayed, q.Unfinished, q.Removed, q.Copied, q.Orphaned)
		}
		if err := w.Flush(); err != nil {
			return err
		}
	}
	total := r.Total()
	for _, note := range []struct {
		n          int64
		noun, text string
	}{
		{total.Copyable + r.Uncopied, "record",
			"no longer in the log; --copy-removed produces the copies in the letters"},
		{total.Superseded, "record", "no longer in a compacted topic; a copy could undo a later update or deletion, so none is made"},
		{total.Removed - total.Copyable - total.Superseded, "record", "no longer in the log, and without a copy in the letter"},
		{total.Orphaned, "letter", "left for a later run: the topic or the group's offsets in it were deleted"},
		{r.Older, "letter", "left for a later run: older than --since"},
		{r.Malformed, "record", "skipped: without the headers of a dead letter"},
	} {
		if note.n > 0 {
			s.Note("%s %s", human.Count(int(note.n), note.noun), note.text)
		}
	}
	if r.DryRun {
		s.Note("dry run; nothing was changed")
	}
	return nil
}
