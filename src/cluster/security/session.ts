// The identity of one connection: its principal, host and listener. All its requests share one `Caller` object.
//
// A request allocates nothing here unless the client id or the principal has changed. A very long client id is never
// cached, so that an idle connection holds little memory.

import { javaAddress } from '../../base/lib/ip-address.ts'
import { ANONYMOUS, type Caller } from '../../base/model/caller.ts'
import type { Login, LoginResult } from '../../base/sasl/server/login.ts'
import { sameBytes } from '../../base/wire/intern.ts'
import type { Reader } from '../../base/wire/reader.ts'
import type { RequestHeader } from '../../base/wire/request-header.ts'

const CACHED_ID_BYTES_MAX = 256

export class Session {
  /** A client is anonymous unless a certificate or a login names it. */
  principal = ANONYMOUS
  /** It is null on a listener without SASL. */
  login: Login | null = null
  #isByToken = false
  #isByScram = false
  /** As Kafka shows it: "/127.0.0.1". */
  readonly clientHost: string
  readonly listenerName: string
  /** The last caller, and the encoded form of its client id. */
  #cached: { readonly caller: Caller; readonly clientId: DataView } | null = null

  constructor(listenerName: string, address: string) {
    this.clientHost = `/${javaAddress(address)}`
    this.listenerName = listenerName
  }

  /** It is null before the first request, and for a very long one. */
  get lastClientId(): string | null {
    return this.#cached?.caller.clientId ?? null
  }

  become({ principal, isByToken, mechanism }: LoginResult): void {
    this.principal = principal
    this.#isByToken = isByToken
    this.#isByScram = !isByToken && mechanism.startsWith('SCRAM')
    this.#cached = null
  }

  /** The caller of the request whose header was just read. */
  callerOf(reader: Reader, { clientIdOffset, clientIdLength }: RequestHeader): Caller {
    const cached = this.#cached
    // A null client id has the length -1.
    const length = Math.max(0, clientIdLength)
    const isCurrent = cached !== null && cached.caller.principal === this.principal
    if (isCurrent && sameBytes(cached.clientId, reader.view, clientIdOffset, length)) return cached.caller
    const caller: Caller = {
      principal: this.principal,
      clientId: length === 0 ? '' : reader.textAt(clientIdOffset, length),
      clientHost: this.clientHost,
      listenerName: this.listenerName,
      ...(this.#isByToken && { isByToken: true }),
      ...(this.#isByScram && { isByScram: true }),
    }
    if (length <= CACHED_ID_BYTES_MAX) {
      const clientId = new DataView(new ArrayBuffer(length))
      for (let i = 0; i < length; i++) clientId.setUint8(i, reader.bytes[clientIdOffset + i]!)
      this.#cached = { caller, clientId }
    }
    return caller
  }
}
