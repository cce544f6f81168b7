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
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
)

const (
	queueRecordSize = 100
	// queueBatchBytes and queueFetchRecords are the Java client's batch.size and max.poll.records.
	queueBatchBytes   = 16 << 10
	queueFetchRecords = 500
	// queuePatience limits the wait for a record, and for a group to finish.
	queuePatience = time.Minute
)

// queueBench is one run of bench queue.
type queueBench struct {
	loads            []string
	records, singles int64 // of a round
	rounds           int
	rate             float64 // records per second during the rolling restart
	dir              string
	spread           time.Duration
}

// queueFigures are the results of one broker.
type queueFigures struct {
	name             string
	batches, singles queueCost
	first            time.Duration
	restart          restartFigures
}

// queueCost is the median over the rounds of a load.
type queueCost struct{ cpuPerMillion, perSecond float64 }

// runQueue measures share groups on two brokers, one after the other.
func runQueue(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("queue", flag.ExitOnError)
	other := flags.String("other", "kafka", "broker to compare with: kafka, another binary of Millrace, or empty for none")
	ours := flags.String("broker", "build/millrace", "binary of Millrace; flags of start may follow it")
	loads := flags.String("loads", "batches,single,first,restart,backlog,ordered", "loads to run; only --broker runs backlog and ordered")
	q := queueBench{}
	flags.Int64Var(&q.records, "records", 400_000, "records of a round in batches")
	flags.Int64Var(&q.singles, "singles", 4000, "records of a round with single acknowledgements")
	flags.IntVar(&q.rounds, "rounds", 3, "measured rounds, after two warm-up rounds")
	flags.Float64Var(&q.rate, "rate", 1000, "records per second during the rolling restart")
	flags.StringVar(&q.dir, "dir", os.TempDir(), "directory for the brokers' data")
	backlogs := flags.String("backlogs", "100000,1000000", "numbers of waiting jobs of the load backlog, which only --broker runs")
	flags.DurationVar(&q.spread, "spread", time.Minute, "time within which a million waiting jobs fall due; fewer take less, at least a quarter")
	flags.Parse(args) //nolint:errcheck // it exits
	q.loads = strings.Split(*loads, ",")
	for _, name := range q.loads {
		if !slices.Contains([]string{"batches", "single", "first", "restart", "backlog", "ordered"}, name) {
			return fmt.Errorf("unknown load %q: want batches, single, first, restart, backlog or ordered", name)
		}
	}
	if q.records < 1 || q.singles < 1 || q.rounds < 1 || q.rate <= 0 || q.spread <= 0 {
		return errors.New("--records, --singles, --rounds, --rate and --spread must be positive")
	}
	sizes, err := parseBacklogs(*backlogs)
	if err != nil {
		return err
	}
	sides := [2]queueFigures{{name: "-"}, {}}
	for i, what := range []string{*other, *ours} {
		if what = strings.TrimSpace(what); what == "" {
			continue
		}
		if err := q.measure(ctx, what, &sides[i]); err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
	}
	q.print(sides[0], sides[1])
	if q.runs("ordered") {
		if err := q.measureOrdered(ctx, *ours); err != nil {
			return fmt.Errorf("ordered queues: %w", err)
		}
	}
	if !q.runs("backlog") {
		return nil
	}
	return q.measureBacklogs(ctx, *ours, sizes)
}

func (q *queueBench) runs(load string) bool { return slices.Contains(q.loads, load) }

func (q *queueBench) measure(ctx context.Context, what string, f *queueFigures) error {
	alone, cluster := what, what
	f.name = what
	if what != "kafka" {
		binary, more, _ := strings.Cut(what, " ")
		f.name, alone, cluster = "millrace", broker.MillraceLine(binary)+" "+more, broker.MillraceClusterLine(binary)+" "+more
	}
	if q.runs("batches") || q.runs("single") || q.runs("first") {
		if err := q.measureAlone(ctx, alone, f); err != nil {
			return err
		}
	}
	if !q.runs("restart") {
		return nil
	}
	return onCluster(ctx, cluster, q.dir, 3, func(c *broker.Cluster) (err error) {
		f.restart, err = rollingRestart(ctx, c, q.rate)
		return err
	})
}

