// Asks the node's schema registry whether the ids of batches are registered under their topic's subjects, and remembers
// those that are. A batch whose records share a remembered id waits neither for the registry nor for another thread.
//
// Owner: the shard. Only topics with schema validation come here.

import { NO_SCHEMA_REGISTRY, RECORDS_WITH_UNKNOWN_SCHEMA } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { SchemaId } from '../../../base/wire/schema-id.ts'
import type { Recompressed } from './recompress.ts'

/** A deleted version passes for this long. An id that is in use is asked for again after half of it. */
const KNOWN_MS = 1000

/** Resolves to null if the registry cannot tell now. Never rejects. */
export type AreRegistered = (subject: string, ids: readonly SchemaId[]) => Promise<boolean | null>

export class SchemaValidation {
  /** It is undefined on a node without a registry. */
  readonly #areRegistered: AreRegistered | undefined
  /** By subject and id, this has the time of the last request that the registry has confirmed. */
  readonly #confirmedMs = new Map<string, number>()
  /** The requests that are in flight, by subject and ids. */
  readonly #requests = new Map<string, Promise<boolean | null>>()
  #sweepAtMs = 0

  constructor(areRegistered: AreRegistered | undefined) {
    this.#areRegistered = areRegistered
  }

  /** Replaces the result of each batch that must be rejected by its error. */
  validate(topic: string, results: readonly Recompressed[], nowMs: number): Promise<Recompressed[]> {
    return Promise.all(results.map((result) => this.#validate(topic, result, nowMs)))
  }

  async #validate(topic: string, result: Recompressed, nowMs: number): Promise<Recompressed> {
    if (typeof result === 'number') return result
    if (this.#areRegistered === undefined) return NO_SCHEMA_REGISTRY
    for (const { part, ids } of result.schemaIds ?? []) {
      if (ids === null) return RECORDS_WITH_UNKNOWN_SCHEMA
      const subject = `${topic}-${part}`
      const verdict = this.areKnown(subject, ids, nowMs) || (await this.#ask(subject, ids, nowMs))
      if (verdict !== true) return verdict === null ? ErrorCode.RequestTimedOut : RECORDS_WITH_UNKNOWN_SCHEMA
    }
    return result
  }

  /** Returns whether the registry has confirmed each id lately. */
  areKnown(subject: string, ids: readonly SchemaId[], nowMs: number): boolean {
    let oldestMs = nowMs
    for (const id of ids)
      oldestMs = Math.min(oldestMs, this.#confirmedMs.get(`${subject} ${id}`) ?? Number.NEGATIVE_INFINITY)
    if (nowMs - oldestMs >= KNOWN_MS) return false
    if (nowMs - oldestMs >= KNOWN_MS / 2) void this.#ask(subject, ids, nowMs)
    return true
  }

  #ask(subject: string, ids: readonly SchemaId[], nowMs: number): Promise<boolean | null> {
    this.#sweep(nowMs)
    return this.#requests.getOrInsertComputed(`${subject} ${ids}`, async (key) => {
      const verdict = await this.#areRegistered!(subject, ids)
      this.#requests.delete(key)
      for (const id of ids) {
        if (verdict === true) this.#confirmedMs.set(`${subject} ${id}`, nowMs)
        else if (verdict === false) this.#confirmedMs.delete(`${subject} ${id}`)
      }
      return verdict
    })
  }

  #sweep(nowMs: number): void {
    if (nowMs < this.#sweepAtMs) return
    this.#sweepAtMs = nowMs + KNOWN_MS
    for (const [key, confirmedMs] of this.#confirmedMs)
      if (nowMs - confirmedMs >= KNOWN_MS) this.#confirmedMs.delete(key)
  }
}
