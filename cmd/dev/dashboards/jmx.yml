# The JMX exporter's rules for the MBeans in jmx.go. A name is the MBean's domain, type and name in lower case, and its other
# keys are labels. A meter gives its count, a histogram its count and percentiles, and a gauge its value.
lowercaseOutputName: true
rules:
  - pattern: 'kafka\.server<type=socket-server-metrics, listener=(\w+), networkProcessor=(\d+)><>connection-count:'
    name: kafka_server_socket_server_metrics_connection_count
    type: GAUGE
    labels: {listener: $1, networkProcessor: $2}
  - pattern: 'kafka\.server<type=BrokerTopicMetrics, name=(\w+)PerSec(?:, topic=([^>]+))?><>Count:'
    name: kafka_server_brokertopicmetrics_$1_total
    type: COUNTER
    labels: {topic: $2}
  - pattern: 'kafka\.network<type=RequestMetrics, name=RequestsPerSec, request=(\w+), version=(\d+)><>Count:'
    name: kafka_network_requestmetrics_requests_total
    type: COUNTER
    labels: {request: $1, version: $2}
  - pattern: 'kafka\.network<type=RequestMetrics, name=(\w+Ms), request=(\w+)><>Count:'
    name: kafka_network_requestmetrics_$1_count
    type: COUNTER
    labels: {request: $2}
  - pattern: 'kafka\.network<type=RequestMetrics, name=(\w+Ms), request=(\w+)><>(\d+)thPercentile:'
    name: kafka_network_requestmetrics_$1
    type: GAUGE
    labels: {request: $2, quantile: 0.$3}
  - pattern: 'kafka\.(\w+)<type=(\w+), name=(\w+)(?:, topic=([^,]+), partition=(\d+))?><>Value:'
    name: kafka_$1_$2_$3
    type: GAUGE
    labels: {topic: $4, partition: $5}
