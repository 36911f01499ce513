// Reports the consumer lag of the groups that a shard coordinates, and the time until retention overtakes them.
//
// Owner: the shard. Committed offsets are read from the coordinators, and all else is requested from the leader of
// each partition, on another shard or another broker. The lag of a share partition is reported by its share coordinator, so it is
// known while no member fetches.

import type { TopicSettings } from '../../config/topic-configs.ts'
import { LATEST } from '../../model/offset-marks.ts'
import type { GroupCoordinators } from '../coordinators/group-coordinators.ts'
import type { ShareCoordinators } from '../coordinators/share-coordinators.ts'
import type { KeptForecasts } from './kept-forecasts.ts'
import { LeaderOffsets, type LeaderOffsetsOptions } from './leader-offsets.ts'
import { type Reader, secondsToLoss } from './loss-forecast.ts'

/** A longer group id does not become a label, because clients choose the ids. */
const GROUP_ID_LENGTH_MAX = 255

export interface Position extends Reader {
  readonly topic: string
  readonly partition: number
  /** Only a share partition has it: the settled records after `committedOffset`, which is its start offset. */
  readonly settledCount?: number
}

export interface GroupLag extends Omit<Position, 'recordsPerSecond'> {
  /** The end offset of the partition, or the reason why it is unknown. */
  readonly endOffset: number | { readonly unknown: string }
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

/** Reports at most `countMax` lags. A deleted partition has none. */
export async function groupLags(options: GroupLagsOptions, countMax: number, kept?: KeptForecasts): Promise<GroupLags> {
  const { image, coordinators, shareCoordinators, clock } = options
  const positions: Position[] = []
  let leftOut = 0
  const add = (position: Position) => {
    if (image.topics.byName(position.topic)?.partitions[position.partition] === undefined) return
    if (positions.length === countMax || position.group.length > GROUP_ID_LENGTH_MAX) leftOut++
    else positions.push(position)
  }
  coordinators.forEachCommitted(clock.wallMs(), (group, topic, partition, committedOffset, recordsPerSecond) =>
    add({ group, topic, partition, committedOffset, recordsPerSecond }),
  )
  shareCoordinators.forEachStarted(({ groupId: group, topicId, partition }, committedOffset, settledCount) => {
    const topic = image.topics.byId(topicId)?.name ?? ''
    add({ group, topic, partition, committedOffset, settledCount, recordsPerSecond: 0 })
  })
  kept?.beginScrape()
  return { lags: await lagsAt(positions, options, kept), leftOut }
}

/** The end offsets are requested first, so a report that runs out of time lacks only forecasts. */
export function lagsAt(
  positions: readonly Position[],
  options: GroupLagsOptions,
  kept?: KeptForecasts,
): Promise<GroupLag[]> {
  const leaders = new LeaderOffsets(options)
  const wallMs = options.clock.wallMs()
  const lagAt = async (position: Position): Promise<GroupLag> => {
    const { group, topic, partition, committedOffset, settledCount } = position
    const end = await leaders.lookUp(topic, partition, LATEST)
    const lag = { group, topic, partition, committedOffset, endOffset: 'unknown' in end ? end : end.offset }
    // The pace of a share group is not tracked, so it has no forecast.
    if (settledCount !== undefined) return { ...lag, settledCount, secondsToLoss: Number.NaN }
    const lookUp = async (timestamp: number) => {
      const found = await leaders.lookUp(topic, partition, timestamp)
      return 'unknown' in found ? Promise.reject(found) : found
    }
    const settings = options.settingsOf(topic)
    const forecast = () => secondsToLoss(position, settings, wallMs, lookUp).catch(() => Number.NaN)
    const mayKeep = kept !== undefined && position.recordsPerSecond === 0 && !('unknown' in end)
    const key = `${topic} ${partition} ${committedOffset} ${group}`
    const seconds = await (mayKeep ? kept.secondsOf(key, settings, options.clock.nowMs(), forecast) : forecast())
    return { ...lag, secondsToLoss: seconds }
  }
  return Promise.all(positions.map(lagAt))
}