func (q *queueBench) measureAlone(ctx context.Context, line string, f *queueFigures) error {
	b, end, err := startAlone(ctx, line, q.dir)
	if err != nil {
		return err
	}
	defer end()
	l := defaults("produce")
	l.brokers, l.pids, l.size, l.batchBytes = []string{b.Listen}, []int{b.Pid()}, queueRecordSize, queueBatchBytes
	if q.runs("batches") {
		if f.batches, err = q.drain(ctx, l, "batches", q.records, false); err != nil {
			return err
		}
	}
	if q.runs("single") {
		if f.singles, err = q.drain(ctx, l, "single", q.singles, true); err != nil {
			return err
		}
	}
	if q.runs("first") {
		f.first, err = firstDelivery(ctx, l)
	}
	return err
}

// fillQueue creates the topic of l with that many records.
func fillQueue(ctx context.Context, l load, records int64) error {
	if err := l.createTopic(ctx, l.topic); err != nil {
		return err
	}
	l.records = records
	_, err := l.produce(ctx)
	return err
}

// shareConsumer returns a member of a share group that reads the topic of l.
func shareConsumer(l load, group string, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(slices.Concat(l.clientOptions(), more), kgo.ShareGroup(group), kgo.ConsumeTopics(l.topic),
		kgo.ShareMaxRecords(queueFetchRecords), kgo.FetchMaxWait(500*time.Millisecond))...)
}

// configureQueue makes a share group start at the earliest offset, with the shortest locks that Kafka allows by default.
func configureQueue(ctx context.Context, l load, group string) error {
	return setConfigs(ctx, l, kmsg.ConfigResourceTypeGroupConfig, group,
		"share.auto.offset.reset=earliest", "share.record.lock.duration.ms=15000")
}

// setConfigs sets configs, given as name=value, of a group or topic.
func setConfigs(ctx context.Context, l load, kind kmsg.ConfigResourceType, resource string, configs ...string) error {
	c, err := kgo.NewClient(l.clientOptions()...)
	if err != nil {
		return err
	}
	defer c.Close()
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: resource}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	q.Resources = append(q.Resources, r)
	a, err := q.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(a.Resources[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("configuring %s: %w", resource, err)
	}
	return nil
}

// queueWarmUps are the rounds in which Kafka's JVM compiles the code of a load.
const queueWarmUps = 2

// drain has one consumer accept a backlog, and wait for the result of its acknowledgements after each poll, or with single after each record.
func (q *queueBench) drain(ctx context.Context, l load, name string, records int64, single bool) (queueCost, error) {
	l.topic = name
	if err := configureQueue(ctx, l, name); err != nil {
		return queueCost{}, err
	}
	// The surplus keeps the last round from ending in a fetch that waits.
	if err := fillQueue(ctx, l, records*int64(queueWarmUps+q.rounds)+10*queueFetchRecords); err != nil {
		return queueCost{}, err
	}
	c, err := shareConsumer(l, name)
	if err != nil {
		return queueCost{}, err
	}
	defer c.Close()
	var results []result
	for round := range queueWarmUps + q.rounds {
		r := result{Records: records}
		if err := l.measured(&r, func() (int64, error) { return 0, accept(ctx, c, records, single) }); err != nil {
			return queueCost{}, fmt.Errorf("%s: %w", name, err)
		}
		fmt.Fprintf(os.Stderr, "%s, round %d: %.2f s, %.2f CPU-s\n", name, round+1, r.Seconds, r.CPUSec)
		results = append(results, r)
	}
	return medianCost(results[queueWarmUps:]), nil
}

func medianCost(results []result) queueCost {
	return queueCost{
		cpuPerMillion: medianOf(results, func(r result) float64 { return r.CPUSec * 1e6 / float64(r.Records) }),
		perSecond:     medianOf(results, func(r result) float64 { return float64(r.Records) / r.Seconds }),
	}
}

