//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

const (
	// patience limits every wait for the cluster. It is long, because the machine may be busy.
	patience = 3 * time.Minute
	// attemptTimeout limits one attempt of retry.
	attemptTimeout = 30 * time.Second
	// maxEmptyPolls is how often a reader may get nothing from a cluster that answers other requests. Without this limit, retention
	// would end the wait of a reader that is stuck.
	maxEmptyPolls = 30
)

func newClient(more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(seedAddress),
		kgo.MetadataMinAge(250 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0),
		kgo.UnknownTopicRetries(-1),
		kgo.FetchMaxBytes(4 << 20),
		kgo.FetchMaxWait(500 * time.Millisecond),
	}, more...)...)
}

// permanent is an error that ends retry.
type permanent struct{ error }

// retry calls attempt until it succeeds, for at most patience.
func retry(ctx context.Context, what string, attempt func(context.Context) error) error {
	deadline := time.Now().Add(patience)
	err := ctxtime.Poll(ctx, 500*time.Millisecond, func() (bool, error) {
		limited, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		err := attempt(limited)
		return err == nil || errors.As(err, new(permanent)) || time.Now().After(deadline), err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// httpClient keeps no connections, which would count as the broker's descriptors and goroutines.
var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

func get(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := httpClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s: %s", url, response.Status, body)
	}
	return body, err
}

// createTopic takes configs as NAME=VALUE.
func createTopic(ctx context.Context, client *kgo.Client, topic string, partitions int, configs ...string) error {
	values := map[string]*string{}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		values[name] = &value
	}
	return retry(ctx, "create "+topic, func(ctx context.Context) error {
		_, err := kadm.NewClient(client).CreateTopic(ctx, int32(partitions), brokers, values, topic)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil // an earlier attempt lost its response
		}
		return err
	})
}

// produce returns when all records are acknowledged. The client is idempotent, and retries by itself.
func produce(ctx context.Context, client *kgo.Client, records ...*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// ProduceSync ignores its context while the outcome of a batch is unknown.
	done := make(chan error, 1)
	go func() { done <- client.ProduceSync(ctx, records...).FirstErr() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("produce to %s: no acknowledgement: %w", records[0].Topic, context.Cause(ctx))
	}
}

// listOffsets calls one of kadm's List*Offsets methods, and returns the offsets by partition.
func listOffsets(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string, partitions int) ([]int64, error) {
	offsets := make([]int64, partitions)
	err := retry(ctx, "list the offsets of "+topic, func(ctx context.Context) error {
		listed, err := list(ctx, topic)
		if err != nil {
			return err
		}
		for p := range offsets {
			o, ok := listed.Lookup(topic, int32(p))
			if !ok {
				return fmt.Errorf("partition %d is not listed", p)
			}
			if o.Err != nil {
				return o.Err
			}
			offsets[p] = o.Offset
		}
		return nil
	})
	return offsets, err
}

// readTopic passes each record from the log start offsets to ends to visit, in order within a partition. It reads committed
// records, from the replicas in the given rack.
func readTopic(ctx context.Context, topic, rack string, ends []int64, visit func(*kgo.Record) error) error {
	client, err := newClient(kgo.ConsumeTopics(topic), kgo.Rack(rack), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		return err
	}
	defer client.Close()
	next := make([]int64, len(ends))
	emptyPolls := 0
	for !reached(next, ends) {
		fetches := poll(ctx, client)
		for _, r := range fetches.Records() {
			if r.Offset < next[r.Partition] {
				return fmt.Errorf("%s-%d: got offset %d, want at least %d", topic, r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition] = r.Offset + 1
			emptyPolls = 0
			if r.Attrs.IsControl() {
				continue
			}
			if err := visit(r); err != nil {
				return fmt.Errorf("%s-%d, offset %d, read in %s: %w", topic, r.Partition, r.Offset, rack, err)
			}
		}
		if fetches.NumRecords() > 0 {
			continue
		}
		emptyPolls++
		if emptyPolls > maxEmptyPolls {
			return fmt.Errorf("%s, read in %s: stuck at offsets %v, want %v: %v", topic, rack, next, ends, fetches.Err())
		}
		// Retention may have deleted the rest.
		starts, err := listOffsets(ctx, kadm.NewClient(client).ListStartOffsets, topic, len(ends))
		if err != nil {
			return err
		}
		for p, start := range starts {
			if start >= ends[p] {
				next[p] = start
			}
		}
	}
	return nil
}

func reached(next, ends []int64) bool {
	for p, end := range ends {
		if next[p] < end {
			return false
		}
	}
	return true
}

// poll waits up to a second for records.
func poll(ctx context.Context, client *kgo.Client) kgo.Fetches {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return client.PollFetches(ctx)
}
