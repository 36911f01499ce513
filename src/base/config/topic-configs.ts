// Defines the topic configs: Kafka's names, types, defaults and bounds, and for each the broker settings that give its
// default (`log.retention.ms` for `retention.ms`). millrace's own begin with `millrace.`. Pure data; the controller
// validates by it, DescribeConfigs reports it, and a partition's log reads it through `topicSettings`.

import { codecNamed } from '../model/codec.ts'
import { NO_HASH_ID } from '../model/key-hashes.ts'
import { MIN_INSYNC_REPLICAS } from '../model/protocol-values.ts'
import { NO_TIERING, type TopicTiering } from '../model/tiering.ts'
import { BALANCE_EXCLUDE } from './balance-definitions.ts'
import type { Synonym, TopicConfig } from './config-value.ts'
import {
  atLeast,
  between,
  eachOf,
  listOf,
  oneOf,
  type Rule,
  topicConfig,
  validateConfigValue,
  validateValueSize,
} from './config-value.ts'
import { CONFIG_FEATURES } from './features.ts'
import { validateDeadLetterTopic } from './groups/dead-letter-topics.ts'
import { KAFKA_KEYS } from './kafka-keys.ts'
import { PROTECTED_CONFIG } from './protection/deletion-protection.ts'
import { MIN_ISR_FALLBACK, MIN_ISR_FALLBACK_CONFIG } from './protection/replication-defaults.ts'
import { canonicalText } from './values.ts'

const LONG_MAX = '9223372036854775807'
/** The number is limited because the committed offsets of each group are fetched. */
const HOLD_GROUPS_MAX = 16
const RECORD_PARTS = ['key', 'value'] as const
const TOPIC_NAME_STRATEGY = 'io.confluent.kafka.serializers.subject.TopicNameStrategy'
const DECOMPRESSED_LIMIT = 'max.decompressed.message.bytes'
const NO_DECOMPRESSED_LIMIT = KAFKA_KEYS[DECOMPRESSED_LIMIT].max
const INTERNAL_SEGMENT_BYTES = 'internal.segment.bytes'
const minutes = 60_000
const hours = 3_600_000

const throttledReplicas: Rule = (value) =>
  value === '*' || listOf(value).every((item) => /^\d+:\d+$/.test(item))
    ? null
    : "must be the literal '*' or a list of replicas in the form [partitionId]:[brokerId],[partitionId]:[brokerId],..."

const gzipLevel: Rule = (value) =>
  Number(value) === -1 || between(1, 9)(value) === null ? null : 'Value must be between 1 and 9 or equal to -1'

const fewGroups: Rule = (value) =>
  listOf(value).length > HOLD_GROUPS_MAX ? `There may be no more than ${HOLD_GROUPS_MAX} groups` : null

