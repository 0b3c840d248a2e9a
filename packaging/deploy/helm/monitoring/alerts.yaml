# Prometheus alert rules. They select scrape jobs with "nightjar" in the name, and assume one job per cluster.
# The runbook annotations are paths in the source tree. Test changes with: promtool test rules alerts.test.yaml
groups:
  - name: nightjar
    rules:
      - alert: NightjarMemberDown
        expr: up{job=~".*nightjar.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes."
          runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable

      # Learners and read replicas do not vote. The role of a member that is down is taken from its last scrape.
      - alert: NightjarQuorumLost
        expr: |-
          avg by (job) (up{job=~".*nightjar.*"} unless on (job, instance)
            last_over_time(etcd_server_is_learner{job=~".*nightjar.*"}[7d]) == 1) <= 0.5
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: At least half of the voting members of {{ $labels.job }} are down, so the cluster has no quorum.
          runbook: docs/operating/runbook.md#recover-from-a-lost-quorum

      - alert: NightjarNoLeader
        expr: |-
          etcd_server_has_leader{job=~".*nightjar.*"} == 0
          unless on (job, instance) nightjar_server_is_read_replica{job=~".*nightjar.*"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no leader and cannot serve writes."
          runbook: docs/operating/runbook.md#recover-from-a-lost-quorum

      - alert: NightjarReplicaNoLeader
        expr: |-
          etcd_server_has_leader{job=~".*nightjar.*"} == 0
          and on (job, instance) nightjar_server_is_read_replica{job=~".*nightjar.*"} == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The read replica {{ $labels.instance }} has no leader, so its data is stale.
          runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable

      # irate compares the last two scrapes, so the alert ends as soon as a peer has started.
      - alert: NightjarPeerUnreachable
        expr: irate(etcd_network_peer_sent_failures_total{job=~".*nightjar.*"}[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach member {{ $labels.To }}."
          runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable

      - alert: NightjarFrequentElections
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*nightjar.*"}[15m]) >= 4
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has seen four or more leader changes in 15 minutes."
          runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

      # A member pings about once a second, so a high percentile would report a single slow ping, as during a startup.
      - alert: NightjarSlowPeerNetwork
        expr: |-
          histogram_quantile(0.5, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*nightjar.*"}[5m])) > 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The median round-trip time from {{ $labels.instance }} to member {{ $labels.To }} exceeds 150 ms.
          runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

      - alert: NightjarSlowFsync
        expr: |-
          histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*nightjar.*"}[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The p99 fsync latency of {{ $labels.instance }} exceeds 500 ms.
          runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

      - alert: NightjarProposalsFailing
        expr: rate(etcd_server_proposals_failed_total{job=~".*nightjar.*"}[5m]) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Writes that clients send to {{ $labels.instance }} keep failing or timing out.
          runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

      - alert: NightjarDiskStalled
        expr: nightjar_server_stalled{job=~".*nightjar.*"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is stalled.
          runbook: docs/operating/runbook.md#a-disk-is-full-or-stalled

      - alert: NightjarDiskFull
        expr: nightjar_server_disk_full{job=~".*nightjar.*"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The disk of {{ $labels.instance }} is full.
          runbook: docs/operating/runbook.md#a-disk-is-full-or-stalled

      - alert: NightjarSnapshotsFail
        expr: increase(nightjar_server_snapshot_save_failures_total{job=~".*nightjar.*"}[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has failed to save a Raft snapshot. Its Raft log grows until a snapshot succeeds."
          runbook: docs/operating/runbook.md#raft-snapshots-fail

      - alert: NightjarAlarmActive
        expr: max by (job, alarm_type) (etcd_debugging_server_alarms{job=~".*nightjar.*"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} rejects writes because of a {{ $labels.alarm_type }} alarm."
          runbook: docs/operating/runbook.md#an-alarm-is-active

      - alert: NightjarQuotaNearlyFull
        expr: |-
          etcd_mvcc_db_total_size_in_bytes{job=~".*nightjar.*"}
          / (etcd_server_quota_backend_bytes{job=~".*nightjar.*"} > 0) > 0.8
          unless on (job, instance) nightjar_server_is_read_replica{job=~".*nightjar.*"} == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: The store of {{ $labels.instance }} uses more than 80% of its quota.
          runbook: docs/operating/runbook.md#the-store-is-near-its-quota

      # A checksum mismatch stops the member, usually before the next scrape, so NightjarMemberDown reports that case.
      - alert: NightjarScrubFailed
        expr: increase(nightjar_store_scrub_failures_total{job=~".*nightjar.*"}[2h]) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} could not verify the checksums of a file in its store."
          runbook: docs/operating/runbook.md#scrubbing-fails-or-is-overdue

      - alert: NightjarScrubOverdue
        expr: time() - (nightjar_store_last_scrub_timestamp_seconds{job=~".*nightjar.*"} > 0) > 24 * 3600
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has not finished verifying the checksums of its files (scrubbing) for a day."
          runbook: docs/operating/runbook.md#scrubbing-fails-or-is-overdue

      # The range keeps the alert active during restarts, which interrupt the series and can reset the lag. A first full
      # backup may take up to 15 minutes without firing the alert. The threshold must exceed --backup-interval.
      - alert: NightjarBackupBehind
        expr: max by (job) (max_over_time(nightjar_backup_lag_seconds{job=~".*nightjar.*"}[5m])) > 60
        for: 20m
        labels:
          severity: warning
        annotations:
          summary: The backup of {{ $labels.job }} is more than a minute behind the cluster.
          runbook: docs/operating/runbook.md#the-backup-is-behind

      # A single sample fires the alert, because the server that reports the fork may be replaced soon afterwards.
      - alert: NightjarBackupForked
        expr: max by (job) (max_over_time(nightjar_backup_forked{job=~".*nightjar.*"}[15m])) > 0
        labels:
          severity: critical
        annotations:
          summary: Another server has written to the backup archive of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#the-backup-has-forked

      - alert: NightjarStandbyHalted
        expr: max by (job) (nightjar_standby_state{job=~".*nightjar.*", state="halted"}) == 1
        labels:
          severity: critical
        annotations:
          summary: The standby {{ $labels.job }} has stopped following its source and will not resume.
          runbook: docs/operating/runbook.md#a-standby-has-halted

      - alert: NightjarStandbyBootstrapping
        expr: min by (job) (nightjar_standby_state{job=~".*nightjar.*", state="bootstrapping"}) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The standby {{ $labels.job }} has not loaded the first snapshot of its source after 30 minutes.
          runbook: docs/operating/runbook.md#a-standby-is-behind

      - alert: NightjarStandbySourceDown
        expr: |-
          max by (job) (nightjar_standby_source_up{job=~".*nightjar.*"}) == 0
          and max by (job) (nightjar_standby_state{job=~".*nightjar.*", state="following"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The standby {{ $labels.job }} cannot follow its source.
          runbook: docs/operating/runbook.md#a-standby-is-behind

      # Only the leader knows the exact lag.
      - alert: NightjarStandbyLagging
        expr: |-
          max by (job) (nightjar_standby_lag_seconds{job=~".*nightjar.*"} and etcd_server_is_leader{job=~".*nightjar.*"} == 1) > 10
          and max by (job) (nightjar_standby_source_up{job=~".*nightjar.*"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The standby {{ $labels.job }} is more than ten seconds behind its source.
          runbook: docs/operating/runbook.md#a-standby-is-behind

      # A standby waits 300 times as long as its last comparison took, which can be hours for a large store.
      - alert: NightjarStandbyUnverified
        expr: |-
          time() - max by (job) (nightjar_standby_verified_timestamp_seconds{job=~".*nightjar.*"} > 0) > 6 * 3600
          and max by (job) (nightjar_standby_source_up{job=~".*nightjar.*"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The standby {{ $labels.job }} has not compared hashes with its source for six hours.
          runbook: docs/operating/runbook.md#a-standby-is-behind

      - alert: NightjarStandbyPromotionStuck
        expr: min by (job) (nightjar_standby_state{job=~".*nightjar.*", state="promoting"}) == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: The promotion of the standby {{ $labels.job }} is stuck. Both it and its source may be rejecting writes.
          runbook: docs/operating/runbook.md#a-promotion-is-not-finished

      - alert: NightjarStandbyLeasesHeld
        expr: |-
          min by (job) (nightjar_standby_held_leases{job=~".*nightjar.*"}) > 0
          and max by (job) (nightjar_standby_state{job=~".*nightjar.*", state="promoted"}) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The leases that {{ $labels.job }} copied from its former source do not expire, because that source may still be running.
          runbook: docs/operating/runbook.md#a-promotion-is-not-finished

      - alert: NightjarStandbyConflict
        expr: max by (job) (nightjar_standby_conflict{job=~".*nightjar.*"}) == 1
        labels:
          severity: critical
        annotations:
          summary: The former source of {{ $labels.job }} has accepted writes that the promoted cluster does not have.
          runbook: docs/operating/runbook.md#the-former-source-has-accepted-writes

      - alert: NightjarWatcherLagging
        expr: nightjar_watch_lag_revisions{job=~".*nightjar.*", quantile="1"} > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A watcher on {{ $labels.instance }} is more than 1,000 revisions behind.
          runbook: docs/operating/runbook.md#watchers-lag

      - alert: NightjarWatchStreamStalled
        expr: nightjar_watch_stalled_streams{job=~".*nightjar.*"} > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A client of {{ $labels.instance }} is not reading its watch stream.
          runbook: docs/operating/runbook.md#watchers-lag

      - alert: NightjarRequestsFailing
        expr: |-
          sum by (job, instance) (rate(grpc_server_handled_total{job=~".*nightjar.*",
            grpc_type="unary", grpc_code=~"Internal|Unavailable|ResourceExhausted|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~".*nightjar.*", grpc_type="unary"}[5m])) > 0.01
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: More than 1% of the requests to {{ $labels.instance }} fail with a server-side error.
          runbook: docs/operating/runbook.md#requests-fail-or-are-rejected

      - alert: NightjarResourceExhausted
        expr: sum by (job, instance) (increase(nightjar_resource_rejections_total{job=~".*nightjar.*"}[10m])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} rejects requests for lack of memory or file descriptors."
          runbook: docs/operating/runbook.md#requests-fail-or-are-rejected

      - alert: NightjarMemoryLow
        expr: |
          sum without (use) (nightjar_resource_used{job=~".*nightjar.*", resource!="descriptors", use=~"connections|streams|state"})
          / nightjar_resource_long_lived_limit{job=~".*nightjar.*"} > 0.8
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Connections, streams and data on {{ $labels.instance }} use more than 80% of their {{ $labels.resource }} memory limit.
          runbook: docs/operating/runbook.md#requests-fail-or-are-rejected

      # Fires at once, because writes are rejected from 94%. The range keeps the alert active across periodic compactions.
      - alert: NightjarStateNearMemoryLimit
        expr: |-
          max_over_time(nightjar_state_memory_bytes{job=~".*nightjar.*"}[10m])
          / nightjar_state_memory_limit_bytes{job=~".*nightjar.*"} > 0.8
        labels:
          severity: warning
        annotations:
          summary: Leases and keys on {{ $labels.instance }} use more than 80% of their {{ $labels.resource }} memory limit.
          runbook: docs/operating/runbook.md#the-data-is-near-its-memory-limit

      - alert: NightjarFileDescriptorsLow
        expr: process_open_fds{job=~".*nightjar.*"} / process_max_fds{job=~".*nightjar.*"} > 0.6
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} uses more than 60% of its file descriptors."
          runbook: docs/operating/runbook.md#requests-fail-or-are-rejected
