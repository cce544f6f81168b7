package v3

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

func clusters(c *call) ([]object, error) {
	o := object{
		"acls": c.link("acls"), "brokers": c.link("brokers"), "broker_configs": c.link("broker-configs"), "consumer_groups": c.link("consumer-groups"),
		"topics": c.link("topics"), "partition_reassignments": c.link("topics", "-", "partitions", "-", "reassignment"),
	}
	if c.cluster.ControllerID >= 0 {
		o["controller"] = c.link("brokers", c.cluster.ControllerID)
	}
	return []object{c.resource(o)}, nil
}

// brokers returns the broker of the path, or all.
func (c *call) brokers() ([]kmsg.MetadataResponseBroker, error) {
	list := slices.DeleteFunc(slices.Clone(c.cluster.Brokers), func(b kmsg.MetadataResponseBroker) bool { return c.excludes("broker", b.NodeID) })
	if len(list) == 0 {
		return nil, rest.Errorf(404, "Broker %s cannot be found.", c.PathValue("broker"))
	}
	return list, nil
}

func brokers(c *call) (out []object, err error) {
	list, err := c.brokers()
	for _, b := range list {
		out = append(out, c.resource(object{
			"broker_id": b.NodeID, "host": b.Host, "port": b.Port, "rack": b.Rack,
			"configs": c.link("brokers", b.NodeID, "configs"), "partition_replicas": c.link("brokers", b.NodeID, "partition-replicas"),
		}, "brokers", b.NodeID))
	}
	return out, err
}

// topics returns the topic of the path, with only the partition of the path, or else all topics.
func (c *call) topics(internal bool) ([]rest.Topic, error) {
	name := c.PathValue("topic")
	if name == "" {
		m, err := rest.Metadata(c.Context(), c.admin.Kafka, nil)
		if err != nil {
			return nil, err
		}
		return slices.DeleteFunc(m.Topics, func(t rest.Topic) bool { return t.IsInternal && !internal }), nil
	}
	t, err := rest.FindTopic(c.Context(), c.admin.Kafka, name, 40403)
	if err != nil {
		return nil, err
	}
	if index := c.PathValue("partition"); index != "" {
		p, err := rest.FindPartition(t, index, 40403)
		if err != nil {
			return nil, err
		}
		t.Partitions = []rest.Partition{*p}
	}
	return []rest.Topic{*t}, nil
}

func (c *call) topicData(name string, internal bool, partitions, replicas int) object {
	operations := []string{}
	if c.URL.Query().Get("include_authorized_operations") == "true" {
		for _, o := range []access.Operation{access.Read, access.Write, access.Create, access.Delete, access.Alter, access.Describe, access.DescribeConfigs, access.AlterConfigs} {
			if c.user.Allowed(o, access.Topic, name) {
				operations = append(operations, o.String())
			}
		}
	}
	return c.resource(object{
		"kind": "KafkaTopic", "topic_name": name, "is_internal": internal, "replication_factor": replicas, "partitions_count": partitions,
		"partitions": c.link("topics", name, "partitions"), "configs": c.link("topics", name, "configs"),
		"partition_reassignments": c.link("topics", name, "partitions", "-", "reassignment"), "authorized_operations": operations,
	}, "topics", name)
}

func topics(c *call) (out []object, err error) {
	list, err := c.topics(false)
	for _, t := range list {
		replicas := 0
		if len(t.Partitions) > 0 {
			replicas = len(t.Partitions[0].Replicas)
		}
		out = append(out, c.topicData(*t.Topic, t.IsInternal, len(t.Partitions), replicas))
	}
	return out, err
}

func partitions(c *call) (out []object, err error) {
	list, err := c.topics(true)
	for _, t := range list {
		for _, p := range t.Partitions {
			o := c.resource(object{
				"topic_name": t.Topic, "partition_id": p.Partition, "replicas": c.link("topics", *t.Topic, "partitions", p.Partition, "replicas"),
				"reassignment": c.link("topics", *t.Topic, "partitions", p.Partition, "reassignment"),
			}, "topics", *t.Topic, "partitions", p.Partition)
			if p.Leader >= 0 {
				o["leader"] = c.link("topics", *t.Topic, "partitions", p.Partition, "replicas", p.Leader)
			}
			out = append(out, o)
		}
	}
	return out, err
}

func replicas(c *call) (out []object, err error) {
	list, err := c.topics(true)
	for _, t := range list {
		for _, p := range t.Partitions {
			for _, b := range p.Replicas {
				if !c.excludes("broker", b) {
					out = append(out, c.resource(object{
						"topic_name": t.Topic, "partition_id": p.Partition, "broker_id": b, "is_leader": b == p.Leader,
						"is_in_sync": slices.Contains(p.ISR, b), "broker": c.link("brokers", b),
					}, "topics", *t.Topic, "partitions", p.Partition, "replicas", b))
				}
			}
		}
	}
	if err == nil && len(out) == 0 {
		_, err = c.brokers()
	}
	return out, err
}

func reassignments(c *call) (out []object, err error) {
	if _, err := c.topics(true); err != nil {
		return nil, err
	}
	a, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(c.Context(), c.admin.Kafka)
	if err != nil {
		return nil, err
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			if !c.excludes("topic", t.Topic) && !c.excludes("partition", p.Partition) {
				out = append(out, c.resource(object{
					"topic_name": t.Topic, "partition_id": p.Partition, "adding_replicas": append([]int32{}, p.AddingReplicas...),
					"removing_replicas": append([]int32{}, p.RemovingReplicas...), "replicas": c.link("topics", t.Topic, "partitions", p.Partition, "replicas"),
				}, "topics", t.Topic, "partitions", p.Partition, "reassignment"))
			}
		}
	}
	return out, rest.KafkaError(a.ErrorCode, a.ErrorMessage)
}
