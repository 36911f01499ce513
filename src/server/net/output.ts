// Encodes responses into this shard's arena, and queues what is sent at the end of the tick: the frames' bytes and,
// between them, the slices of memory and files that carry records.
//
// Owner: the shard's loop. A frame is written by `begin`, the generated writers and `finish`. Its bytes are free after
// the flush, because the reactor copies what it cannot send at once. Slices are leased until the reactor returns their
// token.

import { assert } from '../../base/lib/assert.ts'
import type { Arena, ArenaView } from '../../base/memory/arena.ts'
import { SLICE_MEMORY, SLICE_ROW_WORDS } from '../../base/memory/slices.ts'
import { FRAME_SIZE_BYTES } from '../../base/model/protocol-values.ts'
import {
  SEND_ASSIGN,
  SEND_BYTES,
  SEND_CLOSE,
  SEND_EVICT,
  SEND_EXPECT_TOKEN,
  SEND_FILE,
  SEND_FORGET,
  SEND_LEASED,
  SEND_PAUSE,
  SEND_RESUME,
  SEND_TRUST,
  SEND_WORDS,
} from '../../base/native/contract.ts'
import type { ErrorCounts } from '../../base/observe/error-counts.ts'
import type { RecordsSource } from '../../base/wire/writer.ts'
import { Writer } from '../../base/wire/writer.ts'
import type { FetchPart } from '../api/fetch-part.ts'

/** The token of `Output.reportAllSent`. No lease has it. */
export const ALL_SENT_TOKEN = 2 ** 31 - 1
const NO_TOKEN = -1
/** A frame begins only with this much room, so that most are never relocated. */
const ROOM_MIN = 64 << 10
/** The rows that one response may take: a fetch's slices (server/api/01-fetch.ts), and the bytes between them. */
const ROWS_SPARE = 8192
/** The commands that one connection may get between two flushes: one of each kind, and a second pause. */
const COMMANDS_PER_CONNECTION = 10

export class NoMemoryError extends Error {
  override name = 'NoMemoryError'
}

export class Output extends Writer {
  /** The length of the last finished frame. */
  frameBytes = 0
  readonly sends: Int32Array
  readonly #rowsMax: number
  readonly #arena: Arena
  readonly #arenas: readonly ArenaView[]
  readonly #homeOffset: number
  readonly #homeEnd: number
  /** The allocations that long frames were relocated to. They are released after the flush. */
  readonly #runs: number[] = []
  readonly #errors: ErrorCounts
  #rows = 0
  #connection = 0
  /** The API key of the current frame. */
  #apiKey = 0
  #frameStart = 0
  #pieceStart = 0
  #sliceBytes = 0
  #lastSliceRow = -1

