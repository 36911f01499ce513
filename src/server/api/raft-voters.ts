// AddRaftVoter (key 80), versions 0-1, and RemoveRaftVoter (key 81), version 0: change the voters of the quorum
// (KIP-853). They run on the control thread.
//
// Any broker accepts and forwards them. Those sent straight to the controller listener go to the quorum instead: see
// quorum.ts.

import { Operation } from '../../base/model/acl.ts'
import type { ErrorCode } from '../../base/model/error-codes.ts'
import { addRaftVoterCodec } from '../../base/wire/generated/80-add-raft-voter.ts'
import { removeRaftVoterCodec } from '../../base/wire/generated/81-remove-raft-voter.ts'
import type { ChangeVotersRequest } from '../../cluster/raft/machine/quorum-messages.ts'
import { voterToAdd, voterToRemove } from '../../cluster/raft/messages/change-voters.ts'
import { type ControlContext, defineControlApi } from './define-api.ts'
import { errorFields } from './errors.ts'

const guard = { clusterOperation: Operation.Alter, errorResponse: errorFields }

export const addRaftVoter = defineControlApi(
  addRaftVoterCodec,
  (request, context) => change(voterToAdd(request, context.quorumName), context),
  guard,
)

export const removeRaftVoter = defineControlApi(
  removeRaftVoterCodec,
  (request, context) => change(voterToRemove(request, context.quorumName), context),
  guard,
)

async function change(request: ChangeVotersRequest | ErrorCode, context: ControlContext) {
  if (typeof request === 'number') return { errorCode: request, errorMessage: null }
  return errorFields(await context.changeVoters(request))
}
