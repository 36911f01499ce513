// How a controller answers another node's own request while it is not the active one: with NOT_CONTROLLER, so that the node asks again
// elsewhere.
import type { CommandType, ResultOf } from '../../controller/commands.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { NotLeaderError } from '../../raft/proposals.ts'
import type { ControlPlane } from './control-plane.ts'

type Submit = ControlPlane['submit']

/** The commands of nodes: they are refused as a whole. Those of clients have a refusal for each thing asked. */
const OF_NODES: ReadonlySet<CommandType> = new Set<CommandType>([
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
      if (!(error instanceof NotLeaderError) || !OF_NODES.has(type)) throw error
      return { refusal: { error: ErrorCode.NotController, message: error.message } } as ResultOf<typeof type>
    }
  }
}
