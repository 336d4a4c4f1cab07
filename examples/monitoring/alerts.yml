# Prometheus alert rules for etcd-ts. docs/operations/monitoring.md says what to do when each one fires.
# The rules expect one scrape job per cluster, with a name that starts with "etcd".
groups:
  - name: etcd-ts-availability
    rules:
      - alert: EtcdClusterDown
        expr: max by (job) (up{job=~"etcd.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No member of {{ $labels.job }} can be scraped.'

      - alert: EtcdMemberDown
        expr: up{job=~"etcd.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot be scraped.'

      - alert: EtcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has no leader.'

      - alert: EtcdPeerUnreachable
        expr: etcd_network_active_peers == 0 and etcd_network_known_peers == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot reach member {{ $labels.Remote }}.'

      - alert: EtcdFrequentElections
        expr: increase(etcd_server_leader_changes_seen_total[15m]) > 3
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} saw more than 3 leader changes in 15 minutes.'

      - alert: EtcdRequestsFailing
        expr: |
          sum by (job, instance) (rate(grpc_server_handled_total{job=~"etcd.*", grpc_type="unary",
            grpc_code=~"Unknown|Internal|Unavailable|DeadlineExceeded|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~"etcd.*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'More than 5% of the requests to {{ $labels.instance }} fail with a server error.'

  - name: etcd-ts-latency
    rules:
      - alert: EtcdSlowWalSync
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The p99 WAL fsync latency of {{ $labels.instance }} is above 100 ms.'

      - alert: EtcdApplyLagging
        expr: etcd_server_proposals_committed_total - etcd_server_proposals_applied_total > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has more than 1000 committed entries left to apply.'

      - alert: EtcdEventLoopBlocked
        expr: nodejs_eventloop_lag_max_seconds{job=~"etcd.*"} > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The event loop of {{ $labels.instance }} repeatedly stalls for more than 250 ms.'

  - name: etcd-ts-capacity
    rules:
      - alert: EtcdQuotaNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The database of {{ $labels.instance }} uses more than 80% of its quota.'

      # New keys are rejected from 80%. One alert for each prefix, not for each member.
      - alert: EtcdPrefixQuotaNearlyFull
        expr: max by (job, prefix) (etcd_ts_prefix_bytes / etcd_ts_prefix_quota_bytes) >= 0.7
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The prefix {{ $labels.prefix }} uses {{ $value | humanizePercentage }} of its limit. New keys must fit into 80%.'

      # A large value or a burst can be rejected below 70%.
      - alert: EtcdPrefixQuotaExceeded
        expr: sum by (job, rule) (increase(etcd_ts_prefix_quota_rejections_total[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Writes were rejected at the limit of {{ $labels.rule }} in the last 15 minutes.'

      - alert: EtcdOutOfSpace
        expr: max by (job, server_id) (etcd_debugging_server_alarms{alarm_type="NOSPACE"}) == 1
        labels:
          severity: critical
        annotations:
          summary: 'Member {{ $labels.server_id }} raised the NOSPACE alarm, and the cluster rejects writes.'

      - alert: EtcdDiskCorruption
        expr: etcd_ts_disk_corruptions_total > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has found its {{ $labels.file }} corrupt.'

      - alert: EtcdMembersDisagree
        expr: increase(etcd_ts_hash_checks_total{result="mismatch"}[1h]) > 0
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has found members with different data.'

      - alert: EtcdDiskFillingUp
        expr: |
          predict_linear(etcd_ts_disk_free_bytes[1h], 4 * 3600) < etcd_ts_disk_reserve_bytes
          or etcd_ts_disk_free_bytes < 2 * etcd_ts_disk_reserve_bytes
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.directory }} disk of {{ $labels.instance }} is nearly full, or will be within 4 hours.'

      - alert: EtcdDiskFull
        expr: etcd_ts_disk_full == 1
        labels:
          severity: critical
        annotations:
          summary: 'The {{ $labels.directory }} disk of {{ $labels.instance }} is full, and the member rejects writes.'

      - alert: EtcdFileDescriptorsLow
        expr: process_open_fds{job=~"etcd.*"} / process_max_fds{job=~"etcd.*"} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses more than 80% of its file descriptors.'

  - name: etcd-ts-integrity
    rules:
      - alert: EtcdDataCorruption
        expr: max by (job, server_id) (etcd_debugging_server_alarms{alarm_type="CORRUPT"}) == 1
        labels:
          severity: critical
        annotations:
          summary: 'The CORRUPT alarm is active for member {{ $labels.server_id }}, and the cluster rejects writes.'

      - alert: EtcdInternalErrors
        expr: increase(etcd_ts_internal_errors_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: 'Requests to {{ $labels.instance }} have failed with an unexpected exception.'

      - alert: EtcdCertificateExpiring
        expr: etcd_ts_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'A certificate in {{ $labels.file }} on {{ $labels.instance }} expires within 14 days.'

      - alert: EtcdV2ApiUnprotected
        expr: etcd_ts_v2_api_state{state="unprotected"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'v3 authentication is enabled, but {{ $labels.instance }} serves v2 keys to anonymous clients.'
