// JoinGroup (key 11), versions 0-9: joins a group. Runs on the connection's shard, which calls the group coordinator.
// The response waits until the rebalance has the members of the next generation.
//
//   v1  rebalance timeout   v4  MEMBER_ID_REQUIRED   v5  static members   v7  protocol type   v9  skip_assignment
//                                                    (KIP-814)

import { Operation } from '../../base/model/acl.ts'
import { joinGroupCodec } from '../../base/wire/generated/11-join-group.ts'
import { defineShardApi } from './define-api.ts'
import { callGroupCoordinator } from './group-calls.ts'

/** Before this version, the protocol name in the response cannot be null. */
const NULL_PROTOCOL_VERSION = 7
const NO_GENERATION = -1

export const joinGroup = defineShardApi(joinGroupCodec, async (request, context) => {
  const { response, error } = await callGroupCoordinator(
    context,
    Operation.Read,
    joinGroupCodec,
    request.groupId,
    request,
  )
  if (response !== null) return response
  return {
    errorCode: error,
    generationId: NO_GENERATION,
    protocolType: null,
    protocolName: context.apiVersion < NULL_PROTOCOL_VERSION ? '' : null,
    leader: '',
    skipAssignment: false,
    memberId: request.memberId,
    members: [],
  }
})
