package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// standIn takes the place of kafka_exporter. Like that program, it asks the cluster for metadata, offsets and groups at each
// scrape, so the values are Kafka's. The names and labels follow that program's source.
type standIn struct{ client *kgo.Client }

// scrape is the state of one response of the standIn.
type scrape struct {
	client *kgo.Client
	text   bytes.Buffer
	ends   map[topicPartition]int64
}

type topicPartition struct {
	topic string
	index int32
}

func (p topicPartition) labels() string {
	return fmt.Sprintf(`topic=%q,partition="%d"`, p.topic, p.index)
}

func (e standIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s := &scrape{client: e.client, ends: map[topicPartition]int64{}}
	for _, collect := range []func(context.Context) error{s.topics, s.groups} {
		if err := collect(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	w.Write(s.text.Bytes()) //nolint:errcheck // Prometheus records a failed scrape
}

func (s *scrape) add(name, labels string, value any) {
	if condition, ok := value.(bool); ok {
		value = map[bool]int{true: 1}[condition]
	}
	fmt.Fprintf(&s.text, "kafka_%s{%s} %d\n", name, labels, value)
}

func (s *scrape) topics(ctx context.Context) error {
	m, err := kadm.NewClient(s.client).Metadata(ctx)
	if err != nil {
		return err
	}
	s.add("brokers", "", len(m.Brokers))
	for _, b := range m.Brokers {
		s.add("broker_info", fmt.Sprintf(`id="%d",address="%s:%d"`, b.NodeID, b.Host, b.Port), 1)
	}
	for _, t := range m.Topics {
		s.add("topic_partitions", fmt.Sprintf("topic=%q", t.Topic), len(t.Partitions))
		for _, p := range t.Partitions {
			if err := s.partition(ctx, p); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *scrape) partition(ctx context.Context, p kadm.PartitionDetail) error {
	const latest, earliest = -1, -2
	key := topicPartition{p.Topic, p.Partition}
	s.add("topic_partition_replicas", key.labels(), len(p.Replicas))
	s.add("topic_partition_in_sync_replica", key.labels(), len(p.ISR))
	s.add("topic_partition_under_replicated_partition", key.labels(), len(p.ISR) < len(p.Replicas))
	s.add("topic_partition_leader_is_preferred", key.labels(), len(p.Replicas) > 0 && p.Leader == p.Replicas[0])
	if p.Leader < 0 {
		return nil
	}
	start, err := s.offset(ctx, p, earliest)
	if err != nil {
		return err
	}
	if s.ends[key], err = s.offset(ctx, p, latest); err != nil {
		return err
	}
	s.add("topic_partition_leader", key.labels(), p.Leader)
	s.add("topic_partition_oldest_offset", key.labels(), start)
	s.add("topic_partition_current_offset", key.labels(), s.ends[key])
	return nil
}

// offset asks one leader. kadm would ask for whole topics, and wait for their offline partitions.
func (s *scrape) offset(ctx context.Context, p kadm.PartitionDetail, timestamp int64) (int64, error) {
	wanted := kmsg.NewListOffsetsRequestTopicPartition()
	wanted.Partition, wanted.Timestamp = p.Partition, timestamp
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{wanted}}}
	response, err := request.RequestWith(ctx, s.client.Broker(int(p.Leader)))
	if err != nil {
		return 0, err
	}
	listed := response.Topics[0].Partitions[0]
	return listed.Offset, kerr.ErrorForCode(listed.ErrorCode)
}

func (s *scrape) groups(ctx context.Context) error {
	admin := kadm.NewClient(s.client)
	groups, err := admin.DescribeGroups(ctx)
	if err != nil {
		return err
	}
	for _, g := range groups {
		offsets, err := admin.FetchOffsets(ctx, g.Group)
		if err != nil {
			return err
		}
		group := fmt.Sprintf("consumergroup=%q", g.Group)
		s.add("consumergroup_members", group, len(g.Members))
		for topic, partitions := range offsets {
			var offsetSum, lagSum int64
			for index, committed := range partitions {
				key := topicPartition{topic, index}
				s.add("consumergroup_current_offset", group+","+key.labels(), committed.At)
				offsetSum += committed.At
				if end, known := s.ends[key]; known {
					s.add("consumergroup_lag", group+","+key.labels(), end-committed.At)
					lagSum += end - committed.At
				}
			}
			s.add("consumergroup_current_offset_sum", fmt.Sprintf("%s,topic=%q", group, topic), offsetSum)
			s.add("consumergroup_lag_sum", fmt.Sprintf("%s,topic=%q", group, topic), lagSum)
		}
	}
	return nil
}
