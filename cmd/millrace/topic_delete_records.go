package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
)

// recordsBefore says which records are deleted: those in front of an offset, or older than a time.
type recordsBefore struct {
	end    bool
	offset int64
	time   time.Time // zero: the offset counts
}

func parseBefore(text string) (recordsBefore, error) {
	if text == "" {
		return recordsBefore{}, errors.New("specify the cutoff with --before")
	}
	if text == "end" {
		return recordsBefore{end: true}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
		return recordsBefore{offset: n}, nil
	}
	t, err := parseMoment(text)
	if err != nil {
		return recordsBefore{}, fmt.Errorf("--before %s: must be an offset, end, a time such as 2006-01-02T15:04:05, or an age such as 36h", text)
	}
	return recordsBefore{time: t}, nil
}

func (s *session) topicDeleteRecordsCommand() *cobra.Command {
	var text string
	c := &cobra.Command{
		Use:        "delete-records TOPIC[:PARTITION,...]...",
		SuggestFor: []string{"truncate", "purge"},
		Short:      "Delete the oldest records of topics",
		Long: "Delete the oldest records of topics, in all partitions or in the given ones. The log start offset advances; the " +
			"remaining records keep their offsets.",
		Example: "  millrace topic delete-records orders --before 36h\n" +
			"  millrace topic delete-records orders:0,3 --before 1000\n" +
			"  millrace topic delete-records orders --before end",
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			before, err := parseBefore(text)
			if err != nil {
				return usageOf(c, err)
			}
			if _, err := parseTopics(args); err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				done, err := k.deleteRecords(ctx, args, before)
				return printResults(s, map[string]any{"partitions": done}, done, err, func(d deletedRecords) {
					fmt.Fprintf(s.out, "partition %d of topic %s begins at offset %d\n", d.Partition, d.Topic, d.LogStart)
				})
			})
		},
	}
	c.Flags().StringVar(&text, "before", "", "first `offset` to keep; or a time or an age (36h), to delete older records; or end, to delete all")
	return c
}

// deletedRecords is what is printed about one partition.
type deletedRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	LogStart  int64  `json:"logStartOffset"`
}

// deleteRecords advances the log start offsets of the selected partitions. If only some fail, it returns the rest together with
// the first error.
func (k groupClient) deleteRecords(ctx context.Context, args []string, before recordsBefore) ([]deletedRecords, error) {
	chosen, err := k.partitions(ctx, args)
	if err != nil {
		return nil, err
	}
	offsets, err := k.offsetsBefore(ctx, chosen, before)
	if err != nil {
		return nil, err
	}
	answers, err := k.admin.DeleteRecords(ctx, offsets)
	if len(answers) == 0 && err != nil {
		return nil, fmt.Errorf("deleting records: %w", err)
	}
	done := []deletedRecords{}
	var failed error
	for _, topic := range sortedKeys(chosen) {
		for _, p := range chosen[topic] {
			r, ok := answers.Lookup(topic, p)
			switch {
			case !ok && err == nil:
				err = fmt.Errorf("the record deletion response omits %s-%d", topic, p)
			case !ok:
			case r.Err != nil && failed == nil:
				failed = onTopic{topic: topic, err: r.Err}
			case r.Err == nil:
				done = append(done, deletedRecords{topic, p, r.LowWatermark})
			}
		}
	}
	if failed == nil {
		failed = err
	}
	return done, failed
}

// offsetsBefore finds the first offset that stays in each partition. One that lies behind the end of any is refused before
// anything is deleted.
func (k groupClient) offsetsBefore(ctx context.Context, chosen map[string][]int32, before recordsBefore) (kadm.Offsets, error) {
	topics := sortedKeys(chosen)
	ends, err := k.admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	timed := ends
	if !before.time.IsZero() {
		if timed, err = k.admin.ListOffsetsAfterMilli(ctx, before.time.UnixMilli(), topics...); err != nil {
			return nil, fmt.Errorf("listing offsets by timestamp: %w", err)
		}
	}
	offsets := kadm.Offsets{}
	for _, topic := range topics {
		for _, p := range chosen[topic] {
			end, err := listed(ends, topic, p)
			if err != nil {
				return nil, err
			}
			at, err := listed(timed, topic, p)
			switch {
			case err != nil:
				return nil, err
			case before.end, at < 0: // all are older than the time
				at = end
			case before.time.IsZero():
				at = before.offset
			}
			if at > end {
				return nil, &failure{exit: exitRefused, message: fmt.Sprintf("partition %d of topic %s ends at offset %d, before %d", p, topic, end, at),
					hint: fmt.Sprintf("nothing was deleted; select partitions, as in %s:0, or delete all records with --before end", topic)}
			}
			offsets.Add(kadm.Offset{Topic: topic, Partition: p, At: at, LeaderEpoch: -1})
		}
	}
	return offsets, nil
}