const definitions: TopicConfig[] = [
  topicConfig(
    'cleanup.policy',
    'LIST',
    'delete',
    eachOf('compact', 'delete'),
    'log.cleanup.policy',
  )(
    'With delete, retention removes old segments by age and size. With compact, the latest record of each key is kept.',
  ),
  topicConfig(
    'compression.gzip.level',
    'INT',
    '-1',
    gzipLevel,
    'compression.gzip.level',
  )('The gzip level when the broker itself compresses. -1 is the default of the library.'),
  topicConfig(
    'compression.lz4.level',
    'INT',
    '9',
    between(1, 17),
    'compression.lz4.level',
  )('Accepted for compatibility. The broker compresses lz4 at one level only.'),
  topicConfig(
    'compression.type',
    'STRING',
    'producer',
    oneOf('uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'),
    'compression.type',
  )('The codec that batches are stored with. With producer, batches keep the codec of the producer.'),
  topicConfig(
    'compression.zstd.level',
    'INT',
    '3',
    between(-131072, 22),
    'compression.zstd.level',
  )('The zstd level when the broker itself compresses.'),
  ...RECORD_PARTS.flatMap((part) => [
    topicConfig(
      `confluent.${part}.schema.validation`,
      'BOOLEAN',
      'false',
      null,
    )(`Whether each ${part} must be null, or have a schema id of the subject TOPIC-${part}.`),
    topicConfig(
      `confluent.${part}.subject.name.strategy`,
      'STRING',
      TOPIC_NAME_STRATEGY,
      oneOf(TOPIC_NAME_STRATEGY),
    )('How schema validation finds the subject. No other strategy is supported.'),
  ]),
  topicConfig(
    'delete.retention.ms',
    'LONG',
    '86400000',
    atLeast(0),
    'log.cleaner.delete.retention.ms',
  )('How long a compacted topic retains tombstones, so that consumers can see them.'),
  topicConfig(
    'errors.deadletterqueue.group.enable',
    'BOOLEAN',
    'false',
    null,
  )('Whether share groups may use the topic for their dead letters.'),
  topicConfig(
    'file.delete.delay.ms',
    'LONG',
    '60000',
    atLeast(0),
    'log.segment.delete.delay.ms',
  )('Has no effect. Segment files are removed once the deletion is durable, and reads in flight keep them open.'),
  topicConfig(
    'flush.messages',
    'LONG',
    LONG_MAX,
    atLeast(1),
    'log.flush.interval.messages',
  )('With millrace.durability=os, fsync after this many records. Other topics are always fsynced.'),
  topicConfig(
    'flush.ms',
    'LONG',
    LONG_MAX,
    atLeast(0),
    'log.flush.interval.ms',
    'log.flush.scheduler.interval.ms',
  )('With millrace.durability=os, fsync at most this long after a write. Other topics are always fsynced.'),
  topicConfig(
    'follower.replication.throttled.replicas',
    'LIST',
    '',
    throttledReplicas,
  )('The replicas that the follower replication throttle applies to: partition:broker pairs, or *.'),
  topicConfig(
    'index.interval.bytes',
    'INT',
    '4096',
    atLeast(0),
    'log.index.interval.bytes',
  )('The approximate bytes of log between two entries of the offset index.'),
  {
    ...topicConfig(INTERNAL_SEGMENT_BYTES, 'INT', '0', atLeast(1))('It overrides segment.bytes, and may be smaller.'),
    isInternal: true,
  },
  topicConfig(
    'leader.replication.throttled.replicas',
    'LIST',
    '',
    throttledReplicas,
  )('The replicas that the leader replication throttle applies to: partition:broker pairs, or *.'),
  topicConfig(
    'max.compaction.lag.ms',
    'LONG',
    LONG_MAX,
    atLeast(1),
    'log.cleaner.max.compaction.lag.ms',
  )(
    'The maximum time before a dirty record makes its log eligible for compaction. The active segment is closed for that only by an append.',
  ),
  topicConfig(
    'max.message.bytes',
    'INT',
    '1048588',
    atLeast(0),
    'message.max.bytes',
  )('The largest record batch that is accepted, after compression.'),
  topicConfig(
    'message.timestamp.after.max.ms',
    'LONG',
    '3600000',
    atLeast(0),
    'log.message.timestamp.after.max.ms',
  )('How far the timestamp of a record may be ahead of the broker clock.'),
  topicConfig(
    'message.timestamp.before.max.ms',
    'LONG',
    LONG_MAX,
    atLeast(0),
    'log.message.timestamp.before.max.ms',
  )('How far the timestamp of a record may be behind the broker clock.'),
  topicConfig(
    'message.timestamp.type',
    'STRING',
    'CreateTime',
    oneOf('CreateTime', 'LogAppendTime'),
    'log.message.timestamp.type',
  )('Whether records keep the timestamp of the producer or get the time of the append.'),
  PROTECTED_CONFIG,
  topicConfig(
    'millrace.durability',
    'STRING',
    'durable',
    oneOf('durable', 'os'),
    'millrace.durability',
  )(
    'What acks=all guarantees. With durable, records are fsynced and survive a power cut. With os, they survive a process crash, as in Kafka.',
  ),
  topicConfig(
    BALANCE_EXCLUDE,
    'BOOLEAN',
    'false',
    null,
  )('Whether the balancer leaves the replicas of this topic where they are, even on a lost broker.'),
  MIN_ISR_FALLBACK_CONFIG,
  topicConfig(
    'millrace.records.check',
    'STRING',
    'full',
    oneOf('full', 'header'),
    'millrace.records.check',
  )(
    'Whether compressed batches are decompressed to validate their records, as in Kafka, or only batch headers are validated. Compacted topics are always validated in full.',
  ),
  topicConfig(
    'millrace.retention.hold.bytes',
    'LONG',
    '10737418240',
    atLeast(1),
    'millrace.retention.hold.bytes',
  )(
    'The maximum bytes per partition that are retained only for millrace.retention.hold.groups. Above it, the oldest records are deleted unread.',
  ),
  topicConfig(
    'millrace.retention.hold.groups',
    'LIST',
    '',
    fewGroups,
    'millrace.retention.hold.groups',
  )(
    'Up to 16 consumer groups that retention and compaction wait for. Records beyond their committed offsets are retained.',
  ),
  topicConfig(
    'millrace.retention.hold.ms',
    'LONG',
    '604800000',
    atLeast(1),
    'millrace.retention.hold.ms',
  )('The maximum time that records are retained only for millrace.retention.hold.groups.'),
  topicConfig(
    'min.cleanable.dirty.ratio',
    'DOUBLE',
    '0.5',
    between(0, 1),
    'log.cleaner.min.cleanable.ratio',
  )('The dirty ratio that a log must reach before it is compacted.'),
  topicConfig(
    'min.compaction.lag.ms',
    'LONG',
    '0',
    atLeast(0),
    'log.cleaner.min.compaction.lag.ms',
  )('The minimum time that a record stays uncompacted.'),
  topicConfig(
    'min.insync.replicas',
    'INT',
    '1',
    atLeast(1),
    'min.insync.replicas',
  )(
    'The minimum ISR size at which a partition accepts writes with acks=all. It is capped at the replication factor. A topic that gets three replicas or more has the default 2.',
  ),
  topicConfig(
    'preallocate',
    'BOOLEAN',
    'false',
    null,
    'log.preallocate',
  )('Has no effect. A segment grows as it is written.'),
  topicConfig(
    DECOMPRESSED_LIMIT,
    'INT',
    `${NO_DECOMPRESSED_LIMIT}`,
    between(1, NO_DECOMPRESSED_LIMIT),
    DECOMPRESSED_LIMIT,
  )(
    'The largest record that is accepted in a compressed batch, after decompression. With a limit, batches are always validated in full.',
  ),
  topicConfig(
    'retention.bytes',
    'LONG',
    '-1',
    null,
    'log.retention.bytes',
  )('The partition size above which the oldest segments are deleted. -1 means no limit.'),
  topicConfig(
    'retention.ms',
    'LONG',
    '604800000',
    atLeast(-1),
    'log.retention.ms',
    ['log.retention.minutes', minutes],
    ['log.retention.hours', hours],
  )('A segment is deleted once its latest record is older than this. -1 means no limit.'),
  topicConfig(
    'segment.bytes',
    'INT',
    '1073741824',
    atLeast(1048576),
    'log.segment.bytes',
  )('The size at which a new segment is rolled.'),
  topicConfig(
    'segment.index.bytes',
    'INT',
    '10485760',
    atLeast(4),
    'log.index.size.max.bytes',
  )('The maximum size of the offset or time index of a segment.'),
  topicConfig('segment.jitter.ms', 'LONG', '0', atLeast(0), 'log.roll.jitter.ms', ['log.roll.jitter.hours', hours])(
    'The maximum random time subtracted from segment.ms, so that segments do not all roll at once.',
  ),
  topicConfig('segment.ms', 'LONG', '604800000', atLeast(1), 'log.roll.ms', ['log.roll.hours', hours])(
    'The age at which a new segment is rolled, even if the active one is not full.',
  ),
  topicConfig(
    'unclean.leader.election.enable',
    'BOOLEAN',
    'false',
    null,
    'unclean.leader.election.enable',
  )('Whether a replica outside the ISR may be elected leader as a last resort. Acknowledged records may be lost.'),
]

