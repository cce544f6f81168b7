# Cases for `promtool test rules` that the comparison with Kafka does not reach.
rule_files: [../../../../docs/kafka-rules.yml]
evaluation_interval: 1m
tests:
  - name: a real Kafka in the same Prometheus keeps its series, and gets no others
    interval: 1m
    input_series:
      - {series: 'kafka_consumergroup_lag{job="kafka",instance="exporter",consumergroup="g",topic="t",partition="0"}', values: 100 100}
      - {series: 'millrace_group_partition_lag_records{job="millrace",instance="a",group="g",topic="t",partition="0"}', values: 7 7}
    promql_expr_test:
      - expr: sum by (__name__, job) ({__name__=~"kafka_.+"})
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_consumergroup_lag{job="kafka"}', value: 100}
          - {labels: 'kafka_consumergroup_lag{job="millrace"}', value: 7}
          - {labels: 'kafka_consumergroup_lag_sum{job="millrace"}', value: 7}

  - name: a partition counts once while two brokers report it, and two clusters stay apart
    interval: 1m
    input_series:
      - {series: 'millrace_partition_replicas{service="x",instance="a",pod="a",topic="t",partition="0"}', values: 3 3}
      - {series: 'millrace_partition_replicas{service="x",instance="b",pod="b",topic="t",partition="0"}', values: 3 3}
      - {series: 'millrace_partition_replicas{service="y",instance="c",pod="c",topic="t",partition="0"}', values: 1 1}
    promql_expr_test:
      - expr: '{__name__=~"kafka_topic_partition(s|_replicas)"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_topic_partitions{service="x",instance="millrace",topic="t"}', value: 1}
          - {labels: 'kafka_topic_partitions{service="y",instance="millrace",topic="t"}', value: 1}
          - {labels: 'kafka_topic_partition_replicas{service="x",instance="millrace",topic="t",partition="0"}', value: 3}
          - {labels: 'kafka_topic_partition_replicas{service="y",instance="millrace",topic="t",partition="0"}', value: 1}

  - name: only the controller quorum reports counts of the cluster, and nothing by partition appears unrequested
    interval: 1m
    input_series:
      - {series: 'millrace_partitions_offline{instance="a"}', values: 2 2}
      - {series: 'millrace_partitions_offline{instance="b"}', values: 2 2}
      - {series: 'millrace_controller_voter{instance="a"}', values: 1 1}
      - {series: 'millrace_controller_voter{instance="b"}', values: 0 0}
    promql_expr_test:
      - expr: '{__name__=~"kafka_.+"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'kafka_controller_kafkacontroller_offlinepartitionscount{instance="a"}', value: 2}

  - name: percentiles are milliseconds by phase, and absent for an idle API and a dead broker
    interval: 1m
    input_series:
      - {series: 'millrace_up{instance="a"}', values: 1 1 1 stale}
      - {series: 'millrace_request_phase_seconds_bucket{instance="a",api="Produce",phase="sync",le="0.5"}', values: 0 60 120}
      - {series: 'millrace_request_phase_seconds_bucket{instance="a",api="Produce",phase="sync",le="+Inf"}', values: 0 60 120}
      - {series: 'millrace_request_phase_seconds_bucket{instance="a",api="Produce",phase="replicate",le="2"}', values: 0 60 120}
      - {series: 'millrace_request_phase_seconds_bucket{instance="a",api="Produce",phase="replicate",le="+Inf"}', values: 0 60 120}
      - {series: 'millrace_request_seconds_bucket{instance="a",api="Metadata",le="0.5"}', values: 5 5 5}
      - {series: 'millrace_request_seconds_bucket{instance="a",api="Metadata",le="+Inf"}', values: 5 5 5}
    promql_expr_test:
      - expr: '{__name__=~"kafka_.+",quantile="0.50"}'
        eval_time: 2m
        exp_samples:
          - {labels: 'kafka_network_requestmetrics_localtimems{instance="a",request="Produce",quantile="0.50"}', value: 250}
          - {labels: 'kafka_network_requestmetrics_remotetimems{instance="a",request="Produce",quantile="0.50"}', value: 1000}
      - expr: '{__name__=~"kafka_.+"}'
        eval_time: 3m
        exp_samples: []
  - name: an isolated broker reports no offline partitions, but the survivor of another cluster does
    interval: 1m
    input_series:
      - {series: 'millrace_controller{job="a",instance="1"}', values: 1+0x2}
      - {series: 'millrace_controller_voter{job="a",instance="1"}', values: 1+0x2}
      - {series: 'millrace_partitions_offline{job="a",instance="1"}', values: 0+0x2}
      - {series: 'millrace_controller{job="a",instance="3"}', values: -1+0x2}
      - {series: 'millrace_controller_voter{job="a",instance="3"}', values: 1+0x2}
      - {series: 'millrace_partitions_offline{job="a",instance="3"}', values: 7+0x2}
      - {series: 'millrace_controller{job="b",instance="1"}', values: -1+0x2}
      - {series: 'millrace_controller_voter{job="b",instance="1"}', values: 1+0x2}
      - {series: 'millrace_partitions_offline{job="b",instance="1"}', values: 5+0x2}
    promql_expr_test:
      - expr: sum by (job) (kafka_controller_kafkacontroller_offlinepartitionscount)
        eval_time: 2m
        exp_samples: [{labels: '{job="a"}', value: 0}, {labels: '{job="b"}', value: 5}]
  - name: a broker that waits for a quorum reports no controller and no brokers
    interval: 1m
    input_series:
      - {series: 'millrace_up{job="a",instance="1"}', values: 0+0x2}
    promql_expr_test:
      - {expr: sum(kafka_controller_kafkacontroller_activecontrollercount), eval_time: 2m, exp_samples: [{labels: '{}', value: 0}]}
      - {expr: sum(kafka_brokers), eval_time: 2m, exp_samples: [{labels: '{}', value: 0}]}

  - name: lag continues while no scrape has the group, follows the new coordinator at once, and ends with the group
    interval: 15s
    input_series:
      - {series: 'millrace_group_partition_lag_records{instance="a",group="gap"}', values: 9 9 9 stale}
      - {series: 'millrace_group_partition_lag_records{instance="a",group="moved"}', values: 9 9 9 stale}
      - {series: 'millrace_group_partition_lag_records{instance="b",group="moved"}', values: _ _ _ 4+0x6}
    promql_expr_test:
      - expr: sum by (consumergroup) (kafka_consumergroup_lag)
        eval_time: 1m
        exp_samples: [{labels: '{consumergroup="gap"}', value: 9}, {labels: '{consumergroup="moved"}', value: 4}]
      - expr: sum by (consumergroup) (kafka_consumergroup_lag)
        eval_time: 2m
        exp_samples: [{labels: '{consumergroup="moved"}', value: 4}]

  - name: traffic has the spellings with persec
    interval: 1m
    input_series:
      - {series: millrace_produced_bytes_total, values: 5 5}
    promql_expr_test:
      - expr: '{__name__=~".+persec.*"}'
        eval_time: 1m
        exp_samples:
          - {labels: kafka_server_brokertopicmetrics_bytesinpersec, value: 5}
          - {labels: kafka_server_brokertopicmetrics_bytesinpersec_count, value: 5}
          - {labels: kafka_server_brokertopicmetrics_bytesinpersec_total, value: 5}

  - name: a gap has the newest lag, not that of an earlier coordinator
    interval: 15s
    input_series:
      - {series: 'millrace_group_partition_lag_records{instance="a",group="g"}', values: 9 9 9 9 stale}
      - {series: 'millrace_group_partition_lag_records{instance="b",group="g"}', values: _ _ _ _ 0 0 stale}
    promql_expr_test:
      - {expr: sum(kafka_consumergroup_lag), eval_time: 2m, exp_samples: [{labels: '{}', value: 0}]}
