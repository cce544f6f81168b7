# Alert rules of Prometheus for brokers scraped under the job "millrace"; see docs/metrics.md for what the metrics mean.
# `for` is as long as what heals by itself is given to do so. Limits that depend on the load are marked and want a look.
groups:
  - name: millrace-availability
    rules:
      - alert: MillraceDown
        expr: up{job="millrace"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer scrapes"
          action: "Is the process running? See its log, then start it with the same --data; the others go on without it while a majority is up."
      - alert: MillraceNotStarted
        expr: millrace_up == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has been starting for five minutes"
          action: "GET /readyz says what it waits for: with no leader of the catalog, too few brokers are up."
      - alert: MillraceNoController
        expr: millrace_controller < 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} hears no leader of the catalog"
          action: "A majority of the brokers must be up and hear each other: see millrace_peer_up and the network between them."
      - alert: MillracePartitionsOffline
        expr: max(millrace_partitions_offline) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          action: "`millrace topic describe` names them and their replicas: a majority of those must be up."
      - alert: MillraceUnderMinIsr
        expr: sum(millrace_partitions_under_min_isr) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions refuse records with acks=all"
          action: "Fewer replicas are in sync than min.insync.replicas asks for: bring the missing brokers back."
      - alert: MillraceUnderReplicated
        expr: sum(millrace_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have replicas that are not in sync"
          action: "See which broker is down (up), silent (millrace_peer_up) or behind (millrace_replica_lag_entries, millrace_partitions_filling)."
      - alert: MillraceFenced
        expr: millrace_fenced == 1 and millrace_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster takes {{ $labels.instance }} for dead, though it runs"
          action: "Its heartbeats do not arrive at the leader of the catalog: see the network between the brokers."
      - alert: MillracePeerSilent
        expr: millrace_peer_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not hear node {{ $labels.peer }}"
          action: "Either that broker is down or the network between the two is."
      - alert: MillraceLeadersUnsteady
        expr: increase(millrace_leaderships_won_total[15m]) > 4 * (sum without (state) (millrace_shards) + 1)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} takes over leadership again and again"
          action: "A slow disk (millrace_wal_write_seconds) or a network that loses packets makes leaders change."
      - alert: MillraceCertificateEnds
        expr: millrace_certificate_end_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate that clients of {{ $labels.instance }} see at {{ $labels.listener }} ends in {{ $value | humanizeDuration }}"
          action: "Nobody gets in with TLS then. `millrace secure renew` makes a new one, which the broker takes without a restart."
  - name: millrace-data
    rules:
      - alert: MillraceDiskRefusesProduces
        expr: millrace_space_for_produces == 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full: records are refused"
          action: "Delete topics or records, shorten retention, or enlarge the disk; it takes records again by itself."
      - alert: MillraceDiskFillsUp
        expr: millrace_disk_free_bytes < 0.2 * millrace_disk_total_bytes and predict_linear(millrace_disk_free_bytes[2h], 24 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          action: "Shorten retention (millrace_topic_bytes shows which topics are large) or enlarge the disk."
      - alert: MillraceDamagedSegments
        expr: increase(millrace_damaged_segments_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found segments that have rotted"
          action: "They are filled from the other replicas by themselves; see that millrace_partitions_filling returns to 0, and look after the disk."
      - alert: MillraceFillingForLong
        expr: millrace_partitions_filling > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} have lacked records for an hour"
          action: "The log says why; a partition without another replica needs its file from a copy (docs/recovering.md)."
      - alert: MillraceReplicaRetired
        expr: millrace_shards{state="retired"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} have lost their log and take no part any more"
          action: "The cluster goes on with the other replicas and stands one failure less: see docs/recovering.md."
      - alert: MillraceScrubStopped
        expr: increase(millrace_scrubbed_bytes_total[3d]) == 0 and millrace_segment_bytes offset 3d > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "Nothing on {{ $labels.instance }} has been checked for rot in three days"
          action: "A broker is scrubbed an hour after its start and then once a day: see the log."
  - name: millrace-load
    rules:
      - alert: MillraceSlowDisk # depends on the disk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(millrace_wal_write_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred durable writes of {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          action: "Acknowledgements cannot be faster: see what else writes to that disk."
      - alert: MillraceWalNearlyFull
        expr: millrace_wal_bytes > 0.9 * millrace_wal_limit_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The write-ahead log of {{ $labels.instance }} is nearly full"
          action: "Checkpoints are too slow for the load (millrace_checkpoint_seconds), or a follower is far behind: produces will wait."
      - alert: MillraceProduceSlow # depends on the load
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(millrace_request_seconds_bucket{api="Produce"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred produces of {{ $labels.instance }} takes {{ $value | humanizeDuration }}"
          action: "millrace_request_phase_seconds says in which phase: sync is the own disk, replicate the others and the network, queue too much load."
      - alert: MillraceTransactionHangs # five minutes above the longest timeout of a transaction
        expr: max by (topic) (millrace_topic_unstable_seconds) > 1200
        labels: {severity: warning}
        annotations:
          summary: "A transaction has held back read_committed consumers of {{ $labels.topic }} for {{ $value | humanizeDuration }}"
          action: "`millrace transaction explain {{ $labels.topic }}` names it and what would end it; `millrace transaction abort` ends it."
      - alert: MillraceErrors # depends on the clients
        expr: sum by (instance, error) (rate(millrace_errors_total{error=~"KAFKA_STORAGE_ERROR|REQUEST_TIMED_OUT|UNKNOWN_SERVER_ERROR|NOT_ENOUGH_REPLICAS.*"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $labels.error }}"
          action: "The broker could not do what it was asked for; its log says why."
      - alert: MillraceMemoryTight
        expr: millrace_memory_bytes{use=~"requests|answers"} > 0.9 * millrace_memory_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds clients back: the budget for {{ $labels.use }} is used up"
          action: "Too much load for the disk (requests), or clients that do not take their answers (answers)."
      - alert: MillraceConnectionsRefused
        expr: rate(millrace_connections_refused_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses connections: {{ $labels.reason }}"
          action: "Who opens so many? Raise the limit only if they are wanted."
