// The configs of a group, which override the broker's `group.*` settings of the same names. They need no group, and outlive it. Pure.
import { parseValue } from './values.ts'

export const GROUP_CONFIGS = [
  'consumer.session.timeout.ms',
  'consumer.heartbeat.interval.ms',
  'consumer.assignment.interval.ms',
  'streams.session.timeout.ms',
  'streams.heartbeat.interval.ms',
  'streams.assignment.interval.ms',
  'streams.num.standby.replicas',
  'streams.initial.rebalance.delay.ms',
] as const

export type GroupConfigName = (typeof GROUP_CONFIGS)[number]
export const GROUP_CONFIG_FACTS = { type: 'INT', default: null, min: 0 } as const

/** Returns the value of a broker's setting. */
type SettingOf = (name: string) => number

/** Returns the settings that bound a config. */
function boundsOf(name: GroupConfigName): readonly [min: string | null, max: string | null] {
  if (name === 'streams.initial.rebalance.delay.ms') return [null, null]
  if (name === 'streams.num.standby.replicas') return [null, 'group.streams.max.standby.replicas']
  return [`group.${name.replace('.', '.min.')}`, `group.${name.replace('.', '.max.')}`]
}

/** A stored value is clamped, since the broker's bounds may have changed after it was set. */
export function groupConfigOf(
  name: GroupConfigName,
  stored: ReadonlyMap<string, string> | undefined,
  settingOf: SettingOf,
): number {
  const text = stored?.get(name)
  const parsed = text === undefined ? undefined : parseValue(text, GROUP_CONFIG_FACTS)
  if (parsed === undefined || 'problem' in parsed) return settingOf(`group.${name}`)
  const [min, max] = boundsOf(name)
  const value = Math.max(min === null ? 0 : settingOf(min), parsed.value as number)
  return max === null ? value : Math.min(settingOf(max), value)
}

/** Returns why a group cannot have this value, or null. */
export function validateGroupConfig(name: string, text: string, settingOf: SettingOf): string | null {
  if (!GROUP_CONFIGS.includes(name as GroupConfigName)) return `Unknown group config name: ${name}`
  const parsed = parseValue(text, GROUP_CONFIG_FACTS)
  if ('problem' in parsed) return `Invalid value ${text} for configuration ${name}: it ${parsed.problem}`
  const [min, max] = boundsOf(name as GroupConfigName)
  if (min !== null && (parsed.value as number) < settingOf(min))
    return `${name} must be at least ${min}, which is ${settingOf(min)}`
  return max !== null && (parsed.value as number) > settingOf(max)
    ? `${name} must be at most ${max}, which is ${settingOf(max)}`
    : null
}

/** Returns why a group cannot have these configs together, or null. */
export function validateGroupConfigs(configs: ReadonlyMap<string, string>, settingOf: SettingOf): string | null {
  for (const kind of ['consumer', 'streams'] as const) {
    const [session, heartbeat] = [`${kind}.session.timeout.ms`, `${kind}.heartbeat.interval.ms`] as const
    if (groupConfigOf(session, configs, settingOf) <= groupConfigOf(heartbeat, configs, settingOf))
      return `${session} must be greater than ${heartbeat}`
  }
  return null
}
