package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/base/human"
)

// Cutoff selects the records to delete: all, those before an offset, or those older than a time.
type Cutoff struct {
	// End selects the records before Ends, which the caller reads with ReadLogEnds.
	End    bool
	Ends   LogEnds
	Offset int64
	Time   time.Time // if zero, Offset applies
}

// DeletedRecords is a partition's new log start offset.
type DeletedRecords struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	LogStart  int64  `json:"logStartOffset"`
}

// DeleteRecords advances the log start offsets of the selected partitions. If only some fail, it returns the rest together with
// the first error.
func (k Client) DeleteRecords(ctx context.Context, args []string, before Cutoff) ([]DeletedRecords, error) {
	chosen, err := k.selectPartitions(ctx, args)
	if err != nil {
		return nil, err
	}
	if before.End {
		ends, unread := before.Ends.known(chosen)
		if len(ends) == 0 {
			return nil, unread
		}
		done, err := withOneError(k.deleteBeforeEnds(ctx, ends))
		if err != nil && unread != nil {
			return done, fmt.Errorf("%w; %v", err, unread)
		}
		return done, cmp.Or(err, unread)
	}
	offsets, err := k.cutoffOffsets(ctx, chosen, before)
	if err != nil {
		return nil, err
	}
	return withOneError(k.deleteBelow(ctx, offsets))
}

// known returns the ends of the chosen partitions, and an error that names those without one.
func (e LogEnds) known(chosen map[string][]int32) (LogEnds, error) {
	ends, unknown := LogEnds{}, map[string]map[string][]int32{}
	for topic, partitions := range chosen {
		for _, p := range partitions {
			end := e.Of(TopicPartition{topic, p})
			if end.Offset >= 0 {
				ends[TopicPartition{topic, p}] = end
				continue
			}
			if unknown[end.Unknown] == nil {
				unknown[end.Unknown] = map[string][]int32{}
			}
			unknown[end.Unknown][topic] = append(unknown[end.Unknown][topic], p)
		}
	}
	if len(unknown) == 0 {
		return ends, nil
	}
	var messages []string
	for _, why := range sortedKeys(unknown) {
		messages = append(messages, fmt.Sprintf("%s: not emptied, since %s", human.Partitions(unknown[why]), why))
	}
	return ends, errors.New(strings.Join(messages, "; "))
}

// withOneError reduces the failures of a deletion to one error, preferably a broker's refusal.
func withOneError(done []DeletedRecords, failed map[TopicPartition]error) ([]DeletedRecords, error) {
	var unanswered error
	for _, p := range sortedTopicPartitions(failed) {
		if errors.Is(failed[p], kerr.PolicyViolation) {
			return done, TopicError{Topic: p.Topic, Err: kerr.PolicyViolation, Detail: undeletableReason}
		}
		if _, refused := errors.AsType[TopicError](failed[p]); refused {
			return done, failed[p]
		}
		unanswered = cmp.Or(unanswered, failed[p])
	}
	if unanswered != nil && len(done) == 0 {
		return nil, fmt.Errorf("deleting records: %w", unanswered)
	}
	return done, unanswered
}

// deleteBelow sends DeleteRecords. Each partition is either done or failed. A broker's error code is a TopicError.
func (k Client) deleteBelow(ctx context.Context, offsets kadm.Offsets) (done []DeletedRecords, failed map[TopicPartition]error) {
	responses, err := k.Admin.DeleteRecords(ctx, offsets)
	done, failed = []DeletedRecords{}, map[TopicPartition]error{}
	for _, o := range offsets.Sorted() {
		at := TopicPartition{o.Topic, o.Partition}
		r, ok := responses.Lookup(o.Topic, o.Partition)
		switch {
		case !ok:
			failed[at] = cmp.Or(err, fmt.Errorf("the record deletion response omits %v", at))
		case r.Err != nil:
			failed[at] = TopicError{Topic: o.Topic, Err: r.Err}
		default:
			done = append(done, DeletedRecords{o.Topic, o.Partition, r.LowWatermark})
		}
	}
	return done, failed
}

// cutoffOffsets finds the first offset to keep in each partition. An offset beyond the end of any is rejected before anything
// is deleted.
func (k Client) cutoffOffsets(ctx context.Context, chosen map[string][]int32, before Cutoff) (kadm.Offsets, error) {
	topics := sortedKeys(chosen)
	ends, err := k.Admin.ListEndOffsets(ctx, topics...)
	if err != nil {
		return nil, fmt.Errorf("listing end offsets: %w", err)
	}
	timed := ends
	if !before.Time.IsZero() {
		if timed, err = k.Admin.ListOffsetsAfterMilli(ctx, ListOffsetsTime(before.Time), topics...); err != nil {
			return nil, fmt.Errorf("listing offsets by timestamp: %w", err)
		}
	}
	offsets := kadm.Offsets{}
	for _, topic := range topics {
		for _, p := range chosen[topic] {
			end, err := LookupOffset(ends, topic, p)
			if err != nil {
				return nil, err
			}
			at, err := LookupOffset(timed, topic, p)
			switch {
			case err != nil:
				return nil, err
			case at < 0: // all are older than the time
				at = end
			case before.Time.IsZero():
				at = before.Offset
			}
			if at > end {
				return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("partition %d of topic %s ends at offset %d, before %d", p, topic, end, at),
					Hint: fmt.Sprintf("nothing was deleted; select partitions, as in %s:0, or delete all records with --before end", topic)}
			}
			offsets.Add(kadm.Offset{Topic: topic, Partition: p, At: at, LeaderEpoch: -1})
		}
	}
	return offsets, nil
}
