// Dry runs of the deletions of groups and offsets. Their requests have no validateOnly, so the state of the group
// decides.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type Cluster, chosenPartitions } from '../../../client/admin/cluster.ts'
import { groupErrorLines, throwIfGroupError } from '../../../client/admin/errors.ts'
import { describeGroup } from '../../../client/admin/groups.ts'
import { deleteShareOffsets } from '../../../client/admin/share-groups.ts'
import { nameOf, type TopicChoice } from '../../../client/partitions.ts'

/** Throws the `RefusedError` that DeleteGroups would cause. */
export async function checkGroupDeletion(cluster: Cluster, groupId: string): Promise<void> {
  if ((await describeGroup(cluster, groupId)).members.length > 0) throwIfGroupError(ErrorCode.NonEmptyGroup)
}

/** Works like `deleteOffsets`. The assignments of the members stand for their subscriptions. */
export async function expectedOffsetDeletion(cluster: Cluster, groupId: string, choices: readonly TopicChoice[]) {
  const { members, isShareGroup } = await describeGroup(cluster, groupId)
  if (isShareGroup) {
    if (members.length > 0) throwIfGroupError(ErrorCode.NonEmptyGroup)
    return deleteShareOffsets(await cluster.coordinatorOf(groupId), groupId, choices, true)
  }
  const { partitions, errors } = await chosenPartitions(cluster, choices)
  const isRead = (topic: string) =>
    members.some(({ assignment }) => assignment?.some((each) => each.topic === topic) ?? true)
  const refused = partitions.filter(({ topic }) => isRead(topic))
  return {
    value: { group: groupId, deleted: partitions.filter(({ topic }) => !isRead(topic)) },
    errors: [...errors, ...refused.flatMap((each) => groupErrorLines(nameOf(each), ErrorCode.GroupSubscribedToTopic))],
  }
}
