// `millrace topic describe`: shows each partition's leader, replicas, ISR and offsets, and the lag of its replicas.

import { DURABLE, LATEST, LOG_END_TIMESTAMP } from '../../../base/model/offset-marks.ts'
import type { MetadataResponsePartition, MetadataResponseTopic } from '../../../base/wire/generated/03-metadata.ts'
import { type Cluster, causeOf, type FoundOffset } from '../../../client/admin/cluster.ts'
import { errorLines } from '../../../client/admin/errors.ts'
import { topicsOf } from '../../../client/admin/topics.ts'
import { connectionFailuresOf, UNKNOWN, unknownLines } from '../../../client/admin/unknown-offsets.ts'
import type { Client } from '../../../client/client.ts'
import { nameOf } from '../../../client/partitions.ts'
import { VIEW_TIMEOUT_MS } from '../../../client/routing/connections.ts'
import { COMMAND_FEATURES } from '../features.ts'
import { type Result, usingCluster } from '../remote.ts'
import { shownText, table } from '../table.ts'

export async function describeTopics(client: Client, names: readonly string[]): Promise<Result> {
  const topics = await topicsOf(client, names.length === 0 ? null : names)
  const known = topics.filter(({ errorCode }) => errorCode === 0)
  const [{ offsetsOf, lagsOf, ends }, ...ofFeatures] = await usingCluster(client, VIEW_TIMEOUT_MS, (cluster) =>
    Promise.all([
      offsetsIn(cluster, known),
      ...COMMAND_FEATURES.map(
        (feature) => feature.describeTopics?.(cluster, client, names.length === 0 ? null : names) ?? [],
      ),
    ]),
  )
  const parts = ofFeatures.flat()
  const hasFollowers = known.some(({ partitions }) => partitions.some(({ replicaNodes }) => replicaNodes.length > 1))
  return {
    json: known.map(({ name, topicId, isInternal, partitions }) => ({
      topic: name,
      topicId,
      isInternal,
      ...Object.assign({}, ...parts.flatMap(({ topic, members }) => (topic === name ? members : []))),
      partitions: partitions.map((partition) => ({
        partition: partition.partitionIndex,
        leader: partition.leaderId,
        leaderEpoch: partition.leaderEpoch,
        replicas: partition.replicaNodes,
        inSync: partition.isrNodes,
        offline: partition.offlineReplicas,
        ...offsetsOf(name ?? '', partition.partitionIndex),
        ...(partition.replicaNodes.length > 1 && { lags: lagsOf(name ?? '', partition) }),
      })),
    })),
    text: [
      table(
        [
          'TOPIC',
          'PARTITION',
          'LEADER',
          'EPOCH',
          'REPLICAS',
          'ISR',
          'OFFLINE',
          'DURABLE',
          'HIGH WATERMARK',
          'LOG END',
          ...(hasFollowers ? ['REPLICA LAG'] : []),
        ],
        known.flatMap(({ name, partitions }) =>
          partitions.map((partition) => {
            const offsets = offsetsOf(name ?? '', partition.partitionIndex)
            const none = offsets.problem === undefined ? '' : UNKNOWN
            return [
              name ?? '',
              partition.partitionIndex,
              partition.leaderId,
              partition.leaderEpoch,
              partition.replicaNodes.join(','),
              partition.isrNodes.join(','),
              partition.offlineReplicas.join(','),
              offsets.durableOffset ?? none,
              offsets.highWatermark ?? none,
              offsets.logEndOffset ?? none,
              ...(hasFollowers ? [behind(lagsOf(name ?? '', partition))] : []),
            ]
          }),
        ),
      ),
      ...unknownLines(ends),
      ...parts.flatMap(({ lines }) => lines).map(shownText),
    ].join('\n'),
    errors: [
      ...topics.flatMap(({ name, errorCode }) => errorLines(name ?? '', errorCode, null)),
      ...connectionFailuresOf(ends),
    ],
  }
}

/** Returns `2: 1520` if replica 2 is that many records behind, and `2: ?` if its lag is unknown. */
function behind(lags: readonly ReplicaLag[]): string {
  return lags.map(({ replica, records }) => `${replica}: ${records ?? '?'}`).join(', ')
}

interface ReplicaLag {
  readonly replica: number
  /** It is null if its broker or the leader did not respond. */
  readonly records: number | null
}

/** An offset is null if the leader did not respond, or is not a millrace broker. */
interface PartitionOffsets {
  readonly durableOffset: number | null
  readonly highWatermark: number | null
  readonly logEndOffset: number | null
  /** The reason why the leader gave no offsets. */
  readonly problem?: string
}

async function offsetsIn(
  cluster: Cluster,
  topics: readonly MetadataResponseTopic[],
): Promise<{
  offsetsOf(topic: string, partition: number): PartitionOffsets
  /** Lists only the replicas that lag. */
  lagsOf(topic: string, partition: MetadataResponsePartition): ReplicaLag[]
  ends: readonly FoundOffset[]
}> {
  const wanted = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, leaderId, replicaNodes }) => {
      return { topic: name ?? '', partition: partitionIndex, leader: leaderId, replicas: replicaNodes }
    }),
  )
  const at = async (mark: number) => new Map((await cluster.offsets(wanted, mark)).map((each) => [nameOf(each), each]))
  const [durable, latest, logEnd, lagOf] = await Promise.all([
    at(DURABLE),
    at(LATEST),
    at(LOG_END_TIMESTAMP),
    cluster.replicaLags(wanted.filter(({ replicas }) => replicas.length > 1)),
  ])
  const lagsOf = (topic: string, { partitionIndex: partition, replicaNodes }: MetadataResponsePartition) =>
    replicaNodes.flatMap((replica) => {
      const records = lagOf({ topic, partition }, replica)
      return records === 0 || records === undefined ? [] : { replica, records }
    })
  const offsetsOf = (topic: string, partition: number) => {
    const name = nameOf({ topic, partition })
    const of = (found: typeof latest) => (found.get(name)!.offset < 0 ? null : found.get(name)!.offset)
    const problem = causeOf(latest.get(name)!)
    return {
      durableOffset: of(durable),
      highWatermark: of(latest),
      logEndOffset: of(logEnd),
      ...(problem !== null && { problem }),
    }
  }
  return { offsetsOf, lagsOf, ends: [...latest.values()] }
}