// A feature's config comes before the first one that follows it in the alphabet.
for (const config of CONFIG_FEATURES.flatMap((feature) => feature.topicConfigs ?? [])) {
  const at = definitions.findIndex(({ name }) => name > config.name)
  definitions.splice(at < 0 ? definitions.length : at, 0, config)
}

export const topicConfigs: ReadonlyMap<string, TopicConfig> = new Map(definitions.map((each) => [each.name, each]))

/**
 * Returns why these topic configs are invalid: an unknown name, a bad value, or two that conflict. It is null if they
 * are valid.
 */
export function validateTopicConfigs(configs: ReadonlyMap<string, string | null>): string | null {
  for (const [name, value] of configs) {
    const definition = topicConfigs.get(name)
    if (definition === undefined) return `Unknown topic config name: ${name}`
    if (value === null) return `Null value not supported for topic configs: ${name}`
    const error = validateValueSize(value) ?? validateConfigValue(name, definition.type, definition.rule, value)
    if (error !== null) return error
  }
  const minLag = configs.get('min.compaction.lag.ms') ?? topicConfigs.get('min.compaction.lag.ms')!.default
  const maxLag = configs.get('max.compaction.lag.ms') ?? topicConfigs.get('max.compaction.lag.ms')!.default
  if (Number(minLag) > Number(maxLag)) {
    return `conflict topic config setting min.compaction.lag.ms (${minLag}) > max.compaction.lag.ms (${maxLag})`
  }
  const ofFeatures = CONFIG_FEATURES.flatMap((feature) => feature.validateTopicConfigs?.(configs) ?? [])
  return validateDeadLetterTopic(configs) ?? ofFeatures[0] ?? null
}

