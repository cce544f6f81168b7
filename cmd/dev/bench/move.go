//go:build linux

package main

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/internal/broker"
	"millrace/internal/system/ctxtime"
)

// The topics of the load "move": one partition with much in it, many with next to nothing, and some that stay where they are.
const (
	largeTopic = "move-large"
	smallTopic = "move-small"
	stillTopic = "move-still"
)

// afterMove is how long is waited after a step before its figures are taken.
const afterMove = 2 * time.Second

// moving is one run of the command.
type moving struct {
	cluster *broker.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	gb      float64
	small   int
	rate    float64
	calm    time.Duration
	settle  time.Duration
}

// runMove measures what it takes to move partitions between three brokers while records are written, and who notices.
func runMove(ctx context.Context, args []string) error {
	m := &moving{}
	flags := flag.NewFlagSet("move", flag.ExitOnError)
	what := flags.String("broker", broker.MillraceClusterLine("build/millrace"), "kafka, or the command line of a node")
	flags.Float64Var(&m.gb, "gb", 1, "GB in the partition that is reassigned to a new broker")
	flags.IntVar(&m.small, "partitions", 20_000, "number of small partitions reassigned at once")
	flags.Float64Var(&m.rate, "rate", 1000, "records a second, acks=all, to partitions that stay")
	flags.DurationVar(&m.calm, "calm", 40*time.Second, "duration of the baseline measurement before any reassignment")
	flags.DurationVar(&m.settle, "settle", 35*time.Second, "time for the brokers to flush the prepared data before the baseline")
	parent := flags.String("dir", "", "directory for the brokers' data (default the temporary directory)")
	flags.Parse(args) //nolint:errcheck // it exits
	return onCluster(ctx, *what, *parent, 3, func(c *broker.Cluster) (err error) {
		m.cluster = c
		if m.client, err = kgo.NewClient(kgo.SeedBrokers(c.Brokers()...)); err != nil {
			return err
		}
		defer m.client.Close()
		m.admin = kadm.NewClient(m.client)
		return m.run(ctx)
	})
}

func (m *moving) run(ctx context.Context) error {
	if err := m.prepare(ctx); err != nil {
		return err
	}
	still, large := newTrickle(m, stillTopic, m.rate), newTrickle(m, largeTopic, m.rate/10)
	defer still.end()
	defer large.end()
	if err := ctxtime.Sleep(ctx, m.settle); err != nil {
		return err
	}
	still.take()
	if err := ctxtime.Sleep(ctx, m.calm); err != nil {
		return err
	}
	calm := still.take()
	large.take()
	report := func(what string, took time.Duration) {
		_ = ctxtime.Sleep(ctx, afterMove) // who was held up is acknowledged late
		s, l := still.take(), large.take()
		fmt.Printf("%s: %s: %.1f s; acknowledgements of others p99 %.1f ms (%.1f before), of the large partition at most %.0f ms\n",
			m.cluster.Name, what, took.Seconds(), s.p99(), calm.p99(), l.most())
	}
	replicas, err := m.replicas(ctx)
	if err != nil {
		return err
	}
	other := int32(6) - replicas[0] - replicas[1] // of the brokers 1, 2 and 3
	steps := []struct {
		what string
		to   []int32
	}{
		{"another leader among the same brokers", []int32{replicas[1], replicas[0]}}, // first, while the segment is being written
		{fmt.Sprintf("%.1f GB to a new broker", m.gb), []int32{replicas[1], other}},
	}
	for _, step := range steps {
		took, err := m.reassign(ctx, largeTopic, [][]int32{step.to})
		if err != nil {
			return fmt.Errorf("%s: %w", step.what, err)
		}
		report(step.what, took)
	}
	if m.small > 0 {
		to := make([][]int32, m.small)
		for i := range to {
			to[i] = []int32{int32(i+1)%3 + 1}
		}
		took, err := m.reassign(ctx, smallTopic, to)
		if err != nil {
			return fmt.Errorf("%d small partitions: %w", m.small, err)
		}
		report(fmt.Sprintf("%d small partitions", m.small), took)
	}
	return nil
}

