// Reports the consumer lag of the groups that a shard coordinates, and the time until retention overtakes them.
//
// Owner: the shard. Committed offsets are read from the coordinators, and all else is requested from the leader of
// each partition, on another shard or another broker. The lag of a share partition is reported by its share
// coordinator, so it is known while no member fetches.
//
// A report has a sum for each group and topic, and the lags of a limited number of partitions. It goes through the
// offsets in pages, and the event loop turns between them, so groups may commit or move meanwhile.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { nextTurn } from '../../../base/lib/timers.ts'
import { LATEST } from '../../../base/model/offset-marks.ts'
import type { GroupCoordinators } from '../coordinators/group-coordinators.ts'
import type { ShareCoordinators } from '../coordinators/share-coordinators.ts'
import { LeaderOffsets, type LeaderOffsetsOptions, REPORT_MS_MAX } from '../inter-broker/leader-offsets.ts'
import { EndOffsets } from './end-offsets.ts'
import type { KeptForecasts } from './kept-forecasts.ts'
import { type LagSum, LagSums } from './lag-sums.ts'
import { type Reader, secondsToLoss } from './loss-forecast.ts'
import { type EndOffset, recordsBehind, worstLags } from './worst-lags.ts'

/** A longer group id does not become a label, because clients choose the ids. */
export const GROUP_ID_LENGTH_MAX = 255
/** A report holds at most this multiple of the lags that it shows. */
const CANDIDATES_FACTOR = 2
/** A turn of the event loop handles this many offsets. It was chosen to stay well below a stall of 20 ms. */
const PAGE_SIZE = 256

export interface Position extends Reader {
  readonly topic: string
  readonly partition: number
  /** Only a share partition has it: the settled records after `committedOffset`, which is its start offset. */
  readonly settledCount?: number
}

export interface GroupLag extends Omit<Position, 'recordsPerSecond'> {
  /** The end offset of the partition, or the reason why it is unknown. */
  readonly endOffset: EndOffset
  /** It is Infinity if the group loses nothing at its pace, and NaN if that is unknown. */
  readonly secondsToLoss: number
}

export interface GroupLags {
  readonly lags: readonly GroupLag[]
  /** The number of lags that are omitted. */
  readonly leftOut: number
  /** The sums include the omitted lags. */
  readonly sums: readonly LagSum[]
  /** The number of lags that no sum has. */
  readonly sumsLeftOut: number
}

export interface GroupLagsLimits {
  readonly groupLagsMax: number
  readonly groupLagSumsMax: number
}

interface Candidate extends Position {
  readonly endOffset: EndOffset
}

export interface GroupLagsOptions extends LeaderOffsetsOptions {
  readonly coordinators: Pick<GroupCoordinators, 'committedPositions'>
  readonly shareCoordinators: Pick<ShareCoordinators, 'startedPartitions'>
  readonly clock: { nowMs(): number; wallMs(): number }
  readonly settingsOf: (topic: string) => TopicSettings
}

export async function groupLags(
  options: GroupLagsOptions,
  { groupLagsMax, groupLagSumsMax }: GroupLagsLimits,
  kept?: KeptForecasts,
): Promise<GroupLags> {
  const sums = new LagSums(groupLagSumsMax)
  const addToSums = (lag: Omit<GroupLag, 'secondsToLoss'>) =>
    sums.add(lag.group, lag.topic, recordsBehind(lag, lag.endOffset) ?? Number.NaN)
  const positions = new Positions(options)
  kept?.beginScrape()

  const first = positions.take(groupLagsMax + 1)
  let lags: GroupLag[]
  if (first.length <= groupLagsMax) {
    lags = await lagsAt(first, options, kept)
    for (const lag of lags) addToSums(lag)
  } else {
    const ends = new EndOffsets(options)
    const worst = await worstOf(positions.pagesAfter(first), ends, groupLagsMax, addToSums)
    const leaders = new LeaderOffsets(options, options.clock.nowMs() + REPORT_MS_MAX / 2, ends.silentLeaders)
    // The end offsets have grown since the committed ones were read, so each lag keeps the one of its page.
    lags = (await lagsAt(worst, options, kept, leaders)).map((lag, i) => ({ ...lag, endOffset: worst[i]!.endOffset }))
  }

  const { count, unlabelledCount } = positions
  return { lags, leftOut: count - lags.length, sums: sums.all, sumsLeftOut: sums.leftOut + unlabelledCount }
}

