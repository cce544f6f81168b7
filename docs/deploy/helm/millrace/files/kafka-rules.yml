# Prometheus recording rules that give Millrace's metrics the names of Kafka's, as Strimzi's JMX exporter rules and kafka_exporter
# spell them. See docs/kafka-metrics.md.
#
# Evaluate them at the scrape interval: irate() takes every evaluation for a new sample.
# They read only Millrace's metrics and keep the labels of the target, such as job, so they never write a series of a real Kafka.
groups:
  # As in Kafka, each name has a series for every topic, and one without a topic for the whole broker.
  - name: millrace-kafka-traffic
    rules:
      - record: kafka_server_brokertopicmetrics_bytesin_total
        expr: millrace_topic_produced_bytes_total or millrace_produced_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesout_total
        expr: millrace_topic_fetched_bytes_total or millrace_fetched_bytes_total
      - record: kafka_server_brokertopicmetrics_messagesin_total
        expr: millrace_topic_produced_records_total or millrace_produced_records_total
      - record: kafka_server_brokertopicmetrics_failedproducerequests_total
        expr: millrace_topic_produce_failures_total or millrace_produce_failures_total
      - record: kafka_server_brokertopicmetrics_failedfetchrequests_total
        expr: millrace_topic_fetch_failures_total or millrace_fetch_failures_total
      - record: kafka_server_brokertopicmetrics_totalproducerequests_total
        expr: >-
          (millrace_topic_produced_batches_total + millrace_topic_produce_failures_total)
          or (millrace_produced_batches_total + millrace_produce_failures_total)
      - record: kafka_server_brokertopicmetrics_totalfetchrequests_total
        expr: >-
          (millrace_topic_fetched_ranges_total + millrace_topic_fetch_failures_total)
          or (millrace_fetched_ranges_total + millrace_fetch_failures_total)
      - record: kafka_server_socket_server_metrics_connection_count
        expr: millrace_connections
  # The same counters as Strimzi's Metrics Reporter (persec_total), Grafana's kafka-mixin (persec) and Bitnami's chart
  # (persec_count) spell them.
  - name: millrace-kafka-traffic-persec
    rules:
      - record: kafka_server_brokertopicmetrics_bytesinpersec_total
        expr: millrace_topic_produced_bytes_total or millrace_produced_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesinpersec
        expr: millrace_topic_produced_bytes_total or millrace_produced_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesinpersec_count
        expr: millrace_topic_produced_bytes_total or millrace_produced_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec_total
        expr: millrace_topic_fetched_bytes_total or millrace_fetched_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec
        expr: millrace_topic_fetched_bytes_total or millrace_fetched_bytes_total
      - record: kafka_server_brokertopicmetrics_bytesoutpersec_count
        expr: millrace_topic_fetched_bytes_total or millrace_fetched_bytes_total
      - record: kafka_server_brokertopicmetrics_messagesinpersec_total
        expr: millrace_topic_produced_records_total or millrace_produced_records_total
      - record: kafka_server_brokertopicmetrics_messagesinpersec
        expr: millrace_topic_produced_records_total or millrace_produced_records_total
      - record: kafka_server_brokertopicmetrics_messagesinpersec_count
        expr: millrace_topic_produced_records_total or millrace_produced_records_total
      - record: kafka_server_brokertopicmetrics_failedproducerequestspersec_total
        expr: millrace_topic_produce_failures_total or millrace_produce_failures_total
      - record: kafka_server_brokertopicmetrics_failedfetchrequestspersec_total
        expr: millrace_topic_fetch_failures_total or millrace_fetch_failures_total
      - record: kafka_server_brokertopicmetrics_totalproducerequestspersec_total
        expr: >-
          (millrace_topic_produced_batches_total + millrace_topic_produce_failures_total)
          or (millrace_produced_batches_total + millrace_produce_failures_total)
      - record: kafka_server_brokertopicmetrics_totalfetchrequestspersec_total
        expr: >-
          (millrace_topic_fetched_ranges_total + millrace_topic_fetch_failures_total)
          or (millrace_fetched_ranges_total + millrace_fetch_failures_total)
  # Counts of one broker, and of the cluster. In Kafka, every member of the controller quorum reports the latter.
  - name: millrace-kafka-replication
    rules:
      - record: kafka_server_replicamanager_leadercount
        expr: millrace_partitions_led
      - record: kafka_server_replicamanager_partitioncount
        expr: millrace_partitions_held
      - record: kafka_server_replicamanager_underreplicatedpartitions
        expr: millrace_partitions_under_replicated
      - record: kafka_server_replicamanager_underminisrpartitioncount
        expr: millrace_partitions_under_min_isr
      - record: kafka_controller_kafkacontroller_activecontrollercount
        expr: millrace_controller_active or millrace_up == 0 # a broker that waits for a quorum at its start has no other series
      # An isolated broker reaches no leader. Its count is left out while another broker has a controller.
      - record: kafka_controller_kafkacontroller_offlinepartitionscount
        expr: >-
          (millrace_partitions_offline and millrace_controller_voter == 1)
          unless (millrace_controller < 0 and ignoring (instance, pod, kubernetes_pod_name, node_name, node_ip) millrace_controller >= 0)
      - record: kafka_controller_kafkacontroller_preferredreplicaimbalancecount
        expr: millrace_partitions_not_preferred and millrace_controller_voter == 1
      - record: kafka_controller_kafkacontroller_globaltopiccount
        expr: millrace_topics and millrace_controller_voter == 1
      - record: kafka_controller_kafkacontroller_globalpartitioncount
        expr: millrace_partitions and millrace_controller_voter == 1
      - record: kafka_controller_kafkacontroller_activebrokercount
        expr: sum without (state) (millrace_brokers{state="live"}) and millrace_controller_voter == 1
      - record: kafka_controller_kafkacontroller_fencedbrokercount
        expr: sum without (state) (millrace_brokers{state="down"}) and millrace_controller_voter == 1
  # Kafka reports a consumer's fetch twice, as Fetch and as FetchConsumer. Every fetch that Millrace serves is a consumer's.
  - name: millrace-kafka-requests
    rules:
      - record: kafka_network_requestmetrics_requests_total
        expr: >-
          sum without (api) (
            label_replace(millrace_requests_total > 0, "request", "$1", "api", "(.+)")
            or label_replace(millrace_requests_total{api="Fetch"} > 0, "request", "FetchConsumer", "api", ".+"))
      - record: kafka_network_requestmetrics_totaltimems_count_total
        expr: >-
          sum without (api) (
            label_replace(millrace_request_seconds_count > 0, "request", "$1", "api", "(.+)")
            or label_replace(millrace_request_seconds_count{api="Fetch"} > 0, "request", "FetchConsumer", "api", ".+"))
      # Kafka's percentiles favour the last five minutes. They end when the broker does, which a rate alone would not.
      - record: millrace:request_buckets:rate5m
        expr: >-
          (rate(millrace_request_seconds_bucket[5m]) or rate(millrace_request_phase_seconds_bucket[5m]))
          and ignoring (api, phase, le) millrace_up == 1
      # The comparison drops the NaN of an API without requests.
      - record: millrace:request_seconds:quantile
        expr: histogram_quantile(0.50, millrace:request_buckets:rate5m) >= 0
        labels: {quantile: "0.50"}
      - record: millrace:request_seconds:quantile
        expr: histogram_quantile(0.75, millrace:request_buckets:rate5m) >= 0
        labels: {quantile: "0.75"}
      - record: millrace:request_seconds:quantile
        expr: histogram_quantile(0.95, millrace:request_buckets:rate5m) >= 0
        labels: {quantile: "0.95"}
      - record: millrace:request_seconds:quantile
        expr: histogram_quantile(0.98, millrace:request_buckets:rate5m) >= 0
        labels: {quantile: "0.98"}
      - record: millrace:request_seconds:quantile
        expr: histogram_quantile(0.99, millrace:request_buckets:rate5m) >= 0
        labels: {quantile: "0.99"}
      - record: millrace:request_seconds:quantile
        expr: histogram_quantile(0.999, millrace:request_buckets:rate5m) >= 0
        labels: {quantile: "0.999"}
      - record: millrace:request_milliseconds:quantile
        expr: >-
          1000 * sum without (api) (
            label_replace(millrace:request_seconds:quantile, "request", "$1", "api", "(.+)")
            or label_replace(millrace:request_seconds:quantile{api="Fetch"}, "request", "FetchConsumer", "api", ".+"))
      - record: kafka_network_requestmetrics_totaltimems
        expr: millrace:request_milliseconds:quantile{phase=""}
      - record: kafka_network_requestmetrics_requestqueuetimems
        expr: sum without (phase) (millrace:request_milliseconds:quantile{phase="queue"})
      - record: kafka_network_requestmetrics_localtimems
        expr: sum without (phase) (millrace:request_milliseconds:quantile{phase=~"handle|sync"})
      - record: kafka_network_requestmetrics_remotetimems
        expr: sum without (phase) (millrace:request_milliseconds:quantile{phase=~"wait|replicate"})
      - record: kafka_network_requestmetrics_responsesendtimems
        expr: sum without (phase) (millrace:request_milliseconds:quantile{phase="send"})
  # These need /metrics?partitions=true. As in Kafka, every replica has a series, and followers report 0 for the state of replication.
  - name: millrace-kafka-replicas
    rules:
      - record: kafka_log_log_size
        expr: millrace_partition_bytes
      - record: kafka_log_log_logstartoffset
        expr: millrace_partition_start_offset
      - record: kafka_log_log_logendoffset
        expr: millrace_partition_end_offset
      - record: kafka_cluster_partition_replicascount
        expr: millrace_partition_leading * millrace_partition_replicas or millrace_partition_leading
      - record: kafka_cluster_partition_insyncreplicascount
        expr: millrace_partition_leading * millrace_partition_in_sync_replicas or millrace_partition_leading
      - record: kafka_cluster_partition_underreplicated
        expr: >-
          millrace_partition_leading * (millrace_partition_in_sync_replicas < bool millrace_partition_replicas)
          or millrace_partition_leading
      - record: kafka_cluster_partition_underminisr
        expr: >-
          millrace_partition_leading * (millrace_partition_in_sync_replicas < bool millrace_partition_min_in_sync_replicas)
          or millrace_partition_leading
      - record: kafka_cluster_partition_atminisr
        expr: >-
          millrace_partition_leading * (millrace_partition_in_sync_replicas == bool millrace_partition_min_in_sync_replicas)
          or millrace_partition_leading
      - record: kafka_server_replicamanager_atminisrpartitioncount
        expr: >-
          sum without (topic, partition) (
            millrace_partition_leading * (millrace_partition_in_sync_replicas == bool millrace_partition_min_in_sync_replicas))
          or 0 * millrace_partitions_hidden
  # kafka_exporter is one target for the whole cluster. So these series lose the labels of the broker that reported them: they
  # continue when a leader or coordinator changes, and count once while both the old and the new one report.
  - name: millrace-kafka-exporter
    rules:
      - record: kafka_brokers
        expr: max without (state, instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_brokers{state="live"} or millrace_up == 0)
        labels: {instance: millrace}
      - record: kafka_broker_info
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_broker_info)
        labels: {instance: millrace}
      # Brokers are scraped at different moments, so a group that moves can be in no broker's latest scrape. Its last
      # value then stands in, or alerts would resolve.
      - record: millrace:group_members:max
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_group_members)
      - record: millrace:group_lag:max
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_group_partition_lag_records)
      - record: millrace:group_offset:max
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_group_partition_committed_offset)
      - record: kafka_consumergroup_members
        expr: >-
          max without (group) (
            label_replace(last_over_time(millrace:group_members:max[90s]), "consumergroup", "$1", "group", "(.+)"))
        labels: {instance: millrace}
      - record: kafka_consumergroup_lag
        expr: >-
          max without (group) (
            label_replace(last_over_time(millrace:group_lag:max[90s]), "consumergroup", "$1", "group", "(.+)"))
        labels: {instance: millrace}
      - record: kafka_consumergroup_lag_sum
        expr: >-
          sum without (partition) (max without (group) (
            label_replace(last_over_time(millrace:group_lag:max[90s]), "consumergroup", "$1", "group", "(.+)")))
        labels: {instance: millrace}
      # The rest needs /metrics?partitions=true.
      - record: kafka_consumergroup_current_offset
        expr: >-
          max without (group) (
            label_replace(last_over_time(millrace:group_offset:max[90s]), "consumergroup", "$1", "group", "(.+)"))
        labels: {instance: millrace}
      - record: kafka_consumergroup_current_offset_sum
        expr: >-
          sum without (partition) (max without (group) (
            label_replace(last_over_time(millrace:group_offset:max[90s]), "consumergroup", "$1", "group", "(.+)")))
        labels: {instance: millrace}
      - record: kafka_topic_partitions
        expr: >-
          count without (partition) (max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_partition_replicas))
        labels: {instance: millrace}
      - record: millrace:end_offset:max
        expr: >-
          max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            millrace_partition_end_offset and millrace_partition_leading == 1)
      - record: kafka_topic_partition_current_offset
        expr: last_over_time(millrace:end_offset:max[90s])
        labels: {instance: millrace}
      - record: kafka_topic_partition_oldest_offset
        expr: >-
          max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            millrace_partition_start_offset and millrace_partition_leading == 1)
        labels: {instance: millrace}
      - record: kafka_topic_partition_leader
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_partition_leader >= 0)
        labels: {instance: millrace}
      - record: kafka_topic_partition_leader_is_preferred
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_partition_leader_preferred)
        labels: {instance: millrace}
      - record: kafka_topic_partition_replicas
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_partition_replicas)
        labels: {instance: millrace}
      - record: kafka_topic_partition_in_sync_replica
        expr: max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (millrace_partition_in_sync_replicas)
        labels: {instance: millrace}
      - record: kafka_topic_partition_under_replicated_partition
        expr: >-
          max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            millrace_partition_in_sync_replicas < bool millrace_partition_replicas)
        labels: {instance: millrace}
