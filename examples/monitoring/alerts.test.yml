# Run with: promtool test rules alerts.test.yml
# Each case asserts the complete set of firing alerts, so it also fails if an unrelated alert fires.
rule_files: [alerts.yml]
tests:
  - name: a healthy member
    interval: 1m
    input_series:
      - series: up{job="etcd", instance="m1"}
        values: '1x30'
      - series: etcd_server_has_leader{job="etcd", instance="m1"}
        values: '1x10 0 1x19'
      - series: etcd_network_active_peers{job="etcd", instance="m1", Local="a", Remote="removed"}
        values: '0x30'
      - series: etcd_network_known_peers{job="etcd", instance="m1", Local="a", Remote="removed"}
        values: '0x30'
      - series: etcd_server_leader_changes_seen_total{job="etcd", instance="m1"}
        values: '1x10 2x19'
      - series: grpc_server_handled_total{job="etcd", instance="m1", grpc_type="unary", grpc_code="OK"}
        values: '0+90x30'
      - series: grpc_server_handled_total{job="etcd", instance="m1", grpc_type="unary", grpc_code="PermissionDenied"}
        values: '0+10x30'
      - series: grpc_server_handled_total{job="etcd", instance="m1", grpc_type="bidi_stream", grpc_code="Unavailable"}
        values: '0+10x30'
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.002"}
        values: '0x30'
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.004"}
        values: '0+60x30'
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="+Inf"}
        values: '0+60x30'
      - series: etcd_server_proposals_committed_total{job="etcd", instance="m1"}
        values: '5000+1000x30'
      - series: etcd_server_proposals_applied_total{job="etcd", instance="m1"}
        values: '4990+1000x30'
      - series: nodejs_eventloop_lag_max_seconds{job="etcd", instance="m1"}
        values: '0.02x30'
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="m1"}
        values: '500x30'
      - series: etcd_server_quota_backend_bytes{job="etcd", instance="m1"}
        values: '1000x30'
      - series: process_open_fds{job="etcd", instance="m1"}
        values: '50x30'
      - series: process_max_fds{job="etcd", instance="m1"}
        values: '1024x30'
      - series: etcd_ts_certificate_expiry_timestamp_seconds{job="etcd", instance="m1", flag="cert-file", file="server.crt"}
        values: '8640000x30'
      - series: etcd_ts_v2_api_state{job="etcd", instance="m1", state="closed"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []

  - name: EtcdClusterDown
    interval: 1m
    input_series:
      - series: up{job="etcd", instance="m1"}
        values: '0x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="EtcdClusterDown"}', value: 1 }]

  - name: EtcdMemberDown
    interval: 1m
    input_series:
      - series: up{job="etcd", instance="m1"}
        values: '0x30'
      - series: up{job="etcd", instance="m2"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="EtcdMemberDown"}', value: 1 }]

  - name: EtcdNoLeader
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="etcd", instance="m1"}
        values: '0x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="EtcdNoLeader"}', value: 1 }]

  - name: EtcdPeerUnreachable
    interval: 1m
    input_series:
      - series: etcd_network_active_peers{job="etcd", instance="m1", Local="a", Remote="b"}
        values: '0x30'
      - series: etcd_network_known_peers{job="etcd", instance="m1", Local="a", Remote="b"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="EtcdPeerUnreachable"}', value: 1 }]

  - name: EtcdFrequentElections
    interval: 1m
    input_series:
      - series: etcd_server_leader_changes_seen_total{job="etcd", instance="m1"}
        values: '0+1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="EtcdFrequentElections"}', value: 1 }]

  - name: EtcdRequestsFailing
    interval: 1m
    input_series:
      - series: grpc_server_handled_total{job="etcd", instance="m1", grpc_type="unary", grpc_code="OK"}
        values: '0+90x30'
      - series: grpc_server_handled_total{job="etcd", instance="m1", grpc_type="unary", grpc_code="Unavailable"}
        values: '0+10x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="EtcdRequestsFailing"}', value: 1 }]

  - name: EtcdSlowWalSync
    interval: 1m
    input_series:
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.128"}
        values: '0x30'
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="0.256"}
        values: '0+60x30'
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="m1", le="+Inf"}
        values: '0+60x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="EtcdSlowWalSync"}', value: 1 }]

  - name: EtcdApplyLagging
    interval: 1m
    input_series:
      - series: etcd_server_proposals_committed_total{job="etcd", instance="m1"}
        values: '5000+1000x30'
      - series: etcd_server_proposals_applied_total{job="etcd", instance="m1"}
        values: '3000+1000x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="EtcdApplyLagging"}', value: 1 }]

  - name: EtcdEventLoopBlocked
    interval: 1m
    input_series:
      - series: nodejs_eventloop_lag_max_seconds{job="etcd", instance="m1"}
        values: '0.4x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="EtcdEventLoopBlocked"}', value: 1 }]

  - name: EtcdQuotaNearlyFull
    interval: 1m
    input_series:
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="m1"}
        values: '900x30'
      - series: etcd_server_quota_backend_bytes{job="etcd", instance="m1"}
        values: '1000x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="EtcdQuotaNearlyFull"}', value: 1 }]

  - name: EtcdPrefixQuotaNearlyFull
    interval: 1m
    input_series:
      - series: etcd_ts_prefix_bytes{job="etcd", instance="m1", prefix="/a/"}
        values: '700x30'
      - series: etcd_ts_prefix_quota_bytes{job="etcd", instance="m1", prefix="/a/"}
        values: '1000x30'
      - series: etcd_ts_prefix_bytes{job="etcd", instance="m2", prefix="/a/"}
        values: '700x30'
      - series: etcd_ts_prefix_quota_bytes{job="etcd", instance="m2", prefix="/a/"}
        values: '1000x30'
      - series: etcd_ts_prefix_bytes{job="etcd", instance="m1", prefix="/b/"}
        values: '690x30'
      - series: etcd_ts_prefix_quota_bytes{job="etcd", instance="m1", prefix="/b/"}
        values: '1000x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="EtcdPrefixQuotaNearlyFull"}', value: 1 }]

  - name: EtcdPrefixQuotaExceeded
    interval: 1m
    input_series:
      - series: etcd_ts_prefix_quota_rejections_total{job="etcd", instance="m1", rule="/a/"}
        values: '0x5 1x30'
      - series: etcd_ts_prefix_quota_rejections_total{job="etcd", instance="m2", rule="/a/"}
        values: '0x5 2x30'
      - series: etcd_ts_prefix_quota_rejections_total{job="etcd", instance="m1", rule="/b/"}
        values: '3x5 0x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{alertname="EtcdPrefixQuotaExceeded"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []

  - name: EtcdOutOfSpace
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="etcd", instance="m1", alarm_type="NOSPACE", server_id="a"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="EtcdOutOfSpace"}', value: 1 }]

  - name: EtcdDiskCorruption
    interval: 1m
    input_series:
      - series: etcd_ts_disk_corruptions_total{job="etcd", instance="m1", file="database"}
        values: '0x5 1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{alertname="EtcdDiskCorruption"}', value: 1 }]

  - name: EtcdMembersDisagree
    interval: 1m
    input_series:
      - series: etcd_ts_hash_checks_total{job="etcd", instance="m1", check="compaction", result="mismatch"}
        values: '0x5 1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{alertname="EtcdMembersDisagree"}', value: 1 }]

  - name: EtcdDiskFillingUp
    interval: 1m
    input_series:
      - series: etcd_ts_disk_free_bytes{job="etcd", instance="m1", directory="data"}
        values: '10000-100x30'
      - series: etcd_ts_disk_reserve_bytes{job="etcd", instance="m1", directory="data"}
        values: '100x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="EtcdDiskFillingUp"}', value: 1 }]

  - name: EtcdDiskFull
    interval: 1m
    input_series:
      - series: etcd_ts_disk_full{job="etcd", instance="m1", directory="wal"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="EtcdDiskFull"}', value: 1 }]

  - name: EtcdFileDescriptorsLow
    interval: 1m
    input_series:
      - series: process_open_fds{job="etcd", instance="m1"}
        values: '850x30'
      - series: process_max_fds{job="etcd", instance="m1"}
        values: '1024x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="EtcdFileDescriptorsLow"}', value: 1 }]

  - name: EtcdDataCorruption
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="etcd", instance="m1", alarm_type="CORRUPT", server_id="a"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="EtcdDataCorruption"}', value: 1 }]

  - name: EtcdInternalErrors
    interval: 1m
    input_series:
      - series: etcd_ts_internal_errors_total{job="etcd", instance="m1"}
        values: '0x5 1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: [{ labels: '{alertname="EtcdInternalErrors"}', value: 1 }]
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples: []

  - name: EtcdCertificateExpiring
    interval: 1m
    input_series:
      - series: etcd_ts_certificate_expiry_timestamp_seconds{job="etcd", instance="m1", flag="cert-file", file="server.crt"}
        values: '864000x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="EtcdCertificateExpiring"}', value: 1 }]

  - name: EtcdV2ApiUnprotected
    interval: 1m
    input_series:
      - series: etcd_ts_v2_api_state{job="etcd", instance="m1", state="unprotected"}
        values: '1x30'
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="EtcdV2ApiUnprotected"}', value: 1 }]
