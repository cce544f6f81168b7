package browse

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
)

// ErrDeleted means that offsets were deleted before a reader reached them.
var ErrDeleted = errors.New("the records were deleted before they were read")

// SkipGaps advances the positions of the partitions in ends past the offsets from which a consumer gets no record:
// markers, deleted and compacted records, and with committed also aborted ones. A client skips those silently, so its
// user cannot tell whether it has reached an end. The errors are by partition. After ErrDeleted, the position is the
// start of the log.
func SkipGaps(
	ctx context.Context, client *kgo.Client, topic string, committed bool, positions, ends map[int32]int64,
) map[int32]error {
	s, failed := newSource(client, topic, committed), map[int32]error{}
	if err := s.locate(ctx); err != nil {
		for p := range ends {
			failed[p] = err
		}
		return failed
	}
	var open []*scan
	for p, end := range ends {
		open = append(open, &scan{partition: p, next: positions[p], to: end})
	}
	// The first fetch asks for one batch, since most partitions have a record there.
	for recordBytes := int64(0); len(open) > 0; recordBytes = logread.PartitionBytes {
		responses := s.fetch(ctx, open, recordBytes)
		var inGap []*scan
		for _, c := range open {
			more, err := s.skipGap(ctx, c, responses[c.partition])
			positions[c.partition] = c.next
			if err != nil {
				failed[c.partition] = admin.TopicError{Topic: topic, Err: err}
			} else if more {
				inGap = append(inGap, c)
			}
		}
		open = unfinished(inGap)
	}
	return failed
}

// skipGap advances a scan up to its next record, and reports whether the gap may continue after the response.
func (s *source) skipGap(ctx context.Context, c *scan, f fetched) (more bool, _ error) {
	if f.Data == nil {
		return false, cmp.Or(ctx.Err(), error(kerr.LeaderNotAvailable))
	}
	d := s.newDecoder(ctx)
	defer d.Release()
	records, next, err := s.records(d, f, c.next)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		starts, _ := s.offsets(ctx, []int32{c.partition}, logread.LogStart) // without it, the fetch's error stands
		if start := starts[c.partition]; start > c.next {
			c.next, err = start, ErrDeleted
		}
	}
	if err != nil {
		return false, err
	}
	if len(records) > 0 {
		c.next = records[0].Offset
		return false, nil
	}
	more, c.next = next > c.next, max(next, c.next)
	return more, nil
}
