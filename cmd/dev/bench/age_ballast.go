//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/partition/batch"
)

// ballast is state that accumulates in a broker, and that its current clients do not use.
type ballast struct {
	name   string
	amount int
	tiered bool
	// unusedAfter is how long the broker takes new items to be in use.
	unusedAfter time.Duration
	// add creates some more items by ordinary requests, and returns their number.
	add func(*agedCluster, context.Context) (int, error)
}

var groupBallast = ballast{name: "groups", amount: 100_000, unusedAfter: time.Minute, add: named((*agedCluster).commit)}

var ballasts = []ballast{
	{name: "producers", amount: 1_000_000, add: (*agedCluster).addProducers},
	{name: "segments", amount: 100_000, add: (*agedCluster).addSegments},
	{name: "aborted", amount: 100_000, add: (*agedCluster).addAborted},
	{name: "extents", amount: 100_000, add: (*agedCluster).addExtents, tiered: true},
	groupBallast,
	{name: "ids", amount: 100_000, add: named((*agedCluster).initTransactions)},
}

// encode returns the first batch of a producer, or one without a producer for -1.
func (a *agedCluster) encode(producer int64, size int) []byte {
	h := batch.Header{LeaderEpoch: -1, ProducerID: producer}
	if producer < 0 {
		h.ProducerEpoch, h.BaseSequence = -1, -1
	}
	b, err := batch.Encode(nil, h, []batch.Record{{Timestamp: a.recordTime.UnixMilli(), Value: make([]byte, size)}}, nil)
	if err != nil {
		panic(err) // only a codec can fail, and h has none
	}
	return b
}

// produce sends batches to the partitions of a topic in turn, in one request.
func (a *agedCluster) produce(ctx context.Context, topic string, batches [][]byte) error {
	t := kmsg.ProduceRequestTopic{Topic: topic}
	for i, b := range batches {
		p := kmsg.ProduceRequestTopicPartition{Partition: int32(i % agedPartitions), Records: b}
		t.Partitions = append(t.Partitions, p)
	}
	q := kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 60_000, Topics: []kmsg.ProduceRequestTopic{t}}
	response, err := q.RequestWith(ctx, a.client)
	if err != nil {
		return err
	}
	for _, p := range response.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return err
		}
	}
	return nil
}

// trickle writes one record to each partition of the ballast's topic.
func (a *agedCluster) trickle(ctx context.Context) error {
	return a.produce(ctx, agedTopic, slices.Repeat([][]byte{a.encode(-1, 1)}, agedPartitions))
}

func (a *agedCluster) addProducers(ctx context.Context) (int, error) {
	const firstID = 1 << 50
	batches := make([][]byte, 2000)
	for i := range batches {
		batches[i] = a.encode(firstID+int64(a.items+i), 1)
	}
	return len(batches), a.produce(ctx, agedTopic, batches)
}

func (a *agedCluster) addSegments(ctx context.Context) (int, error) {
	a.recordTime = a.recordTime.Add(2 * time.Minute)
	return agedPartitions, a.trickle(ctx)
}

// addExtents waits for each upload, because the broker would join small segments.
func (a *agedCluster) addExtents(ctx context.Context) (int, error) {
	if _, err := a.addSegments(ctx); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for ; ; time.Sleep(50 * time.Millisecond) {
		page, err := getText(ctx, a.metricsURLs[0])
		if err != nil {
			return 0, fmt.Errorf("wait for more than %d extents: %w", a.items, err)
		}
		_, rest, _ := strings.Cut(page, "\nmillrace_remote_extents")
		line, _, _ := strings.Cut(rest, "\n")
		extents, _ := strconv.ParseFloat(line[strings.LastIndex(line, " ")+1:], 64) // 0 until there is a sample
		if added := int(extents) - a.items; added >= agedPartitions {
			return added, nil
		}
	}
}

// addAborted counts a transaction once for each of its partitions.
func (a *agedCluster) addAborted(ctx context.Context) (int, error) {
	const transactions = 50
	c, err := kgo.NewClient(kgo.SeedBrokers(a.Brokers()...), kgo.TransactionalID("aborting"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return 0, err
	}
	defer c.Close()
	for range transactions {
		if err := c.BeginTransaction(); err != nil {
			return 0, err
		}
		var records []*kgo.Record
		for p := range int32(agedPartitions) {
			records = append(records, &kgo.Record{Topic: agedTopic, Partition: p, Timestamp: a.recordTime})
		}
		if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return 0, err
		}
		if err := c.EndTransaction(ctx, kgo.TryAbort); err != nil {
			return 0, err
		}
	}
	return transactions * agedPartitions, nil
}

// named returns a ballast.add that creates items with new names concurrently.
func named(create func(*agedCluster, context.Context, string) error) func(*agedCluster, context.Context) (int, error) {
	return func(a *agedCluster, ctx context.Context) (int, error) {
		failures := make([]error, 100)
		var running sync.WaitGroup
		for i := range failures {
			running.Go(func() { failures[i] = create(a, ctx, fmt.Sprint("job-", a.items+i)) })
		}
		running.Wait()
		return len(failures), errors.Join(failures...)
	}
}

func (a *agedCluster) commit(ctx context.Context, group string) error {
	var offsets kadm.Offsets
	offsets.AddOffset(agedTopic, 0, 0, -1)
	return kadm.NewClient(a.client).CommitAllOffsets(ctx, group, offsets)
}

func (a *agedCluster) initTransactions(ctx context.Context, id string) error {
	q := kmsg.NewInitProducerIDRequest()
	q.TransactionalID, q.TransactionTimeoutMillis = &id, 60_000
	response, err := q.RequestWith(ctx, a.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}
