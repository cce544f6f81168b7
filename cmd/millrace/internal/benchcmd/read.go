package benchcmd

import (
	"context"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

// benchReader consumes the records that a run produces.
type benchReader struct {
	client *kgo.Client
	cancel context.CancelFunc
	ctx    context.Context
	ended  chan struct{}
	mu     sync.Mutex
	seen   int64
	took   latencies
	more   chan struct{}
}

// startReader consumes from the current end offsets. It lists them explicitly, because a consumer that resolves the end lazily
// may miss the first records.
func startReader(ctx context.Context, s *cli.Session, topic string) (*benchReader, error) {
	var from map[string]map[int32]kgo.Offset
	err := s.Do(ctx, func(ctx context.Context, k admin.Client) error {
		ends, err := k.Admin.ListEndOffsets(ctx, topic)
		if err == nil {
			err = ends.Error()
		}
		from = ends.KOffsets()
		return err
	})
	if err != nil {
		return nil, admin.TopicError{Topic: topic, Err: err}
	}
	c, err := s.Connect(ctx, kgo.ConsumePartitions(from), kgo.FetchMaxWait(time.Second))
	if err != nil {
		return nil, err
	}
	r := &benchReader{client: c, ended: make(chan struct{}), more: make(chan struct{}, 1), took: newLatencies()}
	r.ctx, r.cancel = context.WithCancel(ctx)
	return r, nil
}

func (r *benchReader) run(began time.Time) {
	defer close(r.ended)
	for {
		fetches := r.client.PollFetches(r.ctx)
		if r.ctx.Err() != nil || fetches.IsClientClosed() {
			return
		}
		now := time.Since(began)
		r.mu.Lock()
		fetches.EachRecord(func(record *kgo.Record) {
			if len(record.Value) >= 8 {
				r.seen++
				r.took.record(now - time.Duration(binary.BigEndian.Uint64(record.Value)))
			}
		})
		r.mu.Unlock()
		select {
		case r.more <- struct{}{}:
		default:
		}
	}
}

// drainTimeout is how long to wait for the last records.
const drainTimeout = 30 * time.Second

// await waits for the given number of records and returns their latencies, or nil if none arrived.
func (r *benchReader) await(ctx context.Context, records int64) *Percentiles {
	deadline := time.After(drainTimeout)
	for {
		r.mu.Lock()
		seen := r.seen
		r.mu.Unlock()
		if seen >= records {
			break
		}
		select {
		case <-r.more:
			continue
		case <-deadline:
		case <-ctx.Done():
		}
		break
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == 0 {
		return nil
	}
	return r.took.percentiles()
}

func (r *benchReader) close() {
	r.cancel()
	<-r.ended
	r.client.Close()
}

func benchConsume(ctx context.Context, s *cli.Session, o options) error {
	// A partition whose start offset is resolved late joins at the next fetch. That must come well within the idle timeout below,
	// or the run ends early.
	c, err := s.Connect(ctx, kgo.ConsumeTopics(o.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxBytes(50<<20), kgo.FetchMaxPartitionBytes(10<<20), kgo.FetchMaxWait(time.Second))
	if err != nil {
		return err
	}
	defer c.Close()
	if o.seconds > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(o.seconds*float64(time.Second)))
		defer cancel()
	}
	m := Result{Topic: o.topic}
	var total atomic.Int64
	var bytes int64
	began := time.Now()
	progress := cli.Progress{Noun: "record", Done: &total}
	progress.SetGoal(o.records, o.seconds)
	stop := s.ShowProgress(progress)
	defer stop()
	for o.records == 0 || m.Records < o.records {
		poll, cancel := context.WithTimeout(ctx, cli.ConnectTimeout)
		fetches := c.PollFetches(poll)
		idle := poll.Err() != nil
		cancel()
		if err := fetches.Err0(); err != nil && !idle {
			return admin.TopicError{Topic: o.topic, Err: err}
		}
		fetches.EachRecord(func(r *kgo.Record) {
			m.Records++
			bytes += int64(len(r.Key) + len(r.Value))
		})
		total.Store(m.Records)
		if ctx.Err() != nil || (idle && fetches.NumRecords() == 0) {
			break
		}
		m.Seconds = time.Since(began).Seconds()
	}
	stop()
	if m.Records == 0 {
		return &cli.Failure{Exit: cli.ExitTimeout, Message: "no records received from topic " + o.topic, Hint: "produce some first: `millrace bench produce --topic " + o.topic + "`"}
	}
	m.RecordsPerSecond = float64(m.Records) / m.Seconds
	m.MBPerSecond = float64(bytes) / m.Seconds / 1e6
	return printResult(s, m, "read")
}
