package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/logread"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

const (
	// MaxBytes limits the keys and values of a response, unless its first record is larger.
	MaxBytes   = 4 << 20
	maxRecords = 20_000
	fetchBytes = 1 << 20
	// maxBatchBytes limits one decompressed batch, and decompressedBytes what is decompressed between two polls of the client.
	maxBatchBytes     = 64 << 20
	decompressedBytes = 2 * MaxBytes
	// fetchWait is how long a response that has records waits for more, as fetch.max.wait.ms does.
	fetchWait = 500 * time.Millisecond
	// lookupTimeout limits the lookup of positions, which a short poll must not interrupt every time.
	lookupTimeout = 10 * time.Second
)

// reader fetches from the positions of one version of the session.
type reader struct {
	client    *kgo.Client // nil without positions
	version   context.Context
	positions map[rest.TopicPartition]*position
	fetched   map[rest.TopicPartition]int64 // the offset after the last fetched record
	pending   []*kgo.Record                 // fetched and not delivered, with transaction markers

	decompressor *logread.Decoder
}

// Deliver sends a prefix of the records to the client, and returns its length.
type Deliver func(records []*kgo.Record) (int, error)

// Poll waits for records, passes them to deliver, and advances the positions past those that were delivered.
func (c *Consumer) Poll(ctx context.Context, u endpoint.User, timeout time.Duration, maxBytes int, deliver Deliver) error {
	s, err := c.session(u)
	if err != nil {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case s.polling <- struct{}{}:
	default:
		select {
		case s.polling <- struct{}{}:
		case <-wait.Done():
			_, err = deliver(nil)
			return err
		}
	}
	defer func() { <-s.polling }()
	for s.ctx.Err() == nil {
		complete, err := s.prepare(ctx, u)
		if err == nil {
			err = s.fill(wait, complete, maxBytes)
		}
		if err != nil && s.ctx.Err() == nil {
			return err
		}
		if err == nil && s.reader.version.Err() == nil {
			if records, _, _ := s.reader.next(maxBytes); len(records) > 0 {
				return s.deliver(u, records, deliver)
			}
			s.advance(len(s.reader.pending)) // only markers
		}
		if wait.Err() != nil {
			break
		}
	}
	_, err = deliver(nil)
	return err
}

// prepare makes the reader match the positions, and reports whether all of them are known.
func (s *session) prepare(ctx context.Context, u endpoint.User) (complete bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if complete, err = s.resolve(ctx); err != nil {
		return false, err
	}
	s.mu.Lock()
	if err, s.groupErr = s.groupErr, nil; err != nil || (s.reader != nil && s.reader.version == s.version) {
		s.mu.Unlock()
		return complete, err
	}
	r := &reader{version: s.version, positions: map[rest.TopicPartition]*position{}, fetched: map[rest.TopicPartition]int64{}}
	start := map[string]map[int32]kgo.Offset{}
	for p, at := range s.positions {
		if at.next < 0 {
			complete = false
			continue
		}
		if start[p.Topic] == nil {
			start[p.Topic] = map[int32]kgo.Offset{}
		}
		r.positions[p], r.fetched[p], start[p.Topic][p.Partition] = at, at.next, kgo.NewOffset().At(at.next)
	}
	s.mu.Unlock()
	s.closeReader()
	if len(start) > 0 {
		r.decompressor = logread.NewDecoder(s.ctx, s.client, decompressedBytes)
		if r.client, err = u.NewKafka(append(s.readerOptions(start), kgo.WithDecompressor(r.decompressor))...); err != nil {
			return false, err
		}
	}
	s.reader = r
	return complete, nil
}

func (s *session) readerOptions(start map[string]map[int32]kgo.Offset) []kgo.Opt {
	reset, isolation := kgo.NoResetOffset(), kgo.ReadUncommitted()
	switch s.Reset {
	case "earliest":
		reset = kgo.NewOffset().AtStart()
	case "latest":
		reset = kgo.NewOffset().AtEnd()
	}
	if s.ReadCommitted {
		isolation = kgo.ReadCommitted()
	}
	return []kgo.Opt{
		kgo.WithContext(s.ctx), kgo.ConsumePartitions(start), kgo.ConsumeResetOffset(reset), kgo.FetchIsolationLevel(isolation), kgo.KeepControlRecords(),
		kgo.FetchMaxBytes(fetchBytes), kgo.FetchMaxWait(fetchWait), kgo.MetadataMinAge(retryDelay),
	}
}

