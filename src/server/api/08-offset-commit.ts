// OffsetCommit (key 8), versions 2-10: commits a group's offsets. Runs on the connection's shard, which rejects unknown
// partitions and sends the rest to the group coordinator.
//
//   v6  leader epoch   v7  static members   v9  members of KIP-848   v10  topic ids

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { OFFSET_COMMIT_TOPIC_IDS_FROM } from '../../base/model/protocol-values.ts'
import { offsetCommitCodec } from '../../base/wire/generated/08-offset-commit.ts'
import { defineShardApi } from './define-api.ts'
import { validatePartitions, withoutInvalid } from './group-topics.ts'
import { isGroupAllowed } from './permissions.ts'

export const offsetCommit = defineShardApi(offsetCommitCodec, async (request, context) => {
  const { apiVersion, groups } = context
  const localErrors = isGroupAllowed(context, Operation.Read, request.groupId)
    ? validatePartitions(request.topics, context, apiVersion >= OFFSET_COMMIT_TOPIC_IDS_FROM)
    : request.topics.map(({ partitions }) => partitions.map(() => ErrorCode.GroupAuthorizationFailed))
  const topics = withoutInvalid(request.topics, localErrors)
  const result =
    topics.length > 0 ? await groups.send(offsetCommitCodec, request.groupId, { ...request, topics }) : null
  // The coordinator's response has the partitions that it was sent, in the same order.
  const errors = result?.response?.topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode))
  let next = 0
  return {
    topics: request.topics.map(({ name, topicId, partitions }, topic) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }, i) => {
        const localError = localErrors[topic]![i]!
        const errorCode = localError === ErrorCode.None ? (result?.error ?? errors![next++]!) : localError
        return { partitionIndex, errorCode }
      }),
    })),
  }
})
