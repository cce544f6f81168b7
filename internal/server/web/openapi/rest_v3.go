package openapi

import (
	"maps"
	"net/http"
	"strings"
)

const (
	v3Cluster   = "/v3/clusters/{cluster}"
	v3Broker    = v3Cluster + "/brokers/{broker}"
	v3Topic     = v3Cluster + "/topics/{topic}"
	v3Partition = v3Topic + "/partitions/{partition}"
	v3Group     = v3Cluster + "/consumer-groups/{group}"

	aclFields = "resource_type resource_name pattern_type principal host operation permission"
)

func restV3() api {
	a := api{tag: "rest-v3", description: "Version 3 of Confluent's REST Proxy API: produce and administration.", mediaType: jsonType,
		schemas: v3Resources(), parameters: map[string]node{"include_authorized_operations": query(boolean(), "Fill in authorized_operations.")}}
	a.operations = append(v3Reads(), v3Changes()...)
	for name := range strings.FieldsSeq(aclFields) {
		a.parameters[name] = query(text(), "Selects the ACLs with this "+strings.ReplaceAll(name, "_", " ")+".")
	}
	return a
}

func v3List(kind string) node {
	return object(node{"kind": text(), "metadata": object(node{"self": text(), "next": nullable(text())}), "data": list(ref("Kafka" + kind))})
}

func v3Reads() (all []operation) {
	const inPartition = "/{topic}/partitions/{partition}"
	for _, c := range []struct{ path, item, kind, name, parameters string }{
		{"/v3/clusters", "/{cluster}", "Cluster", "cluster", ""},
		{v3Cluster + "/brokers", "/{broker}", "Broker", "broker", ""},
		{v3Cluster + "/topics", "/{topic}", "Topic", "topic", "include_authorized_operations"},
		{v3Topic + "/partitions", "/{partition}", "Partition", "partition", ""},
		{v3Partition + "/replicas", "/{broker}", "Replica", "replica", ""},
		{v3Cluster + "/broker-configs", "/{name}", "ClusterConfig", "cluster-wide broker config", ""},
		{v3Broker + "/configs", "/{name}", "BrokerConfig", "broker config", ""},
		{v3Topic + "/configs", "/{name}", "TopicConfig", "topic config", ""},
		{v3Cluster + "/consumer-groups", "/{group}", "ConsumerGroup", "consumer group", ""},
		{v3Group + "/consumers", "/{consumer}", "Consumer", "consumer", ""},
		{v3Group + "/consumers/{consumer}/assignments", inPartition, "ConsumerAssignment", "consumer assignment", ""},
		{v3Group + "/lags", inPartition, "ConsumerLag", "consumer lag", ""},
	} {
		all = append(all,
			operation{pattern: "GET " + c.path, id: "v3List" + c.kind + "s", summary: "List " + c.name + "s", parameters: c.parameters, response: v3List(c.kind)},
			operation{pattern: "GET " + c.path + c.item, id: "v3Get" + c.kind, summary: "Get a " + c.name, parameters: c.parameters, response: ref("Kafka" + c.kind)})
	}
	return append(all, []operation{
		{pattern: "GET " + v3Broker + "/partition-replicas", id: "v3ListBrokerReplicas", summary: "List a broker's replicas", response: v3List("Replica")},
		{pattern: "GET " + v3Cluster + "/brokers/-/configs", id: "v3ListAllBrokerConfigs", summary: "List the configs of all brokers", response: v3List("BrokerConfig")},
		{pattern: "GET " + v3Cluster + "/topics/-/configs", id: "v3ListAllTopicConfigs", summary: "List the configs of all topics", response: v3List("TopicConfig")},
		{pattern: "GET " + v3Cluster + "/topics/-/partitions/-/reassignment", id: "v3ListAllReassignments", summary: "List all reassignments", response: v3List("Reassignment")},
		{pattern: "GET " + v3Topic + "/partitions/-/reassignment", id: "v3ListReassignments", summary: "List a topic's reassignments", response: v3List("Reassignment")},
		{pattern: "GET " + v3Partition + "/reassignment", id: "v3GetReassignment", summary: "Get a partition's reassignment", response: ref("KafkaReassignment")},
		{pattern: "GET " + v3Group + "/lag-summary", id: "v3GetLagSummary", summary: "Get a group's total and largest lag", response: ref("KafkaConsumerGroupLagSummary")},
		{pattern: "GET " + v3Cluster + "/acls", id: "v3ListAcls", summary: "Search ACLs", parameters: aclFields, response: v3List("Acl")},
	}...)
}

