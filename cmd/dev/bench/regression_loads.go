//go:build linux

package main

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"millrace/internal/system/ctxtime"
)

const (
	megabytesPerSecond  = "MB/s"
	milliseconds        = "p50 ms"
	tailMilliseconds    = "p99 ms"
	operationsPerSecond = "operations/s"
	cpuMicroseconds     = "CPU µs"

	// The moderate load has moderateRate requests a second, each with moderateRecords of 1 KiB.
	moderateRate, moderateRecords = 1500, 15

	lateConsumers = 4
	// lateRecords of 1 KiB in each consumer's topic are together many times what a broker caches.
	lateRecords = 250_000
)

// measurement starts the brokers of a testbed, and returns one figure.
type measurement func(ctx context.Context, t *testbed, duration time.Duration) (float64, error)

// regressionLoad is a load of `bench regression`. It uses only flags that all compared releases have.
type regressionLoad struct {
	name, unit string
	nodes      int
	measure    measurement
	needs      requirement
}

// requirement is what a regressionLoad needs beyond brokers at their defaults.
type requirement uint8

const (
	needsNothing requirement = iota
	needsRoot
	needsTLS
)

var regressionLoads = []regressionLoad{
	{"12-producers", megabytesPerSecond, 1, raw(15, 12, 12).throughput, needsNothing},
	{"48-producers", megabytesPerSecond, 1, raw(15, 48, 12).throughput, needsNothing},
	{"192-producers", megabytesPerSecond, 1, raw(15, 192, 12).throughput, needsNothing},
	{"tiny-batches", megabytesPerSecond, 1, raw(1, 200, 100).throughput, needsNothing},
	{"large-batches", megabytesPerSecond, 1, raw(512, 6, 12).throughput, needsNothing},
	{"three-replicas", megabytesPerSecond, 3, raw(15, 48, 12).throughput, needsNothing},
	{"cloud-volume", megabytesPerSecond, 1, raw(15, 12, 12).inCloud, needsRoot},
	{"cloud-1000", megabytesPerSecond, 1, raw(4, 50, 1000).inCloud, needsRoot},
	{"cloud-java", megabytesPerSecond, 1, clientShapes["java"].times(3, 12).inCloud, needsRoot},
	{"width", megabytesPerSecond, 1, raw(15, 12, widePartitions).throughput, needsNothing},
	{"width-large", megabytesPerSecond, 1, raw(70, 12, widePartitions).throughput, needsNothing},
	{"width-followed", megabytesPerSecond, 1, raw(15, 12, widePartitions).followed().throughput, needsNothing},
	{"width-replicas", megabytesPerSecond, 3, wideProduce, needsNothing},
	{"width-replicas-read", megabytesPerSecond, 3, wideConsume, needsNothing},
	{"width-tls", megabytesPerSecond, 1, wideProduce, needsTLS},
	{"width-tls-read", megabytesPerSecond, 1, wideConsume, needsTLS},
	{"width-cloud", megabytesPerSecond, 1, wideKeyed.inCloud, needsRoot},
	{"width-cloud-followed", megabytesPerSecond, 1, wideKeyed.followed().inCloud, needsRoot},
	{"late-consumers", megabytesPerSecond, 1, catchUpBesideWrites, needsNothing},
	{"light-load", milliseconds, 3, lightLatency, needsNothing},
	{"moderate-load", cpuMicroseconds, 3, moderateLoad(cpuPerRequest), needsNothing},
	{"moderate-load-p99", tailMilliseconds, 3, moderateLoad(func(r result) float64 { return r.AckP99 }), needsNothing},
	serviceRegression("sync-1", operationsPerSecond, 1),
	serviceRegression("sync-50", operationsPerSecond, 1),
	serviceRegression("sync-50", operationsPerSecond, 3),
	serviceRegression("commit-1", operationsPerSecond, 1),
	serviceRegression("txn-20", operationsPerSecond, 1),
	serviceRegression("keyed-zstd", operationsPerSecond, 1),
	serviceRegression("recompress-zstd", cpuMicroseconds, 1),
	serviceRegression("fanout-200", operationsPerSecond, 1),
	serviceRegression("wide-10", cpuMicroseconds, 1),
	serviceRegression("wide-5000", cpuMicroseconds, 1),
	serviceRegression("monitor-1000", cpuMicroseconds, 1),
}

// raw returns a load of raw producers whose batches have so many records of 1 KiB.
func raw(records, producers, partitions int) requestLoad {
	return requestLoad{records: records, producers: producers, partitions: partitions}
}

