//go:build linux

package main

// clients are all that are checked, those that take longest first.
var clients = []*client{
	{name: "edge cases", kind: scenario, needs: "Java 17, Maven and Python 3 with venv", install: installSituations, least: 10, alone: true, kills: true},
	{name: "java 4.4", needs: "Java 17 and Maven", install: withShares(javaHarness("4.4.0", java44...), shareSupport{javaShares, true}), least: 105, moves: true},
	{name: "java 3.9", rotation: "old java", needs: "Java 17 and Maven", install: javaHarness("3.9.1", "common", "since28"), least: 67},
	{name: "java 2.8", rotation: "old java", needs: "Java 17 and Maven", install: javaHarness("2.8.2", java28...), least: 69, moves: true},
	{name: "java 2.1", rotation: "old java", needs: "Java 17 and Maven", install: javaHarness("2.1.1", "common"), least: 62, moves: true},
	// librdkafka waits for ever for the coordinator of a group when its broker left the metadata (its issue 5511): it moves nothing under kills.
	{name: "confluent-kafka-python", needs: "Python 3 with venv", install: withShares(pythonHarness("confluent.py"), shareSupport{librdkafkaShares, false}), least: 88},
	{name: "kafka-python", needs: "Python 3 with venv", install: pythonHarness("kafkapython.py"), least: 61},
	{name: "aiokafka", needs: "Python 3 with venv", install: pythonHarness("aio.py"), least: 61, moves: true},
	{name: "kafkajs", needs: "Node 18 with npm", install: nodeHarness, least: 52, moves: true},
	{name: "franz-go", needs: "Go", install: withShares(goHarness("franz-go"), shareSupport{franzShares, true}), least: 89, moves: true},
	{name: "sarama", needs: "Go", install: goHarness("sarama"), least: 60, moves: true},
	{name: "kafka-go", needs: "Go", install: goHarness("kafka-go"), least: 43},
	{name: "kcat", needs: "kcat", install: installKcat, least: 32},
	{name: "kafka's tools", kind: system, needs: "Java 17 and Maven", install: installTools, least: 13, alone: true},
	{name: "kafka's reassignment tool", kind: system, needs: "Java 17 and Maven", install: installReassignment, least: 1},
	{name: "kafka's share group tools", kind: system, needs: "Java 17 and Maven", install: installShareTools, least: 8, plain: true},
	{name: "kafka streams with streams groups", kind: system, rotation: "streams", needs: "Java 17 and Maven", install: installStreamsGroups, least: 7, plain: true, moves: true},
	{name: "kafka streams", kind: system, rotation: "streams", needs: "Java 17 and Maven", install: installStreams, least: 2, alone: true, moves: true},
	{name: "kafka connect", kind: system, needs: "Java 17 and Maven", install: installConnect, least: 2, alone: true},
	{name: "flink", kind: system, rotation: "engines", needs: "Java 17 and Maven", install: installFlink, least: 1, alone: true},
	{name: "spark", kind: system, rotation: "engines", needs: "Java 17 and Maven", install: installSpark, least: 1, alone: true},
	{name: "authentication", kind: scenario, needs: "Java 17, Maven and Python 3 with venv", install: installLogins, least: 13, alone: true, kills: true},
	{name: "ordered queue", kind: scenario, needs: "Java 17, Maven and Python 3 with venv", install: installOrderedQueue, least: 1, alone: true, kills: true, exclusive: true},
	{name: "tiered storage", kind: scenario, needs: "Java 17, Maven and kcat", install: installTiered, least: 7, alone: true, kills: true, exclusive: true},
	{name: "migration from kafka", kind: scenario, needs: "Java 17, Maven and kcat", install: installMigration, least: 9, alone: true, kills: true, exclusive: true},
	{name: "failover and failback", kind: scenario, needs: "Java 17 and Maven", install: installFailback, least: 3, alone: true, kills: true, exclusive: true},
	{name: "stream processors", kind: system, needs: "Python 3 with venv", install: installSystems("faust", "quix", "bytewax"), least: 3, alone: true, kills: true},
	{name: "quick starts", kind: scenario, needs: "Java 17, Maven, Python 3 with venv, Node 18 with npm and kcat", install: installQuickStarts, least: 7, alone: true, kills: true},
	{name: "confluent-kafka-python serializers", kind: httpClient, rotation: "serializers", needs: "Python 3 with venv", install: installPythonSerializers, least: 32, kills: true},
	{name: "@kafkajs/confluent-schema-registry", kind: httpClient, rotation: "serializers", needs: "Node 18 with npm", install: installNodeRegistry, least: 24, kills: true},
	{name: "flink-sql-avro-confluent-registry", kind: httpClient, rotation: "serializers", needs: "Java 17 and Maven", install: installFlinkAvro, least: 14, kills: true},
	{name: "Confluent serializers", kind: httpClient, rotation: "serializers", needs: "Python 3 with venv, Node 20 with npm, and a C compiler",
		install: installInterop, least: 12, plain: true, kills: true},
	{name: "nginx", kind: httpClient, needs: "nginx and curl", install: installNginx, least: 8, plain: true, kills: true},
	{name: "franz-go sr", kind: httpClient, needs: "Go", install: installFranzRegistry, least: 16, kills: true},
	{name: "curl", kind: httpClient, needs: "curl", install: installCurl, least: 34, kills: true},
}
