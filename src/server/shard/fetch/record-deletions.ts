// Serves DeleteRecords (KIP-107) on the shard that owns the partition.
//
// Owner: the shard. storage/upkeep/log-starts.ts advances the log start offset.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { UP_TO_HIGH_WATERMARK } from '../../../base/model/protocol-values.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { LogStarts } from '../../../storage/upkeep/log-starts.ts'
import type { DeletionResult, OwnerArgument } from '../../api/owner-calls.ts'
import type { Replication } from '../replica/replication.ts'
import type { CommitWaits } from './commit-waits.ts'

export interface RecordDeletionsOptions {
  starts: LogStarts
  commits: CommitWaits
  replication: Replication | null
  onFailure: (error: Error) => void
}

export class RecordDeletions {
  readonly #options: RecordDeletionsOptions

  constructor(options: RecordDeletionsOptions) {
    this.#options = options
  }

  async deleteBefore(log: PartitionLog | null, deletion: OwnerArgument<'deleteBefore'>): Promise<DeletionResult> {
    const { offset, timeoutMs } = deletion
    // No log reaches a larger offset.
    if (!Number.isSafeInteger(offset)) return failed(ErrorCode.OffsetOutOfRange)
    if (log === null) return failed(ErrorCode.UnknownTopicOrPartition)
    if (log.isClosed) return failed(log.closedError)
    if (!log.config.cleanupPolicy.delete || log.policies.some((policy) => policy.forbidsDeletion))
      return failed(ErrorCode.PolicyViolation)
    if (offset === UP_TO_HIGH_WATERMARK || offset > log.highWatermark) await this.#options.commits.committed(log)
    if (log.isClosed) return failed(log.closedError)
    const target = offset === UP_TO_HIGH_WATERMARK ? log.highWatermark : offset
    if (target < 0 || target > log.highWatermark) return failed(ErrorCode.OffsetOutOfRange)
    try {
      while (target > log.logStartOffset && !log.isClosed) {
        // The log may be moving to another shard.
        await log.whenStable()
        await this.#options.starts.advance([{ log, offset: target }])
      }
    } catch (error) {
      this.#options.onFailure(error as Error)
      return failed(ErrorCode.KafkaStorageError)
    }
    if (log.isClosed) return failed(log.closedError)
    const everywhere = this.#options.replication?.lowWatermarkWaits.deleted(log, target, timeoutMs)
    return everywhere ?? { error: ErrorCode.None, logStartOffset: log.logStartOffset }
  }
}

function failed(error: ErrorCode): DeletionResult {
  return { error, logStartOffset: -1 }
}
