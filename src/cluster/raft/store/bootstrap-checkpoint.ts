// Reads and writes Kafka's `bootstrap.checkpoint`, which has the first records of a newly formatted cluster. The first
// active controller appends them to the log. Kafka 4.4 has them in the snapshot that ends at offset 0 instead.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { join } from '../../../base/lib/paths.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { metadataDirectory } from './metadata-log.ts'
import { MetadataDecoder } from './record-codec.ts'
import { readSnapshot, snapshotName, writeSnapshotFile } from './snapshot.ts'

export const BOOTSTRAP_CHECKPOINT = 'bootstrap.checkpoint'

/** Returns no records if the directory was created by a start, not formatted. */
export async function readBootstrapCheckpoint(
  disk: Disk,
  logDirectory: string,
  crc32c: Crc32c,
): Promise<readonly AnyMetadataRecord[]> {
  const path = join(logDirectory, BOOTSTRAP_CHECKPOINT)
  if (!(await disk.exists(path))) return (await readFormatSnapshot(disk, logDirectory, crc32c)).records
  const records: AnyMetadataRecord[] = []
  await readSnapshot(disk, path, 0, crc32c, new MetadataDecoder(), (batch) => records.push(...batch))
  return records
}

/**
 * Reads the snapshot that ends at offset 0. It may have voters, first records or both, and has neither if it is
 * missing.
 */
export async function readFormatSnapshot(disk: Disk, logDirectory: string, crc32c: Crc32c) {
  const path = join(metadataDirectory(logDirectory), snapshotName({ endOffset: 0, epoch: 0 }))
  const decoder = new MetadataDecoder()
  const records: AnyMetadataRecord[] = []
  if (await disk.exists(path)) await readSnapshot(disk, path, 0, crc32c, decoder, (batch) => records.push(...batch))
  return { records, voters: decoder.voterSets.at(-1)?.voters ?? null }
}

/** The file is durable when the promise resolves. */
export async function writeBootstrapCheckpoint(
  disk: Disk,
  logDirectory: string,
  records: readonly AnyMetadataRecord[],
  crc32c: Crc32c,
  wallMs: number,
): Promise<void> {
  const path = join(logDirectory, BOOTSTRAP_CHECKPOINT)
  await writeSnapshotFile(disk, path, 0, { records, voters: null }, crc32c, wallMs)
}
