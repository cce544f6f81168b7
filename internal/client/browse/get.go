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
// search does.
func Get(ctx context.Context, client *kgo.Client, topic string, partition int32, offset int64) (*Record, error) {
	s := &source{client: client, topic: topic}
	for range maxFailures {
		if err := s.locate(ctx); err != nil {
			return nil, err
		}
		if _, ok := s.leaders[partition]; !ok {
			return nil, admin.NoPartition(topic, partition, len(s.leaders))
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
	return nil, unavailable(topic, partition, "its leader is down or changing; try again")
}

func (s *source) get(ctx context.Context, partition int32, offset int64) (*Record, error) {
	f := s.fetchClassifiable(ctx, []*scan{{partition: partition, next: offset, to: offset}}, 0)[partition]
	if f.data == nil || (f.empty() && offset < f.data.HighWatermark) {
		return nil, kerr.LeaderNotAvailable
	}
	records, _, err := s.classify(f, offset)
	switch {
	case err != nil && !errors.Is(err, kerr.OffsetOutOfRange):
		return nil, err
	case len(records) == 0 || records[0].Offset != offset:
		return nil, nil
	}
	return &records[0], nil
}
