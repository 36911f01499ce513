// Kafka's `bootstrap.checkpoint`: the first records of a new cluster, as its directories were formatted. The first controller that leads
// puts them into the log; later ones find them there.
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Disk } from '../../lib/env.ts'
import { join } from '../../lib/paths.ts'
import type { AnyMetadataRecord } from '../../wire/metadata-record.ts'
import { MetadataDecoder } from './record-codec.ts'
import { readSnapshot, writeSnapshotFile } from './snapshot.ts'

export const BOOTSTRAP_CHECKPOINT = 'bootstrap.checkpoint'

/** None if the directory was not formatted, but made by a start. */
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

/** Durable when it resolves. */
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
