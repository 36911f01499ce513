// The identity of one connection: its principal, host and listener. All its requests share one `Caller` object.
//
// A request allocates nothing here unless the client id or the principal has changed. A very long client id is never
// cached, so that an idle connection holds little memory.

import { javaAddress } from '../../base/lib/ip-address.ts'
import { ANONYMOUS, type Caller, type Proof } from '../../base/model/caller.ts'
import type { Login, LoginResult } from '../../base/sasl/server/login.ts'
import type { Reader } from '../../base/wire/reader.ts'
import type { RequestHeader } from '../../base/wire/request-header.ts'

const CACHED_ID_BYTES_MAX = 256

export class Session {
  /** A client is anonymous unless a certificate or a login names it. */
  principal = ANONYMOUS
  /** It is null on a listener without SASL. */
  login: Login | null = null
  #isByToken = false
  /** It is missing on a listener without TLS and SASL. */
  proof: Proof | undefined
  /** The client has been logged out, or its user, token, signing key or CA is gone. It may send no further request. */
  isEnded = false
  /** As Kafka shows it: "/127.0.0.1". */
  readonly clientHost: string
  readonly listenerName: string
  /** The last caller, and the bytes of its client id, each as one character. */
  #caller: Caller | null = null
  #clientIdBytes = ''

  constructor(listenerName: string, address: string) {
    this.clientHost = `/${javaAddress(address)}`
    this.listenerName = listenerName
  }

  /** It is null before the first request, and for a very long one. */
  get lastClientId(): string | null {
    return this.#caller?.clientId ?? null
  }

  become({ principal, isByToken, credential }: LoginResult): void {
    this.principal = principal
    this.#isByToken = isByToken
    this.proof &&= { ...this.proof, credential }
    this.#caller = null
  }

  /** The caller of the request whose header was just read. */
  callerOf(reader: Reader, { clientIdOffset, clientIdLength }: RequestHeader): Caller {
    const cached = this.#caller
    // A null client id has the length -1.
    const length = Math.max(0, clientIdLength)
    const isCurrent = cached !== null && cached.principal === this.principal
    if (isCurrent && hasBytes(this.#clientIdBytes, reader.bytes, clientIdOffset, length)) return cached
    const caller: Caller = {
      principal: this.principal,
      clientId: length === 0 ? '' : reader.textAt(clientIdOffset, length),
      clientHost: this.clientHost,
      listenerName: this.listenerName,
      ...(this.#isByToken && { isByToken: true }),
      ...(this.proof && { proof: this.proof }),
    }
    if (length <= CACHED_ID_BYTES_MAX) {
      this.#clientIdBytes = String.fromCharCode(...reader.bytes.subarray(clientIdOffset, clientIdOffset + length))
      this.#caller = caller
    }
    return caller
  }
}

function hasBytes(characters: string, bytes: Uint8Array, offset: number, length: number): boolean {
  if (characters.length !== length) return false
  for (let i = 0; i < length; i++) if (characters.charCodeAt(i) !== bytes[offset + i]) return false
  return true
}
