//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// with makes a topic of one partition, and gives a client to what asks for it.
func (s *situations) with(ctx context.Context, topic string, what func(c *kgo.Client, id [16]byte) error) error {
	return onCluster(s.p, func(c *cluster) error {
		made, err := kadm.NewClient(c).CreateTopic(ctx, 1, int16(s.p.factor), nil, topic)
		if err != nil {
			return err
		}
		return what(c, made.ID)
	})
}

// lz4 frames of one block that is not compressed; only the second says that its blocks are independent.
var (
	linkedFrame      = []byte{4, 0x22, 0x4d, 0x18, 0x40, 0x40, 0xc0}
	independentFrame = []byte{4, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82}
)

// oneRecord is a record without a key.
var oneRecord = []byte("\x16\x00\x00\x00\x01\x0avalue\x00")

// encodeBatch completes a header for one encoded record, and returns the batch.
func encodeBatch(header kmsg.RecordBatch, record []byte) []byte {
	now := time.Now().UnixMilli()
	header.PartitionLeaderEpoch, header.Magic, header.FirstTimestamp, header.MaxTimestamp = -1, 2, now, now
	header.NumRecords, header.Records = 1, record
	b := header.AppendTo(nil)
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[17:], crc32.Checksum(b[21:], crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// linkedBlocks sends a batch that Java's consumers could not read.
func (s *situations) linkedBlocks(ctx context.Context) (string, error) {
	const topic = "situation-lz4"
	return "rejected, while the same records in independent blocks are accepted", s.with(ctx, topic, func(c *kgo.Client, id [16]byte) error {
		send := func(frame []byte) error {
			body := binary.LittleEndian.AppendUint32(slices.Clone(frame), uint32(len(oneRecord))|1<<31) // a block as it is
			header := kmsg.RecordBatch{Attributes: 3, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1}
			b := encodeBatch(header, append(append(body, oneRecord...), 0, 0, 0, 0))
			q := kmsg.NewPtrProduceRequest()
			q.Acks, q.TimeoutMillis = -1, 5000
			t, p := kmsg.NewProduceRequestTopic(), kmsg.NewProduceRequestTopicPartition()
			p.Records = b
			t.Topic, t.TopicID, t.Partitions = topic, id, []kmsg.ProduceRequestTopicPartition{p}
			q.Topics = []kmsg.ProduceRequestTopic{t}
			a, err := q.RequestWith(ctx, c)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode)
		}
		if err := send(independentFrame); err != nil {
			return fmt.Errorf("independent blocks: %w", err)
		}
		if send(linkedFrame) == nil {
			return errors.New("linked blocks were taken")
		}
		return nil
	})
}

// session begins a fetch session on one connection and goes on with it on another one.
func (s *situations) session(ctx context.Context) (string, error) {
	const topic = "situation-session"
	return "a session opened on one connection continues on another", s.with(ctx, topic, func(first *kgo.Client, id [16]byte) error {
		q := kmsg.NewPtrFetchRequest()
		q.MaxWaitMillis, q.MinBytes, q.MaxBytes, q.SessionEpoch = 100, 0, 1<<20, 0
		t, p := kmsg.NewFetchRequestTopic(), kmsg.NewFetchRequestTopicPartition()
		p.PartitionMaxBytes = 1 << 20
		t.Topic, t.TopicID, t.Partitions = topic, id, []kmsg.FetchRequestTopicPartition{p}
		q.Topics = []kmsg.FetchRequestTopic{t}
		a, err := q.RequestWith(ctx, first)
		if err != nil {
			return err
		}
		if a.ErrorCode != 0 || a.SessionID == 0 {
			return fmt.Errorf("session %d, %w", a.SessionID, kerr.ErrorForCode(a.ErrorCode))
		}
		first.Close()
		return onCluster(s.p, func(second *cluster) error {
			q.SessionID, q.SessionEpoch, q.Topics = a.SessionID, 1, nil
			a, err := q.RequestWith(ctx, second)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(a.ErrorCode)
		})
	})
}

// lastOffset deletes the only offset of a group, and then the group.
func (s *situations) lastOffset(ctx context.Context) (string, error) {
	const name = "situation-group"
	return "a group can be deleted after its last offset was deleted", s.with(ctx, name, func(c *kgo.Client, _ [16]byte) error {
		admin := kadm.NewClient(c)
		var offsets kadm.Offsets
		offsets.AddOffset(name, 0, 0, -1)
		if err := admin.CommitAllOffsets(ctx, name, offsets); err != nil {
			return err
		}
		var topics kadm.TopicsSet
		topics.Add(name, 0)
		deleted, err := admin.DeleteOffsets(ctx, name, topics)
		if err = errors.Join(err, deleted.Error()); err != nil {
			return err
		}
		_, err = admin.DeleteGroup(ctx, name)
		return err
	})
}

// settings changes what Kafka's brokers take while they run, and takes it back.
func (s *situations) settings(ctx context.Context) (string, error) {
	values := map[string]string{"log.cleaner.backoff.ms": "300", "log.cleaner.dedupe.buffer.size": "67108864", "log.cleaner.io.max.bytes.per.second": "100000000",
		"log.cleaner.threads": "2", "max.connections": "5000", "max.connections.per.ip": "4000", "max.connections.per.ip.overrides": "127.0.0.9:10"}
	return "seven dynamic configs for compaction and connections are set, described and reset", onCluster(s.p, func(c *cluster) error {
		admin := kadm.NewClient(c)
		alter := func(op kadm.IncrementalOp) error {
			var all []kadm.AlterConfig
			for name, value := range values {
				all = append(all, kadm.AlterConfig{Op: op, Name: name, Value: &value})
			}
			answers, err := admin.AlterBrokerConfigs(ctx, all) // of all brokers
			for _, a := range answers {
				err = errors.Join(err, a.Err)
			}
			return err
		}
		if err := alter(kadm.SetConfig); err != nil {
			return err
		}
		missing := maps.Clone(values)
		described, err := admin.DescribeBrokerConfigs(ctx, 1)
		if err != nil {
			return err
		}
		for _, config := range described[0].Configs {
			if want, ok := values[config.Key]; ok {
				if config.MaybeValue() != want {
					err = errors.Join(err, fmt.Errorf("%s is %q, not %q", config.Key, config.MaybeValue(), want))
				}
				delete(missing, config.Key)
			}
		}
		if len(missing) > 0 {
			err = errors.Join(err, fmt.Errorf("not described: %v", missing))
		}
		return errors.Join(err, alter(kadm.DeleteConfig))
	})
}

// joinsTwice lets a static member of a consumer group join again with its own id, as one does whose first response was lost.
func (s *situations) joinsTwice(ctx context.Context) (string, error) {
	const topic = "situation-static"
	return "a static member (KIP-848) whose first response was lost gets its partitions", s.with(ctx, topic, func(c *kgo.Client, _ [16]byte) error {
		instance := "instance"
		q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
		q.Group, q.MemberID, q.InstanceID, q.RebalanceTimeoutMillis = topic, "AAAAAAAAAAAAAAAAAAAAAA", &instance, 10_000
		q.SubscribedTopicNames, q.Topics = []string{topic}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		for range 2 {
			a, err := q.RequestWith(ctx, c)
			if err != nil {
				return err
			}
			if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
				return err
			}
			if a.Assignment == nil || len(a.Assignment.Topics) != 1 {
				return fmt.Errorf("it is assigned %+v", a.Assignment)
			}
		}
		return nil
	})
}
