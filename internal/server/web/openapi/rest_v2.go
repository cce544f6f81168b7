package openapi

func restV2() api {
	const topic, partition, instance = " /topics/{topic}", " /topics/{topic}/partitions/{partition}", " /consumers/{group}/instances/{instance}"
	formats := []string{"binary", "json", "avro", "jsonschema", "protobuf"}
	inFormats := func(schema node) node {
		types := node{}
		for _, f := range formats {
			types["application/vnd.kafka."+f+".v2+json"] = schema
		}
		return content(types)
	}
	produce, produced := inFormats(ref("V2ProduceRequest")), ref("V2ProduceResponse")
	partitions := object(node{"partitions": list(object(node{"topic": text(), "partition": integer()}, "topic", "partition"))})
	offsets := object(node{"offsets": list(object(node{"topic": text(), "partition": integer(), "offset": long(), "metadata": text()}, "topic", "partition", "offset"))})
	return api{
		tag: "rest-v2", description: "Version 2 of Confluent's REST Proxy API.", mediaType: "application/vnd.kafka.v2+json",
		operations: []operation{
			{pattern: "GET /brokers", id: "v2ListBrokers", summary: "List the brokers", response: object(node{"brokers": list(integer())})},
			{pattern: "GET /topics", id: "v2ListTopics", summary: "List the topics", response: list(text())},
			{pattern: "GET" + topic, id: "v2GetTopic", summary: "Get a topic", response: object(node{"name": text(), "configs": mapOf(nullable(text())), "partitions": list(ref("V2Partition"))})},
			{pattern: "GET" + topic + "/partitions", id: "v2ListPartitions", summary: "List a topic's partitions", response: list(ref("V2Partition"))},
			{pattern: "GET" + partition, id: "v2GetPartition", summary: "Get a partition", response: ref("V2Partition")},
			{pattern: "GET" + partition + "/offsets", id: "v2GetOffsets", summary: "Get a partition's offsets", response: object(node{"beginning_offset": long(), "end_offset": long()})},
			{pattern: "POST" + topic, id: "v2Produce", summary: "Produce to a topic", body: produce, response: produced},
			{pattern: "POST" + partition, id: "v2ProduceToPartition", summary: "Produce to a partition", body: produce, response: produced},
			{pattern: "POST /consumers/{group}", id: "v2CreateConsumer", summary: "Create a consumer instance", body: ref("V2Consumer"), optionalBody: true,
				response: object(node{"instance_id": text(), "base_uri": text()})},
			{pattern: "DELETE" + instance, id: "v2DeleteConsumer", summary: "Delete a consumer instance"},
			{pattern: "POST" + instance + "/subscription", id: "v2Subscribe", summary: "Subscribe", body: object(node{"topics": list(text()), "topic_pattern": text()})},
			{pattern: "GET" + instance + "/subscription", id: "v2GetSubscription", summary: "Get the subscription", response: object(node{"topics": list(text())})},
			{pattern: "DELETE" + instance + "/subscription", id: "v2Unsubscribe", summary: "Unsubscribe"},
			{pattern: "POST" + instance + "/assignments", id: "v2Assign", summary: "Read partitions without joining the group", body: partitions},
			{pattern: "GET" + instance + "/assignments", id: "v2GetAssignments", summary: "Get the assigned partitions", response: partitions},
			{pattern: "POST" + instance + "/positions", id: "v2Seek", summary: "Seek to offsets", body: offsets},
			{pattern: "POST" + instance + "/positions/beginning", id: "v2SeekToBeginning", summary: "Seek to the beginning", body: partitions},
			{pattern: "POST" + instance + "/positions/end", id: "v2SeekToEnd", summary: "Seek to the end", body: partitions},
			{pattern: "POST" + instance + "/offsets", id: "v2Commit", summary: "Commit the positions, or the offsets of the last processed records", body: offsets, optionalBody: true},
			{pattern: "GET" + instance + "/offsets", id: "v2GetCommitted", summary: "Get the committed offsets of the partitions in the body", body: partitions, optionalBody: true, response: offsets},
			{pattern: "GET" + instance + "/records", id: "v2Consume", summary: "Consume", parameters: "timeout max_bytes", response: inFormats(list(ref("V2Record")))},
		},
		parameters: map[string]node{
			"timeout":   query(long(), "How long to wait for records, in milliseconds."),
			"max_bytes": query(long(), "The most bytes of keys and values."),
		},
		schemas: node{
			"V2Partition": object(node{"partition": integer(), "leader": integer(), "replicas": list(object(node{"broker": integer(), "leader": boolean(), "in_sync": boolean()}))}),
			"V2ProduceRequest": object(node{"key_schema": text(), "key_schema_id": integer(), "value_schema": text(), "value_schema_id": integer(),
				"records": list(object(node{"key": anyJSON(), "value": anyJSON(), "partition": integer()}))}, "records"),
			"V2ProduceResponse": object(node{"key_schema_id": nullable(integer()), "value_schema_id": nullable(integer()),
				"offsets": list(object(node{"partition": nullable(integer()), "offset": nullable(long()), "error_code": nullable(integer()), "error": nullable(text())}))}),
			"V2Consumer": object(node{"name": text(), "format": enum(formats...), "auto.offset.reset": enum("earliest", "latest", "none"), "auto.commit.enable": enum("true", "false"),
				"isolation.level": enum("read_committed", "read_uncommitted"), "fetch.min.bytes": integer(), "consumer.request.timeout.ms": integer(), "topic.metadata.refresh.interval.ms": integer()}),
			"V2Record": object(node{"topic": text(), "partition": integer(), "offset": long(), "timestamp": long(), "key": anyJSON(), "value": anyJSON()}),
		},
	}
}
