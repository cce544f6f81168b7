# Cases for `promtool test rules`. TestAlertsFire runs them.
rule_files: [../../../docs/alerts.yml]
tests:
  - name: a namespace warns from 80% of its budget, also across a change of the controller
    interval: 30s
    input_series:
      - {series: 'millrace_namespace_bytes{instance="a",prefix="near."}', values: 80+0x2 stale}
      - {series: 'millrace_namespace_bytes{instance="b",prefix="near."}', values: _x4 80+0x5}
      - {series: 'millrace_namespace_bytes{instance="b",prefix="far."}', values: 79+0x9}
      - {series: 'millrace_namespace_max_bytes{instance="b",prefix="near."}', values: 100+0x9}
      - {series: 'millrace_namespace_max_bytes{instance="b",prefix="far."}', values: 100+0x9}
      - {series: 'millrace_namespace_full{instance="b",prefix="near."}', values: 0+0x9}
      - {series: 'millrace_namespace_full{instance="b",prefix="full."}', values: 1+0x9}
    promql_expr_test:
      - expr: count by (alertname, prefix) (ALERTS{alertstate="firing"})
        eval_time: 150s
        exp_samples:
          - {labels: '{alertname="MillraceNamespaceFilling",prefix="near."}', value: 1}
          - {labels: '{alertname="MillraceNamespaceFull",prefix="full."}', value: 1}
  - name: a stall fires after six minutes, and one that a commit ends does not
    interval: 1m
    input_series:
      - {series: 'millrace_group_stalled_seconds{group="hung",topic="t"}', values: 0+60x10}
      - {series: 'millrace_group_stalled_seconds{group="slow",topic="t"}', values: 0+60x4 0+60x5}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 6m, exp_samples: []}
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="MillraceGroupStuck",group="hung"}', value: 1}]
  - name: only a group without any commit in a topic with records has never committed
    interval: 1m
    input_series:
      - {series: 'millrace_group_lag_unknown_partitions{group="new",topic="t"}', values: 1+0x5}
      - {series: 'millrace_group_committed_partitions{group="new",topic="t"}', values: 0+0x5}
      - {series: 'millrace_group_lag_unknown_partitions{group="new",topic="empty"}', values: 0+0x5}
      - {series: 'millrace_group_committed_partitions{group="new",topic="empty"}', values: 0+0x5}
      - {series: 'millrace_group_lag_unknown_partitions{group="old",topic="t"}', values: 1+0x5}
      - {series: 'millrace_group_committed_partitions{group="old",topic="t"}', values: 2+0x5}
    promql_expr_test:
      - expr: count by (alertname, group, topic) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{labels: '{alertname="MillraceGroupNeverCommitted",group="new",topic="t"}', value: 1}]
  - name: lag alerts continue while a coordinator or a leader moves, and a stall ends with a commit
    interval: 30s
    input_series:
      - {series: 'millrace_group_stalled_seconds{instance="a",group="g"}', values: 0+30x99 stale}
      - {series: 'millrace_group_stalled_seconds{instance="b",group="g"}', values: _x101 0+30x20 0+0x10}
      - {series: 'millrace_queue_lag_records{group="q"}', values: 2000+10x99 stale 3010+10x30}
      - {series: 'millrace_queue_delayed_records{group="q"}', values: 0+0x99 stale 0+0x30}
    promql_expr_test:
      - expr: min_over_time((count(ALERTS{alertstate="firing"}) or vector(0))[12m:1m])
        eval_time: 60m
        exp_samples: [{labels: '{}', value: 2}]
      - {expr: 'ALERTS{alertname="MillraceGroupStuck"}', eval_time: 64m, exp_samples: []}
  - name: new dead letters alert until they are no longer recent
    interval: 1m
    input_series:
      - {series: 'millrace_queue_recent_dead_letters{group="q",topic="t"}', values: 37+0x14 0+0x5}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: [{labels: '{alertname="MillraceNewDeadLetters",group="q"}', value: 1}]
      - {expr: 'ALERTS', eval_time: 18m, exp_samples: []}
  - name: retention alerts spare an abandoned group
    interval: 1m
    input_series:
      - {series: 'millrace_group_retention_used_ratio{group="live",topic="t"}', values: 0.9+0x10}
      - {series: 'millrace_group_removed_records_total{group="live",topic="t"}', values: 0+0x4 50+0x5}
      - {series: 'millrace_group_idle_seconds{group="live",topic="t"}', values: 0+0x10}
      - {series: 'millrace_group_retention_used_ratio{group="abandoned",topic="t"}', values: 0.9+0x10}
      - {series: 'millrace_group_removed_records_total{group="abandoned",topic="t"}', values: 0+0x4 50+0x5}
      - {series: 'millrace_group_idle_seconds{group="abandoned",topic="t"}', values: 90000+60x10}
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="MillraceGroupNearRetention",group="live"}', value: 1}
          - {labels: '{alertname="MillraceGroupRecordsRemoved",group="live"}', value: 1}
  - name: series beyond a limit are reported
    interval: 1m
    input_series:
      - {series: 'millrace_group_lag_hidden{instance="a"}', values: 0+0x20}
      - {series: 'millrace_partitions_hidden{instance="a"}', values: 200+0x20}
      - {series: 'millrace_group_lag_hidden{instance="b"}', values: 0+0x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples: [{labels: '{alertname="MillraceSeriesHidden",instance="a"}', value: 1}]
  - name: the general alerts cover a kind that the rules do not name
    interval: 1m
    input_series:
      - {series: 'millrace_health_problems{instance="a",kind="future-error",severity="error"}', values: 1+0x40}
      - {series: 'millrace_health_problems{instance="b",kind="future-error",severity="error"}', values: 0+0x40}
      - {series: 'millrace_health_problems{instance="a",kind="future-warning",severity="warning"}', values: 2+0x40}
      - {series: 'millrace_health_problems{instance="a",kind="broker-down",severity="error"}', values: 1+0x10 0+0x29}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 14m, exp_samples: []}
      - expr: count by (alertname, kind, severity) (ALERTS{alertstate="firing"})
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="MillraceHealthError",kind="future-error",severity="critical"}', value: 1}
          - {labels: '{alertname="MillraceHealthWarning",kind="future-warning",severity="warning"}', value: 1}
  - name: only a full data volume gets the advice to delete records
    interval: 1m
    input_series:
      - {series: 'millrace_space_for_produces{instance="wal"}', values: 0+0x2}
      - {series: 'millrace_volume_full{instance="wal",volume="data"}', values: 0+0x2}
      - {series: 'millrace_volume_full{instance="wal",volume="wal"}', values: 1+0x2}
      - {series: 'millrace_space_for_produces{instance="data"}', values: 0+0x2}
      - {series: 'millrace_volume_full{instance="data",volume="data"}', values: 1+0x2}
      - {series: 'millrace_space_for_produces{instance="both"}', values: 0+0x2}
      - {series: 'millrace_volume_full{instance="both",volume="data"}', values: 1+0x2}
      - {series: 'millrace_volume_full{instance="both",volume="wal"}', values: 1+0x2}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="MillraceWalVolumeRefusesProduces",instance="wal"}', value: 1}
          - {labels: '{alertname="MillraceDiskRefusesProduces",instance="data"}', value: 1}
          - {labels: '{alertname="MillraceWalVolumeRefusesProduces",instance="both"}', value: 1}
          - {labels: '{alertname="MillraceDiskRefusesProduces",instance="both"}', value: 1}
  - name: a lack of inodes has its own alerts, and a file system without a limit has none
    interval: 1m
    input_series:
      - {series: 'millrace_space_for_produces{instance="few"}', values: 0+0x40}
      - {series: 'millrace_volume_full{instance="few",volume="data"}', values: 0+0x40}
      - {series: 'millrace_volume_inodes_full{instance="few",volume="data"}', values: 1+0x40}
      - {series: 'millrace_volume_free_inodes{instance="few",volume="data"}', values: 90+0x40}
      - {series: 'millrace_volume_total_inodes{instance="few",volume="data"}', values: 1000+0x40}
      - {series: 'millrace_volume_free_inodes{instance="btrfs",volume="data"}', values: 0+0x40}
      - {series: 'millrace_volume_total_inodes{instance="btrfs",volume="data"}', values: 0+0x40}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - {labels: '{alertname="MillraceInodesRefuseProduces",instance="few"}', value: 1}
          - {labels: '{alertname="MillraceInodesRunOut",instance="few"}', value: 1}
  - name: a WAL volume that fills up is announced
    interval: 1m
    input_series:
      - {series: 'millrace_volume_free_bytes{instance="a",volume="wal"}', values: 190-1x40}
      - {series: 'millrace_volume_total_bytes{instance="a",volume="wal"}', values: 1000+0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples: [{labels: '{alertname="MillraceWalVolumeFillsUp"}', value: 1}]
