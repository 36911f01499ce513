// Notices that the name of another node no longer stands for the address that a connection goes to.
//
// A connection is opened to the last known address, which may belong to another node by now. That one has the same port and speaks the
// protocol, so nothing else would end the connection. Checks are frequent at first, and rare later, to spare the name server.
import { NAME_REFRESH_MS, type ResolveName } from '../native/contract.ts'

const PAUSE_MS_MAX = 30_000

export class MoveWatch {
  /** The next check is due then. */
  dueMs: number
  readonly #resolveName: ResolveName
  readonly #host: string
  readonly #address: string
  #pauseMs = NAME_REFRESH_MS

  constructor(resolveName: ResolveName, host: string, address: string, nowMs: number) {
    this.#resolveName = resolveName
    this.#host = host
    this.#address = address
    this.dueMs = nowMs + this.#pauseMs
  }

  hasMoved(nowMs: number): boolean {
    if (nowMs < this.dueMs) return false
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX)
    this.dueMs = nowMs + this.#pauseMs
    const { addresses } = this.#resolveName(this.#host)
    return addresses.length > 0 && !addresses.includes(this.#address)
  }
}
