// Checks the settings that bound each other, as Kafka does.
//
// Pure.
import type { Values } from '../definitions.ts'
import type { Report } from '../report.ts'

type NumberKey = { [Key in keyof Values]: Values[Key] extends number ? Key : never }[keyof Values]

const GROUP_TYPES = ['consumer', 'share', 'streams'] as const
const GROUP_TIMES = ['heartbeat.interval.ms', 'session.timeout.ms', 'assignment.interval.ms'] as const
const SHARE_LIMITS = ['delivery.count.limit', 'partition.max.record.locks', 'record.lock.duration.ms'] as const

/**
 * Each row ascends. These bounds are for the configs of groups, and a node works with a default beyond them, so only
 * the values that are set count.
 */
const BOUNDS: readonly (readonly NumberKey[])[] = [
  ...GROUP_TYPES.flatMap((type) =>
    GROUP_TIMES.map(
      (time) => [`group.${type}.min.${time}`, `group.${type}.${time}`, `group.${type}.max.${time}`] as const,
    ),
  ),
  ...SHARE_LIMITS.map(
    (limit) => [`group.share.min.${limit}`, `group.share.${limit}`, `group.share.max.${limit}`] as const,
  ),
  ['group.share.max.size', 'group.share.max.share.sessions'],
  ['group.streams.num.standby.replicas', 'group.streams.max.standby.replicas'],
  ['group.streams.num.warmup.replicas', 'group.streams.max.warmup.replicas'],
  ['group.streams.min.task.offset.interval.ms', 'group.streams.task.offset.interval.ms'],
]

/** A node does not work unless the first of each pair is at most the second, or below it. */
const NEEDS: readonly (readonly [NumberKey, 'at most' | 'below', NumberKey])[] = [
  ...GROUP_TYPES.map(
    (type) => [`group.${type}.heartbeat.interval.ms`, 'below', `group.${type}.session.timeout.ms`] as const,
  ),
  ['replica.fetch.wait.max.ms', 'at most', 'replica.socket.timeout.ms'],
  ['replica.fetch.wait.max.ms', 'at most', 'replica.lag.time.max.ms'],
  ['log.cleaner.min.compaction.lag.ms', 'at most', 'log.cleaner.max.compaction.lag.ms'],
]

export function requireOrder(values: Values, report: Report): void {
  const check = (lower: NumberKey, relation: 'at most' | 'below', upper: NumberKey) => {
    if (relation === 'below' ? values[lower] < values[upper] : values[lower] <= values[upper]) return
    report.problem(lower, `must be ${relation} ${upper}=${values[upper]}`)
  }
  for (const row of BOUNDS) {
    const keys = row.filter((key) => report.isGiven(key))
    for (const [index, key] of keys.slice(1).entries()) check(keys[index]!, 'at most', key)
  }
  for (const need of NEEDS) check(...need)
  // A negative time closes no connection.
  if (values['connections.max.idle.ms'] >= 0)
    check('connection.failed.authentication.delay.ms', 'below', 'connections.max.idle.ms')
}
