// Reports the consumer lag of the groups that a shard coordinates, and the time until retention overtakes them.
//
// Owner: the shard. Committed offsets are read from the coordinators, and all else is requested from the leader of
// each partition, on another shard or another broker. The lag of a share partition is reported by its share
// coordinator, so it is known while no member fetches.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { LATEST } from '../../../base/model/offset-marks.ts'
import type { GroupCoordinators } from '../coordinators/group-coordinators.ts'
import type { ShareCoordinators } from '../coordinators/share-coordinators.ts'
import type { KeptForecasts } from './kept-forecasts.ts'
import { LeaderOffsets, type LeaderOffsetsOptions, REPORT_MS_MAX } from './leader-offsets.ts'
import { type Reader, secondsToLoss } from './loss-forecast.ts'
import { type EndOffset, recordsBehind, worstLags } from './worst-lags.ts'

/** A longer group id does not become a label, because clients choose the ids. */
const GROUP_ID_LENGTH_MAX = 255
/** A report holds at most this multiple of the lags that it shows. */
const CANDIDATES_FACTOR = 4
const NOT_FOUND = { unknown: 'its leader has not told' }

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
}

export interface GroupLagsOptions extends LeaderOffsetsOptions {
  readonly coordinators: Pick<GroupCoordinators, 'forEachCommitted'>
  readonly shareCoordinators: Pick<ShareCoordinators, 'forEachStarted'>
  readonly clock: { nowMs(): number; wallMs(): number }
  readonly settingsOf: (topic: string) => TopicSettings
}

/** Reports at most `countMax` lags. */
export async function groupLags(options: GroupLagsOptions, countMax: number, kept?: KeptForecasts): Promise<GroupLags> {
  const deadlineMs = options.clock.nowMs() + REPORT_MS_MAX
  let positions: Position[] = []
  const count = forEachPosition(options, (position) => {
    if (positions.length <= countMax) positions.push(position)
  })
  if (positions.length > countMax) positions = await worstPositions(options, countMax)
  kept?.beginScrape()
  return { lags: await lagsAt(positions, options, kept, deadlineMs), leftOut: Math.max(0, count - positions.length) }
}

/**
 * It takes half of the report's time at most, so that a leader that hangs leaves time for the forecasts of the others.
 */
async function worstPositions(options: GroupLagsOptions, countMax: number): Promise<Position[]> {
  const leaders = new LeaderOffsets(options, options.clock.nowMs() + REPORT_MS_MAX / 2)
  const ends = new Map<string, Map<number, EndOffset>>()
  const lookUps: Promise<unknown>[] = []
  forEachPosition(options, ({ topic, partition }) => {
    const ofTopic = ends.get(topic) ?? new Map<number, EndOffset>()
    if (ofTopic.has(partition)) return
    ends.set(topic, ofTopic.set(partition, NOT_FOUND))
    lookUps.push(
      leaders.lookUp(topic, partition, LATEST).then((end) => 'offset' in end && ofTopic.set(partition, end.offset)),
    )
  })
  await Promise.all(lookUps)
  const endOf = ({ topic, partition }: Position) => ends.get(topic)?.get(partition) ?? NOT_FOUND
  let worst: Position[] = []
  forEachPosition(options, (position) => {
    if (worst.length >= countMax && recordsBehind(position, endOf(position)) === 0) return
    if (worst.push(position) === CANDIDATES_FACTOR * countMax) worst = worstLags(worst, countMax, endOf)
  })
  return worstLags(worst, countMax, endOf)
}

/** Visits the positions that may become series, and returns the number of all. A deleted partition has none. */
function forEachPosition(options: GroupLagsOptions, visit: (position: Position) => void): number {
  const { image, coordinators, shareCoordinators, clock } = options
  let count = 0
  const add = (position: Position) => {
    if (image.topics.byName(position.topic)?.partitions[position.partition] === undefined) return
    count++
    if (position.group.length <= GROUP_ID_LENGTH_MAX) visit(position)
  }
  coordinators.forEachCommitted(clock.wallMs(), (group, topic, partition, committedOffset, recordsPerSecond) =>
    add({ group, topic, partition, committedOffset, recordsPerSecond }),
  )
  shareCoordinators.forEachStarted(
    ({ groupId: group, topicId, partition }, committedOffset, settledCount, progress) => {
      const topic = image.topics.byId(topicId)?.name ?? ''
      add({
        group,
        topic,
        partition,
        committedOffset,
        settledCount,
        recordsPerSecond: progress.recordsPerSecond(clock.wallMs()),
      })
    },
  )
  return count
}

/** The end offsets are requested first, so a report that runs out of time lacks only forecasts. */
export function lagsAt(
  positions: readonly Position[],
  options: GroupLagsOptions,
  kept?: KeptForecasts,
  deadlineMs?: number,
): Promise<GroupLag[]> {
  const leaders = new LeaderOffsets(options, deadlineMs)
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
  return Promise.all(positions.map(lagAt))
}
