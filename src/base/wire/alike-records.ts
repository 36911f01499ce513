// Metadata records are alike if they differ only in their partition. They often come close together, and then only the
// first is encoded or decoded in full. Alike records share their arrays, which nobody modifies.
import type { PartitionChangeRecord, PartitionRecord } from './generated/metadata-records.ts'
import type { AnyMetadataRecord } from './metadata-record.ts'

/** The partition id follows three varints, each of which we write as one byte. */
export const PARTITION_ID_AT = 3
const PARTITION_ID_END = 7
const VARINT_GOES_ON = 0x80

export type AboutPartition = PartitionRecord | PartitionChangeRecord

export function isAboutPartition(record: AnyMetadataRecord | undefined): record is AboutPartition {
  return record?.type === 'PartitionRecord' || record?.type === 'PartitionChangeRecord'
}

/**
 * Whether the record at `at` differs from the partition record at `knownAt` only in its partition. Both have `length`
 * bytes.
 */
export function isAlike(view: DataView, at: number, knownAt: number, length: number): boolean {
  for (let i = 0; i < PARTITION_ID_AT; i++) {
    const byte = view.getUint8(at + i)
    if (byte >= VARINT_GOES_ON || byte !== view.getUint8(knownAt + i)) return false
  }
  let i = PARTITION_ID_END
  for (; i + 4 <= length; i += 4) if (view.getInt32(at + i) !== view.getInt32(knownAt + i)) return false
  for (; i < length; i++) if (view.getUint8(at + i) !== view.getUint8(knownAt + i)) return false
  return true
}

/** The same record for another partition of the topic. */
export function alikeRecord(record: AboutPartition, partitionId: number): AboutPartition {
  return record.type === 'PartitionRecord' ? samePartition(record, partitionId) : sameChange(record, partitionId)
}

/** Names each field, because V8 takes much longer for a spread. */
function samePartition(record: PartitionRecord, partitionId: number): PartitionRecord {
  return {
    type: 'PartitionRecord',
    partitionId,
    topicId: record.topicId,
    replicas: record.replicas,
    isr: record.isr,
    removingReplicas: record.removingReplicas,
    addingReplicas: record.addingReplicas,
    leader: record.leader,
    leaderRecoveryState: record.leaderRecoveryState,
    leaderEpoch: record.leaderEpoch,
    partitionEpoch: record.partitionEpoch,
    directories: record.directories,
    eligibleLeaderReplicas: record.eligibleLeaderReplicas,
    lastKnownElr: record.lastKnownElr,
  }
}

export function sameChange(record: PartitionChangeRecord, partitionId: number): PartitionChangeRecord {
  return {
    type: 'PartitionChangeRecord',
    partitionId,
    topicId: record.topicId,
    isr: record.isr,
    leader: record.leader,
    replicas: record.replicas,
    removingReplicas: record.removingReplicas,
    addingReplicas: record.addingReplicas,
    leaderRecoveryState: record.leaderRecoveryState,
    directories: record.directories,
    eligibleLeaderReplicas: record.eligibleLeaderReplicas,
    lastKnownElr: record.lastKnownElr,
  }
}
