// Counts the error codes in the responses of each API, in shared memory. Each thread has a table, and the control
// thread's is last.
//
// Each table has one writer, and readers see each number whole. Hot: an error costs one addition, and a response
// without errors costs nothing. A response for many partitions counts the error of each.

/**
 * The numbers of API keys and of error codes, from -1 on. Values beyond them are not counted, and millrace uses none.
 */
const API_KEYS = 128
const CODES = 192

export interface ErrorCount {
  readonly apiKey: number
  readonly code: number
  readonly count: number
}

export function createErrorCountsMemory(threads: number): SharedArrayBuffer {
  return new SharedArrayBuffer(threads * API_KEYS * CODES * 8)
}

export class ErrorCounts {
  readonly #table: Float64Array

  constructor(memory: SharedArrayBuffer, thread: number) {
    const cells = API_KEYS * CODES
    this.#table = new Float64Array(memory, thread * cells * 8, cells)
  }

  add(apiKey: number, code: number): void {
    const column = code + 1
    if (apiKey >= 0 && apiKey < API_KEYS && column >= 0 && column < CODES) this.#table[apiKey * CODES + column]! += 1
  }

  /** Sums the counts of all threads, and omits errors that never occurred. */
  static sum(tables: readonly ErrorCounts[]): ErrorCount[] {
    const found: ErrorCount[] = []
    for (let cell = 0; cell < API_KEYS * CODES; cell++) {
      let count = 0
      for (const table of tables) count += table.#table[cell]!
      if (count > 0) found.push({ apiKey: Math.floor(cell / CODES), code: (cell % CODES) - 1, count })
    }
    return found
  }
}