// accept consumes that many records. A redelivery fails the run, since it means that an acknowledgement was lost.
func accept(ctx context.Context, c *kgo.Client, records int64, single bool) error {
	for records > 0 {
		limit, cancel := context.WithTimeout(ctx, queuePatience)
		fetches := c.PollRecords(limit, int(min(records, 2*queueFetchRecords)))
		cancel()
		if err := fetches.Err(); err != nil {
			return err
		}
		polled := fetches.Records()
		for i, r := range polled {
			if r.DeliveryCount() > 1 {
				return fmt.Errorf("offset %d was delivered %d times", r.Offset, r.DeliveryCount())
			}
			r.Ack(kgo.AckAccept)
			if single || i == len(polled)-1 {
				if err := c.FlushAcks(ctx); err != nil {
					return err
				}
			}
		}
		records -= int64(len(polled))
	}
	return nil
}

// firstDelivery returns the median time that the first members of three new groups wait for a record that is already there.
func firstDelivery(ctx context.Context, l load) (time.Duration, error) {
	l.topic = "first"
	groups := []string{"first-1", "first-2", "first-3"}
	for _, group := range groups {
		if err := configureQueue(ctx, l, group); err != nil {
			return 0, err
		}
	}
	if err := fillQueue(ctx, l, 1); err != nil {
		return 0, err
	}
	waits, errs := make([]float64, len(groups)), make([]error, len(groups))
	var all sync.WaitGroup
	for i, group := range groups {
		all.Go(func() {
			began := time.Now()
			c, err := shareConsumer(l, group)
			errs[i] = err
			if err != nil {
				return
			}
			defer c.Close()
			limit, cancel := context.WithTimeout(ctx, queuePatience)
			defer cancel()
			errs[i] = c.PollFetches(limit).Err()
			waits[i] = float64(time.Since(began))
		})
	}
	all.Wait()
	return time.Duration(median(waits)), errors.Join(errs...)
}

// print writes the table, and which aims were met. a is the broker that was compared with, if any.
func (q *queueBench) print(a, b queueFigures) {
	w := os.Stdout
	fmt.Fprintf(w, "| load | figure | %s | %s | ratio |\n|---|---|---|---|---|\n", a.name, b.name)
	var aims []func()
	aim := func(met bool, text string) { aims = append(aims, func() { aimed(w, met, "%s", text) }) }
	for _, c := range []struct {
		load, title string
		a, b        queueCost
		share       float64
	}{{"batches", "batches of 500", a.batches, b.batches, 5}, {"single", "single acknowledgements", a.singles, b.singles, 4}} {
		if !q.runs(c.load) {
			continue
		}
		row(w, c.title, "CPU-s per million records", c.a.cpuPerMillion, c.b.cpuPerMillion)
		row(w, c.title, "thousand records/s", c.a.perSecond/1000, c.b.perSecond/1000)
		if a.name == "kafka" {
			aim(c.b.cpuPerMillion*c.share <= c.a.cpuPerMillion, fmt.Sprintf("%s: at most 1/%.0f of Kafka's CPU", c.title, c.share))
			aim(c.b.perSecond >= c.a.perSecond, c.title+": at least Kafka's rate")
		}
	}
	if q.runs("first") {
		row(w, "new group", "ms to the first record", a.first.Seconds()*1000, b.first.Seconds()*1000)
		aim(b.first <= 500*time.Millisecond, "the first record within 500 ms")
	}
	if q.runs("restart") {
		fmt.Fprintf(w, "| rolling restart | records processed twice | %d of %d | %d of %d | |\n", a.restart.twice, a.restart.records, b.restart.twice, b.restart.records)
		row(w, "rolling restart", "longest wait of a record, s", a.restart.longest.Seconds(), b.restart.longest.Seconds())
		aim(b.restart.twice == 0, "no record processed twice in a rolling restart")
	}
	fmt.Fprintln(w)
	for _, report := range aims {
		report()
	}
}
