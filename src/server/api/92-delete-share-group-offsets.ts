// DeleteShareGroupOffsets (key 92), version 0: deletes an empty share group's state for some topics (KIP-932). Runs on
// the connection's shard, which calls the group coordinator.
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { deleteShareGroupOffsetsCodec } from '../../base/wire/generated/92-delete-share-group-offsets.ts'
import { defineShardApi } from './define-api.ts'
import { endHold } from './ended-holds.ts'
import { errorFields } from './errors.ts'
import { changeShareOffsets } from './group-calls.ts'
import { topicDenied } from './permissions.ts'

export const deleteShareGroupOffsets = defineShardApi(deleteShareGroupOffsetsCodec, async (request, context) => {
  const response = await changeShareOffsets(
    context,
    Operation.Delete,
    deleteShareGroupOffsetsCodec,
    request,
    ({ topicName }) => ({
      topicName,
      topicId: ZERO_UUID,
      ...errorFields(topicDenied),
    }),
  )
  const deleted = response.responses.filter(({ errorCode }) => errorCode === ErrorCode.None)
  await endHold(
    context,
    request.groupId,
    deleted.map(({ topicName }) => topicName),
  )
  return response
})
