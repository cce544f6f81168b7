//go:build linux

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"millrace/cmd/internal/broker"
)

// requestLoad is a load of small produce requests, with records of 1 KiB.
type requestLoad struct {
	name string
	// records is the number in a batch; 0 runs the Java producer at its defaults.
	records, producers, partitions int
	limited                        bool
	// batches, groups and keyed are those of load.
	batches, groups int
	keyed           bool
	// perfTest makes `bench volumes` measure with the real Java producer, after raw producers have warmed up.
	perfTest bool
}

var requestLoads = []requestLoad{
	{name: "A", records: 15, producers: 12, partitions: 12},
	{name: "B", records: 1, producers: 200, partitions: 100},
	{name: "java", producers: 1, partitions: 12},
	{name: "C", records: 15, producers: 12, partitions: 12, limited: true},
	{name: "D", records: 4, producers: 50, partitions: 1000, limited: true},
}

// frequentRetention and shortRetention make segments roll and expire during a load.
const frequentRetention = "log.retention.check.interval.ms=5000"

var shortRetention = map[string]*string{"segment.bytes": new("67108864"), "retention.bytes": new("67108864")}

// requestsRun is one run of `bench requests`.
type requestsRun struct {
	binary, parent                       string
	nodes                                int
	duration, half, latency, kafkaWarmUp time.Duration
	follow                               bool
	// rates has, for each load, the records per second of the first broker at full speed.
	rates map[string]float64
}

