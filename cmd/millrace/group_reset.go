package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/textfile"
)

func (s *session) groupResetCommand() *cobra.Command {
	var o resetOptions
	c := &cobra.Command{
		Use:        "reset-offsets GROUP",
		SuggestFor: []string{"reset", "seek"},
		Short:      "Reset a group's committed offsets; a dry run without --execute",
		Long: "Reset a group's committed offsets, for the partitions given by --topic or for all that have a committed offset. Without " +
			"--execute the command only shows the new offsets. The group must have no active members, because they would ignore and " +
			"overwrite the reset. An out-of-range offset is clamped to the start or end of the partition.",
		Example: "  millrace group reset-offsets billing --topic orders --to-earliest\n" +
			"  millrace group reset-offsets billing --topic orders:0 --shift-by -9 --execute\n" +
			"  millrace group reset-offsets billing --all-topics --by-duration 2h \\\n" +
			"      --export > plan.csv\n" +
			"  millrace group reset-offsets billing --from-file plan.csv --execute",
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			o.group = args[0]
			o.given = nil
			for _, name := range resetFlags {
				if c.Flags().Changed(name) {
					o.given = append(o.given, name)
				}
			}
			if err := o.validate(); err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error { return s.reset(ctx, k, &o) })
		},
	}
	f := c.Flags()
	f.StringArrayVar(&o.topics, "topic", nil, "a `topic`, or topic:0,1,... for some of its partitions; may be repeated")
	f.BoolVar(&o.allTopics, "all-topics", false, "all topics with committed offsets in the group")
	f.Bool("to-earliest", false, "reset to the start offsets")
	f.Bool("to-latest", false, "reset to the end offsets")
	f.Bool("to-current", false, "reset to the committed offsets, or to the end where none is committed")
	f.StringVar(&o.datetime, "to-datetime", "", "reset to the first record at or after this `time`: 2006-01-02T15:04:05.000, UTC unless a zone such as +01:00 follows")
	f.StringVar(&o.duration, "by-duration", "", "reset to the first record no older than this, such as `P1DT2H30M` or 26h30m")
	f.Int64Var(&o.offset, "to-offset", 0, "reset to this offset")
	f.Int64Var(&o.shift, "shift-by", 0, "shift the committed offsets by this amount; negative rewinds")
	f.StringVar(&o.file, "from-file", "", "reset to the offsets in a `file` with lines of topic,partition,offset or group,topic,partition,offset (-: standard input)")
	f.BoolVar(&o.execute, "execute", false, "commit the new offsets")
	f.BoolVar(&o.dryRun, "dry-run", false, "only show the new offsets (the default)")
	f.BoolVar(&o.export, "export", false, "print the new offsets as lines for --from-file")
	return c
}

// resetOffset is the move of one partition's offset.
type resetOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Current   int64  `json:"current"` // -1: none committed
	Start     int64  `json:"start"`
	End       int64  `json:"end"`
	New       int64  `json:"new"`
	// Moved says that what was asked for lies outside of the partition.
	Moved bool `json:"moved,omitempty"`
}

func (s *session) reset(ctx context.Context, k groupClient, o *resetOptions) error {
	active, err := k.active(ctx, o.group)
	if err != nil {
		return err
	}
	if active && o.execute {
		return onGroup{o.group, kerr.NonEmptyGroup}
	}
	if o.offsets, err = s.wantedOffsets(o); err != nil {
		return err
	}
	plan, err := k.planReset(ctx, &o.resetRequest)
	if err != nil {
		return err
	}
	if o.execute {
		if err := k.commit(ctx, o.group, plan); err != nil {
			return err
		}
	}
	return s.printReset(o, plan, active)
}

// active says whether a group has members.
func (k groupClient) active(ctx context.Context, name string) (bool, error) {
	var g *describedGroup
	err := patiently(ctx, func() (err error) { g, err = k.find(ctx, name); return err })
	switch {
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.UnsupportedVersion):
		return false, nil // offsets that are committed make the group
	case err != nil:
		return false, onGroup{name, err}
	}
	return len(g.Members) > 0 || g.State != "Empty", nil
}

