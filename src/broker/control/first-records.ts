// The first records of a cluster whose directories were formatted: `millrace format`, or Apache Kafka's `kafka-storage`.
import { featuresRefusal } from '../../controller/features.ts'
import type { Crc32c } from '../../lib/crc32c.ts'
import type { Disk } from '../../lib/env.ts'
import { readBootstrapCheckpoint } from '../../raft/store/bootstrap-checkpoint.ts'
import type { AnyMetadataRecord } from '../../wire/metadata-record.ts'

/** None if nobody has formatted the directory. Throws if this node cannot honour them. */
export async function firstRecords(
  disk: Disk,
  logDirectory: string,
  crc32c: Crc32c,
): Promise<readonly AnyMetadataRecord[]> {
  const records = await readBootstrapCheckpoint(disk, logDirectory, crc32c)
  const levels = records.flatMap((record) =>
    record.type === 'FeatureLevelRecord' ? [[record.name, record.featureLevel] as const] : [],
  )
  // Before they are in the log, where they would stay.
  const refusal = featuresRefusal(new Map(levels))
  if (refusal !== null) throw new Error(refusal)
  return records
}
