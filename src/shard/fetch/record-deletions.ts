// Serves DeleteRecords (KIP-107) on the shard that owns the partition.
//
// Owner: the shard. upkeep/log-starts.ts advances the log start offset. A request to another shard holds no credit, because it waits for a
// disk.
import type { DeletionResult } from '../../api/define-api.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import type { LogStarts } from '../../upkeep/log-starts.ts'
import { DeleteRecordsMessage, DeleteRecordsResponseMessage } from '../cross-shard/messages/delete-records.ts'
import type { ShardChannels } from '../cross-shard/shard-channels.ts'
import type { LowWatermarkWaits } from '../replica/low-watermark-waits.ts'
import type { CommitWaits } from './commit-waits.ts'

/** The offset by which a request means the high watermark. */
const HIGH_WATERMARK = -1

export interface RecordDeletionsOptions {
  shardIndex: number
  routes: Routes
  starts: LogStarts
  commits: CommitWaits
  replicas: LowWatermarkWaits
  channels: ShardChannels
  metadataVersion: () => number
  onFailure: (error: Error) => void
  wake: () => void
}

export class RecordDeletions {
  readonly #options: RecordDeletionsOptions

  constructor(options: RecordDeletionsOptions) {
    this.#options = options
  }

  /** `offset` is -1 for the high watermark. `timeoutMs` limits the wait for other replicas. The promise never rejects. */
  deleteBefore(route: PartitionRoute, offset: number, timeoutMs: number): Promise<DeletionResult> {
    const { shardIndex, routes, channels, metadataVersion, wake } = this.#options
    // No message between shards can carry a larger offset, and no log reaches one.
    if (!Number.isSafeInteger(offset)) return Promise.resolve(failed(ErrorCode.OffsetOutOfRange))
    if (route.moved !== null) return route.moved.then(() => this.deleteBefore(route, offset, timeoutMs))
    if (route.shard === shardIndex) return this.#deleteHere(routes.logOf(route), offset, timeoutMs)
    return new Promise((resolve) => {
      const request = new DeleteRecordsMessage()
      request.ticket = channels.issueTicket({
        onResponse: (words, at) => {
          const { error, logStartOffset } = new DeleteRecordsResponseMessage().read(words, at)
          resolve({ error: error as ErrorCode, logStartOffset })
        },
      })
      request.handle = route.handle
      request.metadataVersion = metadataVersion()
      request.offset = offset
      request.timeoutMs = timeoutMs
      channels.send(route.shard, request)
      wake()
    })
  }

  onShardRequest(thread: number, words: Int32Array, at: number): void {
    const { routes, channels, wake } = this.#options
    const { ticket, handle, offset, timeoutMs } = new DeleteRecordsMessage().read(words, at)
    this.#deleteHere(routes.logOf(routes.byHandle(handle)), offset, timeoutMs).then((result) => {
      channels.send(thread, Object.assign(new DeleteRecordsResponseMessage(), result, { ticket }))
      wake()
    })
  }

  async #deleteHere(log: PartitionLog | null, offset: number, timeoutMs: number): Promise<DeletionResult> {
    if (log === null) return failed(ErrorCode.UnknownTopicOrPartition)
    if (log.isClosed) return failed(log.closedError)
    if (!log.config.cleanupPolicy.delete) return failed(ErrorCode.PolicyViolation)
    if (offset === HIGH_WATERMARK || offset > log.highWatermark) await this.#options.commits.committed(log)
    if (log.isClosed) return failed(log.closedError)
    const target = offset === HIGH_WATERMARK ? log.highWatermark : offset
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
    return this.#options.replicas.deleted(log, target, timeoutMs)
  }
}

function failed(error: ErrorCode): DeletionResult {
  return { error, logStartOffset: -1 }
}
