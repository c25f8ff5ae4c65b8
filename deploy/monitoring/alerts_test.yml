# Each series is healthy for ten minutes and then shows the fault.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="raftmq",instance="mq1:10915"}'
        values: 1x9 0x30
    alert_rule_test:
      - {alertname: RaftmqTargetDown, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqTargetDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, finding: node-down, job: "raftmq", instance: "mq1:10915"}
            exp_annotations:
              summary: "mq1:10915 does not respond to scrapes."

  - interval: 1m
    input_series:
      - series: 'raftmq_has_leader{cluster="c",node_id="broker-a",member="1"}'
        values: 1x9 0x30
      - series: 'raftmq_has_leader{cluster="c",node_id="broker-a",member="2"}'
        values: 0x40
    alert_rule_test:
      - {alertname: RaftmqNoLeader, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqNoLeader
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: no-leader, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "broker-a has no leader. Start a majority of its nodes."

  - interval: 1m
    input_series:
      - series: 'raftmq_ready{cluster="c",node_id="broker-a",member="1"}'
        values: 1x9 0x30
    alert_rule_test:
      - {alertname: RaftmqReplicaNotReady, eval_time: 19m, exp_alerts: []}
      - alertname: RaftmqReplicaNotReady
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: "c", node_id: "broker-a", member: "1"}
            exp_annotations:
              summary: "broker-a on node 1 is not ready. /readyz gives the reason."

  - interval: 1m
    input_series:
      - series: 'raftmq_replica_connected{cluster="c",node_id="broker-a",member="1",follower="2"}'
        values: 1x9 0x30
    alert_rule_test:
      - {alertname: RaftmqReplicaDisconnected, eval_time: 11m, exp_alerts: []}
      - alertname: RaftmqReplicaDisconnected
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, finding: node-down, cluster: "c", node_id: "broker-a", follower: "2"}
            exp_annotations:
              summary: "The leader of broker-a cannot reach node 2."

  - interval: 1m
    input_series:
      - series: 'raftmq_replica_lag_entries{cluster="c",node_id="broker-a",member="1",follower="2"}'
        values: 50x9 20000x30
    alert_rule_test:
      - {alertname: RaftmqReplicaLagging, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqReplicaLagging
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, finding: replica-behind, cluster: "c", node_id: "broker-a", follower: "2"}
            exp_annotations:
              summary: "Node 2 lags in broker-a. Check its disk and network."

  - interval: 1m
    input_series:
      - series: 'raftmq_elections_total{cluster="c",node_id="broker-a",member="1"}'
        values: 1x4 3x4 4+1x30
    alert_rule_test:
      - {alertname: RaftmqFrequentElections, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqFrequentElections
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, finding: frequent-elections, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "broker-a changes its leader often. The console lists the reasons."

  - interval: 1m
    input_series:
      - series: 'raftmq_commit_duration_seconds_bucket{cluster="c",node_id="broker-a",member="1",le="0.1"}'
        values: 0+60x9 540x30
      - series: 'raftmq_commit_duration_seconds_bucket{cluster="c",node_id="broker-a",member="1",le="2.5"}'
        values: 0+60x40
      - series: 'raftmq_commit_duration_seconds_bucket{cluster="c",node_id="broker-a",member="1",le="+Inf"}'
        values: 0+60x40
    alert_rule_test:
      - {alertname: RaftmqSlowCommits, eval_time: 19m, exp_alerts: []}
      - alertname: RaftmqSlowCommits
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "More than 1% of commits in broker-a take over 500 ms."

  - interval: 1m
    input_series:
      - series: 'raftmq_fsync_duration_seconds_bucket{cluster="c",node_id="broker-a",member="1",le="0.1"}'
        values: 0+60x9 540x30
      - series: 'raftmq_fsync_duration_seconds_bucket{cluster="c",node_id="broker-a",member="1",le="2.5"}'
        values: 0+60x40
      - series: 'raftmq_fsync_duration_seconds_bucket{cluster="c",node_id="broker-a",member="1",le="+Inf"}'
        values: 0+60x40
    alert_rule_test:
      - {alertname: RaftmqSlowDisk, eval_time: 19m, exp_alerts: []}
      - alertname: RaftmqSlowDisk
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: warning, finding: disk-slow, cluster: "c", member: "1"}
            exp_annotations:
              summary: "More than 1% of log syncs on node 1 take over 250 ms."

  - interval: 1m
    input_series:
      - series: 'raftmq_disk_hangs{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqDiskHangs, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqDiskHangs
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: disk-failing, cluster: "c", member: "1"}
            exp_annotations:
              summary: "The disk of node 1 does not complete a sync."

  - interval: 1m
    input_series:
      - series: 'raftmq_disk_slow{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqDiskSlowerThanPeers, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqDiskSlowerThanPeers
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, finding: disk-slow, cluster: "c", member: "1"}
            exp_annotations:
              summary: "The disk of node 1 is much slower than the others, so the node declines leadership."

  - interval: 1m
    input_series:
      - series: 'raftmq_retention_blocked{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqRetentionBlocked, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqRetentionBlocked
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: retention-blocked, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "Disks of broker-a are filling and no deletion would free space. Add disk space."

  - interval: 1m
    input_series:
      - series: 'raftmq_archive_failing{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
      - series: 'raftmq_archive_corrupt_reads_total{cluster="c",node_id="broker-b",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqArchiveFailing, eval_time: 11m, exp_alerts: []}
      - alertname: RaftmqArchiveFailing
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, finding: archive-failing, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "Requests of broker-a to the archive fail, or find corrupt objects. Run raftmq backup status."
          - exp_labels: {severity: warning, finding: archive-failing, cluster: "c", node_id: "broker-b"}
            exp_annotations:
              summary: "Requests of broker-b to the archive fail, or find corrupt objects. Run raftmq backup status."

  - interval: 1m
    input_series:
      - series: 'raftmq_archive_behind{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
      - series: 'raftmq_archive_restorable{cluster="c",node_id="broker-b",member="1"}'
        values: 1x9 0x30
    alert_rule_test:
      - {alertname: RaftmqBackupBehind, eval_time: 19m, exp_alerts: []}
      - alertname: RaftmqBackupBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: critical, finding: backup-behind, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "A restore would lose recent data of broker-a. Run raftmq backup status."
          - exp_labels: {severity: critical, finding: backup-behind, cluster: "c", node_id: "broker-b"}
            exp_annotations:
              summary: "A restore would lose recent data of broker-b. Run raftmq backup status."

  - interval: 1m
    input_series:
      - series: 'raftmq_archive_gaps_total{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
      - series: 'raftmq_archive_losses_total{cluster="c",node_id="broker-b",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqBackupGap, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqBackupGap
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "Some past times of broker-a can no longer be restored. Run raftmq backup list."
          - exp_labels: {severity: warning, cluster: "c", node_id: "broker-b"}
            exp_annotations:
              summary: "Some past times of broker-b can no longer be restored. Run raftmq backup list."

  - interval: 1m
    input_series:
      - series: 'raftmq_clock_skew{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqClockSkew, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqClockSkew
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, finding: clock-skew, cluster: "c", member: "1"}
            exp_annotations:
              summary: "The clock of node 1 disagrees with the others. Check NTP."

  - interval: 1m
    input_series:
      - series: 'raftmq_replicas_missing{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqReplicasMissing, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqReplicasMissing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, finding: under-replicated, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "broker-a has fewer replicas than intended. Run raftmq cluster rebalance."

  - interval: 1m
    input_series:
      - series: 'raftmq_name_taken{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqBrokerNameTaken, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqBrokerNameTaken
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: name-taken, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "broker-a is not registered, because another broker has its name."

  - interval: 1m
    input_series:
      - series: 'raftmq_disk_available_bytes{cluster="c",node_id="broker-a",member="1"}'
        values: 21x9 19x30
      - series: 'raftmq_disk_size_bytes{cluster="c",node_id="broker-a",member="1"}'
        values: 100x40
    alert_rule_test:
      - {alertname: RaftmqDiskFilling, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqDiskFilling
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, finding: disk-filling, cluster: "c", member: "1"}
            exp_annotations:
              summary: "The disk of node 1 is over 80% full. Add space or shorten retention."

  - interval: 1m
    input_series:
      - series: 'raftmq_disk_full{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqDiskFull, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqDiskFull
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: disk-full, cluster: "c", member: "1"}
            exp_annotations:
              summary: "Node 1 has no space for new messages."

  - interval: 1m
    input_series:
      - series: 'raftmq_early_deleted_messages_total{cluster="c",node_id="broker-a",member="1"}'
        values: 7x9 90x30
      - series: 'raftmq_early_deleted_messages_total{cluster="c",node_id="broker-a",member="2"}'
        values: 0x3 7x5 90x30
    alert_rule_test:
      - {alertname: RaftmqMessagesDeletedEarly, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqMessagesDeletedEarly
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, finding: deleted-early, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "broker-a deleted messages before their retention time to free space."

  - interval: 1m
    input_series:
      - series: 'raftmq_history_corrupt_reads_total{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 2x30
    alert_rule_test:
      - {alertname: RaftmqHistoryCorrupt, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqHistoryCorrupt
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "An object with history of broker-a is corrupt or missing."

  - interval: 1m
    input_series:
      - series: 'raftmq_corrupt_frames{cluster="c",node_id="broker-a",member="1"}'
        values: 0x40
      - series: 'raftmq_repaired_frames_total{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqLogCorruption, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqLogCorruption
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, finding: data-corrupt, cluster: "c", node_id: "broker-a", member: "1"}
            exp_annotations:
              summary: "Node 1 found corrupt data in broker-a. Check its disk."

  - interval: 1m
    input_series:
      - series: 'raftmq_transaction_oldest_pending_age_seconds{cluster="c",node_id="broker-a",member="1"}'
        values: 5x9 60+60x30
    alert_rule_test:
      - {alertname: RaftmqTransactionStuck, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqTransactionStuck
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, finding: transactions-undecided, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "A transaction in broker-a is undecided after 5 minutes. The console shows why."

  - interval: 1m
    input_series:
      - series: 'raftmq_transactions_expired{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqTransactionsExpired, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqTransactionsExpired
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: transactions-expired, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "Expired transactions in broker-a need a commit or a rollback."

  - interval: 1m
    input_series:
      - series: 'raftmq_transactions_contradicted{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqTransactionsContradicted, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqTransactionsContradicted
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, finding: transactions-contradicted, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "The outcome of a transaction may be wrong in broker-a. Run raftmq txn list --state contradicted."

  - interval: 1m
    input_series:
      - series: 'rocketmq_consumer_lag_messages{cluster="c",consumer_group="G",node_id="broker-a"}'
        values: 0x9 60000x30
      - series: 'rocketmq_consumer_lag_messages{cluster="c",consumer_group="G",node_id="broker-b"}'
        values: 60000x40
    alert_rule_test:
      - {alertname: RaftmqConsumerLag, eval_time: 19m, exp_alerts: []}
      - alertname: RaftmqConsumerLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, finding: consumer-lag, cluster: "c", consumer_group: "G"}
            exp_annotations:
              summary: "G is more than 100,000 messages behind."

  - interval: 1m
    input_series:
      - series: 'raftmq_dead_letter_messages{cluster="c",consumer_group="G"}'
        values: 0x9 2x30
    alert_rule_test:
      - {alertname: RaftmqDeadLetters, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqDeadLetters
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, finding: dead-letters, cluster: "c", consumer_group: "G"}
            exp_annotations:
              summary: "G has dead-letter messages. Replay or purge them."

  - interval: 1m
    input_series:
      - series: 'raftmq_access_denials_total{cluster="c",node_id="broker-a",member="1"}'
        values: 0+1x9 600+600x30
    alert_rule_test:
      - {alertname: RaftmqAccessDenials, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqAccessDenials
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, finding: access-denied, cluster: "c"}
            exp_annotations:
              summary: "Access control keeps denying requests in c. The logs name the clients."

  - interval: 1m
    input_series:
      - series: 'raftmq_mirror_stalled{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x30
    alert_rule_test:
      - {alertname: RaftmqMirrorStalled, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqMirrorStalled
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: mirror-stalled, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "The mirror of broker-a is stalled. raftmq migrate status shows why."

  - interval: 1m
    input_series:
      - series: 'raftmq_mirror_lag_seconds{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 301x30
    alert_rule_test:
      - {alertname: RaftmqMirrorLag, eval_time: 19m, exp_alerts: []}
      - alertname: RaftmqMirrorLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "The mirror of broker-a is more than 5 minutes behind its source."

  - interval: 1m
    input_series:
      - series: 'raftmq_mirror_missed_messages_total{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 5x30
    alert_rule_test:
      - {alertname: RaftmqMirrorOvertaken, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqMirrorOvertaken
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "The source's retention has overtaken the mirror of broker-a. Raise it, or the throttle."

  - interval: 1m
    input_series:
      - series: 'raftmq_certificate_expiry_timestamp_seconds{instance="mq1:10915",node_id="broker-a"}'
        values: 0x4 9000000x4 86400x30
    alert_rule_test:
      - {alertname: RaftmqCertificateExpiring, eval_time: 9m, exp_alerts: []}
      - alertname: RaftmqCertificateExpiring
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, finding: certificate-expiring, instance: "mq1:10915"}
            exp_annotations:
              summary: "The TLS certificate of mq1:10915 expires within 14 days, or has expired."

  - interval: 1m
    input_series:
      - series: 'raftmq_drained{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x400
    alert_rule_test:
      - {alertname: RaftmqNodeDrained, eval_time: 369m, exp_alerts: []}
      - alertname: RaftmqNodeDrained
        eval_time: 370m
        exp_alerts:
          - exp_labels: {severity: warning, finding: node-drained, cluster: "c", member: "1"}
            exp_annotations:
              summary: "Node 1 has been drained for six hours. Run raftmq node drain 1 --undo."

  - interval: 1m
    input_series:
      - series: 'raftmq_retention_paused{cluster="c",node_id="broker-a",member="1"}'
        values: 0x9 1x400
    alert_rule_test:
      - {alertname: RaftmqRetentionPaused, eval_time: 369m, exp_alerts: []}
      - alertname: RaftmqRetentionPaused
        eval_time: 370m
        exp_alerts:
          - exp_labels: {severity: warning, finding: retention-paused, cluster: "c"}
            exp_annotations:
              summary: "Retention in c has been paused for six hours, so the disks keep filling."

  - interval: 1m
    input_series:
      - series: 'raftmq_bound_used{instance="mq1:10915",node_id="broker-a",bound="connections"}'
        values: 79x9 80x9 100x9
      - series: 'raftmq_bound_limit{instance="mq1:10915",node_id="broker-a",bound="connections"}'
        values: 100x29
    alert_rule_test:
      - {alertname: RaftmqBoundNear, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqBoundNear
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, finding: bound-near, instance: "mq1:10915", node_id: "broker-a", bound: "connections"}
            exp_annotations:
              summary: "mq1:10915 is near its bound of connections. Run raftmq doctor."
      - {alertname: RaftmqBoundReached, eval_time: 20m, exp_alerts: []}
      - alertname: RaftmqBoundReached
        eval_time: 21m
        exp_alerts:
          - exp_labels: {severity: critical, finding: bound-reached, instance: "mq1:10915", node_id: "broker-a", bound: "connections"}
            exp_annotations:
              summary: "mq1:10915 has reached its bound of connections. Run raftmq doctor."

  - interval: 1m
    input_series:
      - series: 'raftmq_unfinished_deadline_timestamp_seconds{cluster="c",node_id="broker-a",member="1",kind="messages"}'
        values: 0x9 86400x30
      - series: 'raftmq_unfinished_deadline_timestamp_seconds{cluster="c",node_id="broker-b",member="1",kind="messages"}'
        values: 0x40
    alert_rule_test:
      - {alertname: RaftmqUnfinishedAtRisk, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqUnfinishedAtRisk
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, finding: unfinished-at-risk, cluster: "c", kind: "messages"}
            exp_annotations:
              summary: "Retention in c can delete unfinished work (messages) from about 1970-01-02 00:00:00 +0000 UTC. Run raftmq doctor."

  - interval: 1m
    input_series:
      - series: 'raftmq_unfinished_lost_undismissed{cluster="c",node_id="broker-a",member="1",kind="messages"}'
        values: 0x9 1x9 0x9
    alert_rule_test:
      - {alertname: RaftmqUnfinishedLost, eval_time: 14m, exp_alerts: []}
      - alertname: RaftmqUnfinishedLost
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, finding: unfinished-lost, cluster: "c", kind: "messages"}
            exp_annotations:
              summary: "Retention in c has deleted unfinished work (messages). Run raftmq loss list."
      - {alertname: RaftmqUnfinishedLost, eval_time: 20m, exp_alerts: []}

  # Each group has its own alert, which can be silenced.
  - interval: 1m
    input_series:
      - series: 'raftmq_unfinished_lost_undismissed{cluster="c",node_id="broker-a",member="1",kind="messages"}'
        values: 1x9
      - series: 'raftmq_group_unfinished_lost{cluster="c",node_id="broker-a",member="1",kind="messages",group="billing"}'
        values: 1x9
      - series: 'raftmq_group_unfinished_lost{cluster="c",node_id="broker-a",member="1",kind="messages",group="shipping"}'
        values: 0x9
    alert_rule_test:
      - alertname: RaftmqUnfinishedLost
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, finding: unfinished-lost, cluster: "c", kind: "messages", group: "billing"}
            exp_annotations:
              summary: "Retention in c has deleted unfinished work (messages of billing). Run raftmq loss list."

  # Transactions whose checker said rollback raise no alert.
  - interval: 1m
    input_series:
      - series: 'raftmq_transactions_expired{cluster="c",node_id="broker-a",member="1"}'
        values: 3x20
      - series: 'raftmq_transactions_awaiting_operator{cluster="c",node_id="broker-a",member="1"}'
        values: 0x20
      - series: 'raftmq_transaction_oldest_pending_age_seconds{cluster="c",node_id="broker-a",member="1"}'
        values: 900x20
      - series: 'raftmq_transaction_oldest_in_doubt_age_seconds{cluster="c",node_id="broker-a",member="1"}'
        values: 0x20
    alert_rule_test:
      - {alertname: RaftmqTransactionsExpired, eval_time: 15m, exp_alerts: []}
      - {alertname: RaftmqTransactionStuck, eval_time: 15m, exp_alerts: []}

  # A few payments that nobody consumes are enough, and a group that keeps up raises nothing.
  - interval: 1m
    input_series:
      - series: 'raftmq_oldest_owed_age_seconds{cluster="c",node_id="broker-a",member="1",topic="Pay",consumer_group="billing"}'
        values: 0+60x31 0x5
      - series: 'raftmq_oldest_owed_age_seconds{cluster="c",node_id="broker-a",member="1",topic="Pay",consumer_group="audit"}'
        values: 5x36
    alert_rule_test:
      - {alertname: RaftmqConsumerStalled, eval_time: 15m, exp_alerts: []}
      - alertname: RaftmqConsumerStalled
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: "c", topic: "Pay", consumer_group: "billing"}
            exp_annotations:
              summary: "A message in Pay has waited 16m 0s for billing. Run raftmq doctor."
      - {alertname: RaftmqConsumerStalled, eval_time: 33m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: 'raftmq_backlog_disk_full_timestamp_seconds{cluster="c",node_id="broker-a",member="1",topic="Pay",consumer_group="billing"}'
        values: 0x4 86400x15
      - series: 'raftmq_backlog_stops_topic{cluster="c",node_id="broker-a",member="1",topic="Pay",consumer_group="billing"}'
        values: 0x9 1x10
    alert_rule_test:
      - {alertname: RaftmqBacklogFillsDisk, eval_time: 5m, exp_alerts: []}
      - alertname: RaftmqBacklogFillsDisk
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, finding: backlog-fills-disk, cluster: "c", topic: "Pay", consumer_group: "billing"}
            exp_annotations:
              summary: "The backlog of billing in Pay fills the disks by about 1970-01-02 00:00:00 +0000 UTC, and sends are then rejected. Run raftmq doctor."
      - {alertname: RaftmqTopicStopped, eval_time: 10m, exp_alerts: []}
      - alertname: RaftmqTopicStopped
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, finding: topic-stopped, cluster: "c", topic: "Pay", consumer_group: "billing"}
            exp_annotations:
              summary: "Sends to Pay are rejected, because the backlog of billing fills the disks. Add space, let it catch up, or give it up with raftmq group unsubscribe billing Pay."

  - interval: 1m
    input_series:
      - series: 'raftmq_transaction_oldest_in_doubt_age_seconds{cluster="c",node_id="broker-a",member="1"}'
        values: 0+60x40
    alert_rule_test:
      - {alertname: RaftmqTransactionOverdue, eval_time: 31m, exp_alerts: []}
      - alertname: RaftmqTransactionOverdue
        eval_time: 32m
        exp_alerts:
          - exp_labels: {severity: critical, finding: transactions-undecided, cluster: "c", node_id: "broker-a"}
            exp_annotations:
              summary: "A transaction in broker-a is undecided after 30 minutes. The console shows why."
