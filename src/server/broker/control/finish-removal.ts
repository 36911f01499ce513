// Ends the removal of a leaving broker that has no replica left: it loses its vote, and is unregistered once it has
// stopped.
//
// Owner: the control thread of the active controller.
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { BalanceReport } from '../../../base/wire/generated/46-list-partition-reassignments.ts'
import type { ChangeVotersResponse } from '../../../cluster/raft/machine/quorum-messages.ts'
import type { ControlPlane } from './control-plane.ts'

/** Takes the next step, or adds to the report what it waits for. */
export async function finishRemoval(
  plane: ControlPlane,
  brokerId: number,
  { obstacles, notices }: BalanceReport,
  log: Log,
): Promise<void> {
  const { voters, epoch } = plane.quorum.describe()
  const voter = voters.find(({ id }) => id === brokerId)
  if (voter === undefined) {
    if (plane.image.brokers.isAlive(brokerId)) notices.push(`stop node ${brokerId} now: nothing depends on it any more`)
    else if ((await plane.submit('unregister-broker', { brokerId })).error === null)
      log.info({ brokerId }, 'a leaving broker is unregistered')
    return
  }
  const removed = { id: brokerId, directoryId: voter.directoryId, endpoints: [] }
  const request = { type: 'change-voters', change: 'remove', voter: removed, epoch, respondsAtOnce: false } as const
  const { error, message } = (await plane.quorum.handle(request)) as ChangeVotersResponse
  if (error === ErrorCode.None) log.info({ brokerId }, 'a leaving node is no longer a voter')
  else obstacles.push(`broker ${brokerId} is leaving, but keeps its vote: ${message ?? errorName(error)}`)
}