/** Visits every position with its end offset, and resolves to those that the metrics should show. */
async function worstOf(
  pages: Iterable<readonly Position[]>,
  ends: EndOffsets,
  countMax: number,
  visit: (candidate: Candidate) => void,
): Promise<Candidate[]> {
  const endOf = ({ endOffset }: Candidate) => endOffset
  let worst: Candidate[] = []
  for (const page of pages) {
    for (const [i, endOffset] of (await ends.of(page)).entries()) {
      // With copies made by a spread, the turns that choose the worst lags were measured to take 20 ms, and not 8.
      const candidate = Object.assign(page[i]!, { endOffset })
      visit(candidate)
      if (worst.length < countMax || recordsBehind(candidate, endOffset) !== 0) worst.push(candidate)
    }
    await nextTurn()
    if (worst.length < CANDIDATES_FACTOR * countMax) continue

    worst = worstLags(worst, countMax, endOf)
    await nextTurn()
  }
  return worstLags(worst, countMax, endOf)
}

/** Goes once through the positions that may become series. A deleted partition has none. */
class Positions {
  /** These count the positions so far, and those of them whose group has too long an id. */
  count = 0
  unlabelledCount = 0
  readonly #options: GroupLagsOptions
  readonly #remaining: Iterator<Position>

  constructor(options: GroupLagsOptions) {
    this.#options = options
    this.#remaining = allPositions(options)
  }

  /** Returns fewer only at the end. */
  take(wantedCount: number): Position[] {
    const taken: Position[] = []
    while (taken.length < wantedCount) {
      const { done, value: position } = this.#remaining.next()
      if (done) break
      const { topics } = this.#options.image
      if (position.partition >= topics.partitionCountOf(topics.byName(position.topic))) continue

      this.count++
      if (position.group.length <= GROUP_ID_LENGTH_MAX) taken.push(position)
      else this.unlabelledCount++
    }
    return taken
  }

  /** Yields the positions that were `taken` already, and then all others. */
  *pagesAfter(taken: readonly Position[]): Generator<readonly Position[]> {
    for (let at = 0; at < taken.length; at += PAGE_SIZE) yield taken.slice(at, at + PAGE_SIZE)
    for (let page = this.take(PAGE_SIZE); page.length > 0; page = this.take(PAGE_SIZE)) yield page
  }
}

function* allPositions({ image, coordinators, shareCoordinators, clock }: GroupLagsOptions): Generator<Position> {
  yield* coordinators.committedPositions(clock.wallMs())
  for (const { key, startOffset, settledCount, progress } of shareCoordinators.startedPartitions()) {
    yield {
      group: key.groupId,
      topic: image.topics.byId(key.topicId)?.name ?? '',
      partition: key.partition,
      committedOffset: startOffset,
      settledCount,
      recordsPerSecond: progress.recordsPerSecond(clock.wallMs()),
    }
  }
}

/** The end offsets are requested first, so a report that runs out of time lacks only forecasts. */
export async function lagsAt(
  positions: readonly Position[],
  options: GroupLagsOptions,
  kept?: KeptForecasts,
  leaders = new LeaderOffsets(options),
): Promise<GroupLag[]> {
  const wallMs = options.clock.wallMs()
  const lagAt = async (position: Position): Promise<GroupLag> => {
    const { group, topic, partition, committedOffset, settledCount } = position
    const end = await leaders.lookUp(topic, partition, LATEST)
    const lag = { group, topic, partition, committedOffset, endOffset: 'unknown' in end ? end : end.offset }
    const lookUp = async (timestamp: number) => {
      const found = await leaders.lookUp(topic, partition, timestamp)
      return 'unknown' in found ? Promise.reject(found) : found
    }
    const settings = options.settingsOf(topic)
    const forecast = () => secondsToLoss(position, settings, wallMs, lookUp).catch(() => Number.NaN)
    const mayKeep = kept !== undefined && position.recordsPerSecond === 0 && !('unknown' in end)
    const key = `${topic} ${partition} ${committedOffset} ${group}`
    const seconds = await (mayKeep ? kept.secondsOf(key, settings, options.clock.nowMs(), forecast) : forecast())
    return { ...lag, ...(settledCount !== undefined && { settledCount }), secondsToLoss: seconds }
  }

  for (const [i, { topic, partition }] of positions.entries()) {
    void leaders.lookUp(topic, partition, LATEST)
    if ((i + 1) % PAGE_SIZE === 0) await nextTurn()
  }
  const lags: Promise<GroupLag>[] = []
  for (const position of positions) {
    if (lags.push(lagAt(position)) % PAGE_SIZE === 0) await nextTurn()
  }
  return Promise.all(lags)
}
