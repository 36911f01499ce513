// AssignReplicasToDirs (key 73), version 0: a broker reports the log directory of its replicas (KIP-858). Runs on the
// control thread.

import { Operation } from '../../base/model/acl.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { assignReplicasToDirsCodec } from '../../base/wire/generated/73-assign-replicas-to-dirs.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineControlApi } from './define-api.ts'

export const assignReplicasToDirs = defineControlApi(
  assignReplicasToDirsCodec,
  async (request, context) => {
    const result = await context.submit('assign-directories', request)
    if (result.error !== null) return errorResponse(result.error)
    return { errorCode: ErrorCode.None, directories: result.directories }
  },
  { clusterOperation: Operation.ClusterAction, errorResponse },
)

function errorResponse({ code }: ApiError) {
  return { errorCode: code, directories: [] }
}