  /** Responses take up to `rowsMax` rows in a flush. Commands have extra rows, enough for all connections at once. */
  constructor(
    arena: Arena,
    arenas: readonly ArenaView[],
    errors: ErrorCounts,
    rowsMax: number,
    connectionsMax: number,
  ) {
    super()
    this.#errors = errors
    this.#arena = arena
    this.#arenas = arenas
    this.#rowsMax = rowsMax
    this.sends = new Int32Array((rowsMax + connectionsMax * COMMANDS_PER_CONNECTION) * SEND_WORDS)
    this.#homeOffset = arena.allocate(arena.blockBytes)
    assert(this.#homeOffset >= 0, 'the arena is empty when the loop starts')
    arena.standingHolds++
    this.#homeEnd = this.#homeOffset + arena.blockBytes
    this.reset(arena.bytes, arena.view, this.#homeOffset, this.#homeEnd)
  }

  get rowCount(): number {
    return this.#rows
  }

  /** Whether another response may begin before the next flush. */
  get hasRoom(): boolean {
    return this.end - this.position >= ROOM_MIN && this.#rows + ROWS_SPARE <= this.#rowsMax
  }

  begin(connection: number, apiKey: number): void {
    this.#connection = connection
    this.#apiKey = apiKey
    this.start = this.position
    this.#frameStart = this.position
    this.#pieceStart = this.position
    this.#sliceBytes = 0
    this.#lastSliceRow = -1
    this.reserve(FRAME_SIZE_BYTES)
  }

  /** Returns true if the frame has slices. `token` then comes back when they have been sent. */
  finish(token: number): boolean {
    const bytes = this.position - this.start
    this.frameBytes = bytes - FRAME_SIZE_BYTES + this.#sliceBytes
    this.view.setInt32(this.#frameStart, this.frameBytes)
    this.#endPiece()
    if (this.#lastSliceRow < 0) return false
    this.sends[this.#lastSliceRow + 7] = token
    return true
  }

  /** Discards the current frame. */
  abandon(firstRow: number): void {
    this.#rows = firstRow
    this.position = this.start
  }

  /** Called after the flush, when the bytes are free. */
  clear(): void {
    this.#rows = 0
    for (const run of this.#runs) this.#arena.release(this.#arena.blockOf(run))
    if (this.#runs.length > 0) this.#runs.length = 0
    this.reset(this.#arena.bytes, this.#arena.view, this.#homeOffset, this.#homeEnd)
  }

  close(connection: number): void {
    this.#command(SEND_CLOSE, connection, 0)
  }

  /** Queues an empty lease, whose ALL_SENT_TOKEN returns when all earlier output has been sent or never will be. */
  reportAllSent(connection: number): void {
    const at = this.#rows * SEND_WORDS
    this.sends.fill(0, at, at + SEND_WORDS)
    this.sends[at + 7] = ALL_SENT_TOKEN
    this.#command(SEND_LEASED, connection, 0)
  }

  forget(connection: number): void {
    this.#command(SEND_FORGET, connection, 0)
  }

  pause(connection: number): void {
    this.#command(SEND_PAUSE, connection, 0)
  }

  resume(connection: number): void {
    this.#command(SEND_RESUME, connection, 0)
  }

  trust(connection: number): void {
    this.#command(SEND_TRUST, connection, 0)
  }

  expectToken(connection: number): void {
    this.#command(SEND_EXPECT_TOKEN, connection, 0)
  }

  /** Closes the connection if none of its output has been sent for `ms`. */
  evict(connection: number, ms: number): void {
    this.#command(SEND_EVICT, connection, ms)
  }

  assign(connection: number, offset: number): void {
    this.#command(SEND_ASSIGN, connection, offset)
  }

  /** Appends bytes of this shard's arena without copying them. They must be held until the frame's token returns. */
  lend(offset: number, length: number): void {
    this.#endPiece()
    const at = this.#nextRow()
    const { sends } = this
    sends[at] = SEND_LEASED
    sends[at + 1] = this.#connection
    sends[at + 2] = this.#arenas.indexOf(this.#arena)
    sends[at + 3] = offset
    sends[at + 4] = length
    sends[at + 7] = NO_TOKEN
    this.#lastSliceRow = at
    this.#sliceBytes += length
  }

  override noteError(code: number): void {
    this.#errors.add(this.#apiKey, code)
  }

  protected override appendRecords(source: RecordsSource): void {
    // The records of the broker's own Produce requests are plain bytes.
    if (ArrayBuffer.isView(source)) {
      this.writeRaw(source as Uint8Array)
      return
    }
    const part = source as FetchPart
    if (part.rows === 0) return
    this.#endPiece()
    const { words } = this.#arenas[part.tableArena]!
    for (let i = 0, row = part.tableOffset >> 2; i < part.rows; i++, row += SLICE_ROW_WORDS) {
      const at = this.#nextRow()
      const { sends } = this
      sends[at + 1] = this.#connection
      sends[at + 7] = NO_TOKEN
      if (words[row] === SLICE_MEMORY) {
        sends[at] = SEND_LEASED
        sends[at + 2] = words[row + 1]!
        sends[at + 3] = words[row + 2]!
        sends[at + 4] = words[row + 3]!
      } else {
        sends[at] = SEND_FILE
        sends[at + 2] = words[row + 1]!
        sends[at + 3] = words[row + 2]!
        sends[at + 4] = words[row + 3]!
        sends[at + 5] = words[row + 4]!
      }
      this.#lastSliceRow = at
    }
    this.#sliceBytes += part.byteLength
  }

  /**
   * Continues a long frame in a larger allocation. Its written bytes are copied, but pieces that are queued stay where
   * they are.
   */
  protected override grow(bytesMin: number): void {
    const used = this.position - this.start
    const offset = this.#arena.allocate(Math.max(used * 2, used + bytesMin))
    if (offset < 0) throw new NoMemoryError(`no ${used + bytesMin} bytes free in the arena for a response`)
    this.#runs.push(offset)
    const { bytes, view, blockBytes } = this.#arena
    bytes.copyWithin(offset, this.start, this.position)
    // If the first piece is queued already, the size field stays behind with it.
    if (this.#pieceStart === this.#frameStart) this.#frameStart = offset
    this.#pieceStart = offset + (this.#pieceStart - this.start)
    const runBytes = Math.ceil(Math.max(used * 2, used + bytesMin) / blockBytes) * blockBytes
    this.reset(bytes, view, offset, offset + runBytes)
    this.position = offset + used
  }

  #endPiece(): void {
    const length = this.position - this.#pieceStart
    if (length > 0) {
      const at = this.#nextRow()
      const { sends } = this
      sends[at] = SEND_BYTES
      sends[at + 1] = this.#connection
      sends[at + 2] = 0
      sends[at + 3] = this.#pieceStart
      sends[at + 4] = length
    }
    this.#pieceStart = this.position
  }

  #command(kind: number, connection: number, argument: number): void {
    const at = this.#rows++ * SEND_WORDS
    this.sends[at] = kind
    this.sends[at + 1] = connection
    this.sends[at + 2] = argument
  }

  #nextRow(): number {
    if (this.#rows >= this.#rowsMax) throw new NoMemoryError('a response takes more rows than one flush has')
    return this.#rows++ * SEND_WORDS
  }
}
