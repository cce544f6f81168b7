//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/system/ctxtime"
)

// The load of checkTraffic. Each record is a batch.
const (
	zonesBytesPerSecond = 20e6
	zonesBatchBytes     = 256 << 10
	zonesPartitions     = 12
	zonesProducers      = 4
	// zonesWarmUp lets the brokers notice the traffic and probe the route.
	zonesWarmUp = 4 * time.Second

	// edgeBytes allows for one batch on links between a reading of the sockets and that of the brokers.
	edgeBytes = 0.002

	maxPutsPerGB, maxGetsPerGB = 600, 1200
)

// routeLimits has the most bytes between brokers for each produced byte.
var routeLimits = map[string]float64{"link": 2.1, "mixed": 1.1, "bucket": 0.1}

// routeFigures are the results of one route.
type routeFigures struct {
	mbPerSecond float64
	// linkBytes are counted at the sockets, and countedBytes by the brokers, both for each produced byte.
	linkBytes, countedBytes float64
	// otherBytes is the part of countedBytes that belongs to other topics or to none. excusedBytes do not count
	// toward routeLimits.
	otherBytes, excusedBytes       float64
	putsPerGB, getsPerGB, cpuPerGB float64
	ack, endToEnd                  *timings
}

// checkTraffic measures each route, and fails if one misses a required figure.
func (z *zonesRun) checkTraffic(ctx context.Context) error {
	fmt.Println("| route | MB/s | bytes between brokers per byte | by `millrace zones` | PUTs/GB | GETs/GB | ack p50, p99 ms | end to end p50, p99 ms | CPU s/GB |")
	fmt.Println("|---|--:|--:|--:|--:|--:|--:|--:|--:|")
	var missed []error
	for i, route := range z.routes {
		f, err := z.measureRoute(ctx, fmt.Sprint(route, "-", i), route, zonesWarmUp)
		if err != nil {
			return fmt.Errorf("%s: %w", route, err)
		}
		fmt.Printf("| %s | %.1f | %.3f | %.3f | %.0f | %.0f | %.1f, %.1f | %.1f, %.1f | %.2f |\n", route, f.mbPerSecond, f.linkBytes, f.countedBytes,
			f.putsPerGB, f.getsPerGB, f.ack.ms(50), f.ack.ms(99), f.endToEnd.ms(50), f.endToEnd.ms(99), f.cpuPerGB)
		missed = append(missed, f.check(route))
	}
	return errors.Join(missed...)
}

func (f routeFigures) check(route string) error {
	var missed []error
	within := func(what string, got, low, high float64) {
		if math.IsNaN(got) || got < low || got > high {
			missed = append(missed, fmt.Errorf("%s: got %.3f %s, want %.3f to %.3f", route, got, what, low, high))
		}
	}
	within("MB/s", f.mbPerSecond, 0.9*zonesBytesPerSecond/1e6, 1.1*zonesBytesPerSecond/1e6)
	within("bytes between brokers per produced byte", f.linkBytes-f.excusedBytes, -0.1, routeLimits[route])
	within("such bytes in millrace zones", f.countedBytes, 0.95*f.linkBytes-edgeBytes, 1.05*f.linkBytes+edgeBytes)
	within("PUTs per GB", f.putsPerGB, 0, maxPutsPerGB)
	within("GETs per GB", f.getsPerGB, 0, maxGetsPerGB)
	return errors.Join(missed...)
}

// acknowledgedBytes is a client hook that adds up the acknowledged batches.
type acknowledgedBytes struct{ atomic.Int64 }

// OnProduceBatchWritten implements kgo.HookProduceBatchWritten.
func (a *acknowledgedBytes) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	a.Add(int64(m.CompressedBytes))
}

// measureRoute runs the load on a new topic, and reads the counters while it is steady.
func (z *zonesRun) measureRoute(ctx context.Context, topic, route string, warmUp time.Duration) (f routeFigures, err error) {
	l, err := z.createTopic(ctx, topic, route, zonesPartitions)
	if err != nil {
		return f, err
	}
	l.size, l.batchBytes, l.linger, l.roundRobin = zonesBatchBytes, zonesBatchBytes*3/2, 0, true
	l.rate, l.warmUp, l.duration = zonesBytesPerSecond/zonesBatchBytes/zonesProducers, warmUp, z.duration+time.Second
	f.ack, f.endToEnd = newTimings(), newTimings()
	var acknowledged acknowledgedBytes
	loaded := make(chan error, 1)
	go func() { loaded <- produceAndFollow(ctx, l, f.ack, f.endToEnd, kgo.WithHooks(&acknowledged)) }()
	err = ctxtime.Sleep(ctx, warmUp)
	if err == nil {
		err = z.measureSteady(ctx, topic, &acknowledged, &f)
	}
	if err := errors.Join(err, <-loaded); err != nil {
		return f, err
	}
	return f, l.deleteTopic(ctx, topic)
}

