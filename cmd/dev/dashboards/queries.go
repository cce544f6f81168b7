package main

import "strings"

// query is a PromQL expression, and what its results must have in common at some moments.
type query struct {
	expr      string
	agreement agreement
	moments   []moment
}

// newQuery expands $cluster to the selector that Strimzi's dashboards use, and $topics to one that excludes internal topics.
func newQuery(expr string, a agreement, moments ...moment) query {
	variables := strings.NewReplacer("$cluster", `namespace="streams",strimzi_io_cluster="log"`, "$topics", `topic=~"[a-z]+"`)
	return query{variables.Replace(expr), a, moments}
}

// Raft and Kafka's controller choose different successors for a leader, so values by broker are compared only before the kill.
var queries = []query{
	// Brokers, controllers and replication.
	newQuery(`count(kafka_server_replicamanager_leadercount{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (strimzi_io_cluster) (kafka_controller_kafkacontroller_activecontrollercount)`, equal, loaded, killed),
	newQuery(`kafka_server_replicamanager_leadercount{$cluster}`, equal, loaded),
	newQuery(`sum(kafka_server_replicamanager_leadercount{$cluster})`, equal, killed),
	newQuery(`kafka_server_replicamanager_partitioncount{$cluster}`, equal, loaded, killed),
	newQuery(`sum(kafka_server_replicamanager_underreplicatedpartitions{$cluster})`, equal, loaded, killed),
	newQuery(`sum(kafka_server_replicamanager_underminisrpartitioncount{$cluster})`, equal, loaded, killed),
	newQuery(`sum(kafka_server_replicamanager_atminisrpartitioncount{$cluster})`, equal, loaded, killed),
	newQuery(`sum(kafka_controller_kafkacontroller_offlinepartitionscount{$cluster})`, equal, loaded, killed),
	newQuery(`{__name__=~"kafka_controller_kafkacontroller_(globaltopic|globalpartition|activebroker|fencedbroker|preferredreplicaimbalance)count"}`, equal, loaded, killed),
	newQuery(`sum by (topic) (kafka_cluster_partition_atminisr{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (topic) (kafka_cluster_partition_underminisr{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (topic, partition) (kafka_cluster_partition_underreplicated{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (topic, partition) (kafka_cluster_partition_insyncreplicascount{$cluster})`, equal, loaded, killed),
	newQuery(`kafka_cluster_partition_replicascount{$cluster,$topics}`, equal, loaded),

	// Traffic and requests.
	newQuery(`sum by (topic) (irate(kafka_server_brokertopicmetrics_bytesin_total{$cluster,$topics}[1m]))`, sameArea, during),
	newQuery(`sum(irate(kafka_server_brokertopicmetrics_bytesout_total{$cluster,topic=""}[1m]))`, sameArea, during),
	newQuery(`sum by (kubernetes_pod_name) (irate(kafka_server_brokertopicmetrics_messagesin_total{$cluster,$topics}[1m]))`, sameArea, during),
	newQuery(`sum by (topic) (irate(kafka_server_brokertopicmetrics_totalproducerequests_total{$cluster,$topics}[1m]))`, sameArea, during),
	newQuery(`sum by (request, kubernetes_pod_name) (irate(kafka_network_requestmetrics_requests_total{request="Produce"}[1m]))`, sameArea, during),
	newQuery(`kafka_server_brokertopicmetrics_bytesin_total{$cluster,$topics} > 0`, equal, loaded),
	newQuery(`kafka_server_brokertopicmetrics_messagesin_total{$cluster,$topics} > 0`, equal, loaded),
	newQuery(`sum by (topic) (kafka_server_brokertopicmetrics_bytesout_total{$cluster}) > 0`, equal, loaded),
	newQuery(`sum by (topic) (kafka_server_brokertopicmetrics_failedproducerequests_total{$cluster}) > 0`, equal, loaded),
	newQuery(`kafka_network_requestmetrics_totaltimems{request="FetchConsumer",quantile="0.75"}`, sameBucket, idle),
	newQuery(`kafka_network_requestmetrics_remotetimems{request="FetchConsumer",quantile="0.75"}`, sameBucket, idle),

	// Logs.
	newQuery(`kafka_log_log_size{$cluster,$topics}`, equal, loaded, killed),
	newQuery(`kafka_log_log_logendoffset{$cluster,$topics} - kafka_log_log_logstartoffset`, equal, loaded, killed),

	// The series of kafka_exporter, which standIn reads from Kafka.
	newQuery(`kafka_brokers{$cluster}`, equal, loaded, killed),
	newQuery(`count by (id) (kafka_broker_info{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (topic) (kafka_topic_partitions{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (topic) (kafka_topic_partition_replicas{$cluster})`, equal, loaded, killed),
	newQuery(`sum by (topic) (kafka_topic_partition_in_sync_replica{$cluster})`, equal, loaded, killed),
	newQuery(`kafka_topic_partition_under_replicated_partition{$cluster}`, equal, loaded, killed),
	newQuery(`kafka_topic_partition_leader{$cluster,$topics}`, equal, loaded),
	newQuery(`kafka_topic_partition_leader_is_preferred{$cluster,$topics}`, equal, loaded, killed),
	newQuery(`kafka_topic_partition_current_offset{$cluster,$topics}`, equal, loaded, killed),
	newQuery(`kafka_topic_partition_oldest_offset{$cluster,$topics}`, equal, loaded, killed),
	newQuery(`sum by (topic) (delta(kafka_topic_partition_current_offset{$cluster,$topics}[1m]) / 60)`, sameArea, during),
	newQuery(`kafka_consumergroup_current_offset{$cluster}`, equal, loaded, killed),
	newQuery(`sum by (consumergroup, topic, partition) (kafka_consumergroup_lag{$cluster})`, equal, loaded, killed),
	newQuery(`{__name__=~"kafka_consumergroup_(lag|current_offset)_sum"}`, equal, loaded, killed),
	newQuery(`kafka_consumergroup_members{$cluster}`, equal, loaded, killed),
}

// missingLabels are the labels of Kafka's metrics that Millrace's lack. The manual lists them.
var missingLabels = map[string][]string{
	"kafka_network_requestmetrics_requests_total":         {"version"},
	"kafka_server_socket_server_metrics_connection_count": {"listener", "networkProcessor"},
}

// unusedLabels are those that Kafka's metrics get at their first event, which the scenario does not cause.
var unusedLabels = map[string][]string{"kafka_server_brokertopicmetrics_failedfetchrequests_total": {"topic"}}
