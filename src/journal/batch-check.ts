// Checks that the batches of a journal group are those that its entries describe.
//
// Owner: the shard, at its start. The batches of a group lie side by side, so one native call validates many of them.
import { ENTRY_APPEND_SPARSE } from '../log/entry-kinds.ts'
import type { Arena } from '../memory/arena.ts'
import {
  BATCH_CRC,
  BATCH_LAST_OFFSET_DELTA,
  BATCH_LENGTH,
  BATCH_OFFSET,
  BATCH_WORDS,
  type BatchValidator,
  type Native,
  RUN_RESULT_WORDS,
  RUN_TRUSTED,
  RUN_WORDS,
} from '../native/contract.ts'
import { batchBaseOffset, batchLeaderEpoch } from '../wire/record-batch.ts'
import type { GroupEntry } from './group.ts'

const BATCHES_A_CALL = 256

export class BatchCheck {
  readonly #view: DataView
  readonly #validator: BatchValidator
  readonly #run = new Int32Array(RUN_WORDS)
  readonly #result = new Int32Array(RUN_RESULT_WORDS)
  readonly #rows = new Int32Array(BATCHES_A_CALL * BATCH_WORDS)
  #groupEnd = 0
  /** Rows of batches that are valid, and how many of them were asked for. */
  #rowCount = 0
  #rowsTaken = 0

  constructor(native: Pick<Native, 'createBatchValidator'>, arena: Arena) {
    this.#view = arena.view
    this.#validator = native.createBatchValidator([arena.bytes], 0)
  }

  /** Batches of the group that ends at `end` of the arena follow, in their order. */
  beginGroup(end: number): void {
    this.#groupEnd = end
    this.#rowCount = 0
    this.#rowsTaken = 0
  }

  isIntact(offset: number, entry: GroupEntry): boolean {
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
      // Outside of the CRC.
      batchBaseOffset(this.#view, offset) === entry.baseOffset &&
      batchLeaderEpoch(this.#view, offset) === entry.leaderEpoch
    )
  }

  /** Validation ends at the first batch that is not valid. Those before it have their rows. */
  #validateFrom(offset: number): void {
    this.#run[1] = offset
    this.#run[2] = this.#groupEnd - offset
    this.#run[3] = BATCHES_A_CALL | RUN_TRUSTED
    this.#validator.validate(this.#run, 1, this.#result, this.#rows)
    this.#rowCount = this.#result[1]!
    this.#rowsTaken = 0
  }
}
