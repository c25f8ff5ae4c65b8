# Alert rules for raftmq. `promtool test rules alerts_test.yml` tests them.
# The label `finding` is the code under which `raftmq doctor` reports the same fault.
groups:
  - name: raftmq
    rules:
      - alert: RaftmqTargetDown
        expr: up{job="raftmq"} == 0
        for: 1m
        labels: {severity: warning, finding: node-down}
        annotations:
          summary: "{{ $labels.instance }} does not respond to scrapes."

      - alert: RaftmqNoLeader
        expr: max by (cluster, node_id) (raftmq_has_leader) == 0
        for: 1m
        labels: {severity: critical, finding: no-leader}
        annotations:
          summary: "{{ $labels.node_id }} has no leader. Start a majority of its nodes."

      - alert: RaftmqReplicaNotReady
        expr: raftmq_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} on node {{ $labels.member }} is not ready. /readyz gives the reason."

      - alert: RaftmqReplicaDisconnected
        expr: max by (cluster, node_id, follower) (raftmq_replica_connected) == 0
        for: 2m
        labels: {severity: warning, finding: node-down}
        annotations:
          summary: "The leader of {{ $labels.node_id }} cannot reach node {{ $labels.follower }}."

      - alert: RaftmqReplicasMissing
        expr: max by (cluster, node_id) (raftmq_replicas_missing) > 0
        for: 5m
        labels: {severity: warning, finding: under-replicated}
        annotations:
          summary: "{{ $labels.node_id }} has fewer replicas than intended. Run raftmq cluster rebalance."

      - alert: RaftmqReplicaLagging
        expr: max by (cluster, node_id, follower) (raftmq_replica_lag_entries) > 10000
        for: 5m
        labels: {severity: warning, finding: replica-behind}
        annotations:
          summary: "Node {{ $labels.follower }} lags in {{ $labels.node_id }}. Check its disk and network."

      - alert: RaftmqFrequentElections
        expr: max by (cluster, node_id) (increase(raftmq_elections_total[15m])) > 6
        labels: {severity: warning, finding: frequent-elections}
        annotations:
          summary: "{{ $labels.node_id }} changes its leader often. The console lists the reasons."

      - alert: RaftmqSlowCommits
        expr: histogram_quantile(0.99, sum by (cluster, node_id, le) (rate(raftmq_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "More than 1% of commits in {{ $labels.node_id }} take over 500 ms."

      - alert: RaftmqSlowDisk
        expr: histogram_quantile(0.99, sum by (cluster, member, le) (rate(raftmq_fsync_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning, finding: disk-slow}
        annotations:
          summary: "More than 1% of log syncs on node {{ $labels.member }} take over 250 ms."

      - alert: RaftmqDiskHangs
        expr: max by (cluster, member) (raftmq_disk_hangs) == 1
        for: 1m
        labels: {severity: critical, finding: disk-failing}
        annotations:
          summary: "The disk of node {{ $labels.member }} does not complete a sync."

      - alert: RaftmqDiskSlowerThanPeers
        expr: max by (cluster, member) (raftmq_disk_slow) == 1
        for: 1m
        labels: {severity: warning, finding: disk-slow}
        annotations:
          summary: "The disk of node {{ $labels.member }} is much slower than the others, so the node declines leadership."

      - alert: RaftmqRetentionBlocked
        expr: max by (cluster, node_id) (raftmq_retention_blocked) == 1
        for: 1m
        labels: {severity: critical, finding: retention-blocked}
        annotations:
          summary: "Disks of {{ $labels.node_id }} are filling and no deletion would free space. Add disk space."

      - alert: RaftmqArchiveFailing
        expr: >-
          max by (cluster, node_id) (raftmq_archive_failing) == 1
          or max by (cluster, node_id) (increase(raftmq_archive_corrupt_reads_total[15m])) > 0
        for: 2m
        labels: {severity: warning, finding: archive-failing}
        annotations:
          summary: "Requests of {{ $labels.node_id }} to the archive fail, or find corrupt objects. Run raftmq backup status."

      - alert: RaftmqBackupBehind
        expr: >-
          max by (cluster, node_id) (raftmq_archive_behind) == 1
          or min by (cluster, node_id) (raftmq_archive_restorable) == 0
        for: 10m
        labels: {severity: critical, finding: backup-behind}
        annotations:
          summary: "A restore would lose recent data of {{ $labels.node_id }}. Run raftmq backup status."

      - alert: RaftmqBackupGap
        expr: >-
          min by (cluster, node_id) (increase(raftmq_archive_gaps_total[15m])) > 0
          or min by (cluster, node_id) (increase(raftmq_archive_losses_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Some past times of {{ $labels.node_id }} can no longer be restored. Run raftmq backup list."

      - alert: RaftmqClockSkew
        expr: max by (cluster, member) (raftmq_clock_skew) == 1
        for: 1m
        labels: {severity: warning, finding: clock-skew}
        annotations:
          summary: "The clock of node {{ $labels.member }} disagrees with the others. Check NTP."

      - alert: RaftmqCertificateExpiring
        expr: min by (instance) (raftmq_certificate_expiry_timestamp_seconds > 0) < time() + 14 * 86400
        labels: {severity: warning, finding: certificate-expiring}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires within 14 days, or has expired."

      - alert: RaftmqNodeDrained
        expr: max by (cluster, member) (raftmq_drained) == 1
        for: 6h
        labels: {severity: warning, finding: node-drained}
        annotations:
          summary: "Node {{ $labels.member }} has been drained for six hours. Run raftmq node drain {{ $labels.member }} --undo."

      - alert: RaftmqRetentionPaused
        expr: max by (cluster) (raftmq_retention_paused) == 1
        for: 6h
        labels: {severity: warning, finding: retention-paused}
        annotations:
          summary: "Retention in {{ $labels.cluster }} has been paused for six hours, so the disks keep filling."

      - alert: RaftmqBrokerNameTaken
        expr: max by (cluster, node_id) (raftmq_name_taken) == 1
        for: 1m
        labels: {severity: critical, finding: name-taken}
        annotations:
          summary: "{{ $labels.node_id }} is not registered, because another broker has its name."

      - alert: RaftmqDiskFilling
        expr: min by (cluster, member) (raftmq_disk_available_bytes / raftmq_disk_size_bytes) < 0.2
        for: 5m
        labels: {severity: warning, finding: disk-filling}
        annotations:
          summary: "The disk of node {{ $labels.member }} is over 80% full. Add space or shorten retention."

      - alert: RaftmqDiskFull
        expr: max by (cluster, member) (raftmq_disk_full) == 1
        for: 1m
        labels: {severity: critical, finding: disk-full}
        annotations:
          summary: "Node {{ $labels.member }} has no space for new messages."

      - alert: RaftmqMessagesDeletedEarly
        # A replica that replays its log repeats old increases, so all replicas must agree.
        expr: min by (cluster, node_id) (delta(raftmq_early_deleted_messages_total[15m])) > 0
        labels: {severity: critical, finding: deleted-early}
        annotations:
          summary: "{{ $labels.node_id }} deleted messages before their retention time to free space."

      - alert: RaftmqHistoryCorrupt
        expr: sum by (cluster, node_id) (increase(raftmq_history_corrupt_reads_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "An object with history of {{ $labels.node_id }} is corrupt or missing."

      - alert: RaftmqLogCorruption
        expr: raftmq_corrupt_frames > 0 or increase(raftmq_repaired_frames_total[1h]) > 0
        labels: {severity: warning, finding: data-corrupt}
        annotations:
          summary: "Node {{ $labels.member }} found corrupt data in {{ $labels.node_id }}. Check its disk."

      # In these two rules, the metric after `or` serves nodes before release 0.7.
      - alert: RaftmqTransactionStuck
        expr: max by (cluster, node_id) (raftmq_transaction_oldest_in_doubt_age_seconds or raftmq_transaction_oldest_pending_age_seconds) > 300
        for: 1m
        labels: {severity: warning, finding: transactions-undecided}
        annotations:
          summary: "A transaction in {{ $labels.node_id }} is undecided after 5 minutes. The console shows why."

      - alert: RaftmqTransactionOverdue
        expr: max by (cluster, node_id) (raftmq_transaction_oldest_in_doubt_age_seconds) > 1800
        for: 1m
        labels: {severity: critical, finding: transactions-undecided}
        annotations:
          summary: "A transaction in {{ $labels.node_id }} is undecided after 30 minutes. The console shows why."

      - alert: RaftmqTransactionsExpired
        expr: max by (cluster, node_id) (raftmq_transactions_awaiting_operator or raftmq_transactions_expired) > 0
        for: 1m
        labels: {severity: critical, finding: transactions-expired}
        annotations:
          summary: "Expired transactions in {{ $labels.node_id }} need a commit or a rollback."

      - alert: RaftmqTransactionsContradicted
        expr: max by (cluster, node_id) (raftmq_transactions_contradicted) > 0
        labels: {severity: critical, finding: transactions-contradicted}
        annotations:
          summary: "The outcome of a transaction may be wrong in {{ $labels.node_id }}. Run raftmq txn list --state contradicted."

      - alert: RaftmqConsumerLag
        expr: sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages) > 100000
        for: 10m
        labels: {severity: warning, finding: consumer-lag}
        annotations:
          summary: "{{ $labels.consumer_group }} is more than 100,000 messages behind."

      - alert: RaftmqConsumerStalled
        expr: max by (cluster, consumer_group, topic) (raftmq_oldest_owed_age_seconds) > 600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A message in {{ $labels.topic }} has waited {{ $value | humanizeDuration }} for {{ $labels.consumer_group }}. Run raftmq doctor."

      - alert: RaftmqBacklogFillsDisk
        expr: min by (cluster, consumer_group, topic) (raftmq_backlog_disk_full_timestamp_seconds > 0)
        for: 1m
        labels: {severity: warning, finding: backlog-fills-disk}
        annotations:
          summary: "The backlog of {{ $labels.consumer_group }} in {{ $labels.topic }} fills the disks by about {{ $value | humanizeTimestamp }}, and sends are then rejected. Run raftmq doctor."

      - alert: RaftmqTopicStopped
        expr: max by (cluster, consumer_group, topic) (raftmq_backlog_stops_topic) == 1
        for: 1m
        labels: {severity: critical, finding: topic-stopped}
        annotations:
          summary: "Sends to {{ $labels.topic }} are rejected, because the backlog of {{ $labels.consumer_group }} fills the disks. Add space, let it catch up, or give it up with raftmq group unsubscribe {{ $labels.consumer_group }} {{ $labels.topic }}."

      - alert: RaftmqDeadLetters
        expr: sum by (cluster, consumer_group) (raftmq_dead_letter_messages) > 0
        for: 5m
        labels: {severity: warning, finding: dead-letters}
        annotations:
          summary: "{{ $labels.consumer_group }} has dead-letter messages. Replay or purge them."

      - alert: RaftmqUnfinishedAtRisk
        # The second line serves brokers before release 0.8, which name no group.
        expr: >-
          min by (cluster, kind, group) (raftmq_group_unfinished_deadline_timestamp_seconds > 0)
          or on (cluster, kind) min by (cluster, kind) (raftmq_unfinished_deadline_timestamp_seconds > 0)
        for: 1m
        labels: {severity: warning, finding: unfinished-at-risk}
        annotations:
          summary: "Retention in {{ $labels.cluster }} can delete unfinished work ({{ $labels.kind }}{{ with $labels.group }} of {{ . }}{{ end }}) from about {{ $value | humanizeTimestamp }}. Run raftmq doctor."

      - alert: RaftmqUnfinishedLost
        expr: >-
          sum by (cluster, kind, group) (raftmq_group_unfinished_lost) > 0
          or on (cluster, kind) sum by (cluster, kind) (raftmq_unfinished_lost_undismissed) > 0
        for: 5m
        labels: {severity: critical, finding: unfinished-lost}
        annotations:
          summary: "Retention in {{ $labels.cluster }} has deleted unfinished work ({{ $labels.kind }}{{ with $labels.group }} of {{ . }}{{ end }}). Run raftmq loss list."

      - alert: RaftmqAccessDenials
        expr: sum by (cluster) (rate(raftmq_access_denials_total[5m])) > 1
        for: 5m
        labels: {severity: warning, finding: access-denied}
        annotations:
          summary: "Access control keeps denying requests in {{ $labels.cluster }}. The logs name the clients."

      - alert: RaftmqMirrorStalled
        expr: max by (cluster, node_id) (raftmq_mirror_stalled) > 0
        for: 1m
        labels: {severity: critical, finding: mirror-stalled}
        annotations:
          summary: "The mirror of {{ $labels.node_id }} is stalled. raftmq migrate status shows why."

      - alert: RaftmqMirrorLag
        expr: max by (cluster, node_id) (raftmq_mirror_lag_seconds) > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The mirror of {{ $labels.node_id }} is more than 5 minutes behind its source."

      - alert: RaftmqMirrorOvertaken
        expr: max by (cluster, node_id) (increase(raftmq_mirror_missed_messages_total[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The source's retention has overtaken the mirror of {{ $labels.node_id }}. Raise it, or the throttle."

      - alert: RaftmqBoundNear
        expr: max by (instance, node_id, bound) (raftmq_bound_used / raftmq_bound_limit) >= 0.8 < 0.99
        for: 5m
        labels: {severity: warning, finding: bound-near}
        annotations:
          summary: "{{ $labels.instance }} is near its bound of {{ $labels.bound }}. Run raftmq doctor."

      - alert: RaftmqBoundReached
        expr: max by (instance, node_id, bound) (raftmq_bound_used / raftmq_bound_limit) >= 0.99
        for: 1m
        labels: {severity: critical, finding: bound-reached}
        annotations:
          summary: "{{ $labels.instance }} has reached its bound of {{ $labels.bound }}. Run raftmq doctor."
