package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// contents is what clients see of a cluster.
type contents struct {
	Topics map[string]*topic `json:"topics"`
	// Groups are committed offsets by group and partition.
	Groups map[string]map[string]int64 `json:"groups"`
}

type topic struct {
	ID string `json:"id"`
	// Configs are those that were set on the topic.
	Configs    map[string]string `json:"configs"`
	Partitions []part            `json:"partitions"`
}

type part struct {
	Start   int64    `json:"start"`
	End     int64    `json:"end"`
	Records []record `json:"records"`
	// Producers are the idempotent producers that the partition knows, with their last sequence numbers.
	Producers []string `json:"producers,omitempty"`
}

type record struct {
	Offset    int64    `json:"offset"`
	Timestamp int64    `json:"timestamp"`
	Key       []byte   `json:"key"`
	Value     []byte   `json:"value"`
	Headers   []string `json:"headers,omitempty"`
}

// read reads everything committed that the brokers hold, but for internal topics.
func read(ctx context.Context, brokers []string) (*contents, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	c := &contents{Topics: map[string]*topic{}, Groups: map[string]map[string]int64{}}
	for _, t := range topics.Sorted() {
		if c.Topics[t.Topic], err = readTopic(ctx, admin, brokers, t); err != nil {
			return nil, fmt.Errorf("topic %s: %w", t.Topic, err)
		}
	}
	return c, c.readGroups(ctx, admin)
}

func readTopic(ctx context.Context, admin *kadm.Client, brokers []string, t kadm.TopicDetail) (*topic, error) {
	out := &topic{ID: t.ID.String(), Configs: map[string]string{}, Partitions: make([]part, len(t.Partitions))}
	configs, err := admin.DescribeTopicConfigs(ctx, t.Topic)
	if err != nil {
		return nil, fmt.Errorf("describe the configs: %w", err)
	}
	for _, r := range configs {
		for _, c := range r.Configs {
			if c.Source == 1 { // DYNAMIC_TOPIC_CONFIG
				out.Configs[c.Key] = c.MaybeValue()
			}
		}
	}
	starts, err := admin.ListStartOffsets(ctx, t.Topic)
	if err == nil {
		err = starts.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("list the start offsets: %w", err)
	}
	ends, err := admin.ListEndOffsets(ctx, t.Topic)
	if err == nil {
		err = ends.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("list the end offsets: %w", err)
	}
	all := kadm.TopicsSet{}
	all.Add(t.Topic, t.Partitions.Numbers()...)
	producers, err := admin.DescribeProducers(ctx, all)
	if err != nil {
		return nil, fmt.Errorf("describe the producers: %w", err)
	}
	for i := range out.Partitions {
		p := &out.Partitions[i]
		start, _ := starts.Lookup(t.Topic, int32(i))
		end, _ := ends.Lookup(t.Topic, int32(i))
		p.Start, p.End = start.Offset, end.Offset
		if p.Records, err = readPartition(ctx, brokers, t.Topic, int32(i), p.Start, p.End); err != nil {
			return nil, fmt.Errorf("partition %d: %w", i, err)
		}
		described := producers[t.Topic].Partitions[int32(i)]
		if described.Err != nil {
			return nil, fmt.Errorf("describe the producers of partition %d: %w", i, described.Err)
		}
		for _, a := range described.ActiveProducers.Sorted() {
			p.Producers = append(p.Producers, fmt.Sprintf("%d/%d: %d", a.ProducerID, a.ProducerEpoch, a.LastSequence))
		}
	}
	if out.Configs["cleanup.policy"] == "compact" {
		for i := range out.Partitions {
			out.Partitions[i].Records = newestOfEachKey(out.Partitions[i].Records)
		}
	}
	return out, nil
}

// newestOfEachKey is what compaction keeps for ever. It may have removed more or less of the rest since.
func newestOfEachKey(records []record) []record {
	newest := map[string]int64{}
	for _, r := range records {
		newest[string(r.Key)] = r.Offset
	}
	return slices.DeleteFunc(records, func(r record) bool { return newest[string(r.Key)] != r.Offset || r.Value == nil })
}

