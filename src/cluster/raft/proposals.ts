// Queues a leader's proposals: commands that wait for the next batch, and callers that wait for a commit. Pure.
import type { AnyMetadataRecord } from '../../base/wire/metadata-record.ts'
import type { MetadataEncoder } from './store/record-codec.ts'

/** A command with more records or bytes must be a metadata transaction, and is split between batches. */
export const COMMAND_RECORDS_MAX = 10_000
/** This is the size of Apache Kafka's largest batch of metadata. */
export const COMMAND_BYTES_MAX = 8 * 1024 * 1024
/**
 * A batch takes no further command once it has this many records or bytes, because the threads that apply it have other
 * work too.
 */
export const BATCH_RECORDS_MAX = 1000
const BATCH_BYTES_MAX = 8 * 1024 * 1024

/** The node does not lead, or its term ended before the records were committed. They may still be committed later. */
export class NotLeaderError extends Error {
  override name = 'NotLeaderError'
}

interface Caller {
  resolve(): void
  reject(error: Error): void
}

interface Command {
  readonly records: readonly AnyMetadataRecord[]
  /** Only the records of a transaction may be split between batches. */
  readonly isInTransaction: boolean
  /** The caller is null if more records of the same call follow. */
  readonly caller: Caller | null
}

export class Proposals {
  readonly #queue: Command[] = []
  /** The callers by rising offset. Each is resolved when everything before its offset is committed. */
  readonly #callers: (Caller & { readonly endOffset: number })[] = []
  /** The number of records in the queue. */
  queuedCount = 0

  get hasQueued(): boolean {
    return this.#queue.length > 0
  }

  /**
   * Resolves when the records, and all before them, are committed. Without records it waits for the queue and the log
   * up to `logEnd`.
   */
  add(records: readonly AnyMetadataRecord[], logEnd: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const caller = { resolve, reject }
      if (records.length === 0 && this.#queue.length === 0) {
        this.#callers.push({ ...caller, endOffset: logEnd })
        return
      }
      const isInTransaction = records[0]?.type === 'BeginTransactionRecord'
      let from = 0
      for (; records.length - from > COMMAND_RECORDS_MAX; from += COMMAND_RECORDS_MAX) {
        this.#queue.push({ records: records.slice(from, from + COMMAND_RECORDS_MAX), isInTransaction, caller: null })
      }
      this.#queue.push({ records: from === 0 ? records : records.slice(from), isInTransaction, caller })
      this.queuedCount += records.length
    })
  }

  /** Encodes as many whole commands as fit into a batch, and at least one, or the start of a transaction. */
  take(encoder: MetadataEncoder, baseOffset: number, epoch: number, wallMs: number): AnyMetadataRecord[] {
    const queue = this.#queue
    const records: AnyMetadataRecord[] = []
    encoder.begin(baseOffset, epoch)
    let taken = 0
    for (; taken < queue.length; taken++) {
      const command = queue[taken]!
      const next = command.records
      const isFull = records.length + next.length > BATCH_RECORDS_MAX || encoder.bytes > BATCH_BYTES_MAX
      if (taken > 0 && next.length > 0 && isFull) break
      let count = 0
      for (; count < next.length && !(command.isInTransaction && encoder.bytes > BATCH_BYTES_MAX); count++) {
        encoder.add(next[count]!, wallMs)
        records.push(next[count]!)
      }
      if (count === next.length) continue
      queue[taken] = { ...command, records: next.slice(count) }
      break
    }
    this.queuedCount -= records.length
    const endOffset = baseOffset + records.length
    for (const { caller } of queue.splice(0, taken)) {
      if (caller !== null) this.#callers.push({ ...caller, endOffset })
    }
    return records
  }

  /** Resolves the callers up to `to`. Everything before it is committed and handed over. */
  commit(to: number): void {
    const callers = this.#callers
    let count = 0
    while (count < callers.length && callers[count]!.endOffset <= to) count++
    for (const { resolve } of callers.splice(0, count)) resolve()
  }

  /** Rejects every caller that waits. */
  reject(error: Error): void {
    this.queuedCount = 0
    for (const { reject } of this.#callers.splice(0)) reject(error)
    for (const { caller } of this.#queue.splice(0)) caller?.reject(error)
  }
}
