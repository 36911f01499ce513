// A client that takes leases, and then renews, releases or abandons them.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Choices } from '../../../../verify/lib/choices.ts'
import type { HistoryClient } from './client.ts'
import type { Wish } from './operations.ts'

export const LEASE_KEYS = ['lease-1', 'lease-2', 'lease-3', 'lease-4']
const TTL_MS_MIN = 30
const TTL_MS_MAX = 250
/** With such pauses a take follows some expiries at once, and a tombstone comes first after others. */
const PAUSE_MS_MAX = 30
/** A renewal at the last moment is sent up to this long before the expiry, so some are too late. */
const LAST_MOMENT_MS = 15

interface Lease {
  readonly key: string
  /** Each take has another holder, so that a renewal cannot pass for a new take by the same client. */
  readonly holder: string
  readonly offset: number
  readonly untilMs: number
}

export function isLease(key: string): boolean {
  return LEASE_KEYS.includes(key)
}

export function leaseValue(holder: string, serial: number): string {
  return `${holder}/${serial}`
}

export function holderIn(value: string): string {
  return value.split('/')[0]!
}

export class LeaseHolder {
  readonly #table: HistoryClient
  readonly #choices: Choices
  #lease: Lease | null = null
  #serial = 0

  constructor(table: HistoryClient, choices: Choices) {
    this.#table = table
    this.#choices = choices
  }

  async step(): Promise<void> {
    const lease = this.#lease
    this.#lease = null
    await (lease === null ? this.#seek() : this.#use(lease))
    await sleep(this.#choices.below(PAUSE_MS_MAX))
  }

  async #seek(): Promise<void> {
    const key = this.#choices.oneOf(LEASE_KEYS)
    if (this.#choices.chance(0.3)) await this.#table.do({ call: 'read', key })
    else await this.#put(key, `${this.#table.host}.${this.#serial}`, null)
  }

  async #use({ key, holder, offset, untilMs }: Lease): Promise<void> {
    const choices = this.#choices
    const use = choices.oneOf(['renew', 'renew', 'renew late', 'release', 'abandon', 'abandon'] as const)
    if (use === 'renew late') await sleep(Math.max(0, untilMs - Date.now() - choices.below(LAST_MOMENT_MS)))
    if (use === 'release') await this.#table.do({ call: 'put', key, value: null, lastOffset: offset })
    else if (use !== 'abandon') await this.#put(key, holder, offset)
  }

  async #put(key: string, holder: string, lastOffset: number | null): Promise<void> {
    const ttlMs = TTL_MS_MIN + this.#choices.below(TTL_MS_MAX - TTL_MS_MIN)
    const wish: Wish = { call: 'put', key, value: leaseValue(holder, this.#serial++), lastOffset, ttlMs }
    const operation = await this.#table.do(wish)
    if (operation.outcome === 'stored')
      this.#lease = { key, holder, offset: operation.offset, untilMs: operation.sentMs + ttlMs }
  }
}