// planReset finds the new offsets.
func (k groupClient) planReset(ctx context.Context, o *resetRequest) ([]resetOffset, error) {
	committed, err := k.admin.FetchOffsets(ctx, o.group)
	if err != nil {
		return nil, onGroup{o.group, fmt.Errorf("fetching committed offsets: %w", err)}
	}
	chosen, err := k.choose(ctx, o, committed)
	if err != nil {
		return nil, err
	}
	topics := sortedKeys(chosen)
	starts, err := k.admin.ListStartOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing start offsets: %w", err)
	}
	ends, err := k.admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	var timed kadm.ListedOffsets
	if at, ok := o.time(); ok {
		if timed, err = k.admin.ListOffsetsAfterMilli(ctx, at.UnixMilli(), topics...); err != nil {
			return nil, fmt.Errorf("listing offsets by timestamp: %w", err)
		}
	}
	plan := []resetOffset{}
	for _, topic := range topics {
		for _, partition := range chosen[topic] {
			r := resetOffset{Topic: topic, Partition: partition, Current: -1}
			if c, ok := committed.Lookup(topic, partition); ok && c.Err == nil {
				r.Current = c.At
			}
			if r.Start, err = listed(starts, topic, partition); err == nil {
				r.End, err = listed(ends, topic, partition)
			}
			timedAt := int64(-1)
			if err == nil && timed != nil {
				timedAt, err = listed(timed, topic, partition)
			}
			if err == nil {
				err = r.move(o, timedAt)
			}
			if err != nil {
				return nil, err
			}
			plan = append(plan, r)
		}
	}
	return plan, nil
}

func listed(all kadm.ListedOffsets, topic string, partition int32) (int64, error) {
	l, ok := all.Lookup(topic, partition)
	if !ok {
		return -1, onTopic{topic: topic, err: kerr.UnknownTopicOrPartition}
	}
	if l.Err != nil {
		return -1, onTopic{topic: topic, err: l.Err}
	}
	return l.Offset, nil
}

// choose lists the partitions whose offsets are to be moved, sorted.
func (k groupClient) choose(ctx context.Context, o *resetRequest, committed kadm.OffsetResponses) (map[string][]int32, error) {
	chosen := map[string][]int32{}
	switch {
	case o.offsets != nil:
		for topic, list := range o.offsets {
			chosen[topic] = sortedPartitions(list)
		}
		return chosen, nil
	case o.allTopics:
		for topic, list := range committed {
			chosen[topic] = sortedPartitions(list)
		}
		if len(chosen) == 0 {
			return nil, &failure{exit: exitNotFound, message: "group " + o.group + " has no committed offsets",
				hint: "specify the topics with --topic"}
		}
		return chosen, nil
	}
	return k.partitions(ctx, o.topics)
}

// partitions reads what --topic says, with all partitions of the topics for which it names none.
func (k groupClient) partitions(ctx context.Context, args []string) (map[string][]int32, error) {
	asked, err := parseTopics(args)
	if err != nil {
		return nil, err
	}
	details, err := k.admin.ListTopicsWithInternal(ctx, sortedKeys(asked)...)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	for _, topic := range sortedKeys(asked) {
		d, ok := details[topic]
		if !ok {
			return nil, onTopic{topic: topic, err: kerr.UnknownTopicOrPartition}
		}
		if d.Err != nil {
			return nil, onTopic{topic: topic, err: d.Err}
		}
		for _, p := range asked[topic] {
			if _, ok := d.Partitions[p]; !ok {
				return nil, noPartition(topic, p, len(d.Partitions))
			}
		}
		if len(asked[topic]) == 0 {
			asked[topic] = d.Partitions.Numbers()
		}
	}
	return asked, nil
}

