// Detects that another node's host name no longer resolves to the address of an open connection.
//
// A connection is opened to the last known address, which may belong to a different node by now. That node has the same
// port and speaks the protocol, so nothing else would end the connection. The checks back off, to spare the DNS server.

import { nextBackoffMs } from '../../base/lib/backoff.ts'
import { NAME_REFRESH_MS, type ResolveName } from '../../base/native/contract.ts'

const BACKOFF_MS_MAX = 30_000

export class AddressWatch {
  /** When the next check is due. */
  dueMs: number
  readonly #resolveName: ResolveName
  readonly #host: string
  readonly #address: string
  #backoffMs = NAME_REFRESH_MS

  constructor(resolveName: ResolveName, host: string, address: string, nowMs: number) {
    this.#resolveName = resolveName
    this.#host = host
    this.#address = address
    this.dueMs = nowMs + this.#backoffMs
  }

  hasMoved(nowMs: number): boolean {
    if (nowMs < this.dueMs) return false
    this.#backoffMs = nextBackoffMs(this.#backoffMs, BACKOFF_MS_MAX)
    this.dueMs = nowMs + this.#backoffMs
    const { addresses } = this.#resolveName(this.#host)
    return addresses.length > 0 && !addresses.includes(this.#address)
  }
}
