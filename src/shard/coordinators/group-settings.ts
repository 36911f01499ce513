// Gives group machines the broker's settings, and each group's own configs as the metadata has them now.
import { type GroupConfigName, groupConfigOf } from '../../config/group-configs.ts'
import type { Settings } from '../../config/settings.ts'
import { ASSIGNORS } from '../../coordinator/groups/consumer/assignors.ts'
import type { GroupSettings } from '../../coordinator/groups/contract.ts'
import { RESOURCE_GROUP } from '../../metadata/configs.ts'
import type { MetadataImage } from '../../metadata/image.ts'

/** Kafka also takes the class names of its own assignors. */
const BUILT_IN_CLASS = /^org\.apache\.kafka\.coordinator\.group\.assignor\.(\w+)Assignor$/

export function groupSettings(settings: Settings, image: MetadataImage): GroupSettings {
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
  /** Most groups have no configs, and share one result. */
  const perGroup = <Result>(resultOf: (configOf: (name: GroupConfigName) => number) => Result) => {
    const withConfigs = (stored?: ReadonlyMap<string, string>) =>
      resultOf((name) => groupConfigOf(name, stored, (setting) => settings[setting as keyof Settings] as number))
    const defaults = withConfigs()
    return (groupId: string) => {
      const stored = image.configs.of(RESOURCE_GROUP, groupId)
      return stored === undefined ? defaults : withConfigs(stored)
    }
  }
  return {
    groupMinSessionTimeoutMs: settings['group.min.session.timeout.ms'],
    groupMaxSessionTimeoutMs: settings['group.max.session.timeout.ms'],
    groupInitialRebalanceDelayMs: settings['group.initial.rebalance.delay.ms'],
    groupMaxSize: settings['group.max.size'],
    batchBytesMax: settings['message.max.bytes'],
    offsetMetadataMaxBytes: settings['offset.metadata.max.bytes'],
    offsetsRetentionMs: settings['offsets.retention.minutes'] * 60_000,
    offsetsRetentionCheckIntervalMs: settings['offsets.retention.check.interval.ms'],
    consumerGroup: perGroup((configOf) => ({
      ...common,
      sessionTimeoutMs: configOf('consumer.session.timeout.ms'),
      heartbeatIntervalMs: configOf('consumer.heartbeat.interval.ms'),
      assignmentIntervalMs: configOf('consumer.assignment.interval.ms'),
    })),
    streamsGroup: perGroup((configOf) => ({
      sessionTimeoutMs: configOf('streams.session.timeout.ms'),
      heartbeatIntervalMs: configOf('streams.heartbeat.interval.ms'),
      assignmentIntervalMs: configOf('streams.assignment.interval.ms'),
      standbyReplicas: configOf('streams.num.standby.replicas'),
      initialRebalanceDelayMs: configOf('streams.initial.rebalance.delay.ms'),
      maxSize: settings['group.streams.max.size'],
    })),
  }
}
