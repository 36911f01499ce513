// ListGroups (key 16), versions 0-5: the groups that this broker coordinates. Runs on the connection's shard, which
// calls every local coordinator.
//
//   v4  by state   v5  by type

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { listGroupsCodec } from '../../base/wire/generated/16-list-groups.ts'
import { defineShardApi } from './define-api.ts'
import { hasClusterWide, isGroupAllowed, silently, withNodeRights } from './permissions.ts'

export const listGroups = defineShardApi(listGroupsCodec, async (request, given) => {
  const context = withNodeRights(given)
  const results = await context.groups.sendToAll(listGroupsCodec, request)
  // Other brokers list what they coordinate. Any other error would leave the list incomplete, so it fails the request.
  const error = results.find((result) => result.error !== null && result.error !== ErrorCode.NotCoordinator)?.error
  if (error) return { errorCode: error, groups: [] }
  const failed = results.find(({ response }) => response !== null && response.errorCode !== ErrorCode.None)?.response
  if (failed) return failed
  const groups = results.flatMap(({ response }) => response?.groups ?? [])
  const mayDescribe = ({ groupId }: { groupId: string }) =>
    isGroupAllowed(silently(context), Operation.Describe, groupId)
  const mayDescribeAll = hasClusterWide(context, Operation.Describe)
  return { errorCode: ErrorCode.None, groups: mayDescribeAll ? groups : groups.filter(mayDescribe) }
})
