package groupcmd

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

func resetCommand(s *cli.Session) *cobra.Command {
	var o resetOptions
	c := &cobra.Command{
		Use:        "reset-offsets GROUP",
		SuggestFor: []string{"reset", "seek"},
		Short:      "Reset a group's committed offsets; a dry run without --execute",
		Long: "Reset a group's committed offsets, for the partitions given by --topic, or for all of its topics. " +
			"With --all-topics, a reset to a time or to the start covers every partition; other targets leave out " +
			"those without a committed offset, and name them. Without " +
			"--execute the command only shows the new offsets. The group must have no active members, because they would ignore and " +
			"overwrite the reset. An out-of-range offset is clamped to the start or end of the partition.\n\n" +
			"For a share group it sets the start offsets, and discards all acknowledgements, delivery counts and waiting dead letters in " +
			"those partitions.",
		Example: "  millrace group reset-offsets billing --topic orders --to-earliest\n" +
			"  millrace group reset-offsets billing --topic orders:0 --shift-by -9 --execute\n" +
			"  millrace group reset-offsets billing --all-topics --by-duration 2h \\\n" +
			"      --export > plan.csv\n" +
			"  millrace group reset-offsets billing --from-file plan.csv --execute",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			o.Group = args[0]
			o.given = nil
			for _, name := range resetFlags {
				if c.Flags().Changed(name) {
					o.given = append(o.given, name)
				}
			}
			if err := o.validate(); err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				return reset(ctx, s, k, &o)
			})
		},
	}
	f := c.Flags()
	f.StringArrayVar(&o.Topics, "topic", nil, "a `topic`, or topic:0,1,... for some of its partitions; may be repeated")
	f.BoolVar(&o.AllTopics, "all-topics", false, "all topics with committed offsets in the group")
	f.Bool("to-earliest", false, "reset to the start offsets")
	f.Bool("to-latest", false, "reset to the end offsets")
	f.Bool("to-current", false, "reset to the committed offsets, or to the end where none is committed")
	f.StringVar(&o.datetime, "to-datetime", "", "reset to the first record at or after this `time`: 2006-01-02T15:04:05.000, UTC unless a zone such as +01:00 follows")
	f.StringVar(&o.duration, "by-duration", "", "reset to the first record no older than this, such as `P1DT2H30M` or 26h30m")
	f.Int64Var(&o.Offset, "to-offset", 0, "reset to this offset")
	f.Int64Var(&o.Shift, "shift-by", 0, "shift the committed offsets by this amount; negative rewinds")
	f.StringVar(&o.file, "from-file", "", "reset to the offsets in a `file` with lines of topic,partition,offset or group,topic,partition,offset (-: standard input)")
	f.BoolVar(&o.share, "share", false, "if the group does not exist, create a share group instead of a consumer group")
	f.BoolVar(&o.execute, "execute", false, "commit the new offsets")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the new offsets (the default)")
	f.BoolVar(&o.export, "export", false, "print the new offsets as lines for --from-file")
	s.DestroysWith(c, cli.Reads(), "execute", cli.Ask("Overwrite the committed offsets of group %s", "topic"))
	return c
}

func reset(ctx context.Context, s *cli.Session, k admin.Client, o *resetOptions) error {
	active, err := k.GroupActive(ctx, o.Group)
	if err != nil {
		return err
	}
	if active && o.execute {
		return k.ActiveGroupError(ctx, o.Group)
	}
	kind, err := k.GroupType(ctx, o.Group)
	if err != nil {
		return err
	}
	commit := k.CommitReset
	if o.share {
		if kind != "" && kind != "share" {
			return admin.NotShareGroup(o.Group, kind)
		}
		commit = k.CommitShareReset
	}
	if o.Offsets, err = offsetsFromFile(s, o); err != nil {
		return err
	}
	plan, err := k.PlanReset(ctx, &o.ResetRequest)
	if err != nil {
		return err
	}
	if o.execute {
		if err := commit(ctx, o.Group, plan); err != nil {
			return err
		}
	}
	return printReset(s, o, plan, active, kind != "")
}

func printReset(s *cli.Session, o *resetOptions, plan []admin.OffsetReset, active, existed bool) error {
	effect := o.Effect(plan)
	if s.JSON {
		return s.PrintJSON(map[string]any{
			"group": o.Group, "groupExisted": existed, "executed": o.execute, "offsets": plan, "effect": effect,
		})
	}
	if o.export {
		for _, r := range plan {
			cli.Printf(s.Out, "%s,%d,%d\n", r.Topic, r.Partition, r.New)
		}
	} else {
		w := s.Table("TOPIC", "PARTITION", "START", "END", "CURRENT", "NEW", "")
		for _, r := range plan {
			var notes []string
			if r.Current < 0 {
				notes = append(notes, "no committed offset")
			}
			if r.Clamped {
				notes = append(notes, "clamped to the partition's range")
			}
			w.Row(r.Topic, r.Partition, r.Start, r.End, human.NumberOrDash(r.Current), r.New, strings.Join(notes, "; "))
		}
		if err := w.Flush(); err != nil {
			return err
		}
	}
	if !o.execute {
		s.Note("with these offsets the group %s", effect.Summary(human.NumberOrDash))
	}
	for _, note := range effect.Notes() {
		s.Note("%s", note)
	}
	switch {
	case o.execute && existed:
	case o.execute:
		s.Note("created group %s, which did not exist; if the name is wrong, run `millrace group delete %s`",
			human.Printable(o.Group), human.ShellArgument(o.Group, "GROUP"))
	case !existed:
		s.Note("dry run; group %s does not exist, and --execute creates it with these offsets", human.Printable(o.Group))
	case active:
		s.Note("dry run; group %s has active members, which must stop before --execute can succeed", o.Group)
	default:
		s.Note("dry run; --execute commits these offsets")
	}
	return nil
}

// deleteOffsetsCommand returns `group delete-offsets`.
func deleteOffsetsCommand(s *cli.Session) *cobra.Command {
	var topics []string
	c := &cobra.Command{
		Use:     "delete-offsets GROUP",
		Short:   "Delete a group's committed offsets for topics it no longer subscribes to",
		Example: "  millrace group delete-offsets billing --topic orders --topic refunds:0,1",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(topics) == 0 {
				return cli.Usage(c, errors.New("specify the topics with --topic"))
			}
			if _, err := admin.ParseTopics(topics); err != nil {
				return cli.Usage(c, err)
			}
			return s.Do(c.Context(), func(ctx context.Context, k admin.Client) error {
				done, err := k.DeleteOffsets(ctx, args[0], topics)
				return cli.PrintResults(s, map[string]any{"group": args[0], "deleted": done}, done, err, func(d admin.DeletedOffset) {
					cli.Printf(s.Out, "deleted the offset of group %s in %s-%d\n", args[0], d.Topic, d.Partition)
				})
			})
		},
	}
	c.Flags().StringArrayVar(&topics, "topic", nil, "a `topic`, or topic:0,1,... for some of its partitions; may be repeated")
	s.Destroys(c, cli.Ask("Delete committed offsets of group %s", "topic"))
	return c
}
