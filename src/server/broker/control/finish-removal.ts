// Takes the steps of a removal that are not moves: a leaving broker loses its vote, and is unregistered once it has no
// replica left and has stopped.
//
// A running broker keeps its vote until it is empty, because the quorum tolerates more failures with it. One that is
// down loses its vote first, because it only raises the majority, and its replicas may wait for a long time.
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
  { brokerId, isEmpty }: { readonly brokerId: number; readonly isEmpty: boolean },
  { obstacles, notices }: BalanceReport,
  log: Log,
): Promise<void> {
  const isAlive = plane.image.brokers.isAlive(brokerId)
  if (isAlive && !isEmpty) return

  const { voters, epoch } = plane.quorum.describe()
  const voter = voters.find(({ id }) => id === brokerId)
  if (voter !== undefined) {
    const removed = { id: brokerId, directoryId: voter.directoryId, endpoints: [] }
    const request = { type: 'change-voters', change: 'remove', voter: removed, epoch, respondsAtOnce: false } as const
    const { error, message } = (await plane.quorum.handle(request)) as ChangeVotersResponse
    if (error === ErrorCode.None) log.info({ brokerId }, 'a leaving node is no longer a voter')
    else obstacles.push(`broker ${brokerId} is leaving, but keeps its vote: ${message ?? errorName(error)}`)
  } else if (isAlive) {
    notices.push(`stop node ${brokerId} now: nothing depends on it any more`)
  } else if (isEmpty && (await plane.submit('unregister-broker', { brokerId })).error === null) {
    log.info({ brokerId }, 'a leaving broker is unregistered')
  }
}
