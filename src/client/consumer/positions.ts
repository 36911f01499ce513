import { ErrorCode } from '../../base/model/error-codes.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { type Client, throwIfError } from '../client.ts'
import { offsetsAt } from '../offset-requests.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'

/** The values are those of the protocol. */
export const ISOLATION_LEVELS = { read_uncommitted: 0, read_committed: 1 } as const
export type IsolationLevel = keyof typeof ISOLATION_LEVELS

export type Start =
  | 'beginning'
  | 'end'
  | { readonly offset: number }
  /** The last this many offsets of each partition. */
  | { readonly last: number }
  | { readonly timestampMs: number }

export interface Range {
  readonly start: Start
  /** The reading stops before this place, if the partition reaches it. */
  readonly until?: Start | undefined
  readonly isolation: IsolationLevel
}

/** A partition's offsets as its leader has them now. They count only if there is no error. */
export interface Bounds {
  readonly errorCode: number
  readonly logStart: number
  readonly highWatermark: number
  /** With `read_committed` this is the last stable offset, else the high watermark. */
  readonly end: number
  /** The offset that the `Start` stands for. It may lie outside of the log. */
  readonly start: number
  /** The offset that `Range.until` stands for. */
  readonly until?: number
}

/** Resolves to the bounds in the order of `partitions`. */
export async function boundsOf(
  leader: Client,
  leaders: TopicLeaders,
  partitions: readonly number[],
  { start, until = 'end', isolation }: Range,
): Promise<Bounds[]> {
  const list = async (timestamp: number, level = isolation) => {
    const wanted = partitions.map((partition) => {
      return { topic: leaders.topic, partition, currentLeaderEpoch: leaders.leadershipOf(partition).leaderEpoch }
    })
    const listed = await offsetsAt(leader, wanted, timestamp, { isolationLevel: ISOLATION_LEVELS[level] })
    const found = new Map(listed.map((each) => [each.partition, each]))
    return partitions.map((each) => found.get(each) ?? { errorCode: ErrorCode.UnknownTopicOrPartition, offset: -1 })
  }
  // In this order, an end below the high watermark proves an open transaction, and no record of the time lies before
  // the end unseen.
  const logStarts = await list(EARLIEST)
  const highWatermarks = await list(LATEST, 'read_uncommitted')
  const ends = isolation === 'read_uncommitted' ? highWatermarks : await list(LATEST)
  const timedAt = (place: Start) =>
    typeof place === 'object' && 'timestampMs' in place ? list(place.timestampMs) : ends
  const timed = await timedAt(start)
  const timedUntil = await timedAt(until)
  return partitions.map((_, i) => {
    const logStart = logStarts[i]!.offset
    const end = ends[i]!.offset
    return {
      errorCode:
        [logStarts, highWatermarks, ends, timed, timedUntil].map((all) => all[i]!.errorCode).find(Boolean) ??
        ErrorCode.None,
      logStart,
      highWatermark: Math.max(highWatermarks[i]!.offset, end),
      end,
      start: offsetOf(start, logStart, end, timed[i]!.offset),
      until: offsetOf(until, logStart, end, timedUntil[i]!.offset),
    }
  })
}

/** Makes one attempt to find the offset that the range starts at, or else the nearer end of the log. */
export async function offsetWithinLog(leaders: TopicLeaders, partition: number, range: Range): Promise<number> {
  const { leaderId } = leaders.leadershipOf(partition)
  const [bounds] = await leaders.atLeader(leaderId, (leader) => boundsOf(leader, leaders, [partition], range), 'any')
  const { errorCode, logStart, highWatermark, start } = bounds!
  throwIfError(errorCode)
  return Math.max(logStart, Math.min(start, highWatermark))
}

/** `timed` is the first offset at or after the time, or -1. */
function offsetOf(start: Start, logStart: number, end: number, timed: number): number {
  if (start === 'beginning') return logStart
  if (start === 'end') return end
  if ('offset' in start) return start.offset
  if ('last' in start) return Math.max(logStart, end - start.last)
  return timed < 0 ? end : timed
}
