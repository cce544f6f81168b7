package browse

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
)

// source reads the windows of a topic's scans, and explains the errors.
type source struct{ logread.Reader }

func newSource(client *kgo.Client, topic string, committed bool) *source {
	return &source{logread.Reader{Client: client, Topic: topic, Committed: committed}}
}

// locate looks up the partitions and their leaders.
func (s *source) locate(ctx context.Context) error {
	err := s.Locate(ctx)
	if errors.Is(err, logread.ErrReplaced) {
		return s.errReplaced()
	}
	return admin.ReadError(s.Topic, err)
}

func (s *source) errReplaced() error {
	return &admin.Error{Kind: admin.NotFound, Message: "topic " + s.Topic + " was deleted and created again",
		Hint: "start the search again"}
}

// offsets returns each partition's first offset at or after a timestamp, or -1. It omits partitions that are unavailable.
func (s *source) offsets(ctx context.Context, partitions []int32, timestamp int64) (map[int32]int64, error) {
	found, err := s.Offsets(ctx, partitions, timestamp)
	return found, admin.ReadError(s.Topic, err)
}

// fetched is a partition's part of a Fetch response.
type fetched struct {
	logread.Fetched
	// heldBack means that an open transaction holds back all records of the response.
	heldBack bool
}

// fetch sends one request to each leader, for the windows of the scans.
func (s *source) fetch(ctx context.Context, scans []*scan, recordBytes int64) map[int32]fetched {
	return s.fetchWith(ctx, scans, recordBytes, s.Committed)
}

func (s *source) fetchWith(ctx context.Context, scans []*scan, recordBytes int64, committed bool) map[int32]fetched {
	var positions []logread.Position
	for _, c := range scans {
		bytes := min(min(c.to-c.next, logread.PartitionBytes)*recordBytes+1024, logread.PartitionBytes)
		positions = append(positions, logread.Position{Partition: c.partition, Offset: c.next, MaxBytes: int32(bytes)})
	}
	reader, all := s.Reader, map[int32]fetched{}
	reader.Committed = committed
	for partition, f := range reader.Fetch(ctx, positions) {
		all[partition] = fetched{Fetched: f}
	}
	return all
}

// newDecoder returns the decoder for one partition's part of a response, which the caller releases.
func (s *source) newDecoder(ctx context.Context) *logread.Decoder {
	return logread.NewDecoder(ctx, s.Client, logread.DecompressedBytes)
}

// records decodes a response from an offset on. next is past markers, and batches that compaction has emptied.
func (s *source) records(d *logread.Decoder, f fetched, offset int64) (records []*kgo.Record, next int64, err error) {
	return d.Decode(f.Data, logread.Selection{Topic: s.Topic, Offset: offset, Committed: s.Committed})
}
