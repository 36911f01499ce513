// Forecasts when retention may delete a record that a group has not consumed, if the group keeps its pace. Pure: the
// partition's leader is asked through `lookUp`.
//
// The forecast is the earliest such time. Retention deletes whole segments, and only at its next check.
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { EARLIEST, LATEST, LOG_BYTES } from '../../../base/model/offset-marks.ts'

const NEVER = Number.POSITIVE_INFINITY
/** The producers' pace is that of this time. */
const RECENT_MS = 60_000
/** Paces are measured over different times, so a group falls behind only if the producers are faster by this factor. */
const FALLING_BEHIND = 1.1
/** The search goes up in steps of this factor, and then halves the last step this often. */
const STEP = 4
const HALVINGS = 6

export interface Reader {
  readonly group: string
  readonly committedOffset: number
  readonly recordsPerSecond: number
}

/**
 * Resolves to the result of ListOffsets, whose offset is -1 if no record is that late. Rejects if the leader does not
 * tell.
 */
export type LookUp = (timestamp: number) => Promise<{ readonly offset: number; readonly timestamp: number }>

type Retention = Pick<TopicSettings, 'cleanupPolicy' | 'retentionMs' | 'retentionBytes' | 'retentionHold'>

/**
 * Resolves to seconds: 0 if records are lost already, and Infinity if none will be. A retention hold has its own
 * metrics.
 */
export async function secondsToLoss(
  reader: Reader,
  retention: Retention,
  wallMs: number,
  lookUp: LookUp,
): Promise<number> {
  const { retentionMs, retentionBytes } = retention
  const { committedOffset, recordsPerSecond } = reader
  const end = (await lookUp(LATEST)).offset
  const lag = end - committedOffset
  if (lag <= 0) return NEVER
  const start = (await lookUp(EARLIEST)).offset
  if (committedOffset < start) return 0
  const { groups, unlimitedGroups } = retention.retentionHold
  const isKept = !retention.cleanupPolicy.delete || [...groups, ...unlimitedGroups].includes(reader.group)
  if (isKept || (retentionMs === NEVER && retentionBytes === NEVER)) return NEVER
  const recent = await lookUp(wallMs - RECENT_MS)
  const producedPerSecond =
    recent.offset < 0 ? 0 : (1000 * (end - recent.offset)) / Math.max(1000, wallMs - recent.timestamp)
  /** Returns the seconds until the lag has grown to this many records. */
  const untilLagOf = (records: number) => {
    if (lag >= records) return 0
    return producedPerSecond > FALLING_BEHIND * recordsPerSecond
      ? (records - lag) / (producedPerSecond - recordsPerSecond)
      : NEVER
  }
  const bySize =
    retentionBytes === NEVER ? NEVER : untilLagOf((retentionBytes * (end - start)) / (await lookUp(LOG_BYTES)).offset)
  if (retentionMs === NEVER) return bySize
  const expiredIn = async (ms: number) => {
    const { offset } = await lookUp(Math.max(0, Math.round(wallMs - retentionMs + ms)))
    return offset < 0 ? end : offset
  }
  const isLostIn = async (ms: number) => (await expiredIn(ms)) > committedOffset + (recordsPerSecond * ms) / 1000
  // Today's records are consumed or expired after this time. A look-up has whole milliseconds.
  const horizonMs = Math.min(retentionMs + 1, (1000 * lag) / recordsPerSecond)
  // One look-up clears all groups that keep up with a partition.
  const isSafe = horizonMs <= retentionMs / 2 && (await expiredIn(retentionMs / 2)) <= committedOffset
  const todaysMs = isSafe ? NEVER : await firstTime(isLostIn, horizonMs)
  if (todaysMs !== NEVER) return Math.min(bySize, todaysMs / 1000)
  // Records of the future expire once the lag is as long as the retention.
  const futureRecords = (producedPerSecond * retentionMs) / 1000
  const byTime =
    producedPerSecond > FALLING_BEHIND * recordsPerSecond
      ? Math.max(retentionMs / 1000, untilLagOf(futureRecords))
      : NEVER
  return Math.min(bySize, byTime)
}

/** Resolves to the first time up to `horizonMs` at which `holds` is true, or to Infinity. */
async function firstTime(holds: (ms: number) => Promise<boolean>, horizonMs: number): Promise<number> {
  let low = 0
  let high = 0
  while (!(await holds(high))) {
    if (high >= horizonMs) return NEVER
    low = high
    high = Math.min(horizonMs, Math.max(1000, STEP * high))
  }
  for (let i = 0; i < HALVINGS && high - low > 1000; i++) {
    const middle = (low + high) / 2
    if (await holds(middle)) high = middle
    else low = middle
  }
  return high
}
