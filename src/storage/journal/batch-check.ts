// Checks that the batches of a journal write match its entries.
//
// Owner: the shard, during recovery. The batches of a write are contiguous, so one native call validates many of them.

import type { Arena } from '../../base/memory/arena.ts'
import {
  BATCH_CRC,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_LENGTH,
  BATCH_OFFSET,
  BATCH_WORDS,
  type BatchValidator,
  type Native,
  RUN_FROM_LOG,
  RUN_RESULT_WORDS,
  RUN_WORDS,
} from '../../base/native/contract.ts'
import { batchBaseOffset, batchLeaderEpoch } from '../../base/wire/record-batch.ts'
import { ENTRY_APPEND_SPARSE } from '../log/entry-kinds.ts'
import type { JournalEntry } from './write-format.ts'

const BATCHES_PER_CALL = 256

export class BatchCheck {
  readonly #view: DataView
  readonly #validator: BatchValidator
  readonly #run = new Int32Array(RUN_WORDS)
  readonly #result = new Int32Array(RUN_RESULT_WORDS)
  readonly #rows = new Int32Array(BATCHES_PER_CALL * BATCH_WORDS)
  #writeEnd = 0
  /** The number of valid batches in `#rows`, and how many of them `isIntact` has consumed. */
  #rowCount = 0
  #rowsTaken = 0

  constructor(native: Pick<Native, 'createBatchValidator'>, arena: Arena) {
    this.#view = arena.view
    this.#validator = native.createBatchValidator([arena.bytes], 0)
  }

  /** Starts on the journal write that ends at `end` of the arena. Its batches must then be checked in order. */
  beginWrite(end: number): void {
    this.#writeEnd = end
    this.#rowCount = 0
    this.#rowsTaken = 0
  }

  isIntact(offset: number, entry: JournalEntry): boolean {
    const rows = this.#rows
    const isKnown =
      this.#rowsTaken < this.#rowCount && rows[this.#rowsTaken * BATCH_WORDS + BATCH_OFFSET]! >>> 0 === offset
    if (!isKnown) this.#validateFrom(offset)
    if (this.#rowCount === 0) return false
    const row = this.#rowsTaken++ * BATCH_WORDS
    return (
      rows[row + BATCH_LENGTH] === entry.length &&
      rows[row + BATCH_CRC] === entry.crc &&
      (entry.kind === ENTRY_APPEND_SPARSE || rows[row + BATCH_LAST_OFFSET_DELTA]! + 1 === entry.offsetCount) &&
      // The CRC does not cover these fields.
      batchBaseOffset(this.#view, offset) === entry.baseOffset &&
      batchLeaderEpoch(this.#view, offset) === entry.leaderEpoch
    )
  }

  /** Validation stops at the first invalid batch. The batches before it get their rows. */
  #validateFrom(offset: number): void {
    this.#run[1] = offset
    this.#run[2] = this.#writeEnd - offset
    this.#run[3] = BATCHES_PER_CALL | RUN_FROM_LOG
    this.#validator.validate(this.#run, 1, this.#result, this.#rows)
    this.#rowCount = this.#result[1]!
    this.#rowsTaken = 0
  }
}
