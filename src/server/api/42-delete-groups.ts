// DeleteGroups (key 42), versions 0-3: deletes empty groups and their offsets. Runs on the connection's shard, which
// calls each group's coordinator.
import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { deleteGroupsCodec } from '../../base/wire/generated/42-delete-groups.ts'
import { callForEach } from '../../groups/coordinator/coordinator-calls.ts'
import { defineShardApi } from './define-api.ts'
import { endHold } from './ended-holds.ts'
import { callGroupCoordinator } from './group-calls.ts'

export const deleteGroups = defineShardApi(deleteGroupsCodec, async (request, context) => {
  const results = await callForEach([...new Set(request.groupsNames)], async (groupId) => {
    const { response, error } = await callGroupCoordinator(context, Operation.Delete, deleteGroupsCodec, groupId, {
      groupsNames: [groupId],
    })
    const result = response?.results[0] ?? { groupId, errorCode: error!, errorMessage: null }
    const isGone = result.errorCode === ErrorCode.None || result.errorCode === ErrorCode.GroupIdNotFound
    // A hold is taken before its group's first member joins.
    return isGone && (await endHold(context, groupId))
      ? { groupId, errorCode: ErrorCode.None, errorMessage: null }
      : result
  })
  return { results }
})
