// Gives group machines and share partitions the broker's settings, and each group's own configs as the metadata has
// them now.
import { type GroupConfigOf, groupConfigsOf } from '../../../base/config/groups/group-configs.ts'
import { type OffsetReset, offsetResetOf } from '../../../base/config/groups/offset-reset.ts'
import type { Settings } from '../../../base/config/settings.ts'
import { SHARE_ARCHIVING_VERSION, SHARE_FEATURE } from '../../../cluster/controller/feature-levels.ts'
import { RESOURCE_GROUP, type ResourceConfigs } from '../../../cluster/metadata/configs.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import { ASSIGNORS } from '../../../groups/coordinator/groups/consumer/assignors.ts'
import type { GroupSettings } from '../../../groups/coordinator/groups/contract.ts'
import type { ShareSettings } from '../../../groups/share/contract.ts'

/** Kafka also takes the class names of its own assignors. */
const BUILT_IN_CLASS = /^org\.apache\.kafka\.coordinator\.group\.assignor\.(\w+)Assignor$/

export function groupSettings(settings: Settings, image: ImageView): Omit<GroupSettings, 'batchBytesMax'> {
  const policy = settings['group.consumer.migration.policy'].toUpperCase()
  const named = settings['group.consumer.assignors'].map(
    (name) => BUILT_IN_CLASS.exec(name)?.[1]?.toLowerCase() ?? name,
  )
  const assignors = named.filter((name) => ASSIGNORS.has(name))
  const common = {
    regexRefreshMs: settings['group.consumer.regex.refresh.interval.ms'],
    maxSize: settings['group.consumer.max.size'],
    assignors: assignors.length > 0 ? assignors : [...ASSIGNORS.keys()],
    allowsUpgrade: policy === 'BIDIRECTIONAL' || policy === 'UPGRADE',
    allowsDowngrade: policy === 'BIDIRECTIONAL' || policy === 'DOWNGRADE',
  }
  return {
    groupMinSessionTimeoutMs: settings['group.min.session.timeout.ms'],
    groupMaxSessionTimeoutMs: settings['group.max.session.timeout.ms'],
    groupInitialRebalanceDelayMs: settings['group.initial.rebalance.delay.ms'],
    groupMaxSize: settings['group.max.size'],
    offsetMetadataMaxBytes: settings['offset.metadata.max.bytes'],
    offsetsRetentionMs: settings['offsets.retention.minutes'] * 60_000,
    offsetsRetentionCheckIntervalMs: settings['offsets.retention.check.interval.ms'],
    consumerGroup: perGroup(settings, image, (configOf) => ({
      ...common,
      sessionTimeoutMs: configOf('consumer.session.timeout.ms'),
      heartbeatIntervalMs: configOf('consumer.heartbeat.interval.ms'),
      assignmentIntervalMs: configOf('consumer.assignment.interval.ms'),
    })),
    streamsGroup: perGroup(settings, image, (configOf) => ({
      sessionTimeoutMs: configOf('streams.session.timeout.ms'),
      heartbeatIntervalMs: configOf('streams.heartbeat.interval.ms'),
      assignmentIntervalMs: configOf('streams.assignment.interval.ms'),
      standbyReplicas: configOf('streams.num.standby.replicas'),
      initialRebalanceDelayMs: configOf('streams.initial.rebalance.delay.ms'),
      requiredTags: configOf('streams.rack.aware.assignment.tags'),
      taskOffsetIntervalMs: configOf('streams.task.offset.interval.ms'),
      acceptableRecoveryLag: configOf('streams.acceptable.recovery.lag'),
      maxSize: settings['group.streams.max.size'],
    })),
    shareGroup: perGroup(settings, image, (configOf) => ({
      sessionTimeoutMs: configOf('share.session.timeout.ms'),
      heartbeatIntervalMs: configOf('share.heartbeat.interval.ms'),
      assignmentIntervalMs: configOf('share.assignment.interval.ms'),
      maxSize: settings['group.share.max.size'],
      retryMsMax: settings['group.share.initialize.retry.interval.ms'],
    })),
  }
}

export interface ShareGroupConfigs extends ShareSettings {
  readonly autoOffsetReset: OffsetReset
  readonly isReadCommitted: boolean
  readonly allowsRenew: boolean
  readonly deadLetters: { readonly topic: string; readonly copiesRecords: boolean } | null
}

/** Returns a function that is cheap enough to call for each request. */
export function shareSettingsOf(settings: Settings, image: ImageView): (groupId: string) => ShareGroupConfigs {
  return perGroup(settings, image, (configOf) => {
    const topic = configOf('errors.deadletterqueue.topic.name')
    const copiesRecords = configOf('errors.deadletterqueue.copy.record.enable')
    return {
      lockMs: configOf('share.record.lock.duration.ms'),
      deliveryCountLimit: configOf('millrace.share.attempts.max') || configOf('share.delivery.count.limit'),
      recordLocksMax: configOf('share.partition.max.record.locks'),
      openRecordsMax: settings['millrace.share.partition.open.records.max'],
      retryBackoffMs: configOf('millrace.share.retry.backoff.ms'),
      retryBackoffMsMax: configOf('millrace.share.retry.backoff.max.ms'),
      isOrderedByKey: configOf('millrace.share.ordering') === 'key',
      delayMsMax: configOf('millrace.share.delay.max.ms'),
      hasDeadLetters: topic !== '',
      storesArchiving: topic !== '' && (image.features.get(SHARE_FEATURE) ?? 0) >= SHARE_ARCHIVING_VERSION,
      // Apache Kafka may have stored a duration in a rarer form. Starting too early skips no record.
      autoOffsetReset: offsetResetOf(configOf('share.auto.offset.reset')) ?? 'earliest',
      isReadCommitted: configOf('share.isolation.level') === 'read_committed',
      allowsRenew: configOf('share.renew.acknowledge.enable'),
      deadLetters: topic === '' ? null : { topic, copiesRecords },
    }
  })
}

/** Most groups have no configs, and share one result. The results of the others last until the metadata changes. */
function perGroup<Result>(settings: Settings, image: ImageView, resultOf: (configOf: GroupConfigOf) => Result) {
  const withConfigs = (stored?: ResourceConfigs) =>
    resultOf(groupConfigsOf(stored, (setting) => `${settings[setting as keyof Settings]}`))
  const defaults = withConfigs()
  const results = new WeakMap<ResourceConfigs, { readonly version: number; readonly result: Result }>()
  return (groupId: string): Result => {
    const stored = image.configs.of(RESOURCE_GROUP, groupId)
    if (stored === undefined) return defaults
    if (results.get(stored)?.version !== image.version)
      results.set(stored, { version: image.version, result: withConfigs(stored) })
    return results.get(stored)!.result
  }
}
