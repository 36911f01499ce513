// The files that Apache Kafka reads if it runs on the data directory after a clean shutdown. They say that no recovery
// is needed, give each log's recovery point and high watermark, and give the broker epoch (KIP-966).
//
// If the journals have records that no segment has, `millrace.clean-stop` is written instead: the shutdown lost
// nothing, but only millrace can recover those records.
//
// Thread: control. While a broker runs, neither marker file exists.
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent, readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import { type PartitionOffset, readOffsets, writeOffsets } from '../disk/offset-checkpoint.ts'

const CLEAN_SHUTDOWN = '.kafka_cleanshutdown'
const CLEAN_WITH_JOURNALS = 'millrace.clean-stop'
const RECOVERY_POINTS = 'recovery-point-offset-checkpoint'
const HIGH_WATERMARKS = 'replication-offset-checkpoint'
const VERSION = 0

/** From now on a shutdown counts as unclean, until `writeCleanShutdown` or `writeCleanStop`. */
export async function removeCleanShutdown(disk: Disk, directory: string): Promise<void> {
  let isRemoved = false
  for (const name of [CLEAN_SHUTDOWN, CLEAN_WITH_JOURNALS]) {
    const path = join(directory, name)
    if (!(await isPresent(disk, path))) continue
    await disk.remove(path)
    isRemoved = true
  }
  if (isRemoved) await disk.syncDirectory(directory)
}

/** All logs must be fsynced and committed up to `ends`. */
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

/** For a shutdown after which every acknowledged record is fsynced, but some only in journals. */
export async function writeCleanStop(disk: Disk, directory: string, brokerEpoch: number): Promise<void> {
  await replaceSmallFile(disk, join(directory, CLEAN_WITH_JOURNALS), JSON.stringify({ version: VERSION, brokerEpoch }))
}

/** The broker epoch at the last shutdown, be it of millrace or Kafka; null if that shutdown was unclean. */
export async function readCleanShutdown(disk: Disk, directory: string): Promise<number | null> {
  // Kafka's file comes first, because Kafka may have run after millrace.
  const text =
    (await readSpareFile(disk, join(directory, CLEAN_SHUTDOWN))) ??
    (await readSpareFile(disk, join(directory, CLEAN_WITH_JOURNALS)))
  if (text === null) return null
  try {
    const { brokerEpoch } = JSON.parse(text) as { brokerEpoch?: unknown }
    return typeof brokerEpoch === 'number' ? brokerEpoch : null
  } catch {
    return null
  }
}

/** Reads how far another broker had fsynced its logs. */
export function readRecoveryPoints(disk: Disk, directory: string): Promise<Map<string, number>> {
  return readOffsets(disk, join(directory, RECOVERY_POINTS))
}
