// Reports the consumer lag of the groups that a shard coordinates, for metrics.
//
// Owner: the shard. Nothing is cached: committed offsets are read from the coordinators, and the end offset of each partition
// is requested once from its leader, on another shard or another broker.

import type { MetadataImage } from '../../metadata/image.ts'
import { ErrorCode, errorName } from '../../model/error-codes.ts'
import { LATEST } from '../../model/offset-marks.ts'
import { type ListOffsetsRequest, listOffsetsCodec } from '../../wire/generated/02-list-offsets.ts'
import type { GroupCoordinators } from '../coordinators/group-coordinators.ts'
import type { BrokerRequests } from '../inter-broker/broker-requests.ts'

const ANY_EPOCH = -1
const CONSUMER = -1
/** A longer group id does not become a label, because clients choose the ids. */
const GROUP_ID_LENGTH_MAX = 255
/** A scrape waits two seconds for a shard, and must get the other lags even if one leader does not respond. */
const LEADER_MS_MAX = 1500

export interface GroupLag {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly committedOffset: number
  readonly endOffset: End
}

/** The end offset of a partition, or the reason why it is unknown. */
type End = number | { readonly unknown: string }

export interface GroupLags {
  readonly lags: readonly GroupLag[]
  /** The number of lags that are omitted. */
  readonly leftOut: number
}

export interface GroupLagsOptions {
  readonly image: MetadataImage
  readonly coordinators: Pick<GroupCoordinators, 'forEachCommitted'>
  readonly brokerRequests: Pick<BrokerRequests, 'send'>
}

/** Partitions by topic. */
type Partitions = Map<string, Set<number>>
type SetEnd = (topic: string, partition: number, end: End) => void

/** Reports at most `countMax` lags. A deleted partition has none. */
export async function groupLags(options: GroupLagsOptions, countMax: number): Promise<GroupLags> {
  const { image, coordinators } = options
  const committed: Omit<GroupLag, 'endOffset'>[] = []
  const byLeader = new Map<number, Partitions>()
  let leftOut = 0
  coordinators.forEachCommitted((group, topic, partition, committedOffset) => {
    const leader = image.topics.byName(topic)?.partitions[partition]?.leader
    if (leader === undefined) return
    if (committed.length === countMax || group.length > GROUP_ID_LENGTH_MAX) return void leftOut++
    committed.push({ group, topic, partition, committedOffset })
    const led: Partitions = byLeader.get(leader) ?? new Map()
    byLeader.set(leader, led.set(topic, (led.get(topic) ?? new Set<number>()).add(partition)))
  })
  const ends = new Map<string, End>()
  const setEnd: SetEnd = (topic, partition, end) => ends.set(`${topic}-${partition}`, end)
  await Promise.all(Array.from(byLeader, ([leader, led]) => findEnds(options, leader, led, setEnd)))
  return {
    lags: committed.map((each) => ({ ...each, endOffset: ends.get(`${each.topic}-${each.partition}`)! })),
    leftOut,
  }
}

async function findEnds(
  { image, brokerRequests }: GroupLagsOptions,
  leader: number,
  led: Partitions,
  setEnd: SetEnd,
): Promise<void> {
  const unknown = image.brokers.isAlive(leader) ? `broker ${leader} does not answer` : 'offline'
  for (const [topic, partitions] of led) for (const partition of partitions) setEnd(topic, partition, { unknown })
  const response = await brokerRequests.send(leader, listOffsetsCodec, requestFor(led), LEADER_MS_MAX)
  for (const { name, partitions } of response?.topics ?? []) {
    for (const { partitionIndex, errorCode, offset } of partitions)
      setEnd(name, partitionIndex, endOf(errorCode, offset))
  }
}

function requestFor(led: Partitions): ListOffsetsRequest {
  const topics = Array.from(led, ([name, partitions]) => ({
    name,
    partitions: Array.from(partitions, (partitionIndex) => ({
      partitionIndex,
      currentLeaderEpoch: ANY_EPOCH,
      timestamp: LATEST,
    })),
  }))
  return { replicaId: CONSUMER, isolationLevel: 0, topics, timeoutMs: LEADER_MS_MAX }
}

function endOf(error: number, offset: number): End {
  return error === ErrorCode.None ? offset : { unknown: errorName(error) }
}