func (s *session) closeReader() {
	if s.reader != nil && s.reader.client != nil {
		s.reader.client.Close()
		s.reader.decompressor.Release()
	}
	s.reader = nil
}

// fill waits for records, and then fetches on until the response is full or has what the partitions held when the wait ended.
func (s *session) fill(wait context.Context, complete bool, maxBytes int) error {
	r, limit := s.reader, time.Hour
	if !complete {
		limit = retryDelay
	}
	first, cancel := context.WithTimeout(wait, limit)
	defer cancel()
	defer context.AfterFunc(r.version, cancel)()
	if r.client == nil {
		<-first.Done()
		return nil
	}
	if len(r.pending) == 0 {
		if err := s.fetch(first); err != nil || len(r.pending) == 0 {
			return err
		}
	}
	more, cancel := context.WithTimeout(r.version, fetchWait)
	defer cancel()
	var ends map[rest.TopicPartition]int64
	for more.Err() == nil {
		_, size, full := r.next(maxBytes)
		if full {
			break
		}
		if ends == nil { // partitions that fail are not waited for
			ends, _ = rest.ListOffsets(more, s.client, slices.Collect(maps.Keys(r.fetched)), rest.Latest, s.ReadCommitted)
		}
		behind := false
		for p, end := range ends {
			behind = behind || r.fetched[p] < end
		}
		if wait.Err() != nil || (!behind && size >= s.MinBytes) {
			break
		}
		stop := context.AfterFunc(wait, cancel)
		err := s.fetch(more)
		stop()
		if err != nil {
			return err
		}
	}
	return nil
}

// fetch adds to the pending records, waiting until ctx ends. After an error there is no reader.
func (s *session) fetch(ctx context.Context) (failed error) {
	r := s.reader
	fetches := r.client.PollFetches(nil) //lint:ignore SA1012 a nil context takes what is buffered, also after the timeout
	if len(fetches) == 0 {
		fetches = r.client.PollFetches(ctx)
	}
	r.decompressor.Release()
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if n := len(p.Records); n > 0 {
			r.pending = append(r.pending, p.Records...)
			r.fetched[rest.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.Records[n-1].Offset + 1
		}
		_, reset := errors.AsType[*kgo.ErrDataLoss](p.Err)
		if p.Err != nil && !reset && !errors.Is(p.Err, logread.ErrEnough) && !errors.Is(p.Err, ctx.Err()) {
			failed = fmt.Errorf("fetching %s-%d: %w", p.Topic, p.Partition, p.Err)
		}
	})
	if failed != nil {
		s.closeReader()
	}
	return failed
}

// next returns the records of the next response.
func (r *reader) next(maxBytes int) (records []*kgo.Record, size int, full bool) {
	records = make([]*kgo.Record, 0, min(len(r.pending), maxRecords))
	for _, record := range r.pending {
		if record.Attrs.IsControl() {
			continue
		}
		n := len(record.Key) + len(record.Value)
		if len(records) == maxRecords || (len(records) > 0 && size+n > maxBytes) {
			return records, size, true
		}
		records, size = append(records, record), size+n
	}
	return records, size, size >= maxBytes
}

func (s *session) deliver(u endpoint.User, records []*kgo.Record, deliver Deliver) error {
	// The records were fetched earlier, perhaps for a request from another host.
	for i, r := range records {
		if i == 0 || r.Topic != records[i-1].Topic {
			if err := rest.Require(u, access.Read, access.Topic, r.Topic); err != nil {
				return err
			}
		}
	}
	n, err := deliver(records)
	if n > 0 {
		s.advance(slices.Index(s.reader.pending, records[n-1]) + 1)
	}
	return err
}

// advance moves the positions past the first n pending records.
func (s *session) advance(n int) {
	r := s.reader
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, record := range r.pending[:n] {
		r.positions[rest.TopicPartition{Topic: record.Topic, Partition: record.Partition}].next = record.Offset + 1
	}
	r.pending = slices.Delete(r.pending, 0, n)
	s.scheduleCommit()
}