// prepare makes the topics and fills them.
func (m *moving) prepare(ctx context.Context) error {
	small := make([][]int32, m.small)
	for i := range small {
		small[i] = []int32{int32(i)%3 + 1}
	}
	for name, replicas := range map[string][][]int32{largeTopic: {{1, 2}}, stillTopic: {{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}, smallTopic: small} {
		if len(replicas) == 0 {
			continue
		}
		q := kmsg.NewPtrCreateTopicsRequest()
		q.TimeoutMillis = 120_000
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
		for i, r := range replicas {
			a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			a.Partition, a.Replicas = int32(i), r
			t.ReplicaAssignment = append(t.ReplicaAssignment, a)
		}
		q.Topics = append(q.Topics, t)
		a, err := q.RequestWith(ctx, m.client)
		if err == nil {
			err = kerr.ErrorForCode(a.Topics[0].ErrorCode)
		}
		if err != nil {
			return fmt.Errorf("create %s: %w", name, err)
		}
	}
	if err := m.fillSmall(ctx); err != nil {
		return err
	}
	l := defaults("produce")
	l.brokers, l.topic, l.keep, l.records = m.cluster.Brokers(), largeTopic, true, int64(m.gb*1e9)/int64(l.size)
	r, err := l.run(ctx)
	if err == nil && r.Failed > 0 {
		err = fmt.Errorf("%d records were not acknowledged", r.Failed)
	}
	return err
}

// fillSmall gives each small partition a record, so that it has a file to be copied.
func (m *moving) fillSmall(ctx context.Context) error {
	records := make([]*kgo.Record, m.small)
	for i := range records {
		records[i] = &kgo.Record{Topic: smallTopic, Partition: int32(i), Value: make([]byte, 1024)}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(m.cluster.Brokers()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(time.Second))
	if err != nil {
		return err
	}
	defer client.Close()
	return client.ProduceSync(ctx, records...).FirstErr()
}

// replicas are those of the large partition.
func (m *moving) replicas(ctx context.Context) ([]int32, error) {
	d, err := m.admin.Metadata(kadm.WithAuthorizedOps(ctx), largeTopic)
	if err != nil {
		return nil, err
	}
	if r := d.Topics[largeTopic].Partitions[0].Replicas; len(r) == 2 {
		return r, nil
	}
	return nil, fmt.Errorf("%s does not exist yet", largeTopic)
}

// reassign moves the partitions of a topic and returns how long it took until none of them was under way.
func (m *moving) reassign(ctx context.Context, topic string, to [][]int32) (time.Duration, error) {
	var q kadm.AlterPartitionAssignmentsReq
	for p, replicas := range to {
		q.Assign(topic, int32(p), replicas)
	}
	began := time.Now()
	answers, err := m.admin.AlterPartitionAssignments(ctx, q)
	if err == nil {
		err = answers.Error()
	}
	if err != nil {
		return 0, err
	}
	left := make([]int32, len(to))
	for p := range left {
		left[p] = int32(p)
	}
	// A list of thousands is a load of its own, so the last partition is awaited before the others are asked for.
	for len(left) > 0 {
		last, err := m.underWay(ctx, topic, left[len(left)-1:])
		switch {
		case err != nil:
		case len(last) > 0:
			err = ctxtime.Sleep(ctx, 20*time.Millisecond)
		default:
			left, err = m.underWay(ctx, topic, left)
		}
		if err != nil {
			return 0, fmt.Errorf("reassignments may still be in progress: %w", err)
		}
	}
	return time.Since(began), nil
}

// underWay are those of some partitions that move, ascending.
func (m *moving) underWay(ctx context.Context, topic string, partitions []int32) ([]int32, error) {
	var asked kadm.TopicsSet
	asked.Add(topic, partitions...)
	under, err := m.admin.ListPartitionReassignments(ctx, asked)
	return slices.Sorted(maps.Keys(under[topic])), err
}

// trickle writes small records at a rate and keeps how long each waited for its acknowledgement, from when it was due.
type trickle struct {
	client *kgo.Client
	stop   context.CancelFunc
	ended  chan struct{}
	mu     sync.Mutex
	waits  waits
}

// waits are in milliseconds.
type waits []float64

func (w waits) p99() float64 {
	if len(w) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(w))
	return sorted[len(sorted)*99/100]
}

func (w waits) most() float64 { return slices.Max(append(waits{0}, w...)) }

func newTrickle(m *moving, topic string, rate float64) *trickle {
	ctx, stop := context.WithCancel(context.Background())
	p := &trickle{stop: stop, ended: make(chan struct{})}
	client, err := kgo.NewClient(kgo.SeedBrokers(m.cluster.Brokers()...), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	if err != nil {
		panic(err) // of the options above
	}
	p.client = client
	go func() {
		defer close(p.ended)
		value, every := make([]byte, 100), time.Duration(float64(time.Second)/rate)
		for due := time.Now(); ctx.Err() == nil; due = due.Add(every) {
			_ = ctxtime.Sleep(ctx, time.Until(due))
			client.Produce(ctx, &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
				if err == nil {
					p.mu.Lock()
					p.waits = append(p.waits, float64(time.Since(due).Microseconds())/1000)
					p.mu.Unlock()
				}
			})
		}
	}()
	return p
}

// take returns what was kept since the last call.
func (p *trickle) take() waits {
	p.mu.Lock()
	defer p.mu.Unlock()
	w := p.waits
	p.waits = nil
	return w
}

func (p *trickle) end() {
	p.stop()
	<-p.ended
	p.client.Close()
}
