# Unit tests for alerts.yaml: promtool test rules alerts.test.yaml
# In each test, m1 has the fault. The other members are healthy or have a harmless variant of it.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a member that stays down alerts, but a restart or another job does not
    interval: 1m
    input_series:
      - series: up{job="nightjar", instance="m1"}
        values: 0x30
      - series: up{job="nightjar", instance="m2"}
        values: 1x8 0 0 1x20
      - series: up{job="web", instance="web"}
        values: 0x30
    alert_rule_test:
      - { alertname: NightjarMemberDown, eval_time: 2m, exp_alerts: [] }
      - alertname: NightjarMemberDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 does not respond to scrapes.
              runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable

  - name: two of three members down alert, but one does not
    interval: 1m
    input_series:
      - series: up{job="nightjar", instance="m1"}
        values: 0x30
      - series: up{job="nightjar", instance="m2"}
        values: 1x9 0x20
      - series: up{job="nightjar", instance="m3"}
        values: 1x30
    alert_rule_test:
      - { alertname: NightjarQuorumLost, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarQuorumLost
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: critical }
            exp_annotations:
              summary: At least half of the voting members of nightjar are down, so the cluster has no quorum.
              runbook: docs/operating/runbook.md#recover-from-a-lost-quorum

  - name: learners and read replicas neither cause nor hide a lost quorum
    interval: 1m
    input_series:
      - series: up{job="nightjar", instance="m1"}
        values: 1x19 0x10
      - series: up{job="nightjar", instance="r1"}
        values: 1 0x18 1x10
      - series: up{job="nightjar", instance="r2"}
        values: 1 0x18 1x10
      - series: etcd_server_is_learner{job="nightjar", instance="r1"}
        values: 1 stale _x18 1x10
      - series: etcd_server_is_learner{job="nightjar", instance="r2"}
        values: 1 stale _x18 1x10
    alert_rule_test:
      - { alertname: NightjarQuorumLost, eval_time: 15m, exp_alerts: [] }
      - alertname: NightjarQuorumLost
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: critical }
            exp_annotations:
              summary: At least half of the voting members of nightjar are down, so the cluster has no quorum.
              runbook: docs/operating/runbook.md#recover-from-a-lost-quorum

  - name: a lasting loss of the leader alerts, on a read replica only as a warning, but an election does not
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="nightjar", instance="m1"}
        values: 1 0x30
      - series: etcd_server_has_leader{job="nightjar", instance="m2"}
        values: 1x9 0 1x20
      - series: etcd_server_has_leader{job="nightjar", instance="r1"}
        values: 1 0x30
      - series: nightjar_server_is_read_replica{job="nightjar", instance="m1"}
        values: 0x30
      - series: nightjar_server_is_read_replica{job="nightjar", instance="r1"}
        values: 1x30
    alert_rule_test:
      - alertname: NightjarReplicaNoLeader
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: r1, severity: warning }
            exp_annotations:
              summary: The read replica r1 has no leader, so its data is stale.
              runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable
      - { alertname: NightjarNoLeader, eval_time: 1m, exp_alerts: [] }
      - alertname: NightjarNoLeader
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: critical }
            exp_annotations:
              summary: m1 has no leader and cannot serve writes.
              runbook: docs/operating/runbook.md#recover-from-a-lost-quorum

  - name: lasting send failures alert, but those during a restart do not
    interval: 1m
    input_series:
      - series: etcd_network_peer_sent_failures_total{job="nightjar", instance="m1", To="c3"}
        values: 0+60x30
      - series: etcd_network_peer_sent_failures_total{job="nightjar", instance="m2", To="c3"}
        values: 0x12 60x17
    alert_rule_test:
      - { alertname: NightjarPeerUnreachable, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarPeerUnreachable
        eval_time: 14m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, To: c3, severity: warning }
            exp_annotations:
              summary: m1 cannot reach member c3.
              runbook: docs/operating/runbook.md#a-member-is-down-or-unreachable

  - name: repeated elections alert, but a rolling restart does not
    interval: 1m
    input_series:
      - series: etcd_server_leader_changes_seen_total{job="nightjar", instance="m1"}
        values: 1+1x30
      - series: etcd_server_leader_changes_seen_total{job="nightjar", instance="m2"}
        values: 1 1 2 3 4x26
    alert_rule_test:
      - { alertname: NightjarFrequentElections, eval_time: 5m, exp_alerts: [] }
      - alertname: NightjarFrequentElections
        eval_time: 12m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 has seen four or more leader changes in 15 minutes.
              runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

  - name: a slow network alerts, but a few slow pings do not
    interval: 1m
    input_series:
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="nightjar", instance="m1", To="c3", le="0.1024"}
        values: 0x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="nightjar", instance="m1", To="c3", le="0.4096"}
        values: 0+60x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="nightjar", instance="m1", To="c3", le="+Inf"}
        values: 0+60x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="nightjar", instance="m2", To="c3", le="0.1024"}
        values: 0+57x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="nightjar", instance="m2", To="c3", le="0.4096"}
        values: 0+60x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="nightjar", instance="m2", To="c3", le="+Inf"}
        values: 0+60x30
    alert_rule_test:
      - { alertname: NightjarSlowPeerNetwork, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarSlowPeerNetwork
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, To: c3, severity: warning }
            exp_annotations:
              summary: The median round-trip time from m1 to member c3 exceeds 150 ms.
              runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

  - name: a slow disk alerts
    interval: 1m
    input_series:
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="nightjar", instance="m1", le="0.256"}
        values: 0x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="nightjar", instance="m1", le="1.024"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="nightjar", instance="m1", le="+Inf"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="nightjar", instance="m2", le="0.256"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="nightjar", instance="m2", le="1.024"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="nightjar", instance="m2", le="+Inf"}
        values: 0+60x30
    alert_rule_test:
      - { alertname: NightjarSlowFsync, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarSlowFsync
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: The p99 fsync latency of m1 exceeds 500 ms.
              runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

  - name: lasting proposal failures alert, but a burst does not
    interval: 1m
    input_series:
      - series: etcd_server_proposals_failed_total{job="nightjar", instance="m1"}
        values: 0+1x30
      - series: etcd_server_proposals_failed_total{job="nightjar", instance="m2"}
        values: 0x17 50x12
    alert_rule_test:
      - { alertname: NightjarProposalsFailing, eval_time: 14m, exp_alerts: [] }
      - alertname: NightjarProposalsFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: Writes that clients send to m1 keep failing or timing out.
              runbook: docs/operating/runbook.md#writes-are-slow-or-elections-are-frequent

  - name: a stalled disk alerts, but a short stall does not
    interval: 1m
    input_series:
      - series: nightjar_server_stalled{job="nightjar", instance="m1"}
        values: 0 1x30
      - series: nightjar_server_stalled{job="nightjar", instance="m2"}
        values: 0x9 1 0x20
    alert_rule_test:
      - { alertname: NightjarDiskStalled, eval_time: 1m, exp_alerts: [] }
      - alertname: NightjarDiskStalled
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: critical }
            exp_annotations:
              summary: The disk of m1 is stalled.
              runbook: docs/operating/runbook.md#a-disk-is-full-or-stalled

  - name: a full disk alerts
    interval: 1m
    input_series:
      - series: nightjar_server_disk_full{job="nightjar", instance="m1"}
        values: 0 1x30
      - series: nightjar_server_disk_full{job="nightjar", instance="m2"}
        values: 0x30
    alert_rule_test:
      - { alertname: NightjarDiskFull, eval_time: 1m, exp_alerts: [] }
      - alertname: NightjarDiskFull
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: critical }
            exp_annotations:
              summary: The disk of m1 is full.
              runbook: docs/operating/runbook.md#a-disk-is-full-or-stalled

  - name: a failed Raft snapshot alerts
    interval: 1m
    input_series:
      - series: nightjar_server_snapshot_save_failures_total{job="nightjar", instance="m1"}
        values: 0x5 1x30
      - series: nightjar_server_snapshot_save_failures_total{job="nightjar", instance="m2"}
        values: 2x30
    alert_rule_test:
      - { alertname: NightjarSnapshotsFail, eval_time: 4m, exp_alerts: [] }
      - alertname: NightjarSnapshotsFail
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 has failed to save a Raft snapshot. Its Raft log grows until a snapshot succeeds.
              runbook: docs/operating/runbook.md#raft-snapshots-fail

  - name: an alarm alerts once for the cluster
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="nightjar", instance="m1", server_id="a", alarm_type="NOSPACE"}
        values: _ _ 1x30
      - series: etcd_debugging_server_alarms{job="nightjar", instance="m2", server_id="a", alarm_type="NOSPACE"}
        values: _ _ 1x30
    alert_rule_test:
      - { alertname: NightjarAlarmActive, eval_time: 1m, exp_alerts: [] }
      - alertname: NightjarAlarmActive
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: nightjar, alarm_type: NOSPACE, severity: critical }
            exp_annotations:
              summary: nightjar rejects writes because of a NOSPACE alarm.
              runbook: docs/operating/runbook.md#an-alarm-is-active

  - name: a store above 80% of its quota alerts, but one without a quota does not
    interval: 1m
    input_series:
      - series: etcd_mvcc_db_total_size_in_bytes{job="nightjar", instance="m1"}
        values: 81x30
      - series: etcd_mvcc_db_total_size_in_bytes{job="nightjar", instance="m2"}
        values: 79x30
      - series: etcd_mvcc_db_total_size_in_bytes{job="nightjar", instance="m3"}
        values: 81x30
      - series: etcd_server_quota_backend_bytes{job="nightjar", instance="m1"}
        values: 100x30
      - series: etcd_server_quota_backend_bytes{job="nightjar", instance="m2"}
        values: 100x30
      - series: etcd_server_quota_backend_bytes{job="nightjar", instance="m3"}
        values: 0x30
    alert_rule_test:
      - { alertname: NightjarQuotaNearlyFull, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarQuotaNearlyFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: The store of m1 uses more than 80% of its quota.
              runbook: docs/operating/runbook.md#the-store-is-near-its-quota

  - name: one failed scrub pass alerts
    interval: 1m
    input_series:
      - series: nightjar_store_scrub_failures_total{job="nightjar", instance="m1"}
        values: 0x9 1x20
      - series: nightjar_store_scrub_failures_total{job="nightjar", instance="m2"}
        values: 0x30
    alert_rule_test:
      - { alertname: NightjarScrubFailed, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarScrubFailed
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: critical }
            exp_annotations:
              summary: m1 could not verify the checksums of a file in its store.
              runbook: docs/operating/runbook.md#scrubbing-fails-or-is-overdue

  - name: a day without a scrub pass alerts, but a member before its first pass does not
    interval: 1m
    input_series:
      - series: nightjar_store_last_scrub_timestamp_seconds{job="nightjar", instance="m1"}
        values: 1x1500
      - series: nightjar_store_last_scrub_timestamp_seconds{job="nightjar", instance="m2"}
        values: 1+60x1500
      - series: nightjar_store_last_scrub_timestamp_seconds{job="nightjar", instance="m3"}
        values: 0x1500
    alert_rule_test:
      - { alertname: NightjarScrubOverdue, eval_time: 23h, exp_alerts: [] }
      - alertname: NightjarScrubOverdue
        eval_time: 25h
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 has not finished verifying the checksums of its files (scrubbing) for a day.
              runbook: docs/operating/runbook.md#scrubbing-fails-or-is-overdue

  - name: a watcher that stays behind alerts, but one that catches up does not
    interval: 1m
    input_series:
      - series: nightjar_watch_lag_revisions{job="nightjar", instance="m1", quantile="1"}
        values: 0+600x30
      - series: nightjar_watch_lag_revisions{job="nightjar", instance="m2", quantile="1"}
        values: 0x7 90000 40000 5000 0x20
      - series: nightjar_watch_lag_revisions{job="nightjar", instance="m1", quantile="0.99"}
        values: 0+600x30
    alert_rule_test:
      - { alertname: NightjarWatcherLagging, eval_time: 6m, exp_alerts: [] }
      - alertname: NightjarWatcherLagging
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, quantile: "1", severity: warning }
            exp_annotations:
              summary: A watcher on m1 is more than 1,000 revisions behind.
              runbook: docs/operating/runbook.md#watchers-lag

  - name: a stream that stays unread alerts, but a paused client does not
    interval: 1m
    input_series:
      - series: nightjar_watch_stalled_streams{job="nightjar", instance="m1"}
        values: 1x30
      - series: nightjar_watch_stalled_streams{job="nightjar", instance="m2"}
        values: 0x14 1x10
    alert_rule_test:
      - { alertname: NightjarWatchStreamStalled, eval_time: 14m, exp_alerts: [] }
      - alertname: NightjarWatchStreamStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: A client of m1 is not reading its watch stream.
              runbook: docs/operating/runbook.md#watchers-lag

  - name: server-side errors alert, but client errors and closed streams do not
    interval: 1m
    input_series:
      - series: grpc_server_handled_total{job="nightjar", instance="m1", grpc_type="unary", grpc_code="OK"}
        values: 0+95x30
      - series: grpc_server_handled_total{job="nightjar", instance="m2", grpc_type="unary", grpc_code="OK"}
        values: 0+95x30
      - series: grpc_server_handled_total{job="nightjar", instance="m1", grpc_type="unary", grpc_code="Unavailable"}
        values: 0+5x30
      - series: grpc_server_handled_total{job="nightjar", instance="m2", grpc_type="unary", grpc_code="NotFound"}
        values: 0+5x30
      - series: grpc_server_handled_total{job="nightjar", instance="m2", grpc_type="bidi_stream", grpc_code="Unavailable"}
        values: 0+5x30
    alert_rule_test:
      - { alertname: NightjarRequestsFailing, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarRequestsFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: More than 1% of the requests to m1 fail with a server-side error.
              runbook: docs/operating/runbook.md#requests-fail-or-are-rejected

  - name: a backup that stays behind alerts once per cluster, also across restarts, but a long first base does not
    interval: 1m
    input_series:
      - { series: 'nightjar_backup_lag_seconds{job="nightjar", instance="m1"}', values: 0+60x30 }
      - { series: 'nightjar_backup_lag_seconds{job="nightjar", instance="m2"}', values: 0+60x30 }
      - { series: 'nightjar_backup_lag_seconds{job="nightjar", instance="m3"}', values: 0x30 }
      - series: nightjar_backup_lag_seconds{job="nightjar-restarting", instance="m1"}
        values: 0 60 120 stale 0 60 120 stale 0 60 120 stale 0 60 120 stale 0 60 120 stale 0 60 120 stale 0 60 120 stale
      - { series: 'nightjar_backup_lag_seconds{job="nightjar-first-base", instance="m1"}', values: 0+60x15 5x15 }
    alert_rule_test:
      - { alertname: NightjarBackupBehind, eval_time: 21m, exp_alerts: [] }
      - alertname: NightjarBackupBehind
        eval_time: 22m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: warning }
            exp_annotations:
              summary: The backup of nightjar is more than a minute behind the cluster.
              runbook: docs/operating/runbook.md#the-backup-is-behind
          - exp_labels: { job: nightjar-restarting, severity: warning }
            exp_annotations:
              summary: The backup of nightjar-restarting is more than a minute behind the cluster.
              runbook: docs/operating/runbook.md#the-backup-is-behind

  - name: a fork alerts even if the server that has reported it is gone
    interval: 1m
    input_series:
      - { series: 'nightjar_backup_forked{job="nightjar", instance="m1"}', values: 0 0 1 stale }
    alert_rule_test:
      - { alertname: NightjarBackupForked, eval_time: 1m, exp_alerts: [] }
      - alertname: NightjarBackupForked
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: critical }
            exp_annotations:
              summary: Another server has written to the backup archive of nightjar.
              runbook: docs/operating/runbook.md#the-backup-has-forked

  - name: a standby that has lost its source alerts, and then only because it has halted
    interval: 1m
    input_series:
      - series: nightjar_standby_state{job="nightjar", instance="m1", state="following"}
        values: 1x19 0x10
      - series: nightjar_standby_state{job="nightjar", instance="m1", state="halted"}
        values: 0x19 1x10
      - series: nightjar_standby_source_up{job="nightjar", instance="m1"}
        values: 1 0 0 1x6 0x20
      - series: nightjar_standby_source_up{job="nightjar-other", instance="m1"}
        values: 0x30
    alert_rule_test:
      - { alertname: NightjarStandbySourceDown, eval_time: 14m, exp_alerts: [] }
      - alertname: NightjarStandbySourceDown
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: warning }
            exp_annotations:
              summary: The standby nightjar cannot follow its source.
              runbook: docs/operating/runbook.md#a-standby-is-behind
      - { alertname: NightjarStandbyHalted, eval_time: 19m, exp_alerts: [] }
      - alertname: NightjarStandbyHalted
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: critical }
            exp_annotations:
              summary: The standby nightjar has stopped following its source and will not resume.
              runbook: docs/operating/runbook.md#a-standby-has-halted
      - { alertname: NightjarStandbySourceDown, eval_time: 21m, exp_alerts: [] }

  - name: a standby without data alerts, but one new member does not
    interval: 1m
    input_series:
      - series: nightjar_standby_state{job="nightjar", instance="m1", state="bootstrapping"}
        values: 1x40
      - series: nightjar_standby_state{job="nightjar-other", instance="m1", state="bootstrapping"}
        values: 1x40
      - series: nightjar_standby_state{job="nightjar-other", instance="m2", state="bootstrapping"}
        values: 0x40
    alert_rule_test:
      - { alertname: NightjarStandbyBootstrapping, eval_time: 29m, exp_alerts: [] }
      - alertname: NightjarStandbyBootstrapping
        eval_time: 31m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: warning }
            exp_annotations:
              summary: The standby nightjar has not loaded the first snapshot of its source after 30 minutes.
              runbook: docs/operating/runbook.md#a-standby-is-behind

  - name: the lag of a standby's leader alerts while the source is up
    interval: 1m
    input_series:
      - series: nightjar_standby_lag_seconds{job="nightjar", instance="m1"}
        values: 0x9 20x20
      - series: nightjar_standby_lag_seconds{job="nightjar", instance="m2"}
        values: 20x30
      - series: etcd_server_is_leader{job="nightjar", instance="m1"}
        values: 1x30
      - series: etcd_server_is_leader{job="nightjar", instance="m2"}
        values: 0x30
      - series: nightjar_standby_source_up{job="nightjar", instance="m1"}
        values: 1x19 0x10
    alert_rule_test:
      - { alertname: NightjarStandbyLagging, eval_time: 14m, exp_alerts: [] }
      - alertname: NightjarStandbyLagging
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: warning }
            exp_annotations:
              summary: The standby nightjar is more than ten seconds behind its source.
              runbook: docs/operating/runbook.md#a-standby-is-behind
      - { alertname: NightjarStandbyLagging, eval_time: 21m, exp_alerts: [] }

  - name: old hashes alert while the source is up
    interval: 1m
    input_series:
      - series: nightjar_standby_verified_timestamp_seconds{job="nightjar", instance="m1"}
        values: 60x400
      - series: nightjar_standby_source_up{job="nightjar", instance="m1"}
        values: 1x389 0x10
      - series: nightjar_standby_verified_timestamp_seconds{job="nightjar-other", instance="m1"}
        values: 0+60x400
      - series: nightjar_standby_source_up{job="nightjar-other", instance="m1"}
        values: 1x400
      - series: nightjar_standby_verified_timestamp_seconds{job="nightjar-new", instance="m1"}
        values: 0x400
      - series: nightjar_standby_source_up{job="nightjar-new", instance="m1"}
        values: 1x400
    alert_rule_test:
      - { alertname: NightjarStandbyUnverified, eval_time: 6h, exp_alerts: [] }
      - alertname: NightjarStandbyUnverified
        eval_time: 6h20m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: warning }
            exp_annotations:
              summary: The standby nightjar has not compared hashes with its source for six hours.
              runbook: docs/operating/runbook.md#a-standby-is-behind
      - { alertname: NightjarStandbyUnverified, eval_time: 6h35m, exp_alerts: [] }

  - name: a promotion that does not end alerts, and so do leases that are held after it
    interval: 1m
    input_series:
      - series: nightjar_standby_state{job="nightjar", instance="m1", state="promoting"}
        values: 0x19 1x4 0x30
      - series: nightjar_standby_state{job="nightjar", instance="m1", state="promoted"}
        values: 0x24 1x30
      - series: nightjar_standby_held_leases{job="nightjar", instance="m1"}
        values: 7x55
    alert_rule_test:
      - { alertname: NightjarStandbyPromotionStuck, eval_time: 21m, exp_alerts: [] }
      - alertname: NightjarStandbyPromotionStuck
        eval_time: 23m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: critical }
            exp_annotations:
              summary: The promotion of the standby nightjar is stuck. Both it and its source may be rejecting writes.
              runbook: docs/operating/runbook.md#a-promotion-is-not-finished
      - { alertname: NightjarStandbyLeasesHeld, eval_time: 39m, exp_alerts: [] }
      - alertname: NightjarStandbyLeasesHeld
        eval_time: 41m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: warning }
            exp_annotations:
              summary: The leases that nightjar copied from its former source do not expire, because that source may still be running.
              runbook: docs/operating/runbook.md#a-promotion-is-not-finished

  - name: a write at the former source alerts at once
    interval: 1m
    input_series:
      - series: nightjar_standby_conflict{job="nightjar", instance="m1"}
        values: 0 1
    alert_rule_test:
      - { alertname: NightjarStandbyConflict, eval_time: 0m, exp_alerts: [] }
      - alertname: NightjarStandbyConflict
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: nightjar, severity: critical }
            exp_annotations:
              summary: The former source of nightjar has accepted writes that the promoted cluster does not have.
              runbook: docs/operating/runbook.md#the-former-source-has-accepted-writes

  - name: a new rejection alerts, but old ones do not
    interval: 1m
    input_series:
      - series: nightjar_resource_rejections_total{job="nightjar", use="calls", instance="m1"}
        values: 0x9 1x20
      - series: nightjar_resource_rejections_total{job="nightjar", use="calls", instance="m2"}
        values: 7x30
    alert_rule_test:
      - { alertname: NightjarResourceExhausted, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarResourceExhausted
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 rejects requests for lack of memory or file descriptors.
              runbook: docs/operating/runbook.md#requests-fail-or-are-rejected

  - name: long-lived uses above 80% of their limit alert, but requests do not
    interval: 1m
    input_series:
      - { series: 'nightjar_resource_used{job="nightjar", instance="m1", resource="heap", use="state"}', values: 50x30 }
      - { series: 'nightjar_resource_used{job="nightjar", instance="m1", resource="heap", use="streams"}', values: 40x30 }
      - { series: 'nightjar_resource_used{job="nightjar", instance="m2", resource="heap", use="requests"}', values: 90x30 }
      - { series: 'nightjar_resource_long_lived_limit{job="nightjar", instance="m1", resource="heap"}', values: 100x30 }
      - { series: 'nightjar_resource_long_lived_limit{job="nightjar", instance="m2", resource="heap"}', values: 100x30 }
    alert_rule_test:
      - alertname: NightjarMemoryLow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, resource: heap, severity: warning }
            exp_annotations:
              summary: Connections, streams and data on m1 use more than 80% of their heap memory limit.
              runbook: docs/operating/runbook.md#requests-fail-or-are-rejected

  - name: state above 80% of its memory limit alerts at once
    interval: 1m
    input_series:
      - { series: 'nightjar_state_memory_bytes{job="nightjar", instance="m1", resource="off_heap"}', values: 70 81 }
      - { series: 'nightjar_state_memory_bytes{job="nightjar", instance="m2", resource="off_heap"}', values: 70 79 }
      - { series: 'nightjar_state_memory_limit_bytes{job="nightjar", instance="m1", resource="off_heap"}', values: 100 100 }
      - { series: 'nightjar_state_memory_limit_bytes{job="nightjar", instance="m2", resource="off_heap"}', values: 100 100 }
    alert_rule_test:
      - alertname: NightjarStateNearMemoryLimit
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, resource: off_heap, severity: warning }
            exp_annotations:
              summary: Leases and keys on m1 use more than 80% of their off_heap memory limit.
              runbook: docs/operating/runbook.md#the-data-is-near-its-memory-limit

  - name: using more than 60% of the file descriptors alerts
    interval: 1m
    input_series:
      - series: process_open_fds{job="nightjar", instance="m1"}
        values: 900x30
      - series: process_open_fds{job="nightjar", instance="m2"}
        values: 500x30
      - series: process_max_fds{job="nightjar", instance="m1"}
        values: 1024x30
      - series: process_max_fds{job="nightjar", instance="m2"}
        values: 1024x30
    alert_rule_test:
      - { alertname: NightjarFileDescriptorsLow, eval_time: 9m, exp_alerts: [] }
      - alertname: NightjarFileDescriptorsLow
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: nightjar, instance: m1, severity: warning }
            exp_annotations:
              summary: m1 uses more than 60% of its file descriptors.
              runbook: docs/operating/runbook.md#requests-fail-or-are-rejected
