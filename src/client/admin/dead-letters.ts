// Tracks which dead letters of a group have been returned. Both `millrace group redrive` and the console's retry use
// this.
//
// The consumer group GROUP.redrive has an offset for each partition of the dead-letter topic, before which all letters
// are returned. The offset's metadata lists the later ones that were returned singly.
import { DEAD_LETTERS_TOPIC } from '../../base/config/groups/dead-letter-topics.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { type Client, throwIfError } from '../client.ts'
import { notesOfMetadata } from '../commit-metadata.ts'
import { commitOffsets, fetchOffsets } from '../offset-requests.ts'
import { nameOf, type TopicPartition } from '../partitions.ts'
import type { Cluster } from './cluster.ts'
import { configsOf } from './configs.ts'
import { throwIfGroupError } from './errors.ts'
import { shareOffsetsOf } from './share-groups.ts'

export interface RedrivePlace {
  readonly offset: number
  readonly returned: readonly number[]
}

export function keeperOf(group: string): string {
  return `${group}.redrive`
}

/** Resolves to the partitions that a group reads. Anybody who may write a dead letter could name another one in it. */
export async function letterSourcesOf(cluster: Cluster, group: string): Promise<TopicPartition[]> {
  const committed = await committedOffsetsOf(cluster, group)
  if (committed.length > 0) return committed
  return cluster.callGroupCoordinator(group, (coordinator) => shareOffsetsOf(coordinator, group))
}

/** A share group has none. */
async function committedOffsetsOf(cluster: Cluster, group: string) {
  return cluster.callGroupCoordinator(group, async (coordinator) => {
    const { errorCode, offsets } = (await fetchOffsets(coordinator, [group]))[0]!
    if (errorCode !== ErrorCode.GroupIdNotFound) throwIfGroupError(errorCode)
    return offsets.filter(({ offset }) => offset >= 0)
  })
}

/**
 * A consumer group names its topics in its commits, which may differ. A share group has one at most, in its configs.
 */
export async function deadLetterTopicsOf(cluster: Cluster, group: string): Promise<string[]> {
  const committed = await committedOffsetsOf(cluster, group)
  const named = committed.map(({ offset, metadata }) => notesOfMetadata(offset, metadata).deadLetterTopic)
  if (committed.length > 0) return [...new Set(named.filter((topic) => topic !== null))].sort()

  const [result] = await cluster.callGroupCoordinator(group, (broker) =>
    configsOf(broker, [{ group }], [DEAD_LETTERS_TOPIC]),
  )
  throwIfError(result!.errorCode, result!.errorMessage)
  const topic = result!.configs[0]?.value
  return topic ? [topic] : []
}

/** Resolves to the places by partition name. */
export async function redrivePlacesOf(cluster: Cluster, group: string): Promise<Map<string, RedrivePlace>> {
  const keeper = keeperOf(group)
  return cluster.callGroupCoordinator(keeper, async (coordinator) => {
    const found = (await fetchOffsets(coordinator, [keeper]))[0]!
    for (const { errorCode } of [found, ...found.offsets]) throwIfGroupError(errorCode)
    const placeOf = ({ offset, metadata }: (typeof found.offsets)[number]) => ({
      offset,
      returned: (metadata?.match(/\d+/g) ?? []).map(Number),
    })
    return new Map(found.offsets.map((each) => [nameOf(each), placeOf(each)]))
  })
}

export async function keepRedrivePlace(
  coordinator: Client,
  group: string,
  where: TopicPartition,
  { offset, returned }: RedrivePlace,
): Promise<void> {
  const keeper = keeperOf(group)
  const metadata = returned.filter((each) => each >= offset).join()
  const [result] = await commitOffsets(coordinator, keeper, [{ ...where, newOffset: offset, metadata }])
  const { errorCode } = result!.partitions[0]!
  const advice = errorCode === ErrorCode.OffsetMetadataTooLarge ? `: run millrace group redrive ${group}` : ''
  throwIfError(errorCode, `the group ${keeper} cannot keep its place in ${nameOf(where)}${advice}`)
}
