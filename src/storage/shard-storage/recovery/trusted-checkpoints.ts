// Reads the checkpoints of the last run, and refuses those that cannot be its last ones.

import type { Disk } from '../../../base/lib/env.ts'
import type { Native } from '../../../base/native/contract.ts'
import { type Checkpoint, checkpointIn, readLastSlots, type Slot, shardsOnDisk } from '../../journal/checkpoint.ts'
import type { IsWanted } from '../../journal/checkpoint-part.ts'
import { requireNeededRun } from '../../journal/needed-run.ts'
import { lastJournalRun } from '../../journal/replay.ts'

/** Throws if the slots are too old for a journal, or for the run that the directory needs. */
export async function trustedSlots(disk: Disk, directory: string, { crc32c }: Pick<Native, 'crc32c'>): Promise<Slot[]> {
  const slots = await readLastSlots(disk, directory, crc32c)
  const runEpoch = slots[0]?.last.runEpoch ?? 0
  for (const shard of await shardsOnDisk(disk, directory)) {
    const last = await lastJournalRun(disk, directory, shard, crc32c)
    if (last > runEpoch) {
      throw new Error(`${directory}: shard ${shard} has a journal of run ${last}, whose checkpoints cannot all be read`)
    }
  }
  await requireNeededRun(disk, directory, runEpoch)
  return slots
}

/** Resolves to the checkpoints in `trustedSlots`, with the partitions that are wanted. */
export async function trustedCheckpoints(
  disk: Disk,
  directory: string,
  native: Pick<Native, 'crc32c'>,
  isWanted: IsWanted = () => true,
): Promise<Checkpoint[]> {
  return (await trustedSlots(disk, directory, native)).map((slot) => checkpointIn(slot, isWanted, null))
}
