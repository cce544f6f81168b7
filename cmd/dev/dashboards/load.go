package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/system/ctxtime"
)

// topic is a topic of the load. The counts differ between topics and brokers, so that a query cannot agree by reading the wrong series.
type topic struct {
	name, config, value string
	replicas            [][]int32
	// Each round writes a batch to each partition, with this many records plus the partition's index.
	records, recordBytes int
}

// Without broker 3, orders is at its minimum of in-sync replicas, and two partitions of clicks are offline. payments is below
// its minimum, which is raised to 3 only after the load: a follower that lags for a moment would fail a write.
var topics = []topic{
	{"orders", "min.insync.replicas", "2", [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}, {1, 3, 2}, {1, 2, 3}}, 3, 200},
	{"payments", "min.insync.replicas", "2", [][]int32{{1, 2, 3}, {2, 1, 3}, {3, 2, 1}}, 2, 500},
	{"clicks", "min.insync.replicas", "1", [][]int32{{1}, {3}, {3}}, 7, 50},
	{"profiles", "cleanup.policy", "compact", [][]int32{{2, 1, 3}}, 1, 100},
}

const (
	rounds          = 60
	rejectedBatches = 4
	// fetchWait is how long the fetches of an idle consumer take. It is near the start of a bucket of Millrace's histograms, so that
	// seconds of delay leave it in that bucket.
	fetchWait = 5 * time.Second
)

// load is the clients of a cluster.
type load struct {
	brokers            []string
	producer, consumer *kgo.Client
	admin              *kadm.Client
	// unread counts the records of orders that the consumer has yet to read.
	unread int
	// resent is the number of Produce requests minus that of batches.
	resent atomic.Int64
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (l *load) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() {
		l.resent.Add(1)
	}
}

func newLoad(brokers []string) (*load, error) {
	l := &load{brokers: brokers}
	// Manual flushes make the batches the same in every run. The timeouts keep the client from sending one twice.
	producer, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite(), kgo.DisableClientMetrics(),
		kgo.ProduceRequestTimeout(2*time.Minute), kgo.RequestTimeoutOverhead(2*time.Minute), kgo.MetadataMinAge(100*time.Millisecond), kgo.WithHooks(l))
	if err != nil {
		return nil, err
	}
	l.producer, l.admin = producer, kadm.NewClient(producer)
	l.admin.SetTimeoutMillis(120_000)
	return l, nil
}

func (l *load) close() {
	if l.consumer != nil {
		l.consumer.Close()
	}
	l.producer.Close()
}

// createTopics waits for all brokers, and creates the topics.
func (l *load) createTopics(ctx context.Context) error {
	err := ctxtime.Poll(ctx, time.Second, func() (bool, error) {
		m, starting := l.admin.BrokerMetadata(ctx)
		return starting == nil && len(m.Brokers) == brokerCount, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for the brokers: %w", err)
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.TimeoutMillis = 120_000
	for _, t := range topics {
		created := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1,
			Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: t.config, Value: &t.value}}}
		for i, replicas := range t.replicas {
			created.ReplicaAssignment = append(created.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
		}
		request.Topics = append(request.Topics, created)
	}
	response, err := request.RequestWith(ctx, l.producer)
	if err != nil {
		return err
	}
	for _, t := range response.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("creating %s: %w", t.Topic, err)
		}
	}
	return nil
}

// awaitPartitions waits until the condition holds for every partition, and returns the leader epochs.
func (l *load) awaitPartitions(ctx context.Context, condition func(kadm.PartitionDetail) bool) (epochs []int32, err error) {
	var last any
	err = ctxtime.Poll(ctx, time.Second, func() (bool, error) {
		m, err := l.admin.Metadata(ctx)
		if err != nil || len(m.Topics) < len(topics) {
			last = err
			return false, nil
		}
		epochs = nil
		for _, t := range m.Topics.Sorted() {
			for _, p := range t.Partitions.Sorted() {
				if !condition(p) {
					last = p
					return false, nil
				}
				epochs = append(epochs, p.LeaderEpoch)
			}
		}
		return true, nil
	})
	if err != nil {
		return nil, fmt.Errorf("waiting for the partitions: %w; last seen: %+v", err, last)
	}
	return epochs, nil
}

