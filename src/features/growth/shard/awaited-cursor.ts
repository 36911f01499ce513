// A cursor over a parent's batches, for a reader that awaits the reads from the disk.
//
// Owner: the shard of the log.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import { BatchCursor, type BatchCursorOptions } from '../../../server/shard/share/batch-cursor.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'

export class AwaitedCursor extends BatchCursor {
  #onRead: (hasProgress: boolean) => void = () => undefined

  constructor(log: PartitionLog, options: BatchCursorOptions) {
    super(log, options, (hasProgress) => this.#onRead(hasProgress))
  }

  /** Resolves to the error of the read that a failed `seek` has begun. */
  async finishRead(): Promise<ErrorCode> {
    const hasProgress = await new Promise<boolean>((resolve) => (this.#onRead = resolve))
    return hasProgress ? ErrorCode.None : (this.takeError() as ErrorCode) || ErrorCode.OffsetNotAvailable
  }
}
