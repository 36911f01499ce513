// The partition counts, replication factors and configs of the internal topics `__consumer_offsets`,
// `__transaction_state`, `__share_group_state` and `_schemas`. Pure.

import { DEFAULT_MIN_ISR, DEFAULT_REPLICAS } from '../../base/config/protection/replication-defaults.ts'
import type { ReplicaCount } from '../../base/config/resolve.ts'
import type { Settings } from '../../base/config/settings.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import { BROKER_DEFAULT } from '../../base/model/protocol-values.ts'
import type { InternalTopic, InternalTopics } from '../api/define-api.ts'

export function internalTopics(settings: Settings): InternalTopics {
  return {
    get(name) {
      if (name === OFFSETS_TOPIC) return offsetsTopic(settings)
      if (name === SHARE_STATE_TOPIC) return shareStateTopic(settings)
      return name === TRANSACTIONS_TOPIC ? transactionsTopic(settings) : undefined
    },
  }
}

/**
 * A sole controller may stay the only broker, so it does not wait for three. It leaves the factor to the controller,
 * which adds replicas as brokers join.
 */
function replicationFactorOf(settings: Settings, key: ReplicaCount): number {
  return settings.cluster?.isSoleController && settings.given[key] === undefined ? BROKER_DEFAULT : settings[key]
}

/** A controller that chooses the replication factor also chooses a minimum ISR that goes with it. */
function minIsrOf(settings: Settings, key: ReplicaCount, factorKey: ReplicaCount): InternalTopic['configs'] {
  const isLeftOpen = settings.given[key] === undefined && replicationFactorOf(settings, factorKey) === BROKER_DEFAULT
  return isLeftOpen ? [] : [{ name: 'min.insync.replicas', value: `${settings[key]}` }]
}

/** The configs are Apache Kafka's. Compaction keeps the latest record of each group and each committed offset. */
function offsetsTopic(settings: Settings): InternalTopic {
  return {
    partitionCount: settings['offsets.topic.num.partitions'],
    replicationFactor: replicationFactorOf(settings, 'offsets.topic.replication.factor'),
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
function transactionsTopic(settings: Settings): InternalTopic {
  return {
    partitionCount: settings['transaction.state.log.num.partitions'],
    replicationFactor: replicationFactorOf(settings, 'transaction.state.log.replication.factor'),
    configs: [
      { name: 'unclean.leader.election.enable', value: 'false' },
      { name: 'compression.type', value: 'uncompressed' },
      { name: 'cleanup.policy', value: 'compact' },
      ...minIsrOf(settings, 'transaction.state.log.min.isr', 'transaction.state.log.replication.factor'),
      { name: 'segment.bytes', value: `${settings['transaction.state.log.segment.bytes']}` },
      ...millraceConfigs(settings),
    ],
  }
}

/**
 * The configs are Apache Kafka's, and `retention.bytes`: only the share coordinator may delete records, whatever the
 * broker's default.
 */
function shareStateTopic(settings: Settings): InternalTopic {
  return {
    partitionCount: settings['share.coordinator.state.topic.num.partitions'],
    replicationFactor: replicationFactorOf(settings, 'share.coordinator.state.topic.replication.factor'),
    configs: [
      { name: 'cleanup.policy', value: 'delete' },
      { name: 'compression.type', value: 'producer' },
      { name: 'segment.bytes', value: `${settings['share.coordinator.state.topic.segment.bytes']}` },
      ...minIsrOf(
        settings,
        'share.coordinator.state.topic.min.isr',
        'share.coordinator.state.topic.replication.factor',
      ),
      { name: 'retention.ms', value: '-1' },
      { name: 'retention.bytes', value: '-1' },
      ...millraceConfigs(settings),
    ],
  }
}

/** It has as many replicas as `__consumer_offsets`, up to three. A lost record would let an id be given twice. */
export function schemasTopic(settings: Settings): InternalTopic {
  const replicationFactor = Math.min(DEFAULT_REPLICAS, offsetsTopic(settings).replicationFactor)
  const minIsr = replicationFactor < DEFAULT_REPLICAS ? 1 : DEFAULT_MIN_ISR
  return {
    partitionCount: 1,
    replicationFactor,
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'producer' },
      ...(replicationFactor === BROKER_DEFAULT ? [] : [{ name: 'min.insync.replicas', value: `${minIsr}` }]),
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
