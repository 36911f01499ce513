# Recording rules that give millrace's metrics the names and labels of two exporters for Apache Kafka, so that their
# dashboards and alerts keep working. docs/metrics.md names the series that have no equivalent.
#
# Let `evaluation_interval` equal the scrape interval, or `irate` sees steps. The rules read only millrace's series, so
# one Prometheus can scrape Kafka too.
#
# A node limits its series of single partitions. Beyond that limit, a size, a lag and a count of partitions in trouble
# get one more series without `partition`, which has the rest. So their sums stay right. Offsets and the sizes of ISRs
# get none.
groups:
  # These are the names of the JMX exporter with `lowercaseOutputName`, in which a meter `XPerSec` is `x_total`.
  - name: millrace-as-jmx-exporter
    rules:
      # As on Kafka, the series without `topic` has all topics of a broker, so a sum needs `topic!=""` or `topic=""`.
      # Only the series of a topic count what a mirror has copied.
      - record: kafka_server_brokertopicmetrics_bytesin_total
        expr: millrace_topic_appended_bytes_total or sum without (shard) (millrace_appended_bytes_total)
      - record: kafka_server_brokertopicmetrics_messagesin_total
        expr: millrace_topic_appended_records_total or sum without (shard) (millrace_appended_records_total)
      - record: kafka_server_brokertopicmetrics_bytesout_total
        expr: millrace_topic_consumed_bytes_total or sum without (shard) (millrace_consumed_bytes_total)
      - record: kafka_server_brokertopicmetrics_replicationbytesin_total
        expr: sum without (shard) (millrace_replication_received_bytes_total)
      - record: kafka_server_brokertopicmetrics_replicationbytesout_total
        expr: sum without (shard) (millrace_replication_sent_bytes_total)

      - record: kafka_server_replicamanager_leadercount
        expr: millrace_broker_leaders
      - record: kafka_server_replicamanager_partitioncount
        expr: millrace_broker_replicas
      - record: kafka_server_replicamanager_atminisrpartitioncount
        expr: millrace_broker_at_min_isr_partitions
      # `>= 0` drops NaN. One node without a controller would otherwise silence an alert on the sum.
      - record: kafka_server_replicamanager_underminisrpartitioncount
        expr: millrace_broker_under_min_isr_partitions >= 0
      - record: kafka_server_replicamanager_underreplicatedpartitions
        expr: millrace_broker_under_replicated_partitions >= 0
      - record: kafka_server_replicamanager_isrshrinks_total
        expr: sum without (shard) (millrace_isr_shrinks_total)
      - record: kafka_server_replicamanager_isrexpands_total
        expr: sum without (shard) (millrace_isr_expansions_total)

      # A single node has no quorum, and is its own controller.
      - record: millrace:controller_active
        expr: millrace_controller_active or millrace_topics * 0 + 1
      - record: kafka_controller_kafkacontroller_activecontrollercount
        expr: millrace:controller_active
      # Every node has these counts, and only the active controller's are kept. Without one they are absent.
      - record: kafka_controller_kafkacontroller_offlinepartitionscount
        expr: millrace_offline_partitions and millrace:controller_active == 1
      - record: kafka_controller_kafkacontroller_globaltopiccount
        expr: millrace_topics and millrace:controller_active == 1
      - record: kafka_controller_kafkacontroller_globalpartitioncount
        expr: millrace_partitions and millrace:controller_active == 1
      - record: kafka_controller_kafkacontroller_fencedbrokercount
        expr: (millrace_brokers_fenced or millrace_topics * 0) and millrace:controller_active == 1
      - record: millrace:brokers_active
        expr: (millrace_brokers_registered - millrace_brokers_fenced or millrace_topics * 0 + 1) and millrace:controller_active == 1
      - record: kafka_controller_kafkacontroller_activebrokercount
        expr: millrace:brokers_active
      - record: kafka_controller_controllerstats_uncleanleaderelections_total
        expr: millrace_controller_unclean_elections_total
      - record: kafka_server_raftmetrics_current_leader
        expr: millrace_quorum_leader
      - record: kafka_server_raftmetrics_current_epoch
        expr: millrace_quorum_epoch
      - record: kafka_server_raftmetrics_high_watermark
        expr: millrace_quorum_high_watermark

      # Only a partition's leader has these. Kafka's followers have them too, as 0.
      - record: kafka_cluster_partition_replicascount
        expr: millrace_partition_replicas
      - record: kafka_cluster_partition_insyncreplicascount
        expr: millrace_partition_isr
      - record: millrace:partition_under_replicated
        expr: |
          millrace_partition_isr < bool millrace_partition_replicas
          or millrace_broker_under_replicated_partitions
            - sum without (topic, partition) (millrace_partition_isr < bool millrace_partition_replicas) > 0
      - record: kafka_cluster_partition_underreplicated
        expr: millrace:partition_under_replicated
      - record: kafka_cluster_partition_underminisr
        expr: |
          millrace_partition_isr < bool millrace_partition_min_isr
          or millrace_broker_under_min_isr_partitions
            - sum without (topic, partition) (millrace_partition_isr < bool millrace_partition_min_isr) > 0
      - record: kafka_cluster_partition_atminisr
        expr: |
          millrace_partition_isr == bool millrace_partition_min_isr
          or millrace_broker_at_min_isr_partitions
            - sum without (topic, partition) (millrace_partition_isr == bool millrace_partition_min_isr) > 0

      # As on Kafka, every replica has these. A partition that has never had a record has none.
      - record: kafka_log_log_size
        expr: |
          millrace_partition_size_bytes
          or (millrace_topic_size_bytes - sum without (partition) (millrace_partition_size_bytes) or millrace_topic_size_bytes) > 0
            and ignoring (topic) millrace_partition_offsets_left_out > 0
      - record: kafka_log_log_logstartoffset
        expr: millrace_partition_log_start_offset
      - record: kafka_log_log_logendoffset
        expr: millrace_partition_log_end_offset
      - record: kafka_log_logmanager_offlinelogdirectorycount
        expr: sum without (directory) (millrace_log_directory_offline)
      - record: kafka_log_logcleanermanager_uncleanable_partitions_count
        expr: sum without (shard) (millrace_cleaner_logs_set_aside)

      # The request `Fetch` stands for Kafka's `FetchConsumer` and `FetchFollower` too. No series has a `version`.
      - record: kafka_server_socket_server_metrics_connection_count
        expr: sum without (shard) (millrace_connections)
      - record: kafka_network_requestmetrics_requests_total
        expr: sum without (api) (label_replace(millrace_request_seconds_count, "request", "$1", "api", "(.*)"))
      - record: kafka_network_requestmetrics_errors_total
        expr: sum without (api) (label_replace(millrace_request_errors_total, "request", "$1", "api", "(.*)"))
      - record: kafka_network_requestmetrics_totaltimems
        labels: {quantile: '0.50'}
        expr: 1000 * histogram_quantile(0.5, sum without (api) (label_replace(rate(millrace_request_seconds_bucket[5m]), "request", "$1", "api", "(.*)"))) >= 0
      - record: kafka_network_requestmetrics_totaltimems
        labels: {quantile: '0.95'}
        expr: 1000 * histogram_quantile(0.95, sum without (api) (label_replace(rate(millrace_request_seconds_bucket[5m]), "request", "$1", "api", "(.*)"))) >= 0
      - record: kafka_network_requestmetrics_totaltimems
        labels: {quantile: '0.99'}
        expr: 1000 * histogram_quantile(0.99, sum without (api) (label_replace(rate(millrace_request_seconds_bucket[5m]), "request", "$1", "api", "(.*)"))) >= 0

  # kafka_exporter is one process for a cluster, so its series name no node, and go on when a leader changes. If other
  # labels than `instance` and `pod` differ between your nodes, add them to each `without` of this group.
  - name: millrace-as-kafka-exporter
    rules:
      # Without an active controller, it counts the brokers that respond.
      - record: kafka_brokers
        expr: |
          max without (instance, pod) (millrace:brokers_active)
          or count without (instance, pod) (millrace_broker_leaders)
      - record: kafka_broker_info
        expr: max without (instance, pod) (millrace_broker_info)
      - record: kafka_topic_partitions
        expr: max without (instance, pod) (millrace_topic_partitions)
      # No follower's high watermark is ahead of its leader's.
      - record: kafka_topic_partition_current_offset
        expr: max without (instance, pod) (millrace_partition_high_watermark)
      - record: kafka_topic_partition_oldest_offset
        expr: max without (instance, pod) (millrace_partition_log_start_offset)

      # An offline partition has none of these.
      - record: kafka_topic_partition_leader
        expr: max without (instance, pod) (millrace_partition_leader)
      - record: kafka_topic_partition_leader_is_preferred
        expr: max without (instance, pod) (millrace_partition_leader == bool millrace_partition_preferred_leader)
      - record: kafka_topic_partition_replicas
        expr: max without (instance, pod) (millrace_partition_replicas)
      - record: kafka_topic_partition_in_sync_replica
        expr: max without (instance, pod) (millrace_partition_isr)
      - record: kafka_topic_partition_under_replicated_partition
        expr: |
          max without (instance, pod) (millrace:partition_under_replicated{partition!=""})
          or sum without (instance, pod) (millrace:partition_under_replicated{partition=""})

      # A group's id may have a line feed, which `.` matches only with `(?s)`.
      - record: kafka_consumergroup_members
        expr: max without (instance, pod, group) (label_replace(millrace_group_members, "consumergroup", "$1", "group", "(?s)(.*)"))
      - record: kafka_consumergroup_current_offset
        expr: max without (instance, pod, group) (label_replace(millrace_group_committed_offset, "consumergroup", "$1", "group", "(?s)(.*)"))
      # It is absent beyond the limit, where it would lack some partitions.
      - record: kafka_consumergroup_current_offset_sum
        expr: |
          max without (instance, pod, group) (label_replace(
            sum without (partition) (millrace_group_committed_offset) unless ignoring (group, topic) millrace_group_lags_left_out > 0,
            "consumergroup", "$1", "group", "(?s)(.*)"))
      # Share groups have these two as well. An offline partition has no lag.
      - record: kafka_consumergroup_lag
        expr: |
          max without (instance, pod, group) (label_replace(millrace_group_lag, "consumergroup", "$1", "group", "(?s)(.*)"))
          or sum without (instance, pod, group) (label_replace(
            (millrace_group_topic_lag - sum without (partition) (millrace_group_lag) or millrace_group_topic_lag) > 0,
            "consumergroup", "$1", "group", "(?s)(.*)"))
      # While a partition has no leader, its topic's sum is NaN, which would silence an alert. The known lags stand in.
      - record: kafka_consumergroup_lag_sum
        expr: |
          sum without (instance, pod, group) (label_replace(
            millrace_group_topic_lag >= 0 or sum without (partition) (millrace_group_lag),
            "consumergroup", "$1", "group", "(?s)(.*)"))
