package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"millrace/internal/system/ctxtime"
)

// hang is how long a check waits before it concludes that something never happens.
const hang = 5 * time.Minute

// forever keeps records whose timestamps are from when the data was made.
var forever = "-1"

// codecs are those that batches can have.
var codecs = []kgo.CompressionCodec{
	kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
}

// fill makes topics, records, groups and configs of every kind: several producers, all codecs, headers, null keys, a start
// that was moved, a compacted topic with tombstones, groups of both protocols.
func fill(ctx context.Context, brokers []string, replicas int16) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	for name, configs := range map[string]map[string]*string{
		"orders": {"retention.ms": &forever, "internal.segment.bytes": new("4096"), "max.message.bytes": new("100000")},
		"accounts": {"cleanup.policy": new("compact"), "min.cleanable.dirty.ratio": new("0"), "segment.ms": new("100"),
			"internal.segment.bytes": new("1400")},
	} {
		if r, err := admin.CreateTopic(ctx, 3, replicas, configs, name); err != nil {
			return fmt.Errorf("create %s: %w %s", name, err, r.ErrMessage)
		}
	}
	for round, codec := range codecs {
		if err := write(ctx, brokers, round, codec); err != nil {
			return err
		}
	}
	if _, err := admin.DeleteRecords(ctx, kadm.Offsets{"orders": {1: {Topic: "orders", Partition: 1, At: 7}}}); err != nil {
		return fmt.Errorf("delete records: %w", err)
	}
	if err := join(ctx, brokers, "billing"); err != nil {
		return err
	}
	return join(ctx, brokers, "audit", kgo.ServerSideBalancer())
}

// fillAll adds transactions, and a topic for large batches, to what fill writes.
func fillAll(ctx context.Context, brokers []string, replicas int16) error {
	if err := fill(ctx, brokers, replicas); err != nil {
		return err
	}
	if err := transact(ctx, brokers); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer client.Close()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, replicas, map[string]*string{"retention.ms": &forever}, "pictures"); err != nil {
		return err
	}
	return picture(ctx, brokers, 10)
}

// transact commits a transaction, with offsets of a group, and aborts another.
func transact(ctx context.Context, brokers []string) error {
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(brokers...), kgo.TransactionalID("transfers"), kgo.ConsumerGroup("transfers"),
		kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer session.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		if fetches := session.PollRecords(ctx, 50); fetches.Err() != nil {
			return fmt.Errorf("read for a transaction: %w", fetches.Err())
		}
		if err := session.Begin(); err != nil {
			return err
		}
		for i := range 20 {
			session.Produce(ctx, &kgo.Record{Topic: "accounts", Key: fmt.Append(nil, "transfer ", i), Value: fmt.Append(nil, "committed ", end)}, nil)
		}
		if done, err := session.End(ctx, end); err != nil || done != bool(end) {
			return fmt.Errorf("transaction: want commit=%v, got %v: %w", end, done, err)
		}
	}
	return nil
}

// write writes one round with a producer of its own.
func write(ctx context.Context, brokers []string, round int, codec kgo.CompressionCodec) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(5*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	for i := range 60 {
		order := &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "order %d of round %d, with a text that compresses", i, round)}
		if i%3 > 0 {
			order.Key = fmt.Append(nil, "customer ", i%7)
			order.Headers = []kgo.RecordHeader{{Key: "round", Value: fmt.Append(nil, round)}}
		}
		account := &kgo.Record{Topic: "accounts", Key: fmt.Append(nil, "account ", i%20), Value: fmt.Append(nil, "balance ", round*100+i)}
		if i%20 == round {
			account.Value = nil
		}
		records = append(records, order, account)
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("write round %d: %w", round, err)
	}
	return nil
}

// picture writes a batch of three records. A large one is stored once: the write-ahead log refers to the segment, if a checkpoint names it.
func picture(ctx context.Context, brokers []string, size int) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	var records []*kgo.Record
	for i := range 3 {
		records = append(records, &kgo.Record{Topic: "pictures", Value: bytes.Repeat([]byte{byte('a' + i)}, size)})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("write a batch of %d bytes: %w", 3*size, err)
	}
	return nil
}

// join reads as a member of a group, and commits.
func join(ctx context.Context, brokers []string, group string, opts ...kgo.GroupOpt) error {
	o := []kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.Balancers(kgo.RangeBalancer()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}
	for _, opt := range opts {
		o = append(o, opt)
	}
	client, err := kgo.NewClient(o...)
	if err != nil {
		return err
	}
	defer client.Close()
	for read := 0; read < 100; {
		fetches := client.PollRecords(ctx, 50)
		if err := errors.Join(fetches.Err0(), fetches.Err()); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
		read += fetches.NumRecords()
	}
	if err := client.CommitUncommittedOffsets(ctx); err != nil {
		return fmt.Errorf("group %s commits: %w", group, err)
	}
	if err := client.LeaveGroupContext(ctx); err != nil {
		return fmt.Errorf("group %s: leave: %w", group, err)
	}
	return nil
}

// awaitAddresses waits until every broker advertises the current addresses of all. Until a broker has applied their
// registrations, it advertises the ports that the test data has recorded.
func awaitAddresses(ctx context.Context, brokers []string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, hang)
	defer cancel()
	for i, seed := range client.SeedBrokers() {
		var got []string
		var failure error
		err := ctxtime.Poll(ctx, 50*time.Millisecond, func() (bool, error) {
			got, failure = advertised(ctx, seed)
			return slices.Equal(got, slices.Sorted(slices.Values(brokers))), nil
		})
		if err != nil {
			return fmt.Errorf("%s advertises %v, want %v: %w", brokers[i], got, brokers, errors.Join(err, failure))
		}
	}
	return nil
}

// advertised returns the sorted addresses in a broker's metadata.
func advertised(ctx context.Context, seed *kgo.Broker) (addresses []string, _ error) {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
	if err != nil {
		return nil, err
	}
	for _, b := range response.Brokers {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	slices.Sort(addresses)
	return addresses, nil
}

// settled waits until the brokers know each other's addresses, and all replicas of all partitions are in sync.
func settled(ctx context.Context, brokers []string) error {
	if err := awaitAddresses(ctx, brokers); err != nil {
		return err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	defer client.Close()
	for why := error(nil); ; {
		if why = unsettled(ctx, kadm.NewClient(client), len(brokers)); why == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster does not settle: %w", why)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func unsettled(ctx context.Context, admin *kadm.Client, brokers int) error {
	m, err := admin.Metadata(ctx)
	if err != nil {
		return err
	}
	if len(m.Brokers) < brokers {
		return fmt.Errorf("%d of %d brokers are up", len(m.Brokers), brokers)
	}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			if p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
				return fmt.Errorf("partition %d of %s has leader %d and ISR %v of replicas %v", p.Partition, t.Topic, p.Leader, p.ISR, p.Replicas)
			}
		}
	}
	return nil
}
