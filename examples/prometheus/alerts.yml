# Alert rules for millrace. Validate changes with `promtool check rules`.
#
# One Prometheus may scrape several clusters. So a rule that asks all nodes of a cluster keeps every label of their
# targets but `instance` and `pod`. Where one healthy node would silence it, it also goes by the cluster's id.
groups:
  - name: millrace
    rules:
      # A node that is down serves no metrics. The job name finds a node that has never been up.
      - alert: MillraceNodeDown
        expr: up{job="millrace"} == 0 or (up == 0 and on (job, instance) last_over_time(millrace_build_info[1d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#a-node-is-down
          summary: '{{ $labels.instance }} cannot be scraped.'
      - alert: MillraceNodeSilent
        expr: |
          max without (instance, pod) (
            millrace_node_up * on (job, instance) group_left (cluster_id) max by (job, instance, cluster_id) (millrace_build_info)
            or on (job, instance) millrace_node_up
          ) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#a-node-is-down
          summary: 'Node {{ $labels.node }} does not fetch metadata: it is down, is unreachable, or has never joined.'
      - alert: MillraceLinkBroken
        expr: millrace_link_broken_seconds > 30
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#a-link-is-broken
          summary: 'Node {{ $labels.from }} cannot reach {{ $labels.role }} {{ $labels.to }}: {{ $labels.error }}.'
      - alert: MillraceClockWrong
        expr: millrace_wrong_clock_seconds != 0 or on (instance) max by (instance) (millrace_retention_held) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/operating.md#a-clock-is-wrong
          summary: 'The clock of {{ $labels.instance }} has jumped, or is far from those of the other nodes.'
      - alert: MillraceControllerWithoutVote
        expr: millrace_quorum_voter == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/cluster.md#add-a-node
          summary: '{{ $labels.instance }} is a controller, but has not joined the voters.'
      - alert: MillraceThreadSilent
        expr: millrace_shard_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/troubleshooting.md#collect-a-support-bundle
          summary: 'Shard {{ $labels.shard }} of {{ $labels.instance }} does not respond.'
      - alert: MillracePartitionsOffline
        expr: max without (instance, pod) (millrace_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#a-partition-is-offline
          summary: '{{ $value }} partitions are offline.'
      - alert: MillracePartitionsRefuseProducers
        expr: max without (instance, pod) (millrace_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#replication-factor-and-in-sync-replicas
          summary: '{{ $value }} partitions reject acks=all: their ISR is below min.insync.replicas.'
      - alert: MillracePartitionsLackReplicas
        expr: max without (instance, pod) (millrace_under_replicated_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/cluster.md#recover-from-failures
          summary: '{{ $value }} partitions are under-replicated.'
      - alert: MillraceReplicaLags
        expr: millrace_replica_lag_seconds > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/cluster.md#a-follower-is-slow
          summary: 'A follower has been behind its leader on {{ $labels.instance }} for {{ $value | humanizeDuration }}.'
      - alert: MillraceUncleanElection
        expr: increase(millrace_unclean_elections_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#a-partition-is-offline
          summary: 'An unclean leader election may have lost acknowledged records.'
      - alert: MillraceBrokerFenced
        expr: max without (instance, pod) (millrace_brokers_fenced) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/cluster.md#a-node-is-down
          summary: '{{ $value }} brokers are fenced.'
      - alert: MillraceNoController
        expr: |
          max without (instance, pod) (
            millrace_quorum_leader * on (job, instance) group_left (cluster_id) max by (job, instance, cluster_id) (millrace_build_info)
            or on (job, instance) millrace_quorum_leader
          ) == -1
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/cluster.md#the-quorum-is-lost
          summary: 'No node reaches an active controller: the quorum has lost its majority.'
      - alert: MillraceDiskFull
        expr: millrace_disk_full == 1
        labels: {severity: critical}
        annotations:
          manual: docs/operating.md#a-full-disk
          summary: '{{ $labels.instance }} rejects produce requests: its disk is full.'
      - alert: MillraceLogDirectoryFailed
        expr: millrace_log_directory_offline == 1
        labels: {severity: critical}
        annotations:
          manual: docs/disks.md#replace-a-disk
          summary: '{{ $labels.directory }} of {{ $labels.instance }} has failed.'
      - alert: MillraceSegmentDamaged
        expr: increase(millrace_damaged_segments_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          manual: docs/bad-disk.md#a-damaged-replica
          summary: 'A segment on {{ $labels.instance }} is corrupt.'
      - alert: MillraceRepairIsStuck
        expr: millrace_damaged_replicas{state="repairing"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/bad-disk.md#a-damaged-replica
          summary: 'A damaged replica on {{ $labels.instance }} is still not repaired: see millrace status.'
      - alert: MillraceRecordsLost
        expr: millrace_damaged_replicas{state="lost"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/bad-disk.md#records-that-no-replica-has
          summary: 'A partition on {{ $labels.instance }} lacks records that no other replica has: see millrace status.'
      - alert: MillraceTransactionHangs
        expr: millrace_open_transaction_seconds{state="Hanging"}
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/operating.md#hanging-transactions
          summary: 'A transaction hangs in {{ $labels.topic }}-{{ $labels.partition }} from offset {{ $labels.start_offset }} on.'
      - alert: MillraceTransactionOpenForLong
        expr: millrace_open_transaction_seconds{state!="Hanging"} > 900
        labels: {severity: warning}
        annotations:
          manual: docs/operating.md#hanging-transactions
          summary: 'read_committed consumers of {{ $labels.topic }}-{{ $labels.partition }} have waited {{ $value | humanizeDuration }} for a transaction.'
      - alert: MillraceTransactionMarkerRefused
        expr: millrace_transaction_marker_refused > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          manual: docs/operating.md#hanging-transactions
          summary: '{{ $labels.topic }}-{{ $labels.partition }} rejects the marker of transaction {{ $labels.transactional_id }}.'
      - alert: MillraceGroupLagUnknown
        expr: count by (group, cause) (millrace_group_lag_unknown)
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/metrics.md#missing-and-unknown-values
          summary: 'The lag of {{ $labels.group }} is unknown in {{ $value }} partitions: {{ $labels.cause }}.'
      # A record that is delayed for longer, or that waits for its dead-letter topic, holds the start offset too.
      - alert: MillraceQueueStalled
        expr: count by (group, topic) (millrace_group_lag > 0 and changes(millrace_share_start_offset[15m]) == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/queues.md#watch-a-queue
          summary: 'The oldest record of {{ $value }} partitions of {{ $labels.topic }} waits for the share group {{ $labels.group }}.'
      - alert: MillraceQueueHeldUp
        expr: count by (group, topic, cause) (millrace_share_notice{cause=~"dead_letters|limit|reading|state"})
        for: 1m
        labels: {severity: warning}
        annotations:
          manual: docs/queues.md#notices
          summary: 'The share group {{ $labels.group }} is held up in {{ $value }} partitions of {{ $labels.topic }}: {{ $labels.cause }}.'
      - alert: MillraceQueueLostRecords
        expr: count by (group, topic) (millrace_share_notice{cause=~"lost|overtaken"})
        labels: {severity: critical}
        annotations:
          manual: docs/queues.md#notices
          summary: 'Records of {{ $labels.topic }} were removed before the share group {{ $labels.group }} had settled them.'
      - alert: MillraceGroupWillLoseRecords
        expr: min by (group, topic) (millrace_group_data_loss_seconds) < 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/groups.md#time-until-a-group-loses-data
          summary: 'Retention may delete records of {{ $labels.topic }} in {{ $value | humanizeDuration }}, before {{ $labels.group }} has consumed them.'
      - alert: MillraceGroupFarBehind
        expr: millrace_held_for_groups_used_ratio_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/operating.md#hold-retention-for-consumer-groups
          summary: 'A retention hold is near its limit: records will soon be deleted unread.'
      - alert: MillraceGroupMissedRecords
        expr: increase(millrace_unread_deleted_bytes_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          manual: docs/operating.md#hold-retention-for-consumer-groups
          summary: 'A retention hold reached its limit: records were deleted unread.'
      - alert: MillraceBalancerBlocked
        expr: millrace_balance_obstacles > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/troubleshooting.md#the-balancer-does-not-move-replicas
          summary: 'The balancer cannot repair, empty or relieve a broker: millrace cluster balance shows why.'
      - alert: MillraceMoveStandsStill
        expr: millrace_balance_move_idle_seconds > 600
        labels: {severity: warning}
        annotations:
          manual: docs/balancing.md#watch-the-moves
          summary: 'A reassignment has made no progress for ten minutes: millrace cluster balance shows which.'
      - alert: MillraceBrokerSlow
        expr: millrace_balance_slow_broker == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/balancing.md#a-slow-broker
          summary: 'Broker {{ $labels.node }} is far slower than its peers, so its partitions have one in-sync copy less.'
      - alert: MillraceTierFailing
        expr: millrace_tier_failures > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/tiered-storage.md#when-the-store-fails
          summary: 'Tiered storage fails on {{ $labels.instance }}: millrace status shows why.'
      - alert: MillraceTierBehind
        expr: millrace_tier_pending_seconds > 1800
        labels: {severity: warning}
        annotations:
          manual: docs/troubleshooting.md#tiered-storage-or-a-restore-fails
          summary: 'A segment on {{ $labels.instance }} has waited {{ $value | humanizeDuration }} for its upload.'
      - alert: MillraceMirrorDiffers
        expr: millrace_mirror_stopped_partitions + millrace_mirror_incomplete_partitions > 0
        labels: {severity: critical}
        annotations:
          manual: docs/mirroring.md#stopped-partitions
          summary: '{{ $labels.topic }} differs from its source {{ $labels.source }}: millrace mirror status shows why.'
      - alert: MillraceMirrorBehind
        expr: millrace_mirror_lag_seconds > 300 or millrace_mirror_failing_partitions > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/troubleshooting.md#a-mirror-fails-or-stops
          summary: 'The mirror of {{ $labels.topic }} is behind {{ $labels.source }}, or cannot read it.'
      - alert: MillraceMirrorFailing
        expr: millrace_mirror_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/troubleshooting.md#a-mirror-fails-or-stops
          summary: 'Topics, configs, offsets or ACLs of {{ $labels.source }} are not copied: millrace mirror status shows why.'
      - alert: MillraceMirrorHasGaps
        expr: millrace_mirror_gaps > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          manual: docs/mirroring.md#what-cannot-follow
          summary: 'A failover from {{ $labels.source }} would leave offsets, holds or schemas behind: millrace mirror status names them.'
      - alert: MillraceCertificateExpiresSoon
        expr: millrace_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          manual: docs/security.md#renew-certificates
          summary: 'The certificate of listener {{ $labels.listener }} on {{ $labels.instance }} expires within 14 days, or has expired.'
      - alert: MillraceListenerOpen
        expr: millrace_listener_open == 1
        labels: {severity: warning}
        annotations:
          manual: docs/security.md#open-listeners
          summary: 'Whoever reaches listener {{ $labels.listener }} of {{ $labels.instance }} may read, write and delete everything.'
      - alert: MillraceClientTooOld
        expr: increase(millrace_too_old_requests_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          manual: docs/clients.md#old-clients
          summary: 'A client of {{ $labels.instance }} sends requests that are too old to be served. The log names it.'
