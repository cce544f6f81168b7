//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sync/errgroup"

	"millrace/cmd/internal/loopdisk"
	"millrace/internal/system/ctxtime"
)

// volumeFigures are the result of one load on limited volumes.
type volumeFigures struct {
	// bytes of values were acknowledged in seconds, which include any final sync.
	bytes, seconds     float64
	p50, p99, probeP99 float64
	// writes is as in writesOf. twice has the bytes that all brokers wrote twice, by cause.
	writes []volumeWrites
	twice  map[string]float64
}

func (f volumeFigures) rate() float64 { return f.bytes / f.seconds }

// measure starts the brokers, limits their volumes, and runs a load beside any probe.
func (r *volumesRun) measure(ctx context.Context, t *testbed, rl requestLoad, separateWAL bool) (volumeFigures, error) {
	var f volumeFigures
	volumes, err := t.startOnVolumes(ctx, separateWAL)
	if err != nil {
		return f, err
	}
	l := t.load("requests", "backlog", rl.partitions)
	l.each, l.batches, l.keyed = rl.records, rl.batches, rl.keyed
	l.clients, l.rate = rl.producers*r.nodes, 0 // a producer has a connection to each broker
	probe := t.probe("light", 100, 100, max(r.duration-time.Second, time.Second))
	probe.warmUp = r.warmUp
	if r.probe {
		if err := probe.createTopic(ctx, probe.topic); err != nil {
			return f, err
		}
	}
	if err := l.createServedTopic(ctx); err != nil {
		return f, err
	}
	producers, err := l.rawProducers(ctx)
	defer closeProducers(producers)
	if err != nil {
		return f, err
	}
	if err := r.limit(t, volumes); err != nil {
		return f, err
	}
	both, ctx := errgroup.WithContext(ctx)
	defer context.AfterFunc(ctx, func() { closeProducers(producers) })()
	both.Go(func() (err error) {
		warmUp := func() (result, error) { return l.sendFor(ctx, producers, r.warmUp) }
		send := func() (result, error) { return l.sendFor(ctx, producers, r.duration) }
		if rl.perfTest {
			send = func() (result, error) { return r.runPerfTests(ctx, l, rl.producers) }
		}
		f, err = r.sustain(ctx, t, volumes, warmUp, send)
		return err
	})
	var light result
	if r.probe {
		both.Go(func() (err error) {
			light, err = probe.latency(ctx)
			return err
		})
	}
	if err := both.Wait(); err != nil {
		return f, err
	}
	if light.Failed > 0 {
		return f, fmt.Errorf("%d records of the probe were not acknowledged", light.Failed)
	}
	f.probeP99 = light.IntendedAckP99
	return f, nil
}

// runPerfTests lets Java producers write what a volume takes in r.duration. The time is that of the slowest, without
// the start of its JVM.
func (r *volumesRun) runPerfTests(ctx context.Context, l load, producers int) (result, error) {
	l.records = int64(r.duration.Seconds()*float64(r.mib<<20)) / int64(l.size*producers)
	rates := make([]float64, producers)
	all, ctx := errgroup.WithContext(ctx)
	for i := range rates {
		all.Go(func() error {
			got, err := l.producerPerfTest(ctx)
			rates[i] = got.MBPerSecond
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return result{}, err
	}
	slowest, megabytes := slices.Min(rates), float64(l.records)*float64(l.size)/1e6
	return result{Seconds: megabytes / slowest, MBPerSecond: slowest * float64(producers)}, nil
}

// createServedTopic creates the topic, and waits until every partition responds. Kafka names leaders before that.
func (l load) createServedTopic(ctx context.Context) error {
	if err := l.createTopic(ctx, l.topic); err != nil {
		return err
	}
	l.awaitLeaders()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	return l.admin(func(a *kadm.Client) error {
		for {
			ends, err := a.ListEndOffsets(ctx, l.topic)
			if err = cmp.Or(err, ends.Error()); err == nil {
				return nil
			}
			if ctxtime.Sleep(ctx, 500*time.Millisecond) != nil {
				return fmt.Errorf("waiting for the leaders of %s: %w", l.topic, err)
			}
		}
	})
}

func (r *volumesRun) limit(t *testbed, volumes []*loopdisk.Volume) error {
	if err := syncVolumes(volumes); err != nil {
		return err
	}
	limits := volumeLimits{r.mib << 20, r.writes}
	if r.writeback {
		return t.limitWithWriteback(volumes, limits)
	}
	return t.limitBrokers(volumes, limits)
}

// sustain warms up, and then measures. With --writeback, the measurement begins and ends without dirty pages.
func (r *volumesRun) sustain(
	ctx context.Context, t *testbed, volumes []*loopdisk.Volume, warmUp, send func() (result, error),
) (f volumeFigures, err error) {
	finish := func() error {
		if !r.writeback {
			return nil
		}
		return syncVolumes(volumes)
	}
	if _, err := warmUp(); err != nil {
		return f, err
	}
	if err := finish(); err != nil {
		return f, err
	}
	before, err := countWrites(ctx, t, volumes)
	if err != nil {
		return f, err
	}
	got, err := send()
	if err != nil {
		return f, err
	}
	sent := time.Now()
	if err := finish(); err != nil {
		return f, err
	}
	seconds := got.Seconds + time.Since(sent).Seconds()
	if f, err = countWrites(ctx, t, volumes); err != nil {
		return f, err
	}
	for i, w := range before.writes {
		f.writes[i].requests -= w.requests
		f.writes[i].bytes -= w.bytes
	}
	for cause, bytes := range before.twice {
		f.twice[cause] -= bytes
	}
	f.bytes, f.seconds, f.p50, f.p99 = got.MBPerSecond*1e6*got.Seconds, seconds, got.AckP50, got.AckP99
	return f, nil
}

// countWrites returns the figures that count from the start of the brokers.
func countWrites(ctx context.Context, t *testbed, volumes []*loopdisk.Volume) (f volumeFigures, err error) {
	if f.writes, err = writesOf(volumes, len(t.Nodes)); err != nil {
		return f, err
	}
	f.twice, err = t.writtenTwice(ctx)
	return f, err
}
