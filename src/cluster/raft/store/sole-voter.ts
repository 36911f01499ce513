// Makes a stopped controller the only voter, after the other controllers of its majority are lost for good.
//
// This controller's log counts as committed from then on, and records that only the others had are lost. The others are
// fenced: the voters record has a new epoch, so a node that returns with a different log end truncates it.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Env } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import { NO_BROKER } from '../../../base/model/ids.ts'
import type { Voter } from '../machine/replicas.ts'
import { ControlEncoder } from './control-batches.ts'
import { MetadataCopies } from './copies/metadata-copies.ts'
import { LogDirectoryError } from './log-directory.ts'
import { unmarkLostLog } from './lost-log.ts'
import { writeQuorumState } from './quorum-state.ts'
import { namesVoters, recoverMetadata } from './recovery.ts'

/** No other process may use the directory. Returns the number of metadata records that it has. */
export async function nameSoleVoter(
  env: Pick<Env, 'disk' | 'clock'>,
  logDirectory: string,
  crc32c: Crc32c,
  self: Voter,
): Promise<number> {
  const copies = new MetadataCopies({ env, logDirectory, crc32c })
  const { disk } = copies
  await copies.mend()
  const recovered = await recoverMetadata({ disk, logDirectory, crc32c })
  const { log, persisted, snapshot } = recovered
  try {
    if (log.endOffset === 0) throw new LogDirectoryError(`${log.directory} has no metadata to continue from`)
    await copies.renew()
    const epoch = 1 + Math.max(persisted?.leaderEpoch ?? 0, log.epochs.latest(), snapshot?.epoch ?? 0)
    // The epoch is stored first, since recovery rejects a batch of a later epoch than quorum-state has.
    const { id: votedId, directoryId: votedDirectoryId } = self
    const state = { leaderEpoch: epoch, leaderId: NO_BROKER, votedId, votedDirectoryId }
    await writeQuorumState(disk, join(log.directory, 'quorum-state'), state)
    const start = { baseOffset: log.endOffset, epoch, wallMs: env.clock.wallMs() }
    const recordCount = log.endOffset
    await log.write(new ControlEncoder(crc32c).voters(start, [self], !namesVoters(recovered)))
    await log.sync()
    await unmarkLostLog(disk, log.directory)
    return recordCount
  } finally {
    await log.close()
  }
}
