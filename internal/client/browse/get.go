package browse

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// Get returns the record at an offset, or nil if there is none. It waits for tiered records and for a new leader as a
// search does. The record counts against a broker's memory until ctx ends.
func Get(ctx context.Context, client *kgo.Client, topic string, partition int32, offset int64) (*Record, error) {
	s := newSource(client, topic, false)
	for range maxFailures {
		if err := s.locate(ctx); err != nil {
			return nil, err
		}
		if _, ok := s.Leaders[partition]; !ok {
			return nil, admin.NoPartition(topic, partition, len(s.Leaders))
		}
		r, err := s.get(ctx, partition, offset)
		if err == nil {
			return r, nil
		}
		if !kerr.IsRetriable(err) {
			return nil, admin.TopicError{Topic: topic, Err: err}
		}
		if err := ctxtime.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
	return nil, admin.PartitionUnavailable(topic, partition, "its leader is down or changing; try again")
}

func (s *source) get(ctx context.Context, partition int32, offset int64) (*Record, error) {
	f := s.fetchClassifiable(ctx, []*scan{{partition: partition, next: offset, to: offset}}, 0)[partition]
	if f.Data == nil || (f.empty() && offset < f.Data.HighWatermark) {
		return nil, kerr.LeaderNotAvailable
	}
	d := s.newDecoder(ctx)
	context.AfterFunc(ctx, d.Release)
	records, _, err := s.classify(d, f, offset)
	switch {
	case err != nil && !errors.Is(err, kerr.OffsetOutOfRange):
		return nil, err
	case len(records) == 0 || records[0].Offset != offset:
		return nil, nil
	}
	// A copy does not keep the other records of its batch in memory.
	return &Record{new(*records[0].Record), records[0].Hidden}, nil
}
