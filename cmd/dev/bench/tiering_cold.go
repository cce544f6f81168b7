//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/backend/objectstore"
	"millrace/internal/system/ctxtime"
	"millrace/node/host"
	"millrace/partition/batch"
)

// readCold uploads a partition on broker 1 that is eight times the size of its cache, and reads it back.
func (t *tieringRun) readCold(ctx context.Context) error {
	consumer := t.load("consume", coldTopic, coldRecords)
	_, err := t.fill(ctx, t.load("produce", coldTopic, coldRecords), "-r 1")
	if err == nil {
		_, err = t.reassign(ctx, coldTopic, [][]int32{{1}})
	}
	if err != nil {
		return err
	}
	var upload result
	local, err := consumer.run(ctx)
	if err != nil {
		return err
	}
	if err := consumer.measured(&upload, func() (int64, error) {
		if err := t.cli(ctx, "config alter topic cold --set remote.storage.enable=true --set local.retention.ms=1"); err != nil {
			return 0, err
		}
		return coldRecords * int64(consumer.size), t.awaitLocal(ctx, coldTopic, 0)
	}); err != nil {
		return err
	}
	var cpu ratio
	cpu.add(upload.CPUSecPerGB, local.CPUSecPerGB)
	cpu.atMost(2, fmt.Sprintf("CPU-s/GB of an upload (%.0f MB/s), and of a local consumer (%.0f MB/s)", upload.MBPerSecond, local.MBPerSecond))
	if err := t.crowds(ctx); err != nil {
		return err
	}
	return t.besideGets(ctx, consumer)
}

// relativeClock makes the deadlines of a bucket count from each request's start.
type relativeClock struct{ host.Clock }

func (relativeClock) Now() host.Instant { return 0 }

const bucketDeadline = host.Instant(time.Minute)

// besideGets compares a cold consumer with plain requests to the store.
func (t *tieringRun) besideGets(ctx context.Context, consumer load) error {
	bucket, err := objectstore.Open(t.url, relativeClock{})
	if err != nil {
		return err
	}
	defer bucket.Close()
	objects, err := bucket.List("", "", bucketDeadline)
	if err != nil {
		return err
	}
	var speed, first, writes ratio
	writes.add(float64(t.puts.Load()), float64(len(objects)))
	largest := slices.MaxFunc(objects, func(a, b host.Object) int { return cmp.Compare(a.Size, b.Size) })
	for range t.rounds {
		cold, err := consumer.run(ctx)
		if err != nil {
			return err
		}
		plain, err := getAll(bucket, objects, largest.Size, 4)
		if err != nil {
			return err
		}
		speed.add(cold.MBPerSecond, plain)
		began := time.Now()
		_, err = fetchCold(ctx, t.client, t.coldID, coldRecords/4)
		if err != nil {
			return err
		}
		fetched := time.Now()
		_, err = bucket.Get(largest.Name, 0, make([]byte, 1<<20), bucketDeadline)
		if err != nil {
			return err
		}
		first.add(1000*fetched.Sub(began).Seconds(), 1000*time.Since(fetched).Seconds())
	}
	speed.atLeast(0.8, "MB/s of a cold consumer, and of four parallel GETs")
	first.atMost(2.5, "ms to the first cold record, and of one GET")
	writes.atMost(1.05, "PUTs and objects")
	return nil
}

// getAll downloads objects in parallel, and returns the MB/s.
func getAll(bucket host.Bucket, objects []host.Object, largest int64, workers int) (float64, error) {
	var wg sync.WaitGroup
	var next, bytes atomic.Int64
	began, failures := time.Now(), make([]error, workers)
	for worker := range failures {
		wg.Go(func() {
			buffer := make([]byte, largest)
			for i := int(next.Add(1)); i <= len(objects) && failures[worker] == nil; i = int(next.Add(1)) {
				_, failures[worker] = bucket.Get(objects[i-1].Name, 0, buffer[:objects[i-1].Size], bucketDeadline)
				bytes.Add(objects[i-1].Size)
			}
		})
	}
	wg.Wait()
	return float64(bytes.Load()) / 1e6 / time.Since(began).Seconds(), errors.Join(failures...)
}

// fetchCold fetches until it gets records, and returns the offset after them.
func fetchCold(ctx context.Context, c *kgo.Client, topic [16]byte, offset int64) (int64, error) {
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	q.MaxWaitMillis, q.MinBytes, q.Topics = 500, 1, []kmsg.FetchRequestTopic{{TopicID: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	for offset == p.FetchOffset {
		r, err := q.RequestWith(ctx, c.SeedBrokers()[0])
		if err == nil {
			err = kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
		}
		if err == nil {
			err = batch.Batches(r.Topics[0].Partitions[0].RecordBatches, func(h *batch.Header, _ []byte) error {
				offset = h.LastOffset() + 1
				return nil
			})
		}
		if err != nil {
			return 0, err
		}
	}
	return offset, nil
}

// crowds measures what many cold consumers cost broker 1 and its producers.
func (t *tieringRun) crowds(ctx context.Context) error {
	topics, err := t.admin.ListTopics(ctx, coldTopic)
	if err != nil {
		return err
	}
	before, err := residentMB(t.cluster.Nodes[0].Pid())
	if err != nil {
		return err
	}
	if err := t.cli(ctx, "topic create "+stillTopic+" -p 3 -r 3"); err != nil {
		return err
	}
	t.coldID = topics[coldTopic].ID
	var memory, p99 ratio
	syncDisks()
	peak, served, err := t.crowd(ctx, 1000, 20*time.Second)
	memory.add(peak-before, 256)
	still := newTrickle(&t.moving, stillTopic, 1000)
	defer still.end()
	for round := 0; round < t.rounds && err == nil; round++ {
		_ = ctxtime.Sleep(ctx, 5*time.Second) // the crowd's last downloads end
		still.take()
		_ = ctxtime.Sleep(ctx, 8*time.Second)
		calm := still.take()
		_, _, err = t.crowd(ctx, 100, 8*time.Second)
		p99.add(still.take().p99(), calm.p99())
	}
	if err == nil {
		memory.atMost(1.1, fmt.Sprintf("MiB more for 1,000 cold consumers (%d served), and remote.cache.bytes", served))
		p99.atMost(1.2, "produce p99 in ms with and without 100 cold consumers")
	}
	return err
}

// crowd has consumers read from random offsets. It returns broker 1's peak memory, and how many of them got records.
func (t *tieringRun) crowd(ctx context.Context, consumers int, d time.Duration) (peakMB float64, served int, err error) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var wg sync.WaitGroup
	fetches, failures := make([]int, consumers), make([]error, consumers)
	for i := range consumers {
		wg.Go(func() {
			c, err := kgo.NewClient(kgo.SeedBrokers(t.cluster.Brokers()[0]), kgo.DisableClientMetrics())
			if err == nil {
				defer c.Close()
			}
			for offset := rand.Int64N(coldRecords); err == nil; fetches[i]++ {
				offset, err = fetchCold(ctx, c, t.coldID, offset%coldRecords)
			}
			if ctx.Err() == nil {
				failures[i] = err
			}
		})
	}
	for ctxtime.Sleep(ctx, 100*time.Millisecond) == nil {
		now, failed := residentMB(t.cluster.Nodes[0].Pid())
		peakMB, err = max(peakMB, now), cmp.Or(err, failed)
	}
	wg.Wait()
	return peakMB, len(slices.DeleteFunc(fetches, func(n int) bool { return n < 2 })), cmp.Or(err, cmp.Or(failures...))
}
