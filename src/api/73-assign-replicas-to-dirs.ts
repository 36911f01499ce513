// AssignReplicasToDirs (key 73), version 0: a broker says in which log directories its replicas lie. Runs on the control thread.

import type { ApiError } from '../controller/commands.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import { assignReplicasToDirsCodec } from '../wire/generated/73-assign-replicas-to-dirs.ts'
import { defineControlApi } from './define-api.ts'

export const assignReplicasToDirs = defineControlApi(
  assignReplicasToDirsCodec,
  async (request, context) => {
    const answer = await context.submit('assign-directories', request)
    if (answer.refusal !== null) return errorResponse(answer.refusal)
    return { errorCode: ErrorCode.None, directories: answer.directories }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ error }: ApiError) {
  return { errorCode: error, directories: [] }
}
