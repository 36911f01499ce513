// Reads and writes Kafka's `bootstrap.checkpoint`, which has the first records of a newly formatted cluster. The first
// active controller appends them to the log.
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Disk } from '../../lib/env.ts'
import { join } from '../../lib/paths.ts'
import type { AnyMetadataRecord } from '../../wire/metadata-record.ts'
import { MetadataDecoder } from './record-codec.ts'
import { readSnapshot, writeSnapshotFile } from './snapshot.ts'

export const BOOTSTRAP_CHECKPOINT = 'bootstrap.checkpoint'

/** Returns no records if the directory was created by a start, not formatted. */
export async function readBootstrapCheckpoint(
  disk: Disk,
  logDirectory: string,
  crc32c: Crc32c,
): Promise<readonly AnyMetadataRecord[]> {
  const path = join(logDirectory, BOOTSTRAP_CHECKPOINT)
  if (!(await disk.exists(path))) return []
  const records: AnyMetadataRecord[] = []
  await readSnapshot(disk, path, 0, crc32c, new MetadataDecoder(), (batch) => records.push(...batch))
  return records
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
