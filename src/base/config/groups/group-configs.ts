// The configs of a group. Most override a setting of the broker. They need no group, and outlive it. Pure.

import { ATTEMPTS_LIMIT, ATTEMPTS_MAX } from '../../model/acknowledge-type.ts'
import { listOf } from '../config-value.ts'
import { type KeyFacts, parseValue, type Value, type ValueOf } from '../values.ts'
import { DEAD_LETTERS_PREFIX } from './dead-letter-topics.ts'
import { offsetResetOf } from './offset-reset.ts'
import { OWN_SHARE_DEFINITIONS } from './share-definitions.ts'

/** A group names the topics whose retention and compaction wait for it without a limit. */
export const HELD_TOPICS = 'millrace.retention.hold.topics'

/** Returns the text of a broker's setting. */
type SettingOf = (name: string) => string

interface GroupConfig extends KeyFacts {
  /** The broker's setting that gives the default and the documentation. */
  readonly setting?: string
  readonly documentation?: string
  /** Apache Kafka does not document it, and lists it only where it is set. */
  readonly isInternal?: true
  /** The broker's settings that bound the value. */
  readonly minSetting?: string
  readonly maxSetting?: string
  /** Returns the problem of a well-typed value, as the end of a sentence, or null. */
  readonly rule?: (text: string, settingOf: SettingOf) => string | null
}

const count = (name: string) => ({ type: 'INT', default: null, min: 0, setting: `group.${name}` }) as const

function bounded<Name extends string>(...names: Name[]) {
  const boundOf = (name: Name, side: string) => `group.${name.replace('.', `.${side}.`)}`
  return Object.fromEntries(
    names.map((name) => [name, { ...count(name), minSetting: boundOf(name, 'min'), maxSetting: boundOf(name, 'max') }]),
  ) as Record<Name, GroupConfig & { type: 'INT' }>
}

const own = <Name extends keyof typeof OWN_SHARE_DEFINITIONS>(name: Name) => ({
  ...OWN_SHARE_DEFINITIONS[name],
  setting: name,
})

const OFFLOAD = {
  type: 'BOOLEAN',
  default: 'true',
  isInternal: true,
  documentation: "Has no effect. Assignors run on their coordinator's thread.",
} as const

const DEFINITIONS = {
  'consumer.assignor.offload.enable': OFFLOAD,
  'share.assignor.offload.enable': OFFLOAD,
  'streams.assignor.offload.enable': OFFLOAD,
  ...bounded('consumer.session.timeout.ms', 'consumer.heartbeat.interval.ms', 'consumer.assignment.interval.ms'),
  ...bounded('streams.session.timeout.ms', 'streams.heartbeat.interval.ms', 'streams.assignment.interval.ms'),
  'streams.num.standby.replicas': {
    ...count('streams.num.standby.replicas'),
    maxSetting: 'group.streams.max.standby.replicas',
  },
  'streams.num.warmup.replicas': {
    ...count('streams.num.warmup.replicas'),
    maxSetting: 'group.streams.max.warmup.replicas',
    isInternal: true,
  },
  'streams.initial.rebalance.delay.ms': count('streams.initial.rebalance.delay.ms'),
  'streams.assignor.name': {
    type: 'STRING',
    default: 'sticky',
    values: ['sticky'],
    documentation: 'The assignor of a streams group. There is only `sticky`.',
  },
  'streams.rack.aware.assignment.tags': {
    type: 'LIST',
    default: null,
    setting: 'group.streams.rack.aware.assignment.tags',
    rule: rackTagsProblem,
  },
  'streams.task.offset.interval.ms': {
    ...count('streams.task.offset.interval.ms'),
    minSetting: 'group.streams.min.task.offset.interval.ms',
  },
  'streams.acceptable.recovery.lag': { ...count('streams.acceptable.recovery.lag'), type: 'LONG' },
  ...bounded('share.session.timeout.ms', 'share.heartbeat.interval.ms', 'share.assignment.interval.ms'),
  ...bounded('share.record.lock.duration.ms', 'share.delivery.count.limit', 'share.partition.max.record.locks'),
  'share.auto.offset.reset': {
    type: 'STRING',
    default: 'latest',
    rule: (text) =>
      offsetResetOf(text) === null
        ? 'is none of earliest, latest and by_duration:<duration>, such as by_duration:PT1H'
        : null,
    documentation:
      'Where a share group begins in a partition: `earliest`, `latest`, or `by_duration:PT1H` for an hour ago.',
  },
  'share.isolation.level': {
    type: 'STRING',
    default: 'read_uncommitted',
    values: ['read_committed', 'read_uncommitted'],
    documentation: 'With `read_committed`, a share group gets no records of open or aborted transactions.',
  },
  'share.renew.acknowledge.enable': {
    type: 'BOOLEAN',
    default: 'true',
    documentation: 'Whether the members of a share group may renew their locks.',
  },
  [ATTEMPTS_LIMIT]: {
    type: 'INT',
    default: '0',
    min: 0,
    max: ATTEMPTS_MAX,
    documentation:
      'Unless it is 0, it takes the place of `share.delivery.count.limit`, whatever bounds the brokers set.',
  },
  [HELD_TOPICS]: {
    type: 'LIST',
    default: '',
    documentation:
      'The topics whose retention and compaction wait for the group, without a limit. A deletion of the group removes it.',
  },
  'millrace.share.ordering': own('millrace.share.ordering'),
  'millrace.share.delay.max.ms': own('millrace.share.delay.max.ms'),
  'millrace.share.retry.backoff.ms': own('millrace.share.retry.backoff.ms'),
  'millrace.share.retry.backoff.max.ms': own('millrace.share.retry.backoff.max.ms'),
  'errors.deadletterqueue.topic.name': {
    type: 'STRING',
    default: '',
    rule: deadLetterTopicProblem,
    documentation: 'The topic for the records that a share group rejects, or that reach its delivery count limit.',
  },
  'errors.deadletterqueue.copy.record.enable': {
    type: 'BOOLEAN',
    default: 'false',
    documentation:
      'Whether a dead letter has the key, the value and the headers of its record, beside the headers that name it.',
  },
} as const satisfies Record<string, GroupConfig>

