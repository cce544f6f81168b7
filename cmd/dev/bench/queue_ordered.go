//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

const (
	orderedKeys    = 1000
	orderedWorkers = 50
	orderedJobTime = 10 * time.Millisecond
	// orderedWarmUp lets the workers join, and orderedWindow is the time in which their jobs are counted.
	orderedWarmUp, orderedWindow = 8 * time.Second, 5 * time.Second
)

// measureOrdered compares a share group that keeps the order of each key with a consumer group, and with a share group that does not.
func (q *queueBench) measureOrdered(ctx context.Context, what string) error {
	program, more, _ := strings.Cut(what, " ")
	b, end, err := startAlone(ctx, broker.MillraceLine(program)+" "+more, q.dir)
	if err != nil {
		return err
	}
	defer end()
	l := defaults("produce")
	l.brokers, l.pids, l.partitions = []string{b.Listen}, []int{b.Pid()}, 1
	err = errors.Join(configureQueue(ctx, l, "unordered"), configureQueue(ctx, l, "ordered"),
		setConfigs(ctx, l, kmsg.ConfigResourceTypeGroupConfig, "ordered", "millrace.share.order=key"))
	if err != nil {
		return err
	}
	group, queue, err := slowJobRates(ctx, l)
	if err != nil {
		return err
	}
	costs, err := q.distinctKeyCosts(ctx, l)
	if err != nil {
		return err
	}
	w := os.Stdout
	fmt.Fprint(w, "| load | figure | without | with millrace.share.order=key | ratio |\n|---|---|---|---|---|\n")
	row(w, "1,000 keys, 50 workers, jobs of 10 ms; a consumer group", "jobs/s", group, queue)
	row(w, "distinct keys; an unordered queue", "thousand records/s", costs[0].perSecond/1000, costs[1].perSecond/1000)
	row(w, "distinct keys; an unordered queue", "CPU-s per million records", costs[0].cpuPerMillion, costs[1].cpuPerMillion)
	return nil
}

// fillKeyed creates the topic of l with records whose keys repeat after a number of them.
func fillKeyed(ctx context.Context, l load, records, keys int64) error {
	if err := l.createTopic(ctx, l.topic); err != nil {
		return err
	}
	c, err := kgo.NewClient(append(l.clientOptions(), kgo.DefaultProduceTopic(l.topic),
		kgo.ProducerBatchMaxBytes(queueBatchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		return err
	}
	defer c.Close()
	var sent kgo.FirstErrPromise
	value := make([]byte, queueRecordSize)
	for i := range records {
		c.Produce(ctx, &kgo.Record{Key: fmt.Append(nil, "key-", i%keys), Value: value}, sent.Promise())
	}
	return sent.Err()
}

// slowJobRates returns the jobs per second of a consumer group and of an ordered share group.
func slowJobRates(ctx context.Context, l load) (group, queue float64, err error) {
	l.topic = "slow"
	most := orderedWorkers * int64((orderedWarmUp+orderedWindow)/orderedJobTime)
	if err := fillKeyed(ctx, l, most+orderedKeys, orderedKeys); err != nil {
		return 0, 0, err
	}
	// Further members of the consumer group would have no partition.
	group, err = jobRate(ctx, 1, func() (*kgo.Client, error) {
		return kgo.NewClient(append(l.clientOptions(), kgo.ConsumerGroup("group"), kgo.ConsumeTopics(l.topic))...)
	}, func(*kgo.Record) {})
	if err != nil {
		return 0, 0, err
	}
	queue, err = jobRate(ctx, orderedWorkers, func() (*kgo.Client, error) { return shareConsumer(l, "ordered") },
		func(r *kgo.Record) { r.Ack(kgo.AckAccept) })
	return group, queue, err
}

// jobRate runs workers, and fails if one begins a job before the one before it of its key has ended.
func jobRate(ctx context.Context, workers int, join func() (*kgo.Client, error), acknowledge func(*kgo.Record)) (float64, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var all sync.WaitGroup
	defer all.Wait()
	defer cancel(nil)
	var total atomic.Int64
	var ended [orderedKeys]atomic.Int64
	for range workers {
		c, err := join()
		if err != nil {
			return 0, err
		}
		all.Go(func() {
			defer c.Close()
			for ctx.Err() == nil {
				for it := c.PollFetches(ctx).RecordIter(); !it.Done() && ctx.Err() == nil; {
					r := it.Next()
					ofKey := &ended[r.Offset%orderedKeys]
					if got, want := ofKey.Load(), r.Offset/orderedKeys; got != want {
						cancel(fmt.Errorf("offset %d came after %d jobs of its key, want %d", r.Offset, got, want))
					}
					time.Sleep(orderedJobTime)
					ofKey.Add(1)
					total.Add(1)
					acknowledge(r)
				}
			}
		})
	}
	_ = ctxtime.Sleep(ctx, orderedWarmUp) // the cause is returned below
	before, began := total.Load(), time.Now()
	_ = ctxtime.Sleep(ctx, orderedWindow)
	return float64(total.Load()-before) / time.Since(began).Seconds(), context.Cause(ctx)
}

// distinctKeyCosts has an unordered and an ordered group take turns at one topic, so that a busy machine affects both alike.
func (q *queueBench) distinctKeyCosts(ctx context.Context, l load) (costs [2]queueCost, err error) {
	l.topic = "distinct"
	// The surplus keeps the last round from ending in a fetch that waits.
	records := q.records*int64(1+q.rounds) + 10*queueFetchRecords
	if err := fillKeyed(ctx, l, records, records); err != nil {
		return costs, err
	}
	var members [2]*kgo.Client
	for i, group := range []string{"unordered", "ordered"} {
		if members[i], err = shareConsumer(l, group); err != nil {
			return costs, err
		}
		defer members[i].Close()
	}
	var results [2][]result
	for range 1 + q.rounds {
		for i, c := range members {
			r := result{Records: q.records}
			if err := l.measured(&r, func() (int64, error) { return 0, accept(ctx, c, q.records, false) }); err != nil {
				return costs, err
			}
			results[i] = append(results[i], r)
		}
	}
	return [2]queueCost{medianCost(results[0][1:]), medianCost(results[1][1:])}, nil
}