// commit stores the new offsets.
func (k groupClient) commit(ctx context.Context, group string, plan []resetOffset) error {
	offsets := kadm.Offsets{}
	for _, r := range plan {
		offsets.Add(kadm.Offset{Topic: r.Topic, Partition: r.Partition, At: r.New, LeaderEpoch: -1})
	}
	answers, err := k.admin.CommitOffsets(ctx, group, offsets)
	if err != nil {
		return onGroup{group, err}
	}
	for _, r := range plan {
		a, ok := answers.Lookup(r.Topic, r.Partition)
		if !ok {
			return onGroup{group, fmt.Errorf("the commit response omits %s-%d", r.Topic, r.Partition)}
		}
		if a.Err != nil {
			return onGroup{group, a.Err}
		}
	}
	return nil
}

func (s *session) printReset(o *resetOptions, plan []resetOffset, active bool) error {
	if s.json {
		return s.printJSON(map[string]any{"group": o.group, "executed": o.execute, "offsets": plan})
	}
	if o.export {
		for _, r := range plan {
			printf(s.out, "%s,%d,%d\n", r.Topic, r.Partition, r.New)
		}
	} else {
		w := s.table("TOPIC", "PARTITION", "START", "END", "CURRENT", "NEW", "")
		for _, r := range plan {
			note := ""
			if r.Moved {
				note = "clamped to the partition's range"
			}
			w.row(r.Topic, r.Partition, r.Start, r.End, offsetOrDash(r.Current), r.New, note)
		}
		if err := w.flush(); err != nil {
			return err
		}
	}
	switch {
	case o.execute:
	case active:
		s.note("dry run; group %s has active members, which must stop before --execute can succeed", o.group)
	default:
		s.note("dry run; --execute commits these offsets")
	}
	return nil
}

// groupDeleteOffsetsCommand forgets committed offsets.
func (s *session) groupDeleteOffsetsCommand() *cobra.Command {
	var topics []string
	c := &cobra.Command{
		Use:     "delete-offsets GROUP",
		Short:   "Delete a group's committed offsets for topics it no longer subscribes to",
		Example: "  millrace group delete-offsets billing --topic orders --topic refunds:0,1",
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(topics) == 0 {
				return usageOf(c, errors.New("specify the topics with --topic"))
			}
			if _, err := parseTopics(topics); err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				done, err := k.deleteOffsets(ctx, args[0], topics)
				return printResults(s, map[string]any{"group": args[0], "deleted": done}, done, err, func(d deletedOffset) {
					printf(s.out, "deleted the offset of group %s in %s-%d\n", args[0], d.Topic, d.Partition)
				})
			})
		},
	}
	c.Flags().StringArrayVar(&topics, "topic", nil, "a `topic`, or topic:0,1,... for some of its partitions; may be repeated")
	return c
}

// deletedOffset is a partition whose committed offset was deleted.
type deletedOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// deleteOffsets deletes a group's committed offsets. If only some fail, it returns the rest together with the first error.
func (k groupClient) deleteOffsets(ctx context.Context, group string, topics []string) ([]deletedOffset, error) {
	chosen, err := k.partitions(ctx, topics)
	if err != nil {
		return nil, err
	}
	set := kadm.TopicsSet{}
	for topic, list := range chosen {
		set.Add(topic, list...)
	}
	answers, err := k.admin.DeleteOffsets(ctx, group, set)
	if err != nil {
		return nil, onGroup{group, err}
	}
	done := []deletedOffset{}
	var failed error
	for _, topic := range sortedKeys(chosen) {
		for _, partition := range chosen[topic] {
			err, ok := answers[topic][partition]
			switch {
			case !ok:
				err = fmt.Errorf("the offset deletion response omits %s-%d", topic, partition)
			case err == nil:
				done = append(done, deletedOffset{topic, partition})
				continue
			}
			if failed == nil {
				failed = onGroup{group, err}
			}
		}
	}
	return done, failed
}

// readPlan reads a file of --from-file.
func (s *session) readPlan(name string) ([]byte, error) {
	if name == "-" {
		return readAll(textfile.NewReader(s.in))
	}
	data, err := textfile.ReadFile(name)
	if err != nil {
		return nil, &failure{exit: exitFailed, message: "--from-file: " + err.Error()}
	}
	return data, nil
}