func (z *zonesRun) measureSteady(ctx context.Context, topic string, acknowledged *acknowledgedBytes, f *routeFigures) error {
	before, err := z.readCounters(ctx, acknowledged)
	if err != nil {
		return err
	}
	counted, err := z.counted(ctx, z.duration, topic)
	if err != nil {
		return err
	}
	after, err := z.readCounters(ctx, acknowledged)
	if err != nil {
		return err
	}
	var linkBytes int64
	for connection, bytes := range before.sockets {
		if _, open := after.sockets[connection]; !open {
			return fmt.Errorf("the connection %s between brokers was closed, so its bytes are unknown", connection)
		}
		linkBytes -= bytes
	}
	for _, bytes := range after.sockets {
		linkBytes += bytes
	}
	if linkBytes <= 0 {
		return errors.New("ss shows no bytes between brokers, not even heartbeats")
	}
	produced := float64(after.produced - before.produced)
	gb := produced / 1e9
	f.mbPerSecond, f.linkBytes = produced/1e6/after.at.Sub(before.at).Seconds(), float64(linkBytes)/produced
	own := counted.Topics[0]
	f.countedBytes = counted.Total.Replication.CrossZone / own.Producers.Unknown
	f.otherBytes = f.countedBytes - own.Replication.CrossZone/own.Producers.Unknown
	f.putsPerGB, f.getsPerGB = float64(after.puts-before.puts)/gb, float64(after.gets-before.gets)/gb
	f.cpuPerGB = (after.cpuSeconds - before.cpuSeconds) / gb
	return nil
}

// produceAndFollow sends at the load's rate from each of several producers, and reads everything from the leaders.
func produceAndFollow(ctx context.Context, l load, ack, endToEnd *timings, hooks kgo.Opt) error {
	options, err := l.producerOptions()
	if err != nil {
		return err
	}
	reader := &paced{l: l, endToEnd: endToEnd}
	if reader.consumer, err = kgo.NewClient(append(l.clientOptions(), kgo.ConsumeTopics(l.topic), kgo.FetchMaxWait(500*time.Millisecond), retrySoon)...); err != nil {
		return err
	}
	defer reader.consumer.Close()
	ctx, cancel := context.WithTimeout(ctx, l.warmUp+l.duration+time.Minute)
	defer cancel()
	go reader.read(ctx)
	var sending sync.WaitGroup
	var sent atomic.Int64
	failures := make([]error, zonesProducers)
	for i := range zonesProducers {
		sending.Go(func() {
			p := &paced{l: l, every: 1, ack: ack, intendedAck: newTimings()}
			if p.producer, failures[i] = kgo.NewClient(append([]kgo.Opt{hooks, retrySoon}, options...)...); failures[i] != nil {
				return
			}
			defer p.producer.Close()
			time.Sleep(time.Duration(float64(i) / zonesProducers / l.rate * float64(time.Second))) // the producers take turns
			sent.Add(p.send(ctx))
			failures[i] = p.producer.Flush(ctx)
		})
	}
	sending.Wait()
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("producing: %w", err)
	}
	reader.awaitReceived(ctx, sent.Load())
	reader.mu.Lock()
	defer reader.mu.Unlock()
	if reader.received != sent.Load() {
		return fmt.Errorf("consumed %d records, want the %d that were sent", reader.received, sent.Load())
	}
	return nil
}

// zoneCounters are totals at one time.
type zoneCounters struct {
	at                   time.Time
	produced, puts, gets int64
	cpuSeconds           float64
	// sockets has the bytes of each connection between brokers.
	sockets map[string]int64
}

func (z *zonesRun) readCounters(ctx context.Context, acknowledged *acknowledgedBytes) (zoneCounters, error) {
	var ports []string
	for _, b := range z.cluster.Nodes {
		_, port, _ := net.SplitHostPort(b.Place.Listen)
		ports = append(ports, "sport = :"+port)
	}
	out, err := exec.CommandContext(ctx, "ss", "-HOtin", "state", "established", "( "+strings.Join(ports, " or ")+" )").Output()
	if err != nil {
		return zoneCounters{}, fmt.Errorf("running ss of iproute2: %w", err)
	}
	u, err := usageOf(z.cluster.Pids())
	return zoneCounters{
		at: time.Now(), produced: acknowledged.Load(), puts: z.puts.Load(), gets: z.gets.Load(), cpuSeconds: u.cpuSeconds,
		sockets: socketBytes(string(out)),
	}, err
}

// socketBytes returns the kernel's count of the bytes in both directions, for each line that ss has printed.
func socketBytes(lines string) map[string]int64 {
	all := map[string]int64{}
	for line := range strings.Lines(lines) {
		fields := strings.Fields(line) // two queue lengths, two addresses, and the statistics
		for _, field := range fields[min(4, len(fields)):] {
			if name, value, _ := strings.Cut(field, ":"); name == "bytes_acked" || name == "bytes_received" {
				n, _ := strconv.ParseInt(value, 10, 64)
				all[fields[2]+" "+fields[3]] += n
			}
		}
	}
	return all
}
