# Prometheus alerting rules for brokers scraped under the job "millrace". See docs/monitoring.md and docs/metrics.md.
# Each `for` allows time for automatic recovery. Review the thresholds marked as depending on the disk, load or clients.
# An alert with the annotation `kind` has the action of that kind of problem in docs/health.md.
groups:
  - name: millrace-health # every kind of problem, later than the alerts below that watch one kind
    rules:
      - alert: MillraceHealthError
        expr: max by (kind) (millrace_health_problems{severity="error"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has an error of the kind {{ $labels.kind }}"
          action: "`millrace cluster health` names the cause and what to do."
      - alert: MillraceHealthWarning
        expr: max by (kind) (millrace_health_problems{severity="warning"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has a warning of the kind {{ $labels.kind }}"
          action: "`millrace cluster health` names the cause and what to do."
  - name: millrace-availability
    rules:
      - alert: MillraceDown
        expr: up{job="millrace"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding to scrapes"
          action: "Check the process and its log, then start it with the same --data. The cluster stays available while a majority is up."
      - alert: MillraceNotStarted
        expr: millrace_up == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has been starting for five minutes"
          action: "GET /readyz shows what it is waiting for. If there is no controller, too few brokers are up."
      - alert: MillraceNoController
        expr: millrace_controller < 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach a controller"
          kind: metadata-quorum
          action: "Start or reconnect the brokers that are down, and repair stalled or full disks; then wait until the replicas have caught up. `millrace cluster health` names the cause."
      - alert: MillracePartitionsOffline
        expr: max(millrace_partitions_offline) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions have no leader"
          kind: offline
          action: "Start or reconnect the brokers that are down, and repair stalled or full disks; then wait until the replicas have caught up; if the replicas are lost for good, see `millrace recover partitions --help`. `millrace cluster health` names the cause."
      - alert: MillraceUnderMinIsr
        expr: sum(millrace_partitions_under_min_isr) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} partitions reject produce requests with acks=all"
          kind: under-min-isr
          action: "Start or reconnect the brokers that are down, and repair stalled or full disks; then wait until the replicas have caught up. `millrace cluster health` names the cause."
      - alert: MillraceUnderReplicated
        expr: sum(millrace_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          kind: under-replicated
          action: "Start or reconnect the brokers that are down, and repair stalled or full disks; then wait until the replicas have caught up; if a running broker never does, producers are faster than its disk or link: set a quota, or give it a faster one. `millrace cluster health` names the cause."
      - alert: MillraceFenced
        expr: millrace_fenced == 1 and millrace_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but fenced"
          action: "Its heartbeats do not reach the controller. Check the network between the brokers."
      - alert: MillracePeerSilent
        expr: millrace_peer_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach broker {{ $labels.peer }}"
          action: "Check that broker and the network between the two."
      - alert: MillraceLeadersUnsteady
        expr: increase(millrace_leaderships_won_total[15m]) > 4 * (sum without (state) (millrace_shards) + 1)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has frequent leader elections"
          action: "Check for a slow disk (millrace_wal_write_seconds) and for packet loss."
      - alert: MillraceCertificateEnds
        expr: millrace_certificate_end_seconds - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          kind: certificate-expiring
          action: "Replace its file, for example with one from `millrace secure renew`; no restart is needed."
  - name: millrace-data
    rules:
      - alert: MillraceDiskRefusesProduces
        expr: millrace_space_for_produces == 0 unless ignoring (volume) ((millrace_volume_full{volume="wal"} == 1 or millrace_volume_inodes_full == 1) unless ignoring (volume) millrace_volume_full{volume="data"} == 1)
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full and produce requests are rejected"
          kind: disk-full
          action: "Shorten the retention of large topics, delete topics or records, enlarge the disk, or add a broker."
      - alert: MillraceDiskFillsUp
        expr: millrace_disk_free_bytes < 0.2 * millrace_disk_total_bytes and predict_linear(millrace_disk_free_bytes[2h], 24 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          kind: disk-filling
          action: "Shorten the retention of large topics, delete topics or records, enlarge the disk, or add a broker."
      - alert: MillraceWalVolumeRefusesProduces
        expr: millrace_volume_full{volume="wal"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The WAL volume of {{ $labels.instance }} is nearly full and produce requests are rejected"
          kind: wal-full
          action: "Remove other files from the WAL volume, or enlarge it; deleting topics frees nothing there."
      - alert: MillraceWalVolumeFillsUp
        expr: millrace_volume_free_bytes{volume="wal"} < 0.2 * millrace_volume_total_bytes and predict_linear(millrace_volume_free_bytes[2h], 24 * 3600) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The WAL volume of {{ $labels.instance }} will be full within a day"
          kind: wal-filling
          action: "Remove other files from the WAL volume, or enlarge it; deleting topics frees nothing there."
      - alert: MillraceInodesRefuseProduces
        expr: millrace_volume_inodes_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.volume }} volume of {{ $labels.instance }} is nearly out of inodes and produce requests are rejected"
          kind: inodes-full
          action: "Remove other programs' files from the volume, or enlarge it; on the data volume, you can also delete topics or records, and raise a small segment.bytes or segment.ms."
      - alert: MillraceInodesRunOut
        expr: millrace_volume_free_inodes < 0.2 * millrace_volume_total_inodes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.volume }} volume of {{ $labels.instance }} has less than 20% of its inodes left"
          kind: inodes-filling
          action: "Remove other programs' files from the volume, or enlarge it; on the data volume, you can also delete topics or records, and raise a small segment.bytes or segment.ms."
      - alert: MillraceCompactionStuck
        expr: millrace_compaction_stuck_partitions > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot compact {{ $value }} partitions; reason: {{ $labels.reason }}"
          kind: compaction-stuck
          action: "Free the missing disk space, or remove the cause of the error; compaction resumes within five minutes. `millrace cluster health` names the cause."
      - alert: MillraceCompactionBehind # depends on the load
        expr: min_over_time(millrace_compaction_backlog_bytes[6h]) > 0 and delta(millrace_compaction_backlog_bytes[6h]) >= 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The compaction backlog of {{ $labels.instance }} has not shrunk for six hours"
          action: "Raise log.cleaner.threads or log.cleaner.io.max.bytes.per.second, and check that log.cleaner.enable is true and no backup hangs."
      - alert: MillraceDamagedSegments
        expr: increase(millrace_damaged_segments_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found corrupt segments"
          action: "They are repaired from other replicas automatically. Check that millrace_partitions_filling returns to 0, and check the disk."
      - alert: MillraceFillingForLong
        expr: millrace_partitions_filling > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} have been missing records for an hour"
          action: "The log gives the reason. A partition without another replica needs its segment restored from a backup (docs/recovering.md)."
      - alert: MillraceReplicaRetired
        expr: millrace_shards{state="retired"} > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} replicas on {{ $labels.instance }} lost their log and are retired"
          kind: replica-retired
          action: "When the other brokers are in sync, stop it, run `millrace broker replace ID`, and start it with an empty directory."
      - alert: MillraceScrubStopped
        expr: increase(millrace_scrubbed_bytes_total[3d]) == 0 and millrace_segment_bytes offset 3d > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} has not checked its segments for corruption in three days"
          action: "The scrub should run an hour after startup and then daily. Check the log."
  - name: millrace-load
    rules:
      - alert: MillraceDiskStalled
        expr: millrace_disk_stalled == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The data disk of {{ $labels.instance }} does not respond"
          kind: disk-stalled
          action: "Check the device and the kernel log; the broker returns by itself when the disk responds."
      - alert: MillraceBrokerWithdrawn
        expr: millrace_withdrawn == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses clients: its disk is stalled or its metadata is stale"
          action: "Run millrace cluster health. The broker returns by itself when it has recovered."
      - alert: MillraceDiskDemoted
        expr: millrace_disk_demoted == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has given up leadership because of its data disk"
          action: "The disk is or recently was much slower than the others. Check the device, and other load on it."
      - alert: MillraceOverloaded
        expr: rate(millrace_admission_abandoned_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Produce requests time out in the queue of {{ $labels.instance }}"
          action: "Producers send more than the cluster can write. Add brokers or faster disks, or set quotas."
      - alert: MillraceSlowDisk # depends on the disk
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(millrace_wal_write_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 WAL write latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          action: "Every acknowledgement waits for such a write. Check what else writes to that disk."
      - alert: MillraceWalNearlyFull
        expr: millrace_wal_bytes > 0.9 * millrace_wal_limit_bytes
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The write-ahead log of {{ $labels.instance }} is nearly full"
          action: "Produce requests will wait. Checkpoints are too slow for the load (millrace_checkpoint_seconds), or a follower is far behind."
      - alert: MillraceProduceSlow # depends on the load
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(millrace_request_seconds_bucket{api="Produce"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "p99 produce latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          action: "Find the slow phase in millrace_request_phase_seconds: sync is the local disk, replicate is the other brokers and the network, queue is overload."
      - alert: MillraceTransactionHangs # five minutes above the maximum transaction timeout
        expr: max by (topic) (millrace_topic_unstable_seconds) > 1200
        labels: {severity: warning}
        annotations:
          summary: "An open transaction has blocked read_committed consumers of {{ $labels.topic }} for {{ $value | humanizeDuration }}"
          action: "`millrace transaction explain {{ $labels.topic }}` identifies it and shows how it can end. `millrace transaction abort` aborts it."
      - alert: MillraceErrors # depends on the clients
        expr: sum by (instance, error) (rate(millrace_errors_total{error=~"KAFKA_STORAGE_ERROR|REQUEST_TIMED_OUT|UNKNOWN_SERVER_ERROR|NOT_ENOUGH_REPLICAS.*"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is returning {{ $labels.error }}"
          action: "Requests are failing on the broker's side. Its log gives the reason."
      - alert: MillraceMemoryTight
        expr: millrace_memory_bytes{use=~"requests|answers"} > 0.9 * millrace_memory_limit_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is applying backpressure: the {{ $labels.use }} memory budget is nearly exhausted"
          action: "For requests, the load is too high for the disk. For answers, clients are not reading their responses."
      - alert: MillraceConnectionsRefused
        expr: rate(millrace_connections_refused_total[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is refusing connections: {{ $labels.reason }}"
          action: "Find the clients that open them. Raise the limit only if the connections are legitimate."
  - name: millrace-groups # see docs/monitoring.md#stuck-groups-and-lost-records
    rules:
      - alert: MillraceGroupStuck # depends on the clients: keep the threshold above their time between commits
        # A new coordinator counts from 0, so a long stall continues for as long as any is reported.
        expr: >-
          max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            max_over_time(millrace_group_stalled_seconds[15m])) > 300
          and max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            max_over_time(millrace_group_stalled_seconds[90s])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} have waited for {{ $value | humanizeDuration }} without a commit of group {{ $labels.group }}"
          action: "`millrace group describe {{ $labels.group }}` shows the partition and its consumer, and `millrace group explain` an open transaction or a rebalance."
      - alert: MillraceGroupNeverCommitted # before a consumer that hangs leaves its group, by default after five minutes
        expr: >-
          max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            last_over_time(millrace_group_lag_unknown_partitions[90s]) > 0
            and last_over_time(millrace_group_committed_partitions[90s]) == 0)
        for: 3m
        labels: {severity: info}
        annotations:
          summary: "Group {{ $labels.group }} subscribes to {{ $labels.topic }}, which has records, and has never committed an offset there"
          action: "Its consumer hangs on the first record, or it began at the end and would skip the records that arrive during a restart."
      - alert: MillraceGroupNearRetention
        expr: >-
          max without (instance, pod, kubernetes_pod_name, node_name, node_ip) (
            last_over_time(millrace_group_retention_used_ratio[90s]) >= 0.8
            and last_over_time(millrace_group_idle_seconds[90s]) < 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Retention is about to remove records of {{ $labels.topic }} that group {{ $labels.group }} has not committed"
          action: "Raise the topic's retention.ms, then find out why the group is behind. Delete its offsets if it no longer needs the topic."
      - alert: MillraceGroupRecordsRemoved
        expr: increase(millrace_group_removed_records_total[1h]) > 0 and millrace_group_idle_seconds < 86400
        labels: {severity: critical}
        annotations:
          summary: "Retention or DeleteRecords has removed records of {{ $labels.topic }} before group {{ $labels.group }} committed them"
          action: "Raise the topic's retention. The consumers continue where their auto.offset.reset says, which may skip further records."
      - alert: MillraceSeriesHidden
        expr: millrace_group_lag_hidden > 0 or millrace_group_offsets_hidden > 0 or millrace_partitions_hidden > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} omits {{ $value }} series by partition, so sums over them are too low, and alerts on them can stay silent"
          action: "Use the series by group and topic instead, such as millrace_group_lag_records, or delete the groups that are no longer used."
  - name: millrace-queues
    rules:
      - alert: MillraceDeadLettersWaiting
        expr: millrace_queue_letters_waiting > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} dead letters of share groups cannot be written on {{ $labels.instance }}"
          kind: waiting-letters
          action: "Create or correct the dead letter topic, and the letters follow by themselves; see `millrace queue describe GROUP`. `millrace cluster health` names the cause."
      - alert: MillraceNewDeadLetters # depends on the clients
        expr: sum by (group, topic) (millrace_queue_recent_dead_letters) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} has given up {{ $value }} records of topic {{ $labels.topic }} as dead letters"
          action: "`millrace queue describe {{ $labels.group }}` names the dead letter topic. Fix the cause, and run `millrace queue replay`. The alert ends 15 minutes after the last letter."
      - alert: MillraceQueueBlocked
        expr: millrace_queue_blocked_partitions > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A limit or the bucket blocks records of share group {{ $labels.group }} in topic {{ $labels.topic }}"
          kind: queue-blocked
          action: "Raise the limit or repair the storage that the cause names, and deliveries continue by themselves; see `millrace queue describe {{ $labels.group }}`. `millrace cluster health` names the cause."
      - alert: MillraceQueueNearRetention
        expr: millrace_queue_retention_used_ratio >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Retention is about to remove unfinished records of share group {{ $labels.group }} in topic {{ $labels.topic }}"
          kind: queue-near-retention
          action: "Add consumers, raise the topic's retention, or raise the group's millrace.share.retention.hold.bytes; see `millrace queue describe {{ $labels.group }}`."
      - alert: MillraceQueueRecordsRemoved
        expr: increase(millrace_queue_removed_records_total[1h]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Retention or DeleteRecords has removed unfinished records of share group {{ $labels.group }} in topic {{ $labels.topic }}"
          kind: queue-records-removed
          action: "Add consumers, raise the topic's retention, or raise the group's millrace.share.retention.hold.bytes; the warning ends an hour after the last removal; see `millrace queue describe {{ $labels.group }}`."
      - alert: MillraceQueueLagGrowing # depends on the load
        # The medians ignore the moments at which a partition is reported by no leader, or by two.
        expr: >-
          quantile_over_time(0.5, sum by (group, topic) (
            millrace_queue_lag_records - millrace_queue_delayed_records)[2m:10s]) > 1000
          and quantile_over_time(0.5, sum by (group, topic) (millrace_queue_lag_records)[2m:10s])
          > quantile_over_time(0.5, sum by (group, topic) (millrace_queue_lag_records)[2m:10s] offset 10m)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Share group {{ $labels.group }} has {{ $value }} unfinished records in {{ $labels.topic }}, and their number is growing"
          action: "`millrace queue describe {{ $labels.group }}` shows its members and what they hold. Start more consumers, or find out why they are slow."
      - alert: MillraceQueueLocksExpiring # depends on the clients
        expr: rate(millrace_queue_expired_locks_total[5m]) > 0.05 * rate(millrace_queue_deliveries_total[5m])
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "More than 5% of the records that {{ $labels.instance }} delivers to share groups are not acknowledged in time"
          action: "`millrace queue explain` shows who has acquired them. Fetch fewer records at once, renew locks, or raise share.record.lock.duration.ms."
  - name: millrace-remote-storage
    rules:
      - alert: MillraceRemoteStorageUnavailable
        expr: millrace_remote_available == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use its bucket, so its disk fills and old records may be unreadable"
          kind: remote-storage
          action: "Repair what `millrace remote test` reports; if the cluster does not own the bucket, use another prefix, or run `millrace remote claim` once no other cluster uses it; if it is full, raise its quota or run `millrace remote free`."
      - alert: MillraceReplicationRouteFallback
        expr: millrace_route_fallbacks > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} replicates over links instead of the bucket, so traffic between zones is billed"
          kind: replication-route
          action: "Repair the bucket or the access to it; brokers return to the bucket by themselves. `millrace cluster health` names the cause."
      - alert: MillraceReplicationRouteBucketGrows
        expr: millrace_route_keeps_versions + millrace_route_deletions_refused > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The bucket for replication refuses deletions, or keeps deleted objects as old versions"
          action: "Allow the brokers to list and delete. Use a bucket without versioning, or expire noncurrent versions below relay/ with a lifecycle rule."
      - alert: MillraceRemoteUploadsBehind
        expr: millrace_remote_copy_lag_seconds > 1800
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Segments of {{ $labels.topic }} have been waiting for their upload for more than 30 minutes"
          action: "`millrace remote explain {{ $labels.topic }}` gives the reason. An open transaction also stops uploads."
      - alert: MillraceRemoteObjectUnreadable
        expr: increase(millrace_remote_unreadable_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has found a missing or corrupt object"
          action: "Run `millrace remote check --read`, and remove any lifecycle rule that expires or archives the bucket's objects."
      - alert: MillraceBackupOld # for a daily backup
        expr: time() - max(millrace_backup_timestamp_seconds) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last complete backup is more than a day old"
          action: "Run `millrace backup`, and check the job that should."
      - alert: MillraceBackupOverdue
        expr: max(millrace_backup_overdue) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last complete backup is older than the schedule or backup.max.age.ms allows"
          kind: backup-overdue
          action: "Run `millrace backup`, which names the cause if it fails."
      - alert: MillraceRestoreUnfinished
        expr: max(millrace_restores_unfinished) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "A restore has begun and not ended, so its topics are hidden"
          kind: restore-unfinished
          action: "If it was interrupted, run the same `millrace recover bucket` again."
      - alert: MillraceCopySetAside
        expr: millrace_set_aside_copies > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A broker has set aside replicas with records that the cluster may lack"
          kind: copy-set-aside
          action: "See `millrace recover copies list`, save the records with `millrace recover copies restore COPY` (with `--to TOPIC --whole` if no replica has survived), then run `millrace recover copies discard COPY`."
      - alert: MillraceRetentionPaused
        expr: max(millrace_retention_paused_topics) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Restored or recovered topics grow without retention"
          kind: retention-paused
          action: "Raise their retention if you need the records, then run `millrace recover retention`."
  - name: millrace-mirrors
    rules:
      - alert: MillraceTableFailing
        expr: millrace_table_paused > 0 or millrace_table_maintenance_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The table of {{ $labels.topic }} is paused, or its maintenance fails"
          action: "`millrace table explain {{ $labels.topic }}` gives the reason."
      - alert: MillraceTableBehind # expected during a backfill; keep the threshold above table.commit.interval.ms
        expr: millrace_table_lag_seconds > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The table of {{ $labels.topic }} was last complete {{ $value }} seconds ago"
          action: "`millrace table explain {{ $labels.topic }}` gives the reason."
      - alert: MillraceTableNearRetention
        expr: millrace_table_partitions_at_risk > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Retention or compaction is about to remove records that the table of {{ $labels.topic }} lacks"
          kind: table-near-retention
          action: "Raise the topic's table.retention.hold.bytes or retention, or free disk space, until the table has caught up."
      - alert: MillraceTableGap
        expr: delta(millrace_table_missing_records[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Records of {{ $labels.topic }} were deleted before they reached its table"
          kind: table-gap
          action: "`millrace table explain {{ $labels.topic }}` lists the offsets, and `millrace table accept-gaps {{ $labels.topic }}` acknowledges them."
      - alert: MillraceTableErrorRows
        expr: delta(millrace_table_error_rows[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The table of {{ $labels.topic }} has new rows that lack some or all of their columns"
          action: "Select the rows where kafka_error is not null. It has the reason, and kafka_value the bytes."
      - alert: MillraceNamespaceFilling # the look back bridges a change of the controller
        expr: max by (prefix) (last_over_time(millrace_namespace_bytes[1m])) / max by (prefix) (millrace_namespace_max_bytes) >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Namespace {{ $labels.prefix }} has used {{ $value | humanizePercentage }} of its budget"
          kind: namespace-filling
          action: "See `millrace namespace usage {{ $labels.prefix }}`; delete and purge topics, shorten their retention or delete records (both free only whole segments), lower min.cleanable.dirty.ratio of compacted topics, or raise the budget with `millrace namespace set {{ $labels.prefix }} --max-bytes SIZE`."
      - alert: MillraceNamespaceFull
        expr: max by (prefix) (millrace_namespace_full) > 0
        labels: {severity: critical}
        annotations:
          summary: "Namespace {{ $labels.prefix }} has used up its budget, and its producers are refused"
          kind: namespace-full
          action: "See `millrace namespace usage {{ $labels.prefix }}`; delete and purge topics, shorten their retention or delete records (both free only whole segments), lower min.cleanable.dirty.ratio of compacted topics, or raise the budget with `millrace namespace set {{ $labels.prefix }} --max-bytes SIZE`."
      - alert: MillraceMirrorPaused
        expr: millrace_mirror_paused_partitions > 0 or millrace_mirror_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Mirror {{ $labels.mirror }} cannot copy everything"
          kind: mirror-paused
          action: "Remove the cause, and the mirror continues by itself; if the source was restored, run `millrace mirror resume {{ $labels.mirror }}`; if it is lost, run `millrace mirror failover {{ $labels.mirror }}`. `millrace cluster health` names the cause."
      - alert: MillraceMirrorLateWrites
        expr: millrace_mirror_late_records > 0
        labels: {severity: critical}
        annotations:
          summary: "The source of {{ $labels.topic }} has records beyond its failover"
          kind: mirror-late-writes
          action: "Stop the source's producers, run `millrace mirror fetch-late {{ $labels.mirror }}`, and append the records with `millrace mirror restore {{ $labels.mirror }}`; if the source was restored, fail back there first."
      - alert: MillraceMirrorBehind # expected during the first copy
        expr: millrace_mirror_lag_seconds > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A failover would lose the last {{ $value }} seconds of {{ $labels.topic }}"
          action: "`millrace mirror status {{ $labels.mirror }}` shows whether its rate limit or a quota of the source applies."
      - alert: MillraceMirrorSkippedRecords
        expr: delta(millrace_mirror_skipped_records[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The source has deleted records of {{ $labels.topic }} before they were copied"
          action: "Raise the topic's retention at the source, or the mirror's rate."
