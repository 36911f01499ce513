// The files that Apache Kafka reads if it runs on the data directory after a clean shutdown. They say that no recovery
// is needed, give each log's recovery point and high watermark, and give the broker epoch (KIP-966).
//
// They are not written if the journals have records that no segment has, because only millrace can recover those.
//
// Thread: control. While a broker runs, the marker file does not exist.
import { parseCheckedJson } from '../../../base/lib/checked-json.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { isPresent, readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import { type PartitionOffset, readOffsets, writeOffsets } from '../disk/offset-checkpoint.ts'

const CLEAN_SHUTDOWN = '.kafka_cleanshutdown'
const RECOVERY_POINTS = 'recovery-point-offset-checkpoint'
const HIGH_WATERMARKS = 'replication-offset-checkpoint'
const VERSION = 0

/** From now on Apache Kafka takes a shutdown for unclean, until `writeCleanShutdown`. */
export async function removeCleanShutdown(disk: Disk, directory: string): Promise<void> {
  const path = join(directory, CLEAN_SHUTDOWN)
  if (!(await isPresent(disk, path))) return
  await disk.remove(path)
  await disk.syncDirectory(directory)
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

/** The broker epoch in the marker file, be it of millrace or Kafka; null if the file is missing or damaged. */
export async function readCleanShutdown(disk: Disk, directory: string): Promise<number | null> {
  const marker = parseCheckedJson<{ brokerEpoch: number }>(await readSpareFile(disk, join(directory, CLEAN_SHUTDOWN)))
  return typeof marker?.brokerEpoch === 'number' ? marker.brokerEpoch : null
}

/** Reads how far another broker had fsynced its logs. */
export function readRecoveryPoints(disk: Disk, directory: string): Promise<Map<string, number>> {
  return readOffsets(disk, join(directory, RECOVERY_POINTS))
}
