// Reads the bootstrap records that `millrace format`, or Apache Kafka's `kafka-storage`, left in a directory.

import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import type { AnyMetadataRecord } from '../../../base/wire/metadata-record.ts'
import { validateFeatureLevels } from '../../../cluster/controller/feature-levels.ts'
import { readBootstrapCheckpoint } from '../../../cluster/raft/store/bootstrap-checkpoint.ts'

/**
 * Resolves to no records if the directory was not formatted by either. Rejects if this node does not support their
 * features.
 */
export async function firstRecords(
  disk: Disk,
  logDirectory: string,
  crc32c: Crc32c,
): Promise<readonly AnyMetadataRecord[]> {
  const records = await readBootstrapCheckpoint(disk, logDirectory, crc32c)
  const levels = records.flatMap((record) =>
    record.type === 'FeatureLevelRecord' ? [[record.name, record.featureLevel] as const] : [],
  )
  // The features are validated before they enter the log, where they would stay.
  const problem = validateFeatureLevels(new Map(levels))
  if (problem !== null) throw new Error(problem)
  return records
}