// serviceRegression measures one of serviceLoads. The unit is CPU time if the clients limit the rate.
func serviceRegression(name, unit string, nodes int) regressionLoad {
	pl := serviceLoads[slices.IndexFunc(serviceLoads, func(l pairLoad) bool { return l.name == name })]
	if nodes > 1 {
		name += "-replicated"
	}
	return regressionLoad{name, unit, nodes, func(ctx context.Context, t *testbed, d time.Duration) (float64, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*d+5*time.Minute)
		defer cancel()
		if err := t.start(ctx); err != nil {
			return 0, err
		}
		l := t.load("", name, 0)
		pl.load(&l)
		l.duration = d
		measure, err := l.openService(ctx)
		if err != nil {
			return 0, err
		}
		r, err := measure()
		if unit == cpuMicroseconds {
			return r.CPUMicrosPerOperation, err
		}
		return r.OperationsPerSecond, err
	}, needsNothing}
}

func (rl requestLoad) throughput(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	if err := t.start(ctx); err != nil {
		return 0, err
	}
	return rl.throughputOfRunning(ctx, t, duration)
}

func (rl requestLoad) throughputOfRunning(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	l, err := rl.prepare(ctx, t)
	if err != nil {
		return 0, err
	}
	l.warmUp, l.duration = duration/3, duration
	r, err := l.requests(ctx)
	return r.MBPerSecond, err
}

// prepare creates the topic, and returns the load at full speed.
func (rl requestLoad) prepare(ctx context.Context, t *testbed) (load, error) {
	l := t.load("requests", "requests"+rl.name, rl.partitions)
	l.each, l.clients, l.rate = rl.records, rl.producers, 0
	l.batches, l.keyed, l.groups = rl.batches, rl.keyed, rl.groups
	if err := l.createTopic(ctx, l.topic); err != nil {
		return l, err
	}
	if len(t.Nodes) > 1 {
		l.awaitLeaders()
	}
	return l, ctxtime.Sleep(ctx, 300*time.Millisecond)
}

// inCloud is throughput on a volume with the limits of a baseline cloud volume.
func (rl requestLoad) inCloud(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	volumes, err := t.startOnVolumes(ctx, false)
	if err != nil {
		return 0, err
	}
	if err := t.limitBrokers(volumes, volumeLimits{volumeBytesPerSecond, volumeWritesPerSecond}); err != nil {
		return 0, err
	}
	return rl.throughputOfRunning(ctx, t, duration)
}

// moderateLoad measures a rate at which few requests share a write or a message, as on most clusters.
func moderateLoad(figure func(result) float64) measurement {
	return func(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
		if err := t.start(ctx); err != nil {
			return 0, err
		}
		l, err := requestLoad{records: moderateRecords, producers: 12, partitions: 12}.prepare(ctx, t)
		if err != nil {
			return 0, err
		}
		l.rate, l.warmUp, l.duration = moderateRate*moderateRecords, duration, duration
		r, err := l.requests(ctx)
		return figure(r), err
	}
}

func cpuPerRequest(r result) float64 { return r.CPUSec * 1e6 * moderateRecords / float64(r.Records) }

func lightLatency(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	if err := t.start(ctx); err != nil {
		return 0, err
	}
	r, err := t.probe("light", 1000, 500, duration/2).latencyBeside(ctx, undisturbed)
	return r.AckP50, err
}

// catchUpBesideWrites lets consumers read old records from the disk, beside 200 small writes a second.
func catchUpBesideWrites(ctx context.Context, t *testbed, duration time.Duration) (float64, error) {
	if err := t.start(ctx); err != nil {
		return 0, err
	}
	var topics []load
	for i := range lateConsumers {
		l := t.load("produce", fmt.Sprint("late-", i), 2)
		l.records = lateRecords
		if _, err := l.run(ctx); err != nil {
			return 0, err
		}
		topics = append(topics, l)
	}
	trickle, err := requestLoad{records: 1, producers: 12, partitions: 12}.prepare(ctx, t)
	if err != nil {
		return 0, err
	}
	producers, err := trickle.rawProducers(ctx)
	defer closeProducers(producers)
	if err != nil {
		return 0, err
	}
	trickle.rate = 200
	var both errgroup.Group
	var ended atomic.Bool
	var rate float64
	both.Go(func() error {
		_, err := trickle.sendRequests(producers, func() bool { return !ended.Load() })
		return err
	})
	both.Go(func() (err error) {
		rate, err = consumeFromDisk(ctx, t, topics, duration)
		ended.Store(true)
		return err
	})
	err = both.Wait()
	return rate, err
}

// consumeFromDisk reads all topics at once, again and again, and returns the median MB/s of the passes.
func consumeFromDisk(ctx context.Context, t *testbed, topics []load, duration time.Duration) (float64, error) {
	var rates []float64
	for end := time.Now().Add(duration); time.Until(end) > 0; {
		if err := evictFromPageCache(t.Nodes[0].Data); err != nil {
			return 0, err
		}
		var all errgroup.Group
		began, bytes := time.Now(), int64(0)
		for _, l := range topics {
			bytes += l.records * int64(l.size)
			all.Go(func() error {
				_, err := l.consume(ctx)
				return err
			})
		}
		if err := all.Wait(); err != nil {
			return 0, err
		}
		rates = append(rates, float64(bytes)/1e6/time.Since(began).Seconds())
	}
	return median(rates), nil
}
