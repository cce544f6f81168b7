//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	streamPartitions  = 2
	streamRecordBytes = 4 << 10
)

// stream appends to a topic with time-based retention. Each round writes one record to every partition, so a record's offset is
// the number of its round.
type stream struct {
	topic     string
	retention time.Duration
	tiered    bool
	progress  *progress

	rounds int64
	// retained has the start times of the last rounds: those that retention may not yet delete.
	retained []time.Time
	// expired is the log start offset of partition 0 at the last comparison.
	expired int64
}

func (s *stream) prepare(ctx context.Context, client *kgo.Client) error {
	configs := []string{fmt.Sprint("retention.ms=", s.retention.Milliseconds()), "segment.ms=5000"}
	if s.tiered {
		configs = append(configs, "remote.storage.enable=true", "local.retention.ms=3000")
	}
	return createTopic(ctx, client, s.topic, streamPartitions, configs...)
}

func (s *stream) load(ctx context.Context, client *kgo.Client, stop <-chan struct{}) error {
	return paced(ctx, stop, 250*time.Millisecond, func() error {
		s.retained = append(s.retained, time.Now())
		var records []*kgo.Record
		for p := range int32(streamPartitions) {
			records = append(records, newRecord(s.topic, p, s.rounds, streamRecordBytes))
		}
		if err := produce(ctx, client, records...); err != nil {
			return err
		}
		for _, r := range records {
			if r.Offset != s.rounds {
				return fmt.Errorf("%s-%d: a record was acknowledged at offset %d, want %d", s.topic, r.Partition, r.Offset, s.rounds)
			}
		}
		s.rounds++
		return nil
	})
}

// firstRetained returns the lowest offset that must still exist. The extra second allows for rounding and clock adjustments.
func (s *stream) firstRetained() int64 {
	for len(s.retained) > 0 && time.Since(s.retained[0]) > s.retention-time.Second {
		s.retained = s.retained[1:]
	}
	return s.rounds - int64(len(s.retained))
}

func (s *stream) compare(ctx context.Context, client *kgo.Client, rack string) error {
	admin := kadm.NewClient(client)
	ends, err := listOffsets(ctx, admin.ListEndOffsets, s.topic, streamPartitions)
	if err != nil {
		return err
	}
	if want := slices.Repeat([]int64{s.rounds}, streamPartitions); !slices.Equal(ends, want) {
		return fmt.Errorf("%s ends at %v, want %v", s.topic, ends, want)
	}
	localStarts, err := listOffsets(ctx, admin.ListLocalLogStartOffsets, s.topic, streamPartitions)
	if err != nil {
		return err
	}
	next := make([]int64, streamPartitions)
	var compared, remote int64
	err = readTopic(ctx, s.topic, rack, ends, func(r *kgo.Record) error {
		if err := s.checkGap(next[r.Partition], r.Offset); err != nil {
			return err
		}
		next[r.Partition] = r.Offset + 1
		compared++
		if r.Offset < localStarts[r.Partition] {
			remote++
		}
		return checkNumberIsOffset(r, streamRecordBytes)
	})
	if err != nil {
		return err
	}
	if err := s.checkGap(slices.Min(next), s.rounds); err != nil {
		return fmt.Errorf("%s, read in %s: %w", s.topic, rack, err)
	}
	starts, err := listOffsets(ctx, admin.ListStartOffsets, s.topic, streamPartitions)
	if err != nil {
		return err
	}
	s.progress.add(s.topic+": records compared", compared)
	s.progress.add(s.topic+": offsets expired", starts[0]-s.expired)
	s.expired = starts[0]
	if s.tiered {
		s.progress.add(s.topic+": records compared that had left the leader's disk", remote)
	}
	return nil
}

// checkGap checks that the offsets from first to before end, which a reader did not get, have expired.
func (s *stream) checkGap(first, end int64) error {
	retained := s.firstRetained()
	if first < end && end > retained {
		return fmt.Errorf("offsets %d to %d are missing, but only those before %d have expired", first, end-1, retained)
	}
	return nil
}
