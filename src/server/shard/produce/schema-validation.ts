// Asks the node's schema registry whether the ids of batches are registered under their topic's subjects.
//
// Owner: the shard. Only topics with schema validation come here, with the ids that `Recompressions` has found.

import { NO_SCHEMA_REGISTRY, RECORDS_WITH_UNKNOWN_SCHEMA } from '../../../base/model/append-results.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { SchemaId } from '../../../base/wire/schema-id.ts'
import type { Recompressed } from './recompress.ts'

/** A deleted version passes for this long. */
const KNOWN_MS = 1000

/** Resolves to null if the registry cannot tell now. Never rejects. */
export type AreRegistered = (subject: string, ids: readonly SchemaId[]) => Promise<boolean | null>

export class SchemaValidation {
  /** It is undefined on a node without a registry. */
  readonly #areRegistered: AreRegistered | undefined
  readonly #verdicts = new Map<string, Promise<boolean | null>>()
  #forgetAtMs = 0

  constructor(areRegistered: AreRegistered | undefined) {
    this.#areRegistered = areRegistered
  }

  /** Replaces the result of each batch that must be rejected by its error. */
  validate(topic: string, results: readonly Recompressed[], nowMs: number): Promise<Recompressed[]> {
    if (nowMs >= this.#forgetAtMs) {
      this.#verdicts.clear()
      this.#forgetAtMs = nowMs + KNOWN_MS
    }
    return Promise.all(results.map((result) => this.#validate(topic, result)))
  }

  async #validate(topic: string, result: Recompressed): Promise<Recompressed> {
    if (typeof result === 'number') return result
    if (this.#areRegistered === undefined) return NO_SCHEMA_REGISTRY
    for (const { part, ids } of result.schemaIds ?? []) {
      if (ids === null) return RECORDS_WITH_UNKNOWN_SCHEMA
      if (ids.length === 0) continue
      const key = `${topic} ${part} ${ids}`
      if (!this.#verdicts.has(key)) this.#verdicts.set(key, this.#areRegistered(`${topic}-${part}`, ids))
      const verdict = await this.#verdicts.get(key)
      if (verdict === true) continue
      this.#verdicts.delete(key)
      return verdict === null ? ErrorCode.RequestTimedOut : RECORDS_WITH_UNKNOWN_SCHEMA
    }
    return result
  }
}
