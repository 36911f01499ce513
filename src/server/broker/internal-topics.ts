// The partition counts, replication factors and configs of the internal topics `__consumer_offsets`,
// `__transaction_state`, `__share_group_state` and `_schemas`. Pure.

import { DEFAULT_MIN_ISR, DEFAULT_REPLICAS } from '../../base/config/protection/replication-defaults.ts'
import type { ReplicaCount } from '../../base/config/resolve.ts'
import type { Settings } from '../../base/config/settings.ts'
import { MIB } from '../../base/lib/units.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import { BROKER_DEFAULT } from '../../base/model/protocol-values.ts'
import type { InternalTopic, InternalTopics } from '../api/define-api.ts'

/** A commit is one batch, in which a partition takes about 70 bytes besides the names of its group and topic. */
const OFFSETS_BATCH_BYTES = 8 * MIB

/** `brokerCount` returns the number of registered brokers, with those that are down. */
export function internalTopics(settings: Settings, brokerCount: () => number): InternalTopics {
  return {
    get(name) {
      return TOPICS.get(name)?.(settings, brokerCount())
    },
  }
}

const TOPICS = new Map([
  [OFFSETS_TOPIC, offsetsTopic],
  [SHARE_STATE_TOPIC, shareStateTopic],
  [TRANSACTIONS_TOPIC, transactionsTopic],
])

/**
 * A cluster may never get three brokers, so nobody waits for them. The controller then chooses the factor, and adds
 * replicas as brokers join. With three, the factor is named, because a controller of Apache Kafka would choose one.
 */
function replicationFactorOf(settings: Settings, key: ReplicaCount, brokerCount: number): number {
  return settings.given[key] === undefined && brokerCount < DEFAULT_REPLICAS ? BROKER_DEFAULT : settings[key]
}

/** A controller that chooses the replication factor also chooses a minimum ISR that goes with it. */
function minIsrOf(settings: Settings, key: ReplicaCount, replicationFactor: number): InternalTopic['configs'] {
  const isLeftOpen = settings.given[key] === undefined && replicationFactor === BROKER_DEFAULT
  return isLeftOpen ? [] : [{ name: 'min.insync.replicas', value: `${settings[key]}` }]
}

/**
 * The configs are Apache Kafka's, and the size of a batch. Compaction keeps the latest record of each group and each
 * committed offset.
 */
function offsetsTopic(settings: Settings, brokerCount: number): InternalTopic {
  return {
    partitionCount: settings['offsets.topic.num.partitions'],
    replicationFactor: replicationFactorOf(settings, 'offsets.topic.replication.factor', brokerCount),
    configs: [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'compression.type', value: 'producer' },
      { name: 'segment.bytes', value: `${settings['offsets.topic.segment.bytes']}` },
      ...offsetsBatchConfigs(settings),
      ...millraceConfigs(settings),
    ],
  }
}

/**
 * A `message.max.bytes` that is set keeps Kafka's meaning. A follower has the memory for a batch only if it has that
 * for a request of the size.
 */
function offsetsBatchConfigs(settings: Settings): InternalTopic['configs'] {
  const isLeftOpen = settings.given['message.max.bytes'] === undefined
  const fits = OFFSETS_BATCH_BYTES <= settings['socket.request.max.bytes']
  return isLeftOpen && fits ? [{ name: 'max.message.bytes', value: `${OFFSETS_BATCH_BYTES}` }] : []
}

/**
 * The configs are Apache Kafka's. Unclean elections are off, so that no replica leads that could lack a commit or abort
 * decision.
 */
function transactionsTopic(settings: Settings, brokerCount: number): InternalTopic {
  const replicationFactor = replicationFactorOf(settings, 'transaction.state.log.replication.factor', brokerCount)
  return {
    partitionCount: settings['transaction.state.log.num.partitions'],
    replicationFactor,
    configs: [
      { name: 'unclean.leader.election.enable', value: 'false' },
      { name: 'compression.type', value: 'uncompressed' },
      { name: 'cleanup.policy', value: 'compact' },
      ...minIsrOf(settings, 'transaction.state.log.min.isr', replicationFactor),
      { name: 'segment.bytes', value: `${settings['transaction.state.log.segment.bytes']}` },
      ...millraceConfigs(settings),
    ],
  }
}

/**
 * The configs are Apache Kafka's, and `retention.bytes`: only the share coordinator may delete records, whatever the
 * broker's default.
 */
function shareStateTopic(settings: Settings, brokerCount: number): InternalTopic {
  const replicationFactor = replicationFactorOf(
    settings,
    'share.coordinator.state.topic.replication.factor',
    brokerCount,
  )
  return {
    partitionCount: settings['share.coordinator.state.topic.num.partitions'],
    replicationFactor,
    configs: [
      { name: 'cleanup.policy', value: 'delete' },
      { name: 'compression.type', value: 'producer' },
      { name: 'segment.bytes', value: `${settings['share.coordinator.state.topic.segment.bytes']}` },
      ...minIsrOf(settings, 'share.coordinator.state.topic.min.isr', replicationFactor),
      { name: 'retention.ms', value: '-1' },
      { name: 'retention.bytes', value: '-1' },
      ...millraceConfigs(settings),
    ],
  }
}

/** It has as many replicas as `__consumer_offsets`, up to three. A lost record would let an id be given twice. */
export function schemasTopic(settings: Settings, brokerCount: number): InternalTopic {
  const replicationFactor = Math.min(DEFAULT_REPLICAS, offsetsTopic(settings, brokerCount).replicationFactor)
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
