// Responses whose records are sent from memory or from files. Their sources are held until the reactor returns the
// response's token. Each holds memory, even if all its records are in files, because its slice table holds a block of
// the arena.
//
// Owner: the shard's loop. A token is issued before its response is encoded. It is then either lent or ended at once.
import type { Call } from '../api/call.ts'
import type { Connection } from './connection.ts'

export class Leases {
  /** By token. */
  readonly #calls: (Call | null)[] = []
  readonly #connections: (Connection | null)[] = []
  readonly #sinceMs: number[] = []
  readonly #freeTokens: number[] = []
  #lookedAt = 0

  issue(): number {
    const token = this.#freeTokens.pop()
    if (token !== undefined) return token
    this.#connections.push(null)
    this.#sinceMs.push(0)
    return this.#calls.push(null) - 1
  }

  lend(token: number, call: Call, connection: Connection, sinceMs: number): void {
    this.#calls[token] = call
    this.#connections[token] = connection
    this.#sinceMs[token] = sinceMs
  }

  callOf(token: number): Call {
    return this.#calls[token]!
  }

  connectionOf(token: number): Connection {
    return this.#connections[token]!
  }

  /** The token may be issued again. */
  end(token: number): void {
    this.#calls[token] = null
    this.#connections[token] = null
    this.#freeTokens.push(token)
  }

  /**
   * Visits up to `countMax` connections with a response that was lent at `ms` or earlier, some perhaps twice. The next
   * call continues from there.
   */
  forEachOlder(ms: number, countMax: number, visit: (connection: Connection) => void): void {
    let count = 0
    for (let left = this.#calls.length; left > 0 && count < countMax; left--) {
      const token = this.#lookedAt++ % this.#calls.length
      const connection = this.#connections[token]!
      if (connection === null || this.#sinceMs[token]! > ms) continue
      visit(connection)
      count++
    }
  }
}
