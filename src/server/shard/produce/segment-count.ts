// Bounds the segments of a partition, by refusing the batch that would begin one too many. Pure.
//
// Only a leader asks, and only about a client's batch. So a follower or a mirror copies all that its source has, a
// transaction can always end, and a log with more segments opens and is read.
import { LIMITS } from '../../../base/config/limits.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { mustRoll } from '../../../storage/log/segment/rolling.ts'
import { TOO_MANY_SEGMENTS } from '../../api/record-errors.ts'

export function checkSegmentCount(
  log: PartitionLog,
  batch: Pick<OfferedBatch, 'isInternal' | 'length' | 'maxTimestamp' | 'recordCount'>,
  time: { readonly wallMs: number },
): number {
  if (log.segments.length < LIMITS.partitionSegmentsMax || batch.isInternal) return ErrorCode.None
  const { active, config, endOffset } = log
  const maxTimestamp = config.logAppendTime ? time.wallMs : batch.maxTimestamp
  const measures = { baseOffset: endOffset, length: batch.length, maxTimestamp }
  return mustRoll(active, endOffset + batch.recordCount - 1, measures, config, time)
    ? TOO_MANY_SEGMENTS
    : ErrorCode.None
}
