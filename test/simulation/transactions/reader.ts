// A read_committed consumer, which skips aborted records as Kafka's consumers do.

import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { batchIsControl, batchIsTransactional, batchProducerId } from '../../../src/base/wire/record-batch.ts'
import { RecordCursor } from '../../../src/base/wire/record-cursor.ts'
import type { AbortedTransaction } from '../../../src/storage/log/producers/aborted-transactions.ts'
import { readMarker } from '../../../src/storage/log/producers/transaction-marker.ts'
import type { Fetched } from './node.ts'
import type { Partition, StoredBatch } from './partitions.ts'
import { valuesOf } from './truth.ts'

const BACKOFF_MS = 100

export interface ReaderHost {
  after(ms: number, action: () => void): void
  fetch(partition: Partition, offset: number, onResponse: (fetched: Fetched | null) => void): void
}

export class Reader {
  readonly partition: Partition
  readonly values: string[] = []
  offset = 0
  /** Counts restarts. The responses to an earlier incarnation are dropped. */
  #run = 0
  readonly #host: ReaderHost
  readonly #cursor = new RecordCursor()

  constructor(host: ReaderHost, partition: Partition) {
    this.#host = host
    this.partition = partition
  }

  /** Restarts from the beginning. */
  begin(): void {
    this.#run++
    this.offset = 0
    this.values.length = 0
  }

  poll(): void {
    const run = this.#run
    this.#host.fetch(this.partition, this.offset, (fetched) => {
      if (fetched?.error === ErrorCode.None && run === this.#run) this.#take(fetched)
      this.#host.after(BACKOFF_MS, () => this.poll())
    })
  }

  #take({ batches, aborted }: Fetched): void {
    const coming = [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
    const producers = new Set<number>()
    for (const batch of batches) {
      if (!this.#isLeftOut(batch, coming, producers))
        this.values.push(...valuesOf(this.#cursor, batch.bytes, batch.view))
      this.offset = batch.nextOffset
    }
  }

  /** `coming`: aborted transactions that begin later. `producers`: those whose aborted transaction has begun. */
  #isLeftOut({ bytes, view, nextOffset }: StoredBatch, coming: AbortedTransaction[], producers: Set<number>): boolean {
    while (coming.length > 0 && coming[0]!.firstOffset < nextOffset) producers.add(coming.shift()!.producerId)
    const producerId = batchProducerId(view, 0)
    if (!batchIsControl(view, 0)) return batchIsTransactional(view, 0) && producers.has(producerId)
    if (readMarker(bytes, view, 0)?.isCommit === false) producers.delete(producerId)
    return true
  }
}
