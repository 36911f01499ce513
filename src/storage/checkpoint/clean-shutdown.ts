// Writes at a clean stop the files that Apache Kafka reads if it runs on the data directory next. They say that nothing has to be
// recovered, how far each log is synced and committed, and which epoch the broker had (KIP-966).
//
// If journals have records that no segment has, there is a file of ours instead: the stop lost nothing, but only millrace can tell.
//
// Control thread. While a broker runs, neither file is there.
import type { Disk } from '../../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../lib/files.ts'
import { join } from '../../lib/paths.ts'
import { type PartitionOffset, readOffsets, writeOffsets } from '../disk/offset-checkpoint.ts'

const CLEAN_SHUTDOWN = '.kafka_cleanshutdown'
const CLEAN_WITH_JOURNALS = 'millrace.clean-stop'
const RECOVERY_POINTS = 'recovery-point-offset-checkpoint'
const HIGH_WATERMARKS = 'replication-offset-checkpoint'
const VERSION = 0

/** From now on a stop is unclean, till `writeCleanShutdown` or `writeCleanStop`. */
export async function removeCleanShutdown(disk: Disk, directory: string): Promise<void> {
  let isRemoved = false
  for (const name of [CLEAN_SHUTDOWN, CLEAN_WITH_JOURNALS]) {
    const path = join(directory, name)
    if (!(await disk.exists(path))) continue
    await disk.remove(path)
    isRemoved = true
  }
  if (isRemoved) await disk.syncDirectory(directory)
}

/** All logs are synced up to `ends`, and committed up to there. */
export async function writeCleanShutdown(
  disk: Disk,
  directory: string,
  brokerEpoch: number,
  ends: readonly PartitionOffset[],
): Promise<void> {
  const offsets = new Map(ends.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
  await writeOffsets(disk, join(directory, RECOVERY_POINTS), offsets)
  await writeOffsets(disk, join(directory, HIGH_WATERMARKS), offsets)
  await replaceSmallFile(disk, join(directory, CLEAN_SHUTDOWN), JSON.stringify({ version: VERSION, brokerEpoch }))
}

/** Everything acknowledged is synced, and some of it only in journals. */
export async function writeCleanStop(disk: Disk, directory: string, brokerEpoch: number): Promise<void> {
  await replaceSmallFile(disk, join(directory, CLEAN_WITH_JOURNALS), JSON.stringify({ version: VERSION, brokerEpoch }))
}

/** The epoch that the broker had at its clean stop, whichever broker it was; null if the last stop was none. */
export async function readCleanShutdown(disk: Disk, directory: string): Promise<number | null> {
  // Whoever came after us wrote the first.
  const text =
    (await readSmallFile(disk, join(directory, CLEAN_SHUTDOWN))) ??
    (await readSmallFile(disk, join(directory, CLEAN_WITH_JOURNALS)))
  if (text === null) return null
  try {
    const { brokerEpoch } = JSON.parse(text) as { brokerEpoch?: unknown }
    return typeof brokerEpoch === 'number' ? brokerEpoch : null
  } catch {
    return null
  }
}

/** How far another broker had synced its logs. */
export function readRecoveryPoints(disk: Disk, directory: string): Promise<Map<string, number>> {
  return readOffsets(disk, join(directory, RECOVERY_POINTS))
}
