// Reads the homes of a broker's replicas from its metadata. Pure.
import { indexOfDirectory, isUnplaced } from '../../../base/model/directory-ids.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { Homes } from '../../../storage/shard-storage/relocation/whereabouts.ts'
import { directoryOfPartition } from '../../../storage/shard-storage/routes.ts'

/** `ids` has those of the log directories. A damaged replica's mark is left out of its home's id. */
export function homesIn(
  { topics }: Pick<MetadataImage, 'topics'>,
  { metadata, ids, isAlone }: { metadata: { nodeId: number }; ids: readonly Uuid[]; isAlone: boolean },
): Omit<Homes, 'place'> {
  return {
    topicIdOf: (topic) => topics.byName(topic)?.topicId,
    homeOf(topicId, partition) {
      const state = topics.byId(topicId)?.partitions[partition]
      if (state === undefined || !state.replicas.includes(metadata.nodeId)) return null
      const id = state.directories[state.replicas.indexOf(metadata.nodeId)]
      if (isUnplaced(id)) return ids[directoryOfPartition(state, metadata.nodeId, ids, isAlone)] ?? null
      return ids[indexOfDirectory(ids, id!)] ?? id!
    },
  }
}
