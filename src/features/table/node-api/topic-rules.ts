// The configs of a table's topic: those that it is created with, and what others forbid. Pure.
import { MIB } from '../../../base/lib/units.ts'

/** The cleaner and a table count by different clocks, which may be this far apart. */
const CLOCK_MARGIN_MS = 60_000
/** Every start reads the active segment whole, since that is never compacted. Kafka's own state topics have 100 MiB. */
const SEGMENT_BYTES = 64 * MIB

/**
 * A thousand years of min.compaction.lag.ms keep every record. Unlike with cleanup.policy=delete, a growth then moves
 * each key's records with their offsets.
 */
const NEVER_MS = 1000 * 365 * 86_400_000

export interface TopicRules {
  /** The cleaner removes records. */
  readonly isCompacted: boolean
  /** Retention deletes records. */
  readonly expires: boolean
  /** The leader stamps each record. */
  readonly hasLeadersTime: boolean
  readonly compactionLagMs: number
  readonly deleteRetentionMs: number
  readonly messageBytesMax: number
}

export function configsOfNewTopic(isReduced: boolean, idWindowMs: number): Record<string, string | number> {
  return {
    'cleanup.policy': 'compact',
    // An id's window then begins when its record is stored, however long the put has waited.
    'message.timestamp.type': 'LogAppendTime',
    ...(isReduced
      ? { 'min.compaction.lag.ms': NEVER_MS, 'retention.ms': -1, 'retention.bytes': -1 }
      : { 'min.compaction.lag.ms': idWindowMs + CLOCK_MARGIN_MS, 'segment.bytes': SEGMENT_BYTES }),
  }
}

export function rulesIn(configs: ReadonlyMap<string, string | null>): TopicRules {
  const number = (name: string) => Number(configs.get(name) ?? 0)
  const policy = configs.get('cleanup.policy') ?? 'delete'
  return {
    isCompacted: policy.includes('compact') && number('min.compaction.lag.ms') < NEVER_MS,
    expires: policy.includes('delete') && (number('retention.ms') >= 0 || number('retention.bytes') >= 0),
    hasLeadersTime: configs.get('message.timestamp.type') === 'LogAppendTime',
    compactionLagMs: number('min.compaction.lag.ms'),
    deleteRetentionMs: number('delete.retention.ms'),
    messageBytesMax: Math.min(number('max.message.bytes'), number('segment.bytes')),
  }
}

/** Returns why a table cannot fold the topic's records, or null. */
export function reduceObstacle({ isCompacted, expires }: TopicRules): string | null {
  if (!isCompacted && !expires) return null
  const cause = isCompacted ? 'compaction' : 'retention'
  return `reduce needs every record, and ${cause} removes some. Set cleanup.policy=compact and min.compaction.lag.ms=${NEVER_MS}`
}

/** Returns why two tables could judge a put differently, or null. `idWindowMs` is 0 for a put without an id. */
export function putObstacle({ isCompacted, expires, compactionLagMs }: TopicRules, idWindowMs: number): string | null {
  if (expires)
    return 'retention deletes its records, which a running table would keep. Set cleanup.policy=compact, or retention.ms=-1 and retention.bytes=-1'
  if (isCompacted && compactionLagMs < idWindowMs)
    return `compaction may remove an id within its window. Set min.compaction.lag.ms=${idWindowMs + CLOCK_MARGIN_MS}`
  return null
}
