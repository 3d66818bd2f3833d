# Prometheus alerts for Keel. Give each cluster a job of its own, with "keel" in its name.
# Each runbook_url is a path in Keel's package. Put the address of your copy of the manual before it.
groups:
  - name: keel
    rules:
      - alert: KeelClusterDown
        expr: max by (job) (up{job=~".*keel.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No member of {{ $labels.job }} answers.'
          runbook_url: docs/store/monitoring.md#keelclusterdown

      - alert: KeelMemberDown
        expr: up{job=~".*keel.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not answer.'
          runbook_url: docs/store/monitoring.md#keelmemberdown

      - alert: KeelPeerUnreachable
        expr: etcd_network_active_peers{job=~".*keel.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has no connection to the member {{ $labels.Remote }}.'
          runbook_url: docs/store/monitoring.md#keelpeerunreachable

      # The range bridges the time that a new leader needs to find the fault again.
      - alert: KeelMemberDegraded
        expr: max by (job, member, peer) (max_over_time(keel_degraded{job=~".*keel.*"}[2m])) > 0
        for: 7m
        labels:
          severity: warning
        annotations:
          summary: 'Member {{ $labels.member }} is slow or unreachable for {{ or $labels.peer "all its peers" }}.'
          runbook_url: docs/store/monitoring.md#keelmemberdegraded

      - alert: KeelNoLeader
        expr: etcd_server_has_leader{job=~".*keel.*"} == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has no leader, and takes no writes.'
          runbook_url: docs/store/monitoring.md#keelnoleader

      - alert: KeelLeaderChangesOften
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~".*keel.*"}[15m])) > 4
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'The leader of {{ $labels.job }} has changed more than 4 times in 15 minutes.'
          runbook_url: docs/store/monitoring.md#keelleaderchangesoften

      - alert: KeelCallsFail
        expr: |
          sum by (job, instance) (rate(grpc_server_handled_total{job=~".*keel.*", grpc_type="unary",
            grpc_code=~"Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~".*keel.*", grpc_type="unary"}[5m])) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value | humanizePercentage }} of the calls to {{ $labels.instance }} fail.'
          runbook_url: docs/store/monitoring.md#keelcallsfail

      - alert: KeelMainThreadBusy
        expr: |
          rate(keel_main_thread_busy_seconds_total{job=~".*keel.*"}[2m]) > 0.9
          or rate(keel_main_thread_stalled_seconds_total{job=~".*keel.*"}[2m]) > 0.25
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The main thread of {{ $labels.instance }} is overloaded, or short of CPU.'
          runbook_url: docs/store/monitoring.md#keelmainthreadbusy

      - alert: KeelSlowWalDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*keel.*"}[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Syncs of the WAL of {{ $labels.instance }} take up to {{ $value | humanizeDuration }}.'
          runbook_url: docs/store/monitoring.md#keelslowwaldisk

      - alert: KeelSlowStoreDisk
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*keel.*"}[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'Flushes of the store of {{ $labels.instance }} take up to {{ $value | humanizeDuration }}.'
          runbook_url: docs/store/monitoring.md#keelslowstoredisk

      - alert: KeelQuotaNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes{job=~".*keel.*"} / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota.'
          runbook_url: docs/store/monitoring.md#keelquotanearlyfull

      - alert: KeelPrefixQuotaNearlyFull
        expr: max by (job, pattern, resource) (keel_prefix_quota_used{job=~".*keel.*"} / (keel_prefix_quota_limit > 0)) > 0.8
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'A prefix of {{ $labels.pattern }} has used {{ $value | humanizePercentage }} of its quota of {{ $labels.resource }}.'
          runbook_url: docs/store/monitoring.md#keelprefixquotanearlyfull

      - alert: KeelAlarmRaised
        expr: max by (job, server_id, alarm_type) (etcd_debugging_server_alarms{job=~".*keel.*"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'The member {{ $labels.server_id }} has raised the alarm {{ $labels.alarm_type }}, and writes are refused.'
          runbook_url: docs/store/monitoring.md#keelalarmraised

      - alert: KeelMemberDiverged
        expr: keel_state_diverged{job=~".*keel.*"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} rejects all clients, because its state differs from that of the majority. Replace it.'
          runbook_url: docs/store/monitoring.md#keelmemberdiverged

      - alert: KeelVoteWithheld
        expr: keel_vote_withheld{job=~".*keel.*"} > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has lost log entries, and does not vote until a leader has caught it up.'
          runbook_url: docs/store/monitoring.md#keelvotewithheld

      - alert: KeelMemoryBudgetTooSmall
        expr: keel_memory_keys_ratio{job=~".*keel.*"} > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The keys of {{ $labels.instance }} are outgrowing its memory budget.'
          runbook_url: docs/store/monitoring.md#keelmemorybudgettoosmall

      - alert: KeelMembersDifferFromFile
        expr: keel_members_file_mismatch{job=~".*keel.*"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'The members differ from the members file of {{ $labels.instance }}: {{ $labels.reason }}.'
          runbook_url: docs/store/monitoring.md#keelmembersdifferfromfile

      - alert: KeelBackupBehind
        expr: max by (job) (keel_backup_lag_seconds{job=~".*keel.*"}) > 60
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'The backup of {{ $labels.job }} lacks the writes of the last {{ $value | humanizeDuration }}.'
          runbook_url: docs/store/monitoring.md#keelbackupbehind

      - alert: KeelRestoreMissed
        expr: keel_restore_missed{job=~".*keel.*"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} runs without the data that --restore-from names.'
          runbook_url: docs/store/monitoring.md#keelrestoremissed

      - alert: KeelBackupVanished
        expr: keel_backup_history_vanished{job=~".*keel.*"} > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has found that the earlier files of the backup are gone.'
          runbook_url: docs/store/monitoring.md#keelbackupvanished

      - alert: KeelClockWrong
        expr: keel_backup_clock_skew_seconds{job=~".*keel.*"} > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}.'
          runbook_url: docs/store/monitoring.md#keelclockwrong

      - alert: KeelCertificateExpiresSoon
        expr: keel_certificate_expiration_timestamp_seconds{job=~".*keel.*"} - time() < 14 * 86400
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'A certificate in {{ $labels.file }} of {{ $labels.instance }} expires within 14 days.'
          runbook_url: docs/store/monitoring.md#keelcertificateexpiressoon

      - alert: KeelAuditLogFails
        expr: |
          increase(keel_audit_write_failures_total{job=~".*keel.*"}[5m]) > 0
          or increase(keel_audit_lost_lines_total{job=~".*keel.*"}[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} cannot write its audit log.'
          runbook_url: docs/store/monitoring.md#keelauditlogfails
