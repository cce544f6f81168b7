package v2

import (
	"slices"

	"millrace/internal/client/admin"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

type partition struct {
	Partition int32     `json:"partition"`
	Leader    int32     `json:"leader"`
	Replicas  []replica `json:"replicas"`
}

type replica struct {
	Broker int32 `json:"broker"`
	Leader bool  `json:"leader"`
	InSync bool  `json:"in_sync"`
}

func partitionOf(p *rest.Partition) partition {
	out := partition{p.Partition, p.Leader, []replica{}}
	for _, b := range p.Replicas {
		out.Replicas = append(out.Replicas, replica{b, b == p.Leader, slices.Contains(p.ISR, b)})
	}
	return out
}

func partitionsOf(t *rest.Topic) []partition {
	out := []partition{}
	for i := range t.Partitions {
		out = append(out, partitionOf(&t.Partitions[i]))
	}
	return out
}

// brokers returns the ids of the live brokers.
func (c call) brokers() ([]int32, error) {
	k, err := c.user.Kafka()
	if err != nil {
		return nil, err
	}
	m, err := rest.Metadata(c.Context(), k, []string{})
	if err != nil {
		return nil, err
	}
	ids := []int32{}
	for _, b := range m.Brokers {
		ids = append(ids, b.NodeID)
	}
	return ids, nil
}

func listBrokers(c call) (any, error) {
	ids, err := c.brokers()
	return map[string]any{"brokers": ids}, err
}

func listTopics(c call) (any, error) {
	k, err := c.user.Kafka()
	if err != nil {
		return nil, err
	}
	m, err := rest.Metadata(c.Context(), k, nil)
	if err != nil {
		return nil, err
	}
	names := []string{}
	for _, t := range m.Topics {
		if !t.IsInternal {
			names = append(names, *t.Topic)
		}
	}
	return names, nil
}

func (c call) topic(missing int) (*rest.Topic, error) {
	k, err := c.user.Kafka()
	if err != nil {
		return nil, err
	}
	return rest.FindTopic(c.Context(), k, c.PathValue("topic"), missing)
}

func (c call) partition() (*rest.Partition, error) {
	t, err := c.topic(40401)
	if err != nil {
		return nil, err
	}
	return rest.FindPartition(t, c.PathValue("partition"), 40402)
}

func getTopic(c call) (any, error) {
	t, err := c.topic(40403)
	if err != nil {
		return nil, err
	}
	values := map[string]*string{}
	if c.user.Allowed(access.DescribeConfigs, access.Topic, *t.Topic) {
		k, err := c.user.Kafka()
		if err != nil {
			return nil, err
		}
		resource, err := admin.ParseConfigResource([]string{"topic", *t.Topic})
		if err != nil {
			return nil, err
		}
		configs, err := admin.NewClient(k, 0).DescribeConfigs(c.Context(), resource, nil)
		if err != nil {
			return nil, err
		}
		for _, config := range configs {
			values[config.Name] = config.Value
		}
	}
	return map[string]any{"name": t.Topic, "configs": values, "partitions": partitionsOf(t)}, nil
}

func listPartitions(c call) (any, error) {
	t, err := c.topic(40401)
	if err != nil {
		return nil, err
	}
	return partitionsOf(t), nil
}

func getPartition(c call) (any, error) {
	p, err := c.partition()
	if err != nil {
		return nil, err
	}
	return partitionOf(p), nil
}

func getOffsets(c call) (any, error) {
	p, err := c.partition()
	if err != nil {
		return nil, err
	}
	k, err := c.user.Kafka()
	if err != nil {
		return nil, err
	}
	out, name := map[string]int64{}, rest.TopicPartition{Topic: c.PathValue("topic"), Partition: p.Partition}
	for i, field := range []string{"beginning_offset", "end_offset"} {
		offsets, err := rest.ListOffsets(c.Context(), k, []rest.TopicPartition{name}, []int64{rest.Earliest, rest.Latest}[i], false)
		if err != nil {
			return nil, err
		}
		out[field] = offsets[name]
	}
	return out, nil
}
