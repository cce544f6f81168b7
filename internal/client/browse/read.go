package browse

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/system/ctxtime"
)

// ReadBytes is about the memory that Read takes: a Fetch response, and what is decompressed of one partition.
const ReadBytes = responseBytes + decompressedBytes

// Window is the offsets of a partition from From up to, but not including, To.
type Window struct {
	Partition int32
	From, To  int64
}

// Read visits the records of some windows of a topic, in each partition's order, and holds one Fetch response at a
// time. With committed, the windows must end at or before the last stable offsets. Without it, Read also visits
// aborted records and markers.
func Read(
	ctx context.Context, client *kgo.Client, topic string, committed bool, windows []Window, visit func(*kgo.Record),
) error {
	s := &source{client: client, topic: topic, committed: committed}
	var scans []*scan
	for _, w := range windows {
		scans = append(scans, &scan{partition: w.Partition, next: w.From, to: w.To})
	}
	advanced := time.Now()
	for scans = unfinished(scans); len(scans) > 0; scans = unfinished(scans) {
		if err := s.locate(ctx); err != nil {
			return err
		}
		progress, err := s.readRound(ctx, scans, visit)
		switch {
		case err != nil:
			return err
		case progress:
			advanced = time.Now()
		case time.Since(advanced) > exportPatience:
			return unavailable(topic, scans[0].partition, "try again")
		default:
			if err := ctxtime.Sleep(ctx, retryPause); err != nil {
				return err
			}
		}
	}
	return nil
}

// readRound fetches from one leader after the other, each until it has no more to give, and reports whether any scan
// has advanced.
func (s *source) readRound(ctx context.Context, scans []*scan, visit func(*kgo.Record)) (progress bool, _ error) {
	byLeader := map[int32][]*scan{}
	for _, c := range scans {
		leader := s.leaders[c.partition]
		byLeader[leader] = append(byLeader[leader], c)
	}
	for _, open := range byLeader {
		for advanced := true; advanced && len(open) > 0; open = unfinished(open) {
			responses := s.fetch(ctx, open, partitionBytes)
			advanced = false
			for _, c := range open {
				before := c.next
				if err := s.readResponse(ctx, c, responses[c.partition], visit); err != nil && !kerr.IsRetriable(err) {
					return progress, admin.TopicError{Topic: s.topic, Err: err}
				}
				advanced = advanced || c.next > before
			}
			progress = progress || advanced
		}
	}
	return progress, ctx.Err()
}

// readResponse visits one partition's part of a response. It passes over offsets that retention has deleted meanwhile.
func (s *source) readResponse(ctx context.Context, c *scan, f fetched, visit func(*kgo.Record)) error {
	if f.stalled() {
		return nil
	}
	if f.data.ErrorCode == kerr.OffsetOutOfRange.Code {
		starts, err := s.offsets(ctx, []int32{c.partition}, logStart)
		c.next = max(c.next, starts[c.partition])
		return err
	}
	o := kgo.ProcessFetchPartitionOpts{Offset: c.next, KeepControlRecords: !s.committed}
	if s.committed {
		o.IsolationLevel = kgo.ReadCommitted()
	}
	records, next, err := s.decode(f.data, o)
	if err != nil {
		return err
	}
	for _, r := range records {
		if r.Offset < c.to {
			visit(r)
		}
	}
	c.next = max(c.next, next)
	return nil
}