func readPartition(ctx context.Context, brokers []string, name string, index int32, start, end int64) ([]record, error) {
	records := []record{}
	if start == end {
		return records, nil
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.FetchMaxWait(100e6), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		name: {index: kgo.NewOffset().At(start)},
	}))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for next := start; next < end; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return nil, fmt.Errorf("read from offset %d of %d: %w", next, end, err)
		}
		for _, e := range fetches.Errors() {
			return nil, fmt.Errorf("read from offset %d of %d: %w", next, end, e.Err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			if r.Offset >= end || r.Attrs.IsControl() {
				return
			}
			out := record{Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: r.Key, Value: r.Value}
			for _, h := range r.Headers {
				out.Headers = append(out.Headers, headerText(h))
			}
			records = append(records, out)
		})
	}
	return records, nil
}

// headerText writes a binary value in hexadecimal, because a JSON string would not preserve it.
func headerText(h kgo.RecordHeader) string {
	if !utf8.Valid(h.Value) {
		return fmt.Sprintf("%s=%#x", h.Key, h.Value)
	}
	return h.Key + "=" + string(h.Value)
}

func (c *contents) readGroups(ctx context.Context, admin *kadm.Client) error {
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("list the groups: %w", err)
	}
	for _, g := range groups.Sorted() {
		offsets, err := admin.FetchOffsets(ctx, g.Group)
		if err != nil && err != kerr.GroupIDNotFound { //nolint:errorlint // kadm returns it as it is
			return fmt.Errorf("offsets of group %s: %w", g.Group, err)
		}
		c.Groups[g.Group] = map[string]int64{}
		offsets.Each(func(o kadm.OffsetResponse) {
			c.Groups[g.Group][fmt.Sprintf("%s/%d", o.Topic, o.Partition)] = o.At
		})
	}
	return nil
}

// differences lists what is in one and not the same in the other.
func (c *contents) differences(now *contents) (list []string) {
	say := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	for _, name := range slices.Sorted(maps.Keys(c.Topics)) {
		was, is := c.Topics[name], now.Topics[name]
		switch {
		case is == nil:
			say("topic %s is missing", name)
			continue
		case is.ID != was.ID || !maps.Equal(is.Configs, was.Configs) || len(is.Partitions) != len(was.Partitions):
			say("topic %s was %s %v with %d partitions, and is %s %v with %d", name, was.ID, was.Configs, len(was.Partitions),
				is.ID, is.Configs, len(is.Partitions))
			continue
		}
		for i := range was.Partitions {
			for _, what := range was.Partitions[i].differences(&is.Partitions[i]) {
				say("partition %d of %s: %s", i, name, what)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Groups)) {
		if !maps.Equal(c.Groups[name], now.Groups[name]) {
			say("group %s had committed %v, and has %v", name, c.Groups[name], now.Groups[name])
		}
	}
	return list
}

func (p *part) differences(now *part) (list []string) {
	if p.Start != now.Start || p.End != now.End {
		list = append(list, fmt.Sprintf("its offsets were %d to %d, and are %d to %d", p.Start, p.End, now.Start, now.End))
	}
	same := func(a, b record) bool {
		return a.Offset == b.Offset && a.Timestamp == b.Timestamp && string(a.Key) == string(b.Key) && string(a.Value) == string(b.Value) &&
			(a.Key == nil) == (b.Key == nil) && (a.Value == nil) == (b.Value == nil) && slices.Equal(a.Headers, b.Headers)
	}
	if !slices.EqualFunc(p.Records, now.Records, same) {
		at := 0
		for at < min(len(p.Records), len(now.Records)) && same(p.Records[at], now.Records[at]) {
			at++
		}
		list = append(list, fmt.Sprintf("it had %d records and has %d; record %d differs", len(p.Records), len(now.Records), at+1))
	}
	if !slices.Equal(p.Producers, now.Producers) {
		list = append(list, fmt.Sprintf("its producers were %v, and are %v", p.Producers, now.Producers))
	}
	return list
}
