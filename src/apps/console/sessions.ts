// The sessions of logged-in users. A session's token is its user's credentials, sealed with AES-GCM, so the node stores
// no password.
//
// Thread: console. The key and the slots belong to the control thread, which never reads them, and so outlive this
// thread.
// Invariant: a token is valid only while its slot holds its expiry. Logging out negates the slot, and a slot's expiries
// only grow.
// Invariant: a login ends only a session of whoever has the most, so no user can end those of others.

import { createCipheriv, createDecipheriv, createHmac, randomBytes } from 'node:crypto'
import { firstOfLargestOwner } from '../../base/lib/largest-owner.ts'
import type { Proof } from '../../base/model/caller.ts'
import type { ConsoleNode } from '../../server/broker/http/console-node.ts'
import type { Credentials } from './login.ts'

export const SESSION_MS = 8 * 3_600_000
const CIPHER = 'aes-256-gcm'
const NONCE_BYTES = 12
const TAG_BYTES = 16
/** A Float64 holds this many bytes exactly. */
const OWNER_BYTES = 6

export interface Login {
  readonly user: string
  readonly credentials: Credentials
  /** The login rests on this, and the session ends with it. */
  readonly proof: Proof
  /** An access token expires at this time. It is null for a password. */
  readonly credentialsExpireAtMs: number | null
}

export interface ConsoleSession extends Login {
  readonly slot: number
  readonly expiresAtMs: number
}

export class Sessions {
  readonly #key: Uint8Array
  readonly #slots: Float64Array
  /** Each slot has a keyed hash of its user's name here. */
  readonly #owners: Float64Array

  constructor({ key, slots }: ConsoleNode['sessions']) {
    this.#key = key
    const numbers = new Float64Array(slots)
    this.#slots = numbers.subarray(0, numbers.length / 2)
    this.#owners = numbers.subarray(numbers.length / 2)
  }

  begin(login: Login, wallMs: number): { token: string; expiresAtMs: number } {
    const slots = this.#slots
    const owner = createHmac('sha256', this.#key).update(login.user).digest().readUIntBE(0, OWNER_BYTES)
    const slot = this.#slotFor(owner, wallMs)
    const expiresAtMs = Math.max(wallMs + SESSION_MS, Math.abs(slots[slot]!) + 1)
    slots[slot] = expiresAtMs
    this.#owners[slot] = owner
    const session = { ...login, slot, expiresAtMs }
    return { token: this.#seal(session), expiresAtMs: endOf(session) }
  }

  /** Returns null if the token is not this process's, or its session has ended. */
  of(token: string, wallMs: number): ConsoleSession | null {
    const session = this.#unseal(token)
    return session !== null && wallMs < endOf(session) && this.#holds(session) ? session : null
  }

  end(session: ConsoleSession): void {
    if (this.#holds(session)) this.#slots[session.slot] = -session.expiresAtMs
  }

  /** If every slot is in use, the user with the most sessions loses the oldest. The new session counts too. */
  #slotFor(owner: number, wallMs: number): number {
    const slots = this.#slots
    const free = slots.findIndex((expiresAtMs) => expiresAtMs <= wallMs)
    if (free >= 0) return free
    const oldestFirst = [...slots.keys()].sort((a, b) => slots[a]! - slots[b]!)
    return firstOfLargestOwner([...oldestFirst, -1], (slot) => this.#owners[slot] ?? owner)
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

function endOf({ expiresAtMs, credentialsExpireAtMs }: ConsoleSession): number {
  return Math.min(expiresAtMs, credentialsExpireAtMs ?? expiresAtMs)
}
