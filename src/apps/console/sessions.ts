// The sessions of logged-in users. A session's token is its user's credentials, sealed with AES-GCM, so the node stores
// no password.
//
// Thread: console. The key and the slots belong to the control thread, which never reads them, and so outlive this
// thread.
// Invariant: a token is valid only while its slot holds its expiry. Logging out negates the slot, and a slot's expiries
// only grow.
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import type { ConsoleNode } from '../../server/broker/http/console-node.ts'
import type { Credentials } from './login.ts'

export const SESSION_MS = 8 * 3_600_000
const CIPHER = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16

export interface ConsoleSession {
  readonly user: string
  readonly credentials: Credentials
  readonly slot: number
  readonly expiresAtMs: number
}

export class Sessions {
  readonly #key: Uint8Array
  readonly #slots: Float64Array

  constructor({ key, slots }: ConsoleNode['sessions']) {
    this.#key = key
    this.#slots = new Float64Array(slots)
  }

  /** If every slot is in use, the oldest session ends. */
  begin(user: string, credentials: Credentials, wallMs: number): { token: string; expiresAtMs: number } {
    const slots = this.#slots
    const slot = slots.indexOf(Math.min(...slots))
    const expiresAtMs = Math.max(wallMs + SESSION_MS, Math.abs(slots[slot]!) + 1)
    slots[slot] = expiresAtMs
    return { token: this.#seal({ user, credentials, slot, expiresAtMs }), expiresAtMs }
  }

  /** Returns null if the token is not this process's, or its session has ended. */
  of(token: string, wallMs: number): ConsoleSession | null {
    const session = this.#unseal(token)
    return session !== null && wallMs < session.expiresAtMs && this.#holds(session) ? session : null
  }

  end(session: ConsoleSession): void {
    if (this.#holds(session)) this.#slots[session.slot] = -session.expiresAtMs
  }

  #holds({ slot, expiresAtMs }: ConsoleSession): boolean {
    return this.#slots[slot] === expiresAtMs
  }

  #seal(session: ConsoleSession): string {
    const nonce = randomBytes(NONCE_BYTES)
    const cipher = createCipheriv(CIPHER, this.#key, nonce)
    const sealed = Buffer.concat([cipher.update(JSON.stringify(session)), cipher.final()])
    return Buffer.concat([nonce, cipher.getAuthTag(), sealed]).toString('base64url')
  }

  #unseal(token: string): ConsoleSession | null {
    const bytes = Buffer.from(token, 'base64url')
    const start = NONCE_BYTES + TAG_BYTES
    if (bytes.length <= start) return null
    const decipher = createDecipheriv(CIPHER, this.#key, bytes.subarray(0, NONCE_BYTES))
    decipher.setAuthTag(bytes.subarray(NONCE_BYTES, start))
    try {
      return JSON.parse(Buffer.concat([decipher.update(bytes.subarray(start)), decipher.final()]).toString())
    } catch {
      return null
    }
  }
}
