// The partition counts, replication factors and configs of the internal topics `__consumer_offsets`,
// `__transaction_state`, `__share_group_state` and `_schemas`. Pure.

import type { ReplicaCount } from '../../base/config/resolve.ts'
import type { Settings } from '../../base/config/settings.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import type { InternalTopic, InternalTopics } from '../api/define-api.ts'

type ReplicasOf = (key: ReplicaCount) => number

/** A sole controller may stay the only broker, so its defaults do not wait for more brokers than are registered. */
export function internalTopics(settings: Settings, brokerCount: () => number): InternalTopics {
  const replicasOf: ReplicasOf = (key) =>
    settings.cluster?.isSoleController && settings.given[key] === undefined
      ? Math.min(settings[key], brokerCount())
      : settings[key]
  return {
    get(name) {
      if (name === OFFSETS_TOPIC) return offsetsTopic(settings, replicasOf)
      if (name === SHARE_STATE_TOPIC) return shareStateTopic(settings, replicasOf)
      return name === TRANSACTIONS_TOPIC ? transactionsTopic(settings, replicasOf) : undefined
    },
  }
}

/** The configs are Apache Kafka's. Compaction keeps the latest record of each group and each committed offset. */
function offsetsTopic(settings: Settings, replicasOf: ReplicasOf): InternalTopic {
  return {
    partitionCount: settings['offsets.topic.num.partitions'],
    replicationFactor: replicasOf('offsets.topic.replication.factor'),
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'producer' },
      { name: 'segment.bytes', value: `${settings['offsets.topic.segment.bytes']}` },
      ...millraceConfigs(settings),
    ],
  }
}

/**
 * The configs are Apache Kafka's. Unclean elections are off, so that no replica leads that could lack a commit or abort
 * decision.
 */
function transactionsTopic(settings: Settings, replicasOf: ReplicasOf): InternalTopic {
  return {
    partitionCount: settings['transaction.state.log.num.partitions'],
    replicationFactor: replicasOf('transaction.state.log.replication.factor'),
    configs: [
      { name: 'unclean.leader.election.enable', value: 'false' },
      { name: 'compression.type', value: 'uncompressed' },
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'min.insync.replicas', value: `${replicasOf('transaction.state.log.min.isr')}` },
      { name: 'segment.bytes', value: `${settings['transaction.state.log.segment.bytes']}` },
      ...millraceConfigs(settings),
    ],
  }
}

/**
 * The configs are Apache Kafka's, and `retention.bytes`: only the share coordinator may delete records, whatever the
 * broker's default.
 */
function shareStateTopic(settings: Settings, replicasOf: ReplicasOf): InternalTopic {
  return {
    partitionCount: settings['share.coordinator.state.topic.num.partitions'],
    replicationFactor: replicasOf('share.coordinator.state.topic.replication.factor'),
    configs: [
      { name: 'cleanup.policy', value: 'delete' },
      { name: 'compression.type', value: 'producer' },
      { name: 'segment.bytes', value: `${settings['share.coordinator.state.topic.segment.bytes']}` },
      { name: 'min.insync.replicas', value: `${replicasOf('share.coordinator.state.topic.min.isr')}` },
      { name: 'retention.ms', value: '-1' },
      { name: 'retention.bytes', value: '-1' },
      ...millraceConfigs(settings),
    ],
  }
}

/** It has as many replicas as `__consumer_offsets`, up to three. A lost record would let an id be given twice. */
export function schemasTopic(settings: Settings, brokerCount: number): InternalTopic {
  const replicationFactor = Math.min(
    3,
    internalTopics(settings, () => brokerCount).get(OFFSETS_TOPIC)!.replicationFactor,
  )
  return {
    partitionCount: 1,
    replicationFactor,
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'producer' },
      { name: 'min.insync.replicas', value: replicationFactor < 3 ? '1' : '2' },
      { name: 'unclean.leader.election.enable', value: 'false' },
      ...millraceConfigs(settings),
    ],
  }
}

/**
 * These are set only where the broker's default differs, so that the topic's configs are otherwise exactly Apache
 * Kafka's.
 */
function millraceConfigs(settings: Settings): InternalTopic['configs'] {
  const holdGroups = 'millrace.retention.hold.groups'
  return [
    ...(settings['millrace.durability'] === 'durable' ? [] : [{ name: 'millrace.durability', value: 'durable' }]),
    ...(settings[holdGroups].length === 0 ? [] : [{ name: holdGroups, value: '' }]),
  ]
}
