// Has the log of a stopped controller name this controller as the only voter: the others, without whom nobody can lead, are lost for good.
//
// What this controller has of the log counts as committed from then on. Records that only the others had are lost. They get no say any
// more: the record has an epoch of its own, so that whoever comes back with another end of the log cuts it.
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Env } from '../../lib/env.ts'
import { join } from '../../lib/paths.ts'
import { NO_BROKER } from '../../model/ids.ts'
import type { Voter } from '../machine/replicas.ts'
import { ControlEncoder } from './control-batches.ts'
import { LogDirectoryError } from './log-directory.ts'
import { writeQuorumState } from './quorum-state.ts'
import { namesVoters, recoverMetadata } from './recovery.ts'

/** Nobody else uses the directory. Returns how many records of metadata it has. */
export async function nameSoleVoter(
  { disk, clock }: Pick<Env, 'disk' | 'clock'>,
  logDirectory: string,
  crc32c: Crc32c,
  self: Voter,
): Promise<number> {
  const recovered = await recoverMetadata({ disk, logDirectory, crc32c })
  const { log, persisted, snapshot } = recovered
  try {
    if (log.endOffset === 0) throw new LogDirectoryError(`${log.directory} has no metadata to go on with`)
    const epoch = 1 + Math.max(persisted?.leaderEpoch ?? 0, log.epochs.latest(), snapshot?.epoch ?? 0)
    // First: a batch beyond the epoch that was seen would be taken for a torn one.
    const { id: votedId, directoryId: votedDirectoryId } = self
    const state = { leaderEpoch: epoch, leaderId: NO_BROKER, votedId, votedDirectoryId }
    await writeQuorumState(disk, join(log.directory, 'quorum-state'), state)
    const start = { baseOffset: log.endOffset, epoch, wallMs: clock.wallMs() }
    const recordCount = log.endOffset
    await log.write(new ControlEncoder(crc32c).voters(start, [self], !namesVoters(recovered)))
    await log.sync()
    return recordCount
  } finally {
    await log.close()
  }
}
