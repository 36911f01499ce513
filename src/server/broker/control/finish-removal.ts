// Ends the removal of a leaving broker that has no replica left: it loses its vote, and is unregistered once it has
// stopped.
//
// Owner: the control thread of the active controller.
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { BalanceReport } from '../../../base/wire/generated/46-list-partition-reassignments.ts'
import type { ChangeVotersResponse } from '../../../cluster/raft/machine/quorum-messages.ts'
import type { ControlPlane } from './control-plane.ts'

/** A live voter fetches at least every half second. */
const SILENT_MS_MAX = 2000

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
  const block = (why: string) => void obstacles.push(`broker ${brokerId} is leaving, but keeps its vote: ${why}`)
  // The leader reports the current time as its own last fetch.
  const nowMs = Math.max(...voters.map(({ fetchedAtMs }) => fetchedAtMs))
  const live = voters.filter((each) => each !== voter && nowMs - each.fetchedAtMs < SILENT_MS_MAX)
  if (live.length * 2 <= voters.length - 1) return block('the other voters would have no majority')
  const removed = { id: brokerId, directoryId: voter.directoryId, endpoints: [] }
  const request = { type: 'change-voters', change: 'remove', voter: removed, epoch, respondsAtOnce: false } as const
  const { error, message } = (await plane.quorum.handle(request)) as ChangeVotersResponse
  if (error === ErrorCode.None) log.info({ brokerId }, 'a leaving node is no longer a voter')
  else block(message ?? errorName(error))
}
