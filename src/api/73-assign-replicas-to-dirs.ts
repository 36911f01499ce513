// AssignReplicasToDirs (key 73), version 0: a broker says in which log directories its replicas lie. Runs on the control thread.
import { ErrorCode } from '../model/error-codes.ts'
import { Operation } from '../security/authorizer.ts'
import {
  type AssignReplicasToDirsResponse,
  assignReplicasToDirsCodec,
} from '../wire/generated/73-assign-replicas-to-dirs.ts'
import { defineControlApi } from './define-api.ts'
import { isClusterAllowed } from './permissions.ts'

export const assignReplicasToDirs = defineControlApi(
  assignReplicasToDirsCodec,
  async (request, context): Promise<AssignReplicasToDirsResponse> => {
    const refused = (errorCode: ErrorCode) => ({ throttleTimeMs: 0, errorCode, directories: [] })
    if (!isClusterAllowed(context, Operation.ClusterAction)) return refused(ErrorCode.ClusterAuthorizationFailed)
    const answer = await context.submit('assign-directories', request)
    if (answer.refusal !== null) return refused(answer.refusal.error)
    return { throttleTimeMs: 0, errorCode: ErrorCode.None, directories: answer.directories }
  },
)
