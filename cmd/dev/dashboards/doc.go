// Command dashboards checks that queries written for Kafka give the same results on Millrace with docs/kafka-rules.yml.
//
// It records two clusters of three brokers, each with a real Prometheus. Apache Kafka has the JMX exporter
// and a stand-in for kafka_exporter (standin.go); Millrace has the rules. Both get the same topics and records, and then broker 3
// is killed (scenario.go).
// Afterwards it runs each query of queries.go on both recordings, and compares the label names of every recorded metric.
//
//	make dashboards
//	make dashboards DASHBOARDS=--reuse=kafka           keep Kafka's recording, which takes most of the CPU time
//	make dashboards DASHBOARDS=--reuse=kafka,millrace  only run the queries
//	make dashboards DASHBOARDS=--jmx-config=FILE       configure the JMX exporter with FILE, such as Strimzi's kafka-metrics.yaml
//
// The recordings and logs stay in build/dashboards. The default configuration of the JMX exporter, jmx.yml, gives the MBeans
// that it covers the names that Strimzi's does.
//
// A recording is repeated with a longer scrape interval if the machine was so busy that a leader changed, a batch was
// sent again or a sample is missing. Whether it agrees with the other recording plays no part in that decision.
package main
