// The ways to name a place in a partition, and the ListOffsets requests that turn such a place into an offset.
//
// The fetcher calls `boundsOf` before a partition's first fetch and after OFFSET_OUT_OF_RANGE, and passes the result to
// `PartitionPosition.locate`. Seeks, the workers of share groups and `millrace perf` use this file too. It keeps no
// state, runs on its caller's thread, and never retries.
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { EARLIEST, LATEST } from '../../base/model/offset-marks.ts'
import { type Client, throwIfError } from '../client.ts'
import { offsetsAt } from '../offset-requests.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'

/** The numbers are those that Fetch and ListOffsets requests carry. */
export const ISOLATION_LEVELS = { read_uncommitted: 0, read_committed: 1 } as const
export type IsolationLevel = keyof typeof ISOLATION_LEVELS

/**
 * This is an offset to resume at, as a group commits it. With its leader epoch, a leader can tell whether the log
 * before the offset was truncated since (KIP-320). The epoch is -1 if it is not known.
 *
 * The epoch is that of the record before the offset, or any later one whose leader had that record. An earlier one
 * would make a mere change of the leader look like a truncation.
 */
export interface OffsetAndEpoch {
  readonly offset: number
  readonly epoch: number
}

/** This is a place in a partition as a user names it, before the leader has been asked for its offset. */
export type OffsetSpec =
  | 'beginning'
  | 'end'
  | { readonly offset: number }
  /** This place lies `last` offsets before the end, or at the log start if the log is shorter. */
  | { readonly last: number }
  /** This place is the first record at or after the time, or the high watermark if there is none. */
  | { readonly timestampMs: number }

/** This is the part of each partition that a consumer is to read. */
export interface ReadRange {
  /** A partition begins here, unless it has a committed offset or another `Origin`. */
  readonly start: OffsetSpec
  /** A consumer that stops at the end stops before this place instead, if that comes first. */
  readonly until?: OffsetSpec | undefined
  readonly isolation: IsolationLevel
  /** The decoder also gets the markers that end transactions. */
  readonly hasMarkers?: boolean
}

/** These are a partition's offsets as its leader has just reported them. They are valid only if there is no error. */
export interface PartitionBounds {
  readonly errorCode: number
  readonly logStart: number
  readonly highWatermark: number
  /** The leader of this epoch has every record before the high watermark. */
  readonly epoch: number
  /** This is the last stable offset with `read_committed`, and the high watermark otherwise. */
  readonly end: number
  /** This is the offset that `ReadRange.start` stands for. It may lie outside of the log. */
  readonly start: number
  /** This is the time of `ReadRange.start`, if that is in the future and no record has it yet. */
  readonly awaitedMs?: number
  /** This is the offset that `ReadRange.until` stands for. An open transaction does not lower it. */
  readonly until?: number
}

interface ListedOffset {
  readonly errorCode: number
  readonly offset: number
  readonly leaderEpoch: number
}

const NOT_IN_RESPONSE: ListedOffset = {
  errorCode: ErrorCode.UnknownTopicOrPartition,
  offset: -1,
  leaderEpoch: NO_EPOCH,
}

/** Resolves to the bounds of one topic's `partitions`, in their order. `leader` must lead all of them. */
export async function boundsOf(
  leader: Client,
  leaders: TopicLeaders,
  partitions: readonly number[],
  { start, until = 'end', isolation }: ReadRange,
): Promise<PartitionBounds[]> {
  const list = (timestamp: number, level: IsolationLevel = 'read_uncommitted') =>
    listOffsets(leader, leaders, partitions, timestamp, level)

  // The log may grow between these requests, so their order matters:
  // - The high watermark comes before the last stable offset. If the latter is lower even so, a transaction is open. In
  //   the other order, any append in between would look like one.
  // - Both come before the timestamps. If no record is found for a time, there is none before the high watermark
  //   either, so starting there skips nothing.
  const logStarts = await list(EARLIEST)
  const highWatermarks = await list(LATEST)
  const ends = isolation === 'read_uncommitted' ? highWatermarks : await list(LATEST, isolation)
  // A place that is not a time needs no request. `ends` fills in for it, and `resolveOffset` ignores that.
  const startsByTime = await (isTimestamp(start) ? list(start.timestampMs) : ends)
  const untilsByTime = await (isTimestamp(until) ? list(until.timestampMs) : ends)

  return partitions.map((_, index) => {
    const logStart = logStarts[index]!
    const highWatermark = highWatermarks[index]!
    const end = ends[index]!
    const startByTime = startsByTime[index]!
    const untilByTime = untilsByTime[index]!
    const answers = [logStart, highWatermark, end, startByTime, untilByTime]
    const firstFailed = answers.find(({ errorCode }) => errorCode !== ErrorCode.None)
    // The end was asked for later, so it may have passed the high watermark that was reported.
    const last = Math.max(highWatermark.offset, end.offset)
    const isAwaited = isTimestamp(start) && startByTime.offset < 0 && start.timestampMs > realClock.wallMs()

    return {
      errorCode: firstFailed?.errorCode ?? ErrorCode.None,
      logStart: logStart.offset,
      highWatermark: last,
      epoch: highWatermark.leaderEpoch,
      end: end.offset,
      start: resolveOffset(start, logStart.offset, isTimestamp(start) ? last : end.offset, startByTime.offset),
      ...(isAwaited && { awaitedMs: start.timestampMs }),
      until: resolveOffset(until, logStart.offset, last, untilByTime.offset),
    }
  })
}

/** Resolves to the offset of `range.start`. If that lies outside of the log, it resolves to the log's nearer end. */
export async function offsetWithinLog(
  leaders: TopicLeaders,
  partition: number,
  range: ReadRange,
): Promise<OffsetAndEpoch> {
  const { leaderId } = leaders.leadershipOf(partition)
  const [bounds] = await leaders.atLeader(leaderId, (leader) => boundsOf(leader, leaders, [partition], range), 'any')

  const { errorCode, logStart, highWatermark, start, epoch } = bounds!
  throwIfError(errorCode)
  return { offset: Math.max(logStart, Math.min(start, highWatermark)), epoch }
}

/** Sends one ListOffsets request, and resolves to an answer for each of `partitions`, in their order. */
async function listOffsets(
  leader: Client,
  leaders: TopicLeaders,
  partitions: readonly number[],
  timestamp: number,
  isolation: IsolationLevel,
): Promise<ListedOffset[]> {
  const requested = partitions.map((partition) => ({
    topic: leaders.topic,
    partition,
    currentLeaderEpoch: leaders.leadershipOf(partition).leaderEpoch,
  }))
  const answers = await offsetsAt(leader, requested, timestamp, { isolationLevel: ISOLATION_LEVELS[isolation] })

  const answersByPartition = new Map(answers.map((answer) => [answer.partition, answer]))
  return partitions.map((partition) => answersByPartition.get(partition) ?? NOT_IN_RESPONSE)
}

export function isTimestamp(spec: OffsetSpec): spec is { readonly timestampMs: number } {
  return typeof spec === 'object' && 'timestampMs' in spec
}

/** `offsetByTime` counts only if `spec` is a time. It is the first offset at or after that time, or -1 for none. */
function resolveOffset(spec: OffsetSpec, logStart: number, end: number, offsetByTime: number): number {
  if (spec === 'beginning') return logStart
  if (spec === 'end') return end
  if ('offset' in spec) return spec.offset
  if ('last' in spec) return Math.max(logStart, end - spec.last)
  return offsetByTime < 0 ? end : offsetByTime
}
