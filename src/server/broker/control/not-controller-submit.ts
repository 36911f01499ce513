// Makes a standby controller respond to requests of other nodes with NOT_CONTROLLER, so that they retry at the active
// controller.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { CommandType, ResultOf } from '../../../cluster/controller/commands.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import type { ControlPlane } from './control-plane.ts'

type Submit = ControlPlane['submit']

/**
 * The commands that nodes send. They have one top-level error, whereas those of clients have an error for each
 * resource.
 */
const NODE_COMMANDS: ReadonlySet<CommandType> = new Set<CommandType>([
  'register-broker',
  'heartbeat',
  'register-controller',
  'alter-partition',
  'allocate-producer-ids',
  'assign-directories',
])

export function notControllerSubmit(submit: Submit): Submit {
  return async (type, command) => {
    try {
      return await submit(type, command)
    } catch (error) {
      if (!(error instanceof NotLeaderError) || !NODE_COMMANDS.has(type)) throw error
      return { error: { code: ErrorCode.NotController, message: error.message } } as ResultOf<typeof type>
    }
  }
}