export type ConfigSource = 'topic' | 'server' | 'default'

/** Returns the canonical value of a broker setting that was set explicitly, or undefined. */
export type BrokerSettingLookup = (name: string) => string | undefined

/** Returns the effective value for a topic: the topic's, else the broker's, else the default. */
export function effectiveTopicConfig(
  definition: TopicConfig,
  own: ReadonlyMap<string, string> | undefined,
  server: BrokerSettingLookup,
): { value: string; source: ConfigSource } {
  const value = own?.get(definition.name)
  // The value is stored as it was typed, by Apache Kafka too.
  if (value !== undefined) return { value: canonicalText(value, definition.type), source: 'topic' }
  for (const synonym of definition.synonyms) {
    const set = server(synonym.name)
    if (set !== undefined) return { value: inTopicUnit(set, synonym, definition), source: 'server' }
  }
  const fallback = definition.name === MIN_INSYNC_REPLICAS ? own?.get(MIN_ISR_FALLBACK) : undefined
  return { value: fallback ?? definition.default, source: 'default' }
}

function inTopicUnit(value: string, { factor }: Synonym, { name }: TopicConfig): string {
  // Any negative retention of the broker, in hours too, means no limit. A topic says that with -1.
  if (name === 'retention.ms' && Number(value) < 0) return '-1'
  return factor === 1 ? value : String(Number(value) * factor)
}

/** The limits on records that are retained only for consumer groups. */
export interface HoldLimits {
  readonly bytes: number
  readonly ms: number
}

/** The groups that retention and compaction wait for. */
export interface HoldSettings extends HoldLimits {
  /** The topic names these groups, and the limits apply to them. */
  readonly groups: readonly string[]
  /** These groups name the topic in their own configs, and no limit applies to them. */
  readonly unlimitedGroups: readonly string[]
}

export function hasHold({ groups, unlimitedGroups }: HoldSettings): boolean {
  return groups.length + unlimitedGroups.length > 0
}

/** The parsed configs that a partition's log needs. Times and sizes beyond 2^53 mean "never", and become Infinity. */
export interface TopicSettings {
  /** Compressed batches are decompressed and validated when they are appended. */
  readonly checksRecords: boolean
  readonly cleanupPolicy: { readonly compact: boolean; readonly delete: boolean }
  /** The codec that batches are stored in; null for that of their producer. */
  readonly codec: number | null
  /** The level for `codec`; undefined for the codec's default. */
  readonly compressionLevel: number | undefined
  /** The time for which a compacted topic keeps tombstones. */
  readonly deleteRetentionMs: number
  readonly durable: boolean
  /** A topic that is not durable is fsynced after this many records, before the last of them is acknowledged. */
  readonly flushMessages: number
  /** Such a topic is also fsynced at most this long after a write. */
  readonly flushMs: number
  readonly indexIntervalBytes: number
  readonly maxCompactionLagMs: number
  readonly maxDecompressedMessageBytes: number
  readonly maxMessageBytes: number
  readonly messageTimestampAfterMaxMs: number
  readonly messageTimestampBeforeMaxMs: number
  readonly logAppendTime: boolean
  readonly minCleanableDirtyRatio: number
  readonly minCompactionLagMs: number
  readonly minInSyncReplicas: number
  readonly retentionBytes: number
  readonly retentionHold: HoldSettings
  readonly retentionMs: number
  /** The parts of a record that need a registered schema id, or null if none does. */
  readonly schemaParts: readonly (typeof RECORD_PARTS)[number][] | null
  readonly segmentBytes: number
  readonly segmentIndexBytes: number
  readonly segmentJitterMs: number
  /** In a compacted topic this is capped by max.compaction.lag.ms, since the active segment is not compacted. */
  readonly segmentMs: number