func runRequests(ctx context.Context, args []string) error {
	r := requestsRun{rates: map[string]float64{}}
	flags := flag.NewFlagSet("requests", flag.ExitOnError)
	names := flags.String("loads", "A,B,java,C,D",
		"loads, also as SHAPE:PRODUCERS:PARTITIONS; C and D use the limited disk, which Kafka cannot")
	brokers := flags.String("brokers", "millrace,ideal,kafka", "brokers, measured one after another")
	flags.StringVar(&r.binary, "binary", "build/millrace", "Millrace for the unlimited disk; on the limited one it is linked into this program")
	flags.IntVar(&r.nodes, "nodes", 1, "brokers and replicas, 1 or 3; the ideal broker is always one")
	flags.DurationVar(&r.duration, "duration", 30*time.Second, "measured time of each load, after a fifth as much to warm up")
	flags.DurationVar(&r.half, "half", 10*time.Second, "time at half the first broker's rate, directly after each load (0: skip it)")
	flags.DurationVar(&r.kafkaWarmUp, "kafka-warm-up", time.Minute, "load that Kafka gets first, for its compiler")
	flags.DurationVar(&r.latency, "latency", time.Millisecond, "that the limited disk adds to a write")
	flags.BoolVar(&r.follow, "follow", false, "a consumer follows loads A to D, except on the ideal broker")
	flags.StringVar(&r.parent, "dir", "", "directory for the brokers' data (default the temporary directory)")
	tail := flags.Bool("tail", false, "instead of --loads and --brokers: latency beside the ideal broker, for --half, after heavy writes")
	flags.Parse(args) //nolint:errcheck // it exits
	if *tail {
		return r.measureTail(ctx)
	}

	byDisk := map[bool][]requestLoad{}
	for name := range strings.SplitSeq(*names, ",") {
		l, err := findRequestLoad(name)
		if err != nil {
			return err
		}
		byDisk[l.limited] = append(byDisk[l.limited], l)
	}
	fmt.Println("| load | broker | MB/s | requests/s | CPU µs a request | CPU s per GB | written per byte and replica | p99 ms | p99 ms at half |")
	fmt.Println("|---|---|---:|---:|---:|---:|---:|---:|---:|")
	for _, limited := range []bool{false, true} {
		for name := range strings.SplitSeq(*brokers, ",") {
			if len(byDisk[limited]) == 0 || (limited && name == "kafka") {
				continue
			}
			err := r.withBroker(ctx, name, limited, func(s *side) error { return r.measureLoads(ctx, s, byDisk[limited]) })
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

// findRequestLoad returns one of requestLoads, or a load with a shape, such as 70KiB:12:12.
func findRequestLoad(name string) (requestLoad, error) {
	if i := slices.IndexFunc(requestLoads, func(l requestLoad) bool { return l.name == name }); i >= 0 {
		return requestLoads[i], nil
	}
	return parseShapedLoad(name)
}

// command returns what starts a broker, and how many of them run.
func (r *requestsRun) command(name string, limited bool) (line string, nodes int, err error) {
	self, err := os.Executable()
	serve := self + " serve --data {data} --listen {listen}"
	if limited {
		serve += " --limited " + r.latency.String()
	}
	switch {
	case name == "kafka":
		return name, r.nodes, nil
	case name == "ideal":
		return serve + " --ideal", 1, err
	case name != "millrace":
		return "", 0, errors.New("unknown broker: want millrace, ideal or kafka")
	case limited && r.nodes > 1:
		return serve + " --node-id {node} --peers {peers}", r.nodes, err
	case limited:
		return serve, 1, err
	case r.nodes > 1:
		return broker.MillraceClusterLine(r.binary) + " --override " + frequentRetention, r.nodes, nil
	}
	return broker.MillraceLine(r.binary) + " --override " + frequentRetention, 1, nil
}

// withBroker calls f while a new broker or cluster runs.
func (r *requestsRun) withBroker(ctx context.Context, name string, limited bool, f func(*side) error) error {
	line, nodes, err := r.command(name, limited)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(r.parent, "millrace-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p := pair{nodes: nodes, config: []string{soonDeleted, frequentRetention, "log.initial.task.delay.ms=1000"}}
	s, err := p.side(ctx, line, dir)
	if err != nil {
		return err
	}
	s.name = name
	defer s.kill()
	if err := s.start(ctx); err != nil {
		return err
	}
	return f(s)
}

// measureLoads runs loads one after another, each on a new topic.
func (r *requestsRun) measureLoads(ctx context.Context, s *side, loads []requestLoad) error {
	if s.name == "kafka" {
		l := r.load(s, requestLoad{name: "warm-up", records: 1, producers: 12, partitions: 12})
		l.warmUp, l.duration = 0, r.kafkaWarmUp
		if err := l.onNewTopic(ctx, func() error {
			_, err := l.run(ctx)
			return err
		}); err != nil {
			return err
		}
	}
	for _, rl := range loads {
		l := r.load(s, rl)
		if err := l.onNewTopic(ctx, func() error { return r.measure(ctx, s.name, l) }); err != nil {
			return fmt.Errorf("load %s: %w\n%s", rl.name, err, s.nodes()[0].LogTail())
		}
	}
	return nil
}

func (r *requestsRun) load(s *side, rl requestLoad) load {
	l := defaults("requests")
	s.aim(&l)
	l.topic, l.topicConfig, l.keep = strings.ReplaceAll(rl.name, ":", "-"), shortRetention, true
	l.each, l.clients, l.partitions = rl.records, rl.producers, rl.partitions
	l.batches, l.keyed = rl.batches, rl.keyed
	l.rate, l.warmUp, l.duration = 0, r.duration/5, r.duration
	if r.follow && s.name != "ideal" {
		l.groups = 1
	}
	if rl.records == 0 {
		l.kind, l.library, l.records = "client-produce", "java", int64(100_000*r.duration.Seconds())
	}
	return l
}

// onNewTopic calls f while the load's topic exists.
func (l load) onNewTopic(ctx context.Context, f func() error) error {
	if err := l.createTopic(ctx, l.topic); err != nil {
		return err
	}
	l.awaitLeaders()
	syncDisks()
	if err := f(); err != nil {
		return err
	}
	return l.deleteTopic(ctx, l.topic)
}

// awaitLeaders gives the leaders of a new topic time to settle, because raw producers do not retry.
func (l load) awaitLeaders() {
	time.Sleep(2*time.Second + time.Duration(l.partitions*l.replicas)*time.Millisecond)
}

// measure runs a load at full speed and at half, and prints its row.
func (r *requestsRun) measure(ctx context.Context, name string, l load) error {
	full, err := l.run(ctx)
	if err != nil {
		return err
	}
	written := full.WrittenPerByte / float64(l.replicas)
	if l.library != "" {
		fmt.Printf("| %s | %s | %.0f | | | %.1f | %.2f | | |\n", l.topic, name, full.MBPerSecond, full.CPUSecPerGB, written)
		return nil
	}
	if r.rates[l.topic] == 0 {
		r.rates[l.topic] = float64(full.Records) / full.Seconds
	}
	atHalf := ""
	if r.half > 0 {
		l.rate, l.warmUp, l.duration, l.groups = r.rates[l.topic]/2, r.half/5, r.half, 0
		half, err := l.run(ctx)
		if err != nil {
			return err
		}
		atHalf = fmt.Sprintf("%.1f", half.AckP99)
	}
	requests := float64(full.Records) / float64(l.each)
	fmt.Printf("| %s | %s | %.0f | %.0f | %.1f | %.1f | %.2f | %.1f | %s |\n", l.topic, name, full.MBPerSecond,
		requests/full.Seconds, full.CPUSec/requests*1e6, full.CPUSecPerGB, written, full.AckP99, atHalf)
	return nil
}
