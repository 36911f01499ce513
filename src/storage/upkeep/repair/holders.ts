// Finds the replicas that have records which a damaged leader lacks, and cannot take from them.
//
// A crash may take the leader epochs of a hole together with its records. The leader then cannot tell a replica's
// batches there from divergent ones, although they may be committed.
import { NO_OFFSET } from '../../../base/model/ids.ts'
import type { Damage } from '../../log/damage.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { Peer, PeerRequests } from './repair-sources.ts'

export interface Holders {
  /** An intact one is past every hole, so it will rejoin the ISR, and take over with all records. */
  canCatchUp: boolean
  /** This one is stuck at a hole, and may be elected. */
  eligible: { readonly successor: number; readonly successorEndOffset: number } | null
  /** This names any other one, or a replica that has not responded, in words for the operator. */
  doubt: string | null
}

export async function findHolders(
  requests: PeerRequests,
  log: PartitionLog,
  { holes, refetchOffset }: Damage,
  peers: readonly Peer[],
): Promise<Holders> {
  const holders: Holders = { canCatchUp: false, eligible: null, doubt: null }
  const first = holes.find(({ to }) => to > refetchOffset)
  if (first === undefined || refetchOffset === NO_OFFSET) return holders

  const unverifiableFrom = Math.max(first.from, refetchOffset)
  for (const { brokerId, canLead, isDamaged } of peers) {
    const endOffset = await requests.endOffset(brokerId, log)
    if (endOffset === null) holders.doubt ??= `node ${brokerId} does not respond, and may have some of them`
    else if (endOffset <= unverifiableFrom) continue
    else if (isDamaged) holders.doubt ??= `node ${brokerId} is damaged too, but may have some of them`
    else if (endOffset >= holes.at(-1)!.to) holders.canCatchUp = true
    else if (canLead) holders.eligible ??= { successor: brokerId, successorEndOffset: endOffset }
    else holders.doubt ??= `node ${brokerId} has some of them, which the leader cannot verify`
  }
  return holders
}
