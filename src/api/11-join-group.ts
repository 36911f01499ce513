// JoinGroup (key 11), versions 0-9: become a member of a group. Runs on the shard of the connection, which asks the group's
// coordinator; answered when the next generation has its members.
//
//   v1  rebalance timeout   v4  MEMBER_ID_REQUIRED   v5  static members   v7  protocol type   v9  the leader may skip

import { Operation } from '../security/authorizer.ts'
import { joinGroupCodec } from '../wire/generated/11-join-group.ts'
import { defineShardApi } from './define-api.ts'
import { askGroup } from './group-calls.ts'

/** Before this version a response had no null for the protocol. */
const NULL_PROTOCOL_VERSION = 7
const NO_GENERATION = -1

export const joinGroup = defineShardApi(joinGroupCodec, async (request, context) => {
  const { response, error } = await askGroup(context, Operation.Read, joinGroupCodec, request.groupId, request)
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
