package v3

import (
	"net/http"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/server/web/rest"
)

func createTopic(c *call) (any, error) {
	body := struct {
		Name        string `json:"topic_name"`
		Partitions  int32  `json:"partitions_count"`
		Replicas    int16  `json:"replication_factor"`
		Assignments []struct {
			Partition int32   `json:"partition_id"`
			Brokers   []int32 `json:"broker_ids"`
		} `json:"replicas_assignments"`
		Configs []struct {
			Name  string  `json:"name"`
			Value *string `json:"value"`
		} `json:"configs"`
		ValidateOnly bool `json:"validate_only"`
	}{Partitions: -1, Replicas: -1}
	if err := rest.Read(c.Body, &body, 400); err != nil {
		return nil, err
	}
	if body.Name == "" {
		return nil, rest.Errorf(400, "topic_name is required")
	}
	t := kmsg.CreateTopicsRequestTopic{Topic: body.Name, NumPartitions: body.Partitions, ReplicationFactor: body.Replicas}
	for _, a := range body.Assignments {
		t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: a.Partition, Replicas: a.Brokers})
	}
	for _, config := range body.Configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: config.Name, Value: config.Value})
	}
	q := kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{t}, TimeoutMillis: int32(adminTimeout.Milliseconds()), ValidateOnly: body.ValidateOnly}
	a, err := q.RequestWith(c.Context(), c.admin.Kafka)
	if err != nil {
		return nil, err
	}
	created := a.Topics[0]
	if err := rest.KafkaError(created.ErrorCode, created.ErrorMessage); err != nil {
		return nil, err
	}
	if !body.ValidateOnly {
		c.status = http.StatusCreated
		c.w.Header().Set("Location", c.url("topics", body.Name))
	}
	// The response has the counts only for a user who may describe the topic's configs.
	return c.topicData(body.Name, false, int(max(created.NumPartitions, body.Partitions, 0)), int(max(created.ReplicationFactor, body.Replicas, 0))), nil
}

func addPartitions(c *call) (any, error) {
	var body struct {
		Count int32 `json:"partitions_count"`
	}
	if err := rest.Read(c.Body, &body, 400); err != nil {
		return nil, err
	}
	list, err := topics(c)
	if err != nil {
		return nil, err
	}
	q := kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: c.PathValue("topic"), Count: body.Count}}, TimeoutMillis: int32(adminTimeout.Milliseconds())}
	a, err := q.RequestWith(c.Context(), c.admin.Kafka)
	if err != nil {
		return nil, err
	}
	c.admin.Kafka.ForceMetadataRefresh()
	list[0]["partitions_count"] = body.Count
	return list[0], rest.KafkaError(a.Topics[0].ErrorCode, a.Topics[0].ErrorMessage)
}

func deleteTopic(c *call) (any, error) {
	name := c.PathValue("topic")
	q := kmsg.DeleteTopicsRequest{TopicNames: []string{name}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}, TimeoutMillis: int32(adminTimeout.Milliseconds())}
	a, err := q.RequestWith(c.Context(), c.admin.Kafka)
	if err == nil {
		err = rest.KafkaError(a.Topics[0].ErrorCode, a.Topics[0].ErrorMessage)
	}
	if err == nil {
		c.admin.Kafka.PurgeTopicsFromClient(name)
	}
	return nil, err
}
