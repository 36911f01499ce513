// DeleteGroups (key 42), versions 0-2: groups without members, with their offsets. Runs on the shard of the connection,
// which asks the coordinator of each group.
import { Operation } from '../security/authorizer.ts'
import { deleteGroupsCodec } from '../wire/generated/42-delete-groups.ts'
import { askForEach } from './coordinator-calls.ts'
import { defineShardApi } from './define-api.ts'
import { askGroup } from './group-calls.ts'

export const deleteGroups = defineShardApi(deleteGroupsCodec, async (request, context) => {
  const results = await askForEach([...new Set(request.groupsNames)], async (groupId) => {
    const { response, error } = await askGroup(context, Operation.Delete, deleteGroupsCodec, groupId, {
      groupsNames: [groupId],
    })
    return response?.results[0] ?? { groupId, errorCode: error! }
  })
  return { results }
})
