// Hands committed batches to the node, in order, each once. Control thread.
//
// Batches that this node proposed, or found at its start, are still in memory. Those that a leader sent are read from
// the log again when they are committed. So memory stays bounded, however many uncommitted records a leader sends.
import { nextTurn } from '../../base/lib/timers.ts'
import { batchBaseOffset, batchBytes, batchLastOffset } from '../../base/wire/record-batch.ts'
import type { MetadataBatch } from '../metadata/image.ts'
import type { MetadataLog } from './store/metadata-log.ts'
import type { MetadataDecoder } from './store/record-codec.ts'
import type { FoundBatch } from './store/recovery.ts'

/** One turn of the event loop decodes this many bytes, unless a batch is longer. */
const READ_BYTES_MAX = 64 << 10
/** One turn hands over this many records, unless a batch has more. */
const RECORDS_A_TURN = 1000

export class Handover {
  /** Everything before this offset was handed over. */
  endOffset: number
  readonly #log: MetadataLog
  readonly #decoder: MetadataDecoder
  readonly #onBatch: (batch: MetadataBatch) => void
  /** The batches in memory, by rising offset. */
  #kept: FoundBatch[] = []

  constructor(log: MetadataLog, decoder: MetadataDecoder, endOffset: number, onBatch: (batch: MetadataBatch) => void) {
    this.endOffset = endOffset
    this.#log = log
    this.#decoder = decoder
    this.#onBatch = onBatch
  }

  /** Keeps a batch that is in the log, or is being written to it. */
  keep(baseOffset: number, batch: MetadataBatch): void {
    this.#kept.push({ baseOffset, batch })
  }

  /** Hands over everything before `to`, which is committed. */
  async commit(to: number): Promise<void> {
    for (;;) {
      await this.#handKept(to)
      // Batches in between came from a leader, and are only in the log.
      const readTo = Math.min(to, this.#kept[0]?.baseOffset ?? to)
      if (this.endOffset >= readTo || !(await this.#handRead(readTo))) return
    }
  }

  /** Drops the batches from `offset` on. */
  truncateTo(offset: number): void {
    this.#kept = this.#kept.filter(({ baseOffset }) => baseOffset < offset)
  }

  /** A snapshot has replaced everything before `offset`. */
  restartAt(offset: number): void {
    this.#kept = []
    this.endOffset = offset
  }

  async #handKept(to: number): Promise<void> {
    let recordsLeft = RECORDS_A_TURN
    for (let first = this.#kept[0]; first !== undefined; first = this.#kept[0]) {
      const { baseOffset, batch } = first
      if (baseOffset > this.endOffset || batch.offset >= to) return
      if (recordsLeft < batch.records.length && recordsLeft < RECORDS_A_TURN) {
        await nextTurn()
        recordsLeft = RECORDS_A_TURN
      }
      this.#kept.shift()
      this.#hand(batch)
      recordsLeft -= batch.records.length
    }
  }

  /** Returns false if no whole batch ends before `to`. */
  async #handRead(to: number): Promise<boolean> {
    const bytes = await this.#log.read(this.endOffset, READ_BYTES_MAX)
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    const { endOffset } = this
    for (let at = 0; at < bytes.length && batchLastOffset(view, at) < to; at += batchBytes(view, at)) {
      if (batchBaseOffset(view, at) < endOffset) continue
      this.#hand({ ...this.#decoder.decode(bytes, view, at), bytes: bytes.subarray(at, at + batchBytes(view, at)) })
    }
    return this.endOffset > endOffset
  }

  #hand(batch: MetadataBatch): void {
    this.endOffset = batch.offset + 1
    this.#onBatch(batch)
  }
}
