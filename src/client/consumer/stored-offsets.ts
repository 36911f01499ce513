// Begins a member's partitions at the offsets that its program has stored, in place of the group's.

import { FIXED_BACKOFF_MS } from '../handling/outcome.ts'
import { stableOffsetsOf } from '../offset-requests.ts'
import type { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { Failures, ignoreTransient, pause } from '../routing/retries.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { DecodedRecord } from './partition-work.ts'
import type { OffsetAndEpoch } from './positions.ts'
import type { Reading } from './reading.ts'

/** A loader resolves to the position that the program has stored for a partition. */
export type OffsetLoader<Decoded extends DecodedRecord> = (
  partition: AssignedPartition<Decoded>,
) => Promise<OffsetAndEpoch>

interface Group {
  readonly groupId: string
  readonly coordinator: CoordinatorConnection
}

/** Retries until the program has returned the offset, or the partition stops. It never rejects. */
export async function beginAtStoredOffset<Decoded extends DecodedRecord>(
  reading: Reading<Decoded>,
  group: Group,
  partition: AssignedPartition<Decoded>,
  load: OffsetLoader<Decoded>,
): Promise<void> {
  while (!partition.isStopping) {
    try {
      const stored = await load(partition)
      const { offset } = stored
      const epoch = stored.epoch < 0 && offset > 0 ? await committedEpochAt(group, partition, offset) : stored.epoch
      partition.stored = offset
      reading.begin(partition, { committed: offset, epoch, storedFor: partition.name })
      return
    } catch (error) {
      await reading.report(error, partition, null)
      await pause(FIXED_BACKOFF_MS, partition.signal)
    }
  }
}

/** The group's commits follow the stored offsets, so they mostly have the epoch that a program has not stored. */
async function committedEpochAt<Decoded extends DecodedRecord>(
  { groupId, coordinator }: Group,
  partition: AssignedPartition<Decoded>,
  offset: number,
): Promise<number> {
  const ask = () => coordinator.request((client) => stableOffsetsOf(client, groupId, [partition]))
  const failures = new Failures(`group ${groupId}`, partition.leaders.router.notify, Number.POSITIVE_INFINITY)
  const committed = (await failures.retry(partition.signal, ask).catch(ignoreTransient))?.get(partition.name)
  return committed?.offset === offset ? committed.epoch : -1
}
