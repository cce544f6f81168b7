package logread

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
	"millrace/partition/batch"
)

const (
	// Patience is the usual Options.Patience, which suffices for a failover or a slow object store.
	Patience = time.Minute
	// ReadBytes is about the memory that Read takes: a Fetch response, and what is decompressed of one partition.
	ReadBytes = ResponseBytes + DecompressedBytes

	// rangeWait is how long a leader waits for records that should exist.
	rangeWait  = 500 * time.Millisecond
	retryPause = 200 * time.Millisecond
	// unknownTopicRounds is how often a broker may deny that the topic exists, since its metadata may lag.
	unknownTopicRounds = 10
)

// Range is the offsets of a partition from From up to, but not including, To.
type Range struct {
	Partition int32
	From, To  int64
}

// Options adjust the reading of ranges.
type Options struct {
	// Markers includes the markers of transactions.
	Markers bool
	// SkipDeleted passes over offsets that have been deleted. Otherwise they fail with kerr.OffsetOutOfRange.
	SkipDeleted bool
	// Patience is how long the read may make no progress, apart from throttling. With 0 it returns the first error, for
	// a caller that retries by itself.
	Patience time.Duration
	// ReadAhead sends the next request while the last records of a response are visited.
	ReadAhead bool
}

// UnavailableError means that a read has made no progress for its Patience.
type UnavailableError struct {
	// Range is what remains of one partition.
	Range
	// Cause is the last error.
	Cause error
}

func (e *UnavailableError) Error() string {
	return fmt.Sprintf("partition %d is unavailable at offset %d: %v", e.Partition, e.From, e.Cause)
}

func (e *UnavailableError) Unwrap() error { return e.Cause }

// Read visits the records of some ranges, one for each partition, in each partition's order. It holds one response at a
// time. With Committed, the ranges must end at or before the last stable offsets. An error of visit ends the read, and
// is returned as it is.
func (r *Reader) Read(ctx context.Context, ranges []Range, o Options, visit func([]*kgo.Record) error) error {
	d := NewDecoder(ctx, r.Client, DecompressedBytes)
	defer d.Release()
	return r.read(ctx, ranges, o, func(x Range, data *kmsg.FetchResponseTopicPartition) (int64, func() error, error) {
		d.Release()
		records, next, err := d.Decode(data, Selection{r.Topic, x.From, r.Committed, o.Markers})
		records = slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= x.To })
		return next, func() error { return visit(records) }, err
	})
}

// ReadHeaders is Read for the headers of the batches, which it does not decompress. The first one may begin before its
// range. Messages from before Kafka 0.11 have none.
func (r *Reader) ReadHeaders(ctx context.Context, ranges []Range, o Options, visit func(*batch.Header)) error {
	return r.read(ctx, ranges, o, func(x Range, data *kmsg.FetchResponseTopicPartition) (int64, func() error, error) {
		next := x.From + 1
		_ = batch.Batches(data.RecordBatches, func(h *batch.Header, _ []byte) error { // the last may be incomplete
			next = max(next, h.LastOffset()+1)
			if h.BaseOffset < x.To {
				visit(h)
			}
			return nil
		})
		return next, func() error { return nil }, nil
	})
}

// decodeFunc takes a partition's batches, and returns the offset after them and the function that delivers them.
type decodeFunc func(Range, *kmsg.FetchResponseTopicPartition) (next int64, deliver func() error, _ error)

// rangeRead is the state of one call of Read.
type rangeRead struct {
	*Reader
	Options
	decode decodeFunc
	// open has what remains of the ranges, by partition.
	open map[int32]Range
	// deadline is when the patience ends, and failure the last error that may pass.
	deadline time.Time
	failure  error
	// timeout limits a request. It doubles after each one that it has ended, for the sake of slow links.
	timeout      time.Duration
	unknownTopic int
}

func (r *Reader) read(ctx context.Context, ranges []Range, o Options, decode decodeFunc) error {
	ctx, cancel := context.WithCancel(ctx) // ends a request that was sent ahead
	defer cancel()
	x := &rangeRead{Reader: r, Options: o, decode: decode, open: map[int32]Range{}, timeout: RequestTimeout}
	x.deadline = time.Now().Add(o.Patience)
	for _, one := range ranges {
		if one.From < one.To {
			x.open[one.Partition] = one
		}
	}
	for locate := r.Leaders == nil; len(x.open) > 0; locate = true {
		if err := x.round(ctx, locate); err != nil || len(x.open) == 0 {
			return err
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case o.Patience == 0:
			return x.failure
		case time.Now().After(x.deadline):
			return &UnavailableError{x.open[slices.Min(slices.Collect(maps.Keys(x.open)))], x.failure}
		}
		if err := ctxtime.Sleep(ctx, retryPause); err != nil {
			return err
		}
	}
	return nil
}

