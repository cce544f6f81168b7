package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/sim/client"
)

// retry repeats a request of the operator while its error is retriable.
func (x *migrationWorld) retry(attempt func() error) error {
	return x.client.Retry(x.h.Clock.Now().Add(2*time.Minute), attempt)
}

// compare fails unless clients see the archive's contents, and the brokers are at level.Oldest.
func (x *migrationWorld) compare() error {
	got := &contents{Topics: map[string]*topic{}, Groups: map[string]map[string]int64{}}
	for _, name := range slices.Sorted(maps.Keys(x.want.Topics)) {
		err := x.retry(func() (err error) {
			got.Topics[name], err = x.readTopic(name)
			return err
		})
		if err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(x.want.Groups)) {
		err := x.retry(func() (err error) {
			got.Groups[group], err = x.readGroup(group)
			return err
		})
		if err != nil {
			return fmt.Errorf("read the offsets of %s: %w", group, err)
		}
	}
	if list := x.want.differences(got); len(list) > 0 {
		return errors.New(strings.Join(list, "\n"))
	}
	for _, b := range x.brokers {
		if meta, logged := b.recordedLevel(), b.loggedLevel(); meta != level.Oldest || logged != level.Oldest {
			return fmt.Errorf("broker %d: got level %d in meta and %d in the catalog, want %d", b.id, meta, logged, level.Oldest)
		}
	}
	return nil
}

func (x *migrationWorld) readTopic(name string) (*topic, error) {
	if err := x.client.Refresh(name); err != nil {
		return nil, err
	}
	described := x.client.Topic(name)
	if described == nil {
		return nil, wire.ErrUnknownTopicOrPartition.Err()
	}
	t := &topic{ID: kadm.TopicID(described.ID).String(), Configs: map[string]string{}}
	for _, key := range slices.Sorted(maps.Keys(x.want.Topics[name].Configs)) {
		value, err := x.client.TopicConfig(x.client.Any(), name, key)
		if err != nil {
			return nil, err
		}
		t.Configs[key] = value
	}
	for i := range described.Partitions {
		p, err := x.readPartition(name, int32(i))
		if err != nil {
			return nil, err
		}
		if t.Configs["cleanup.policy"] == "compact" {
			p.Records = newestOfEachKey(p.Records)
		}
		t.Partitions = append(t.Partitions, p)
	}
	return t, nil
}

func (x *migrationWorld) readPartition(name string, index int32) (p part, err error) {
	const earliest, latest = -2, -1
	if p.Start, _, err = x.client.ListOffset(name, index, earliest); err != nil {
		return p, err
	}
	if p.End, _, err = x.client.ListOffset(name, index, latest); err != nil {
		return p, err
	}
	f := client.NewFetcher(x.client, client.FetchOptions{
		MaxWait: 100 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMaxBytes: 1 << 20, Committed: true,
	})
	position := &client.Position{Topic: name, Partition: index, Offset: p.Start, Gaps: true}
	f.Add(position)
	for position.Offset < p.End {
		before := position.Offset
		deliveries, err := f.Poll()
		if err != nil {
			return p, err
		}
		for _, d := range deliveries {
			for _, r := range d.Records {
				p.Records = append(p.Records, recordOf(r))
			}
		}
		if position.Offset == before {
			return p, fmt.Errorf("partition %d has no records at offset %d of %d", index, before, p.End)
		}
	}
	return p, nil
}

func recordOf(r client.Fetched) record {
	out := record{Offset: r.Offset, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, headerText(kgo.RecordHeader{Key: string(h.Key), Value: h.Value}))
	}
	return out
}

// readGroup returns a group's committed offsets for the partitions that the archive has offsets for.
func (x *migrationWorld) readGroup(group string) (map[string]int64, error) {
	offsets := map[string]int64{}
	for _, key := range slices.Sorted(maps.Keys(x.want.Groups[group])) {
		name, number, _ := strings.CutLast(key, "/")
		index, err := strconv.Atoi(number)
		if err != nil {
			return nil, err
		}
		if offsets[key], _, err = x.client.FetchOffset(group, name, int32(index)); err != nil {
			return nil, err
		}
	}
	return offsets, nil
}

// writeNewTopic creates a topic, and adds it to the expected contents with one acknowledged record.
func (x *migrationWorld) writeNewTopic() error {
	const name = "after-the-migration"
	err := x.retry(func() error {
		if err := x.client.CreateTopic(name, 1); err != nil && !client.IsCode(err, wire.ErrTopicAlreadyExists) {
			return err
		}
		return x.client.Refresh(name)
	})
	if err != nil {
		return fmt.Errorf("create a topic: %w", err)
	}
	written := record{Timestamp: x.h.Clock.Wall().UnixMilli(), Key: []byte("key"), Value: []byte("value")}
	b := &client.Batch{
		Topic: name, Records: []client.Record{{Timestamp: written.Timestamp, Key: written.Key, Value: written.Value}},
	}
	producer := client.NewProducer(x.client, client.ProducerOptions{Idempotent: true, Acks: -1, Delivery: 2 * time.Minute})
	producer.Send(b)
	for producer.Left() > 0 {
		producer.Pump()
	}
	if b.Outcome != client.Acked {
		return fmt.Errorf("produce: got %v (%v), want an acknowledgement", b.Outcome, b.Err)
	}
	x.want.Topics[name] = &topic{
		ID: kadm.TopicID(x.client.Topic(name).ID).String(), Partitions: []part{{End: 1, Records: []record{written}}},
	}
	return nil
}
