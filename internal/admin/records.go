package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// Cutoff selects the records to delete: all, those before an offset, or those older than a time.
type Cutoff struct {
	End    bool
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
	offsets, err := k.cutoffOffsets(ctx, chosen, before)
	if err != nil {
		return nil, err
	}
	responses, err := k.Admin.DeleteRecords(ctx, offsets)
	if len(responses) == 0 && err != nil {
		return nil, fmt.Errorf("deleting records: %w", err)
	}
	done := []DeletedRecords{}
	var failed error
	for _, topic := range sortedKeys(chosen) {
		for _, p := range chosen[topic] {
			r, ok := responses.Lookup(topic, p)
			switch {
			case !ok && err == nil:
				err = fmt.Errorf("the record deletion response omits %s-%d", topic, p)
			case !ok:
			case r.Err != nil && failed == nil:
				failed = TopicError{Topic: topic, Err: r.Err}
			case r.Err == nil:
				done = append(done, DeletedRecords{topic, p, r.LowWatermark})
			}
		}
	}
	if failed == nil {
		failed = err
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
		if timed, err = k.Admin.ListOffsetsAfterMilli(ctx, before.Time.UnixMilli(), topics...); err != nil {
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
			case before.End, at < 0: // all are older than the time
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