func v3Changes() []operation {
	acl := object(fields(aclFields, text()), strings.Fields(aclFields)...)
	format := node{"type": enum("BINARY", "JSON", "STRING", "AVRO", "JSONSCHEMA", "PROTOBUF"), "subject": text(), "schema_id": integer(), "schema_version": integer()}
	sent := object(merge(format, node{"subject_name_strategy": text(), "schema": text(), "data": anyJSON()}))
	written := object(merge(format, node{"size": integer()}))
	all := []operation{
		{pattern: "POST " + v3Cluster + "/topics", id: "v3CreateTopic", summary: "Create a topic", status: http.StatusCreated, response: ref("KafkaTopic"),
			body: object(node{"topic_name": text(), "partitions_count": integer(), "replication_factor": integer(), "validate_only": boolean(),
				"replicas_assignments": list(object(node{"partition_id": integer(), "broker_ids": list(integer())})),
				"configs":              list(object(node{"name": text(), "value": nullable(text())}))}, "topic_name")},
		{pattern: "PATCH " + v3Topic, id: "v3AddPartitions", summary: "Add partitions", body: object(node{"partitions_count": integer()}, "partitions_count"), response: ref("KafkaTopic")},
		{pattern: "DELETE " + v3Topic, id: "v3DeleteTopic", summary: "Delete a topic"},
		{pattern: "POST " + v3Topic + "/records", id: "v3Produce", summary: "Produce one object or a stream of them; each gets a line with its own error_code",
			body: object(node{"partition_id": integer(), "timestamp": text(), "key": sent, "value": sent,
				"headers": list(object(node{"name": text(), "value": node{"type": "string", "format": "byte"}}))}),
			response: object(merge(fields("message cluster_id topic_name timestamp", text()),
				node{"error_code": integer(), "partition_id": integer(), "offset": long(), "key": written, "value": written}), "error_code")},
		{pattern: "POST " + v3Cluster + "/acls", id: "v3CreateAcl", summary: "Create an ACL", body: acl, status: http.StatusCreated},
		{pattern: "POST " + v3Cluster + "/acls:batch", id: "v3CreateAcls", summary: "Create ACLs", body: object(node{"data": list(acl)}, "data"), status: http.StatusCreated},
		{pattern: "DELETE " + v3Cluster + "/acls", id: "v3DeleteAcls", summary: "Delete ACLs; resource_type, pattern_type, operation and permission are required",
			parameters: aclFields, response: object(node{"data": list(ref("KafkaAcl"))})},
	}
	batch := object(node{"validate_only": boolean(), "data": list(object(node{"name": text(), "value": nullable(text()), "operation": enum("SET", "DELETE")}, "name"))}, "data")
	for _, s := range []struct{ path, kind string }{{v3Cluster + "/broker-configs", "Cluster"}, {v3Broker + "/configs", "Broker"}, {v3Topic + "/configs", "Topic"}} {
		what := strings.ToLower(s.kind) + " config"
		all = append(all,
			operation{pattern: "PUT " + s.path + "/{name}", id: "v3Set" + s.kind + "Config", summary: "Set a " + what, body: object(node{"value": text()}, "value")},
			operation{pattern: "DELETE " + s.path + "/{name}", id: "v3Reset" + s.kind + "Config", summary: "Reset a " + what},
			operation{pattern: "POST " + s.path + ":alter", id: "v3Alter" + s.kind + "Configs", summary: "Set and reset " + what + "s", body: batch})
	}
	return all
}

// fields returns properties of one schema, whose names are separated by spaces.
func fields(names string, schema node) node {
	n := node{}
	for name := range strings.FieldsSeq(names) {
		n[name] = schema
	}
	return n
}

func merge(parts ...node) node {
	n := node{}
	for _, p := range parts {
		maps.Copy(n, p)
	}
	return n
}

func v3Resources() node {
	resource := func(parts ...node) node {
		return object(merge(append(parts, node{"kind": text(), "cluster_id": text(), "metadata": object(fields("self resource_name", text()))})...))
	}
	texts := func(names string) node { return fields(names, nullable(text())) }
	links := func(names string) node { return fields(names, ref("Relationship")) }
	partition := node{"topic_name": text(), "partition_id": integer()}
	config := merge(texts("name value source"), fields("is_default is_read_only is_sensitive", boolean()), node{"synonyms": list(object(texts("name value source")))})
	return node{
		"Relationship": object(node{"related": text()}),
		"KafkaCluster": resource(links("controller acls brokers broker_configs consumer_groups topics partition_reassignments")),
		"KafkaBroker":  resource(fields("broker_id port", integer()), texts("host rack"), links("configs partition_replicas")),
		"KafkaTopic": resource(node{"topic_name": text(), "is_internal": boolean(), "authorized_operations": list(text())},
			fields("replication_factor partitions_count", integer()), links("partitions configs partition_reassignments")),
		"KafkaPartition":     resource(partition, links("leader replicas reassignment")),
		"KafkaReplica":       resource(partition, node{"broker_id": integer()}, fields("is_leader is_in_sync", boolean()), links("broker")),
		"KafkaReassignment":  resource(partition, fields("adding_replicas removing_replicas", list(integer())), links("replicas")),
		"KafkaClusterConfig": resource(config, texts("config_type")),
		"KafkaBrokerConfig":  resource(config, node{"broker_id": integer()}),
		"KafkaTopicConfig":   resource(config, texts("topic_name")),
		"KafkaConsumerGroup": resource(texts("consumer_group_id partition_assignor type state"), node{"is_simple": boolean()}, links("coordinator consumers lag_summary")),
		"KafkaConsumer":      resource(texts("consumer_group_id consumer_id instance_id client_id"), links("assignments")),
		"KafkaAcl":           resource(texts(aclFields)),

		"KafkaConsumerAssignment": resource(partition, texts("consumer_group_id consumer_id"), links("partition lag")),
		"KafkaConsumerLag":        resource(partition, texts("consumer_group_id consumer_id instance_id client_id"), fields("current_offset log_end_offset lag", nullable(long()))),
		"KafkaConsumerGroupLagSummary": resource(texts("consumer_group_id max_lag_consumer_id max_lag_instance_id max_lag_client_id max_lag_topic_name"),
			fields("total_lag max_lag", nullable(long())), node{"max_lag_partition_id": integer(), "total_lag_incomplete": boolean()},
			links("max_lag_consumer max_lag_partition")),
	}
}
