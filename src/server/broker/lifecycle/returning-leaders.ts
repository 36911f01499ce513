// Asks for the leaderships back that this broker has given up for a repair, as soon as each replica is in sync again.
//
// Owner: the control thread. It asks once. If that fails, the controller's periodic election of preferred leaders
// does the same within minutes.

import { isMarkedDamaged } from '../../../base/model/directory-ids.ts'
import { PREFERRED_ELECTION } from '../../../base/model/protocol-values.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { electLeadersApi } from '../../../base/wire/generated/43-elect-leaders.ts'
import type { MetadataImage } from '../../../cluster/metadata/image.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import type { ControllerChannel } from '../control/controller-channel.ts'

/** The present leader gets this long to have its acknowledged records replicated. */
const ELECTION_TIMEOUT_MS = 5000

export interface ReturningLeadersOptions {
  readonly nodeId: number
  readonly image: MetadataImage
  readonly channel: Pick<ControllerChannel, 'request'>
}

export function returnLeadershipsAfterRepairs({ nodeId, image, channel }: ReturningLeadersOptions): void {
  /** The partitions whose preferred replica is this broker's and has been marked as damaged, by topic id. */
  const resigned = new Map<Uuid, Set<number>>()

  const partitionChanged = ({ name, topicId, partitions }: TopicImage, partition: number) => {
    const { replicas, directories, isr, leader } = partitions[partition]!
    if (replicas[0] !== nodeId) return
    if (isMarkedDamaged(directories[0])) {
      resigned.set(topicId, (resigned.get(topicId) ?? new Set()).add(partition))
      return
    }
    if (!isr.includes(nodeId) || !resigned.get(topicId)?.delete(partition) || leader === nodeId) return

    const topicPartitions = [{ topic: name, partitions: [partition] }]
    const request = { electionType: PREFERRED_ELECTION, topicPartitions, timeoutMs: ELECTION_TIMEOUT_MS }
    channel.request(electLeadersApi, request).catch(() => undefined)
  }
  image.listen({ partitionChanged, topicDeleted: ({ topicId }) => void resigned.delete(topicId) })
}
