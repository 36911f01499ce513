# What deserves an alert: docs/operating.md says why, and what to do. `promtool check rules` knows whether it is right.
groups:
  - name: millrace
    rules:
      # A node that is down has no metrics to say so. The job's name finds a node that has never been up.
      - alert: MillraceNodeDown
        expr: up{job="millrace"} == 0 or (up == 0 and on (job, instance) last_over_time(millrace_build_info[1d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} does not answer Prometheus.'
      - alert: MillraceNodeSilent
        expr: max by (node) (millrace_node_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Node {{ $labels.node }} does not fetch metadata: it is down, is cut off, or has never joined.'
      - alert: MillraceControllerWithoutVote
        expr: millrace_quorum_voter == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is a controller, but has not joined the voters.'
      - alert: MillraceThreadSilent
        expr: millrace_shard_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Thread {{ $labels.shard }} of {{ $labels.instance }} does not respond.'
      - alert: MillracePartitionsOffline
        expr: max(millrace_offline_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} partitions have no leader that serves them.'
      - alert: MillracePartitionsRefuseProducers
        expr: max(millrace_under_min_isr_partitions) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} partitions refuse acks=all, for want of replicas in sync.'
      - alert: MillracePartitionsLackReplicas
        expr: max(millrace_under_replicated_partitions) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} partitions have a replica that is not in sync.'
      - alert: MillraceReplicaLags
        expr: millrace_replica_lag_seconds > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A replica has lacked records for {{ $value | humanizeDuration }}, as {{ $labels.instance }} sees it.'
      - alert: MillraceUncleanElection
        expr: increase(millrace_unclean_elections_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: 'A partition has a leader that may lack acknowledged records.'
      - alert: MillraceBrokerFenced
        expr: max(millrace_brokers_fenced) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} brokers do not serve.'
      - alert: MillraceNoController
        expr: max(millrace_quorum_leader) == -1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No node hears an active controller: the quorum has lost its majority.'
      - alert: MillraceDiskFull
        expr: millrace_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} refuses producers: its disk is full.'
      - alert: MillraceLogDirectoryFailed
        expr: millrace_log_directory_offline == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.directory }} of {{ $labels.instance }} has failed.'
      - alert: MillraceSegmentDamaged
        expr: increase(millrace_damaged_segments_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} has changed stored records.'
      - alert: MillraceTransactionHangs
        expr: millrace_open_transaction_seconds{state="Hanging"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A transaction hangs in {{ $labels.topic }}-{{ $labels.partition }} from offset {{ $labels.start_offset }} on.'
      - alert: MillraceTransactionOpenForLong
        expr: millrace_open_transaction_seconds{state!="Hanging"} > 900
        labels: {severity: warning}
        annotations:
          summary: 'Readers of {{ $labels.topic }}-{{ $labels.partition }} have waited {{ $value | humanizeDuration }} for a transaction.'
      - alert: MillraceTransactionMarkerRefused
        expr: millrace_transaction_marker_refused > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.topic }}-{{ $labels.partition }} refuses the end of transaction {{ $labels.transactional_id }}.'
      - alert: MillraceGroupLagUnknown
        expr: count by (group, cause) (millrace_group_lag_unknown)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The lag of {{ $labels.group }} is unknown in {{ $value }} partitions: {{ $labels.cause }}.'
      - alert: MillraceGroupFarBehind
        expr: millrace_held_for_groups_used_ratio_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A group that retention waits for is far behind: soon its records are deleted unread.'
      - alert: MillraceGroupMissedRecords
        expr: increase(millrace_unread_deleted_bytes_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: 'Records were deleted before a group had read them that retention waits for.'
