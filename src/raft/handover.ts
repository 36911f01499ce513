// Hands committed batches over, in order, each once. Control thread.
//
// Batches that this node proposed, or found at its start, are still in memory. Those that a leader sent are read from the log again
// when they are committed: so memory is bounded, however much a leader sends that nobody commits.
import { nextTurn } from '../lib/timers.ts'
import type { MetadataBatch } from '../metadata/image.ts'
import { batchBaseOffset, batchBytes, batchLastOffset } from '../wire/record-batch.ts'
import type { MetadataLog } from './store/metadata-log.ts'
import type { MetadataDecoder } from './store/record-codec.ts'
import type { FoundBatch } from './store/recovery.ts'

/** One turn of the loop decodes so much, unless a batch is longer. */
const READ_BYTES_MAX = 64 << 10
/** One turn hands over so many records, unless a batch has more. */
const RECORDS_A_TURN = 1000

export class Handover {
  /** Everything before this was handed over. */
  endOffset: number
  readonly #log: MetadataLog
  readonly #decoder: MetadataDecoder
  readonly #onBatch: (batch: MetadataBatch) => void
  /** By rising offset. */
  #kept: FoundBatch[] = []

  constructor(log: MetadataLog, decoder: MetadataDecoder, endOffset: number, onBatch: (batch: MetadataBatch) => void) {
    this.endOffset = endOffset
    this.#log = log
    this.#decoder = decoder
    this.#onBatch = onBatch
  }

  /** The batch is in the log, or on its way there. */
  keep(baseOffset: number, batch: MetadataBatch): void {
    this.#kept.push({ baseOffset, batch })
  }

  /** Everything before `to` is committed. */
  async commit(to: number): Promise<void> {
    for (;;) {
      await this.#handKept(to)
      // A leader may have sent what is between.
      const readTo = Math.min(to, this.#kept[0]?.baseOffset ?? to)
      if (this.endOffset >= readTo || !(await this.#handRead(readTo))) return
    }
  }

  /** Records from `offset` on are gone. */
  truncateTo(offset: number): void {
    this.#kept = this.#kept.filter(({ baseOffset }) => baseOffset < offset)
  }

  /** A snapshot took the place of everything before `offset`. */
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