func healthy(p kadm.PartitionDetail) bool {
	return len(p.Replicas) > 0 && p.Leader == p.Replicas[0] && len(p.ISR) == len(p.Replicas)
}

// failedOver reports whether a replicated partition has recovered from the loss of the last broker.
func failedOver(p kadm.PartitionDetail) bool {
	return len(p.Replicas) == 1 || (p.Leader > 0 && len(p.ISR) == brokerCount-1 && !slices.Contains(p.ISR, brokerCount))
}

// writeBatch sends one request with one batch.
func (l *load) writeBatch(ctx context.Context, t topic, partition int, key []byte) error {
	l.resent.Add(-1)
	now := time.Now()
	var first kgo.FirstErrPromise
	for range t.records + partition {
		record := &kgo.Record{Topic: t.name, Partition: int32(partition), Key: key, Value: make([]byte, t.recordBytes), Timestamp: now}
		l.producer.Produce(ctx, record, first.Promise())
		if t.name == "orders" {
			l.unread++
		}
	}
	if err := l.producer.Flush(ctx); err != nil {
		return err
	}
	return first.Err()
}

// writeRound writes a batch to every partition.
func (l *load) writeRound(ctx context.Context) error {
	for _, t := range topics {
		for partition := range t.replicas {
			if err := l.writeBatch(ctx, t, partition, []byte("key")); err != nil {
				return fmt.Errorf("writing to %s: %w", t.name, err)
			}
		}
	}
	return nil
}

// join starts the group billing, which reads all of orders.
func (l *load) join() (err error) {
	l.consumer, err = kgo.NewClient(kgo.SeedBrokers(l.brokers...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.FetchMaxWait(fetchWait), kgo.DisableAutoCommit(), kgo.DisableClientMetrics(), kgo.RequestTimeoutOverhead(2*time.Minute),
		kgo.SessionTimeout(2*time.Minute))
	return err
}

// catchUp reads what was written to orders.
func (l *load) catchUp(ctx context.Context) error {
	for l.unread > 0 {
		fetches := l.consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("reading orders: %w", err)
		}
		l.unread -= fetches.NumRecords()
	}
	return nil
}

// run writes and reads evenly for a duration, or for longer on a busy machine.
func (l *load) run(ctx context.Context, duration time.Duration) error {
	began := time.Now()
	for round := range time.Duration(rounds) {
		if err := ctxtime.Sleep(ctx, time.Until(began.Add(duration*round/rounds))); err != nil {
			return err
		}
		if err := l.writeRound(ctx); err != nil {
			return err
		}
		if err := l.catchUp(ctx); err != nil {
			return err
		}
	}
	return l.finish(ctx)
}

// finish sends invalid batches, commits the offsets of billing and of the lagging group audit, deletes some records, and raises
// the minimum of in-sync replicas of payments.
func (l *load) finish(ctx context.Context) error {
	compacted := topics[len(topics)-1]
	for range rejectedBatches {
		if err := l.writeBatch(ctx, compacted, 0, nil); !errors.Is(err, kerr.InvalidRecord) {
			return fmt.Errorf("got %v for a record without a key, want INVALID_RECORD", err)
		}
	}
	if err := l.consumer.CommitUncommittedOffsets(ctx); err != nil {
		return err
	}
	var committed, starts kadm.Offsets
	for p := range int32(len(topics[1].replicas)) {
		committed.AddOffset("payments", p, int64(50+7*p), -1)
		starts.AddOffset("payments", p, int64(10+p), -1)
	}
	if err := l.admin.CommitAllOffsets(ctx, "audit", committed); err != nil {
		return err
	}
	deleted, err := l.admin.DeleteRecords(ctx, starts)
	if err != nil {
		return err
	}
	if err := deleted.Error(); err != nil {
		return err
	}
	altered, err := l.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("3")}}, "payments")
	if err != nil {
		return err
	}
	return altered[0].Err
}
