//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

const (
	restartQueue      = "restart" // the topic and the group
	restartPartitions = 6
	restartConsumers  = 3
	// restartWork is how long a consumer holds the records of a poll, so that some are in flight when a leader changes.
	restartWork = 50 * time.Millisecond
)

// restartFigures are the results of a rolling restart.
type restartFigures struct {
	records, twice int
	// longest is the longest time from producing a record to its first processing, from the first restart on.
	longest time.Duration
}

// restartRun is a share group under a steady load.
type restartRun struct {
	load   load
	client *kgo.Client // produces, and asks for metadata and offsets

	mu        sync.Mutex
	processed map[[2]int64]int // by partition and offset
	began     time.Time        // of the first restart
	longest   time.Duration
	produced  int
	failed    error
}

// rollingRestart restarts each broker gracefully while a share group consumes, and counts the records that it processes twice.
func rollingRestart(ctx context.Context, c *broker.Cluster, rate float64) (restartFigures, error) {
	r := &restartRun{load: defaults("produce"), processed: map[[2]int64]int{}}
	l := &r.load
	l.brokers, l.topic, l.partitions, l.replicas, l.rate = c.Brokers(), restartQueue, restartPartitions, len(c.Nodes), rate
	if err := errors.Join(configureQueue(ctx, *l, restartQueue), l.createTopic(ctx, l.topic)); err != nil {
		return restartFigures{}, err
	}
	var err error
	r.client, err = kgo.NewClient(append(l.clientOptions(), kgo.DefaultProduceTopic(l.topic), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))...)
	if err != nil {
		return restartFigures{}, err
	}
	defer r.client.Close()
	var consumers sync.WaitGroup
	defer consumers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for range restartConsumers {
		consumer, err := shareConsumer(*l, restartQueue)
		if err != nil {
			return restartFigures{}, err
		}
		consumers.Go(func() { r.consume(ctx, consumer) })
	}
	producing, stop := context.WithCancel(ctx)
	var producer sync.WaitGroup
	producer.Go(func() { r.produce(ctx, producing) })
	err = r.restartAll(ctx, c)
	stop()
	if err != nil {
		return restartFigures{}, err
	}
	producer.Wait()
	// A record whose acknowledgement was lost returns only when its lock ends, and counts as lag until then.
	if err := r.await(ctx, "the group to finish", r.finished); err != nil {
		return restartFigures{}, err
	}
	return r.figures()
}

func (r *restartRun) restartAll(ctx context.Context, c *broker.Cluster) error {
	if err := r.await(ctx, "the group to catch up", r.caughtUp); err != nil {
		return err
	}
	r.mu.Lock()
	r.began = time.Now()
	r.mu.Unlock()
	for _, b := range c.Nodes {
		if err := errors.Join(blows["restart"].strike(ctx, b), r.await(ctx, "all replicas to be in sync", r.inSync)); err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "%s is back after %.1f s\n", b.Name, time.Since(r.began).Seconds())
		if err := ctxtime.Sleep(ctx, 2*time.Second); err != nil {
			return err
		}
	}
	return nil
}

// produce sends records at the rate until producing is done, and waits for their results.
func (r *restartRun) produce(ctx, producing context.Context) {
	value := values(1, queueRecordSize)[0]
	done := func(_ *kgo.Record, err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.produced++
		r.failed = cmp.Or(r.failed, err)
	}
	for began, sent := time.Now(), 0; ctxtime.Sleep(producing, 10*time.Millisecond) == nil; {
		for due := int(time.Since(began).Seconds() * r.load.rate); sent < due; sent++ {
			r.client.Produce(ctx, &kgo.Record{Value: value}, done)
		}
	}
	r.client.Flush(ctx) //nolint:errcheck // done gets the errors
}

// consume processes records until ctx is done. The client retries after errors; what they cost shows in the figures.
func (r *restartRun) consume(ctx context.Context, c *kgo.Client) {
	defer c.Close()
	for ctx.Err() == nil {
		records := c.PollFetches(ctx).Records()
		time.Sleep(restartWork)
		r.mu.Lock()
		for _, record := range records {
			at := [2]int64{int64(record.Partition), record.Offset}
			if r.processed[at]++; r.processed[at] == 1 && !r.began.IsZero() && record.Timestamp.After(r.began) {
				r.longest = max(r.longest, time.Since(record.Timestamp))
			}
			record.Ack(kgo.AckAccept)
		}
		r.mu.Unlock()
		c.FlushAcks(ctx) //nolint:errcheck // it fails only when ctx is done
	}
}

func (r *restartRun) await(ctx context.Context, what string, so func(context.Context) bool) error {
	ctx, cancel := context.WithTimeout(ctx, queuePatience)
	defer cancel()
	for !so(ctx) {
		if err := ctxtime.Sleep(ctx, 200*time.Millisecond); err != nil {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
	}
	return nil
}

// caughtUp reports whether the group is less than a second behind the producer.
func (r *restartRun) caughtUp(context.Context) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return float64(len(r.processed)) > max(r.load.rate, float64(r.produced)-r.load.rate)
}

// inSync reports whether all replicas are in sync, also those of the internal topics.
func (r *restartRun) inSync(ctx context.Context) bool {
	m, err := kadm.NewClient(r.client).Metadata(kadm.WithAuthorizedOps(ctx)) // not from the cache
	whole := err == nil && len(m.Brokers) == r.load.replicas
	m.Topics.EachPartition(func(p kadm.PartitionDetail) { whole = whole && p.Err == nil && len(p.ISR) == len(p.Replicas) })
	return whole
}

// finished reports whether the group has no lag.
func (r *restartRun) finished(ctx context.Context) bool {
	q := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	q.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: restartQueue}}
	a, err := q.RequestWith(ctx, r.client)
	if err != nil {
		return false
	}
	done := 0
	for _, g := range a.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && p.Lag == 0 {
					done++
				}
			}
		}
	}
	return done == restartPartitions
}

func (r *restartRun) figures() (restartFigures, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f := restartFigures{records: r.produced, longest: r.longest}
	if r.failed != nil {
		return f, fmt.Errorf("producing: %w", r.failed)
	}
	if len(r.processed) != r.produced {
		return f, fmt.Errorf("%d records were produced and %d processed", r.produced, len(r.processed))
	}
	for _, times := range r.processed {
		if times > 1 {
			f.twice++
		}
	}
	return f, nil
}