// tolerate notes an error that a later round may not meet, and returns any other.
func (x *rangeRead) tolerate(err error) error {
	code, refused := errors.AsType[*kerr.Error](err)
	if (refused && !code.Retriable) || errors.Is(err, ErrReplaced) || errors.Is(err, kgo.ErrClientClosed) {
		return err
	}
	x.failure = err
	return nil
}

// round reads from one leader after the other, each until it has no more to give.
func (x *rangeRead) round(ctx context.Context, locate bool) error {
	x.failure = kerr.LeaderNotAvailable
	if locate {
		err := x.Locate(ctx)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			x.unknownTopic++
		}
		if err != nil && x.unknownTopic >= unknownTopicRounds {
			return err
		} else if err != nil {
			return x.tolerate(err)
		}
		x.unknownTopic = 0
	}
	byLeader := map[int32][]int32{}
	for _, partition := range slices.Sorted(maps.Keys(x.open)) {
		leader := x.leaderOf(partition)
		byLeader[leader] = append(byLeader[leader], partition)
	}
	for leader, partitions := range byLeader {
		if err := x.readLeader(ctx, leader, partitions); err != nil {
			return err
		}
	}
	return nil
}

// request returns the function that fetches what remains of some partitions now, or nil if nothing does.
func (x *rangeRead) request(ctx context.Context, leader int32, partitions []int32) func() (Response, error) {
	q := Request{Leader: leader, MaxBytes: ResponseBytes, Wait: rangeWait}
	for _, partition := range partitions {
		if rest, open := x.open[partition]; open {
			q.Positions = append(q.Positions, Position{partition, rest.From, PartitionBytes})
		}
	}
	if q.Positions == nil {
		return nil
	}
	reader, timeout := *x.Reader, x.timeout
	if x.Patience == 0 {
		return func() (Response, error) { return reader.FetchFrom(ctx, q) }
	}
	return func() (Response, error) {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return reader.FetchFrom(limited, q)
	}
}

// started runs a fetch in the background, and returns the function that waits for it.
func started(fetch func() (Response, error)) func() (Response, error) {
	var a Response
	done := make(chan error, 1)
	go func() {
		var err error
		a, err = fetch()
		done <- err
	}()
	return func() (Response, error) {
		err := <-done
		return a, err
	}
}

// readLeader fetches until the partitions are read, or a response brings neither progress nor throttling.
func (x *rangeRead) readLeader(ctx context.Context, leader int32, partitions []int32) error {
	for fetch := x.request(ctx, leader, partitions); fetch != nil; {
		a, err := fetch()
		if errors.Is(err, context.DeadlineExceeded) {
			x.timeout = min(2*x.timeout, max(x.Patience, RequestTimeout))
		}
		if err != nil {
			return x.tolerate(err)
		}
		x.timeout = max(x.timeout, a.Throttle+RequestTimeout) // the client waits before it sends the next request
		refused := func(p kmsg.FetchResponseTopicPartition) bool { return p.ErrorCode != 0 }
		progress, deliver := a.Throttle > 0 && !slices.ContainsFunc(a.Partitions, refused), func() error { return nil }
		for i := range a.Partitions {
			if err := deliver(); err != nil {
				return err
			}
			var advanced bool
			if advanced, deliver, err = x.advance(ctx, &a.Partitions[i]); err != nil {
				return err
			}
			progress = progress || advanced
		}
		if !progress {
			return deliver()
		}
		if fetch = x.request(ctx, leader, partitions); fetch != nil && x.ReadAhead {
			fetch = started(fetch)
		}
		if err := deliver(); err != nil {
			return err
		}
		x.deadline = time.Now().Add(x.Patience + a.Throttle)
	}
	return nil
}

// advance moves a range past its part of a response, and returns the function that delivers that.
func (x *rangeRead) advance(
	ctx context.Context, data *kmsg.FetchResponseTopicPartition,
) (advanced bool, deliver func() error, err error) {
	rest, open := x.open[data.Partition]
	next, deliver := rest.From, func() error { return nil }
	switch refusal := kerr.ErrorForCode(data.ErrorCode); {
	case !open:
	case refusal == kerr.OffsetOutOfRange && x.SkipDeleted:
		var starts map[int32]int64
		starts, err = x.Offsets(ctx, []int32{data.Partition}, LogStart)
		next, x.failure = starts[data.Partition], refusal
	case refusal != nil:
		err = x.tolerate(refusal)
	case len(data.RecordBatches) > 0:
		next, deliver, err = x.decode(rest, data)
	}
	if err != nil {
		return false, nil, fmt.Errorf("offset %d of partition %d: %w", max(next, rest.From), data.Partition, err)
	}
	if next <= rest.From {
		return false, deliver, nil
	}
	rest.From = next
	x.open[data.Partition] = rest
	if next >= rest.To {
		delete(x.open, data.Partition)
	}
	return true, deliver, nil
}