export type GroupConfigName = keyof typeof DEFINITIONS
export type GroupConfigOf = <Name extends GroupConfigName>(name: Name) => ValueOf<(typeof DEFINITIONS)[Name]>

export const GROUP_CONFIGS = new Map(Object.entries(DEFINITIONS)) as ReadonlyMap<GroupConfigName, GroupConfig>

/** Returns whether group configs depend on this setting of the broker. */
export function isGroupSetting(name: string): boolean {
  return name.startsWith('group.') || name === DEAD_LETTERS_PREFIX || name in OWN_SHARE_DEFINITIONS
}

/** A stored number is clamped, since the broker's bounds may have changed after it was set. */
export function groupConfigsOf(stored: ReadonlyMap<string, string> | undefined, settingOf: SettingOf): GroupConfigOf {
  const configOf = (name: GroupConfigName): Value => {
    const config = GROUP_CONFIGS.get(name)!
    const { setting, minSetting, maxSetting } = config
    const parsed = stored?.has(name) ? parseValue(stored.get(name)!, config) : undefined
    if (parsed === undefined || 'problem' in parsed)
      return (parseValue(setting ? settingOf(setting) : config.default!, config) as { value: Value }).value
    if (typeof parsed.value !== 'number') return parsed.value
    const value = Math.max(minSetting ? Number(settingOf(minSetting)) : 0, parsed.value)
    return maxSetting ? Math.min(Number(settingOf(maxSetting)), value) : value
  }
  return configOf as GroupConfigOf
}

/** Returns why a group cannot have this value, or null. */
export function validateGroupConfig(name: string, text: string, settingOf: SettingOf): string | null {
  const config = GROUP_CONFIGS.get(name as GroupConfigName)
  if (config === undefined) return `Unknown group config name: ${name}`
  const { minSetting, maxSetting, rule } = config
  const parsed = parseValue(text, config)
  const problem = 'problem' in parsed ? parsed.problem : rule?.(text.trim(), settingOf)
  if (problem) return `Invalid value ${text} for configuration ${name}: it ${problem}`
  if (minSetting && Number(text) < Number(settingOf(minSetting)))
    return `${name} must be at least ${minSetting}, which is ${settingOf(minSetting)}`
  return maxSetting && Number(text) > Number(settingOf(maxSetting))
    ? `${name} must be at most ${maxSetting}, which is ${settingOf(maxSetting)}`
    : null
}

/** Returns why a group cannot have these configs together, or null. */
export function validateGroupConfigs(configs: ReadonlyMap<string, string>, settingOf: SettingOf): string | null {
  const configOf = groupConfigsOf(configs, settingOf)
  for (const kind of ['consumer', 'streams', 'share'] as const) {
    const session = `${kind}.session.timeout.ms` as const
    const heartbeat = `${kind}.heartbeat.interval.ms` as const
    if (configOf(session) <= configOf(heartbeat)) return `${session} must be greater than ${heartbeat}`
  }
  const first = 'millrace.share.retry.backoff.ms'
  const longest = 'millrace.share.retry.backoff.max.ms'
  return (configs.has(first) || configs.has(longest)) && configOf(first) > configOf(longest)
    ? `${first} must be at most ${longest}, which is ${configOf(longest)}`
    : null
}

function rackTagsProblem(text: string): string | null {
  const tags = listOf(text)
  if (tags.includes('')) return 'has an empty tag'
  return new Set(tags).size < tags.length ? 'has a tag twice' : null
}

/** The broker writes dead letters with its own rights, so the operator decides which names are open to groups. */
function deadLetterTopicProblem(name: string, settingOf: SettingOf): string | null {
  if (name === '') return null
  if (!/^(?!__|\.\.?$)[\w.-]{1,249}$/.test(name)) return 'is not a valid name of an ordinary topic'
  const prefix = settingOf(DEAD_LETTERS_PREFIX)
  return name.startsWith(prefix) ? null : `must begin with ${DEAD_LETTERS_PREFIX}, which is ${prefix}`
}