  // No config sets the rest. Only a policy does: see storage/log/log-policy.ts.

  /** The records, their producers and their transactions come from another cluster, and no client may write. */
  readonly isCopy: boolean
  /** Producers of another cluster may write, or retry what they have written there. */
  readonly hasForeignProducers: boolean
  /** By partition, the offset from which on the producer ids are this cluster's. */
  readonly localProducerStarts: readonly number[]
  /** No tombstone expires, because its key may have records in another partition too. */
  readonly keepsTombstones: boolean
  /** The keys of each batch are hashed with this when it is validated: see `OfferedBatch`. */
  readonly keyHashId: number
  readonly tiering: TopicTiering
}

/** Producer ids before this offset were another cluster's. It is -1 if there is no such offset. */
export function localProducersFrom({ localProducerStarts }: TopicSettings, partition: number): number {
  return partition < localProducerStarts.length ? localProducerStarts[partition]! : -1
}

/** Reads a topic's effective configs. A negative `limit` means none, and becomes Infinity. */
export function topicValues(own: ReadonlyMap<string, string> | undefined, server: BrokerSettingLookup) {
  const text = (name: string): string => effectiveTopicConfig(topicConfigs.get(name)!, own, server).value
  const number = (name: string): number => {
    const value = Number(text(name))
    return value > Number.MAX_SAFE_INTEGER ? Number.POSITIVE_INFINITY : value
  }
  const limit = (name: string): number => (number(name) < 0 ? Number.POSITIVE_INFINITY : number(name))
  return { text, number, limit }
}

export function topicSettings(
  own: ReadonlyMap<string, string> | undefined,
  server: BrokerSettingLookup,
): TopicSettings {
  const { text, number, limit } = topicValues(own, server)
  const policies = listOf(text('cleanup.policy'))
  const compact = policies.includes('compact')
  const compressionType = text('compression.type')
  const schemaParts = RECORD_PARTS.filter((part) => text(`confluent.${part}.schema.validation`) === 'true')
  const hasLevel = topicConfigs.has(`compression.${compressionType}.level`)
  return {
    // Compaction needs a key in every record, so a compacted topic is always validated in full.
    checksRecords:
      compact || text('millrace.records.check') !== 'header' || number(DECOMPRESSED_LIMIT) < NO_DECOMPRESSED_LIMIT,
    cleanupPolicy: { compact, delete: policies.includes('delete') },
    codec: codecNamed(compressionType),
    compressionLevel: hasLevel ? number(`compression.${compressionType}.level`) : undefined,
    deleteRetentionMs: number('delete.retention.ms'),
    durable: text('millrace.durability') !== 'os',
    flushMessages: number('flush.messages'),
    flushMs: number('flush.ms'),
    indexIntervalBytes: number('index.interval.bytes'),
    maxCompactionLagMs: number('max.compaction.lag.ms'),
    maxDecompressedMessageBytes: number(DECOMPRESSED_LIMIT),
    maxMessageBytes: number('max.message.bytes'),
    messageTimestampAfterMaxMs: number('message.timestamp.after.max.ms'),
    messageTimestampBeforeMaxMs: number('message.timestamp.before.max.ms'),
    logAppendTime: text('message.timestamp.type') === 'LogAppendTime',
    minCleanableDirtyRatio: number('min.cleanable.dirty.ratio'),
    minCompactionLagMs: number('min.compaction.lag.ms'),
    minInSyncReplicas: number('min.insync.replicas'),
    retentionBytes: limit('retention.bytes'),
    retentionHold: {
      groups: [...new Set(listOf(text('millrace.retention.hold.groups')))],
      unlimitedGroups: [],
      bytes: number('millrace.retention.hold.bytes'),
      ms: number('millrace.retention.hold.ms'),
    },
    retentionMs: limit('retention.ms'),
    schemaParts: schemaParts.length === 0 ? null : schemaParts,
    segmentBytes: number(INTERNAL_SEGMENT_BYTES) || number('segment.bytes'),
    segmentIndexBytes: number('segment.index.bytes'),
    segmentJitterMs: number('segment.jitter.ms'),
    segmentMs: Math.min(number('segment.ms'), compact ? number('max.compaction.lag.ms') : Number.POSITIVE_INFINITY),
    isCopy: false,
    hasForeignProducers: false,
    localProducerStarts: [],
    keepsTombstones: false,
    keyHashId: NO_HASH_ID,
    tiering: NO_TIERING,
  }
}
