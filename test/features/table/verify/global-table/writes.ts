// Writes a topic in every way that a table knows, and keeps the rows that the results imply.
import type { Log, PutOptions, Table } from '../../../../../src/index.ts'
import { upTo } from '../../../../apps/node-api/package.ts'
import { seededFractions } from '../../../../kit/random.ts'
import { Choices } from '../../../../verify/lib/choices.ts'

/** It has keys and values in hex. */
export type Rows = Map<string, string>

/** Each lane has its own keys, so their order is known. All lanes share the partitions. */
const LANE_COUNT = 8
const KEYS_PER_LANE = 60
const KINDS = ['plain', 'plain', 'condition', 'stale condition', 'id', 'transaction', 'brief', 'lasting'] as const
const TRANSACTION_RECORDS_MAX = 5
/** Some rows expire before their key's next write, and others do not. */
const BRIEF_TTL_MS_MAX = 500
/** Such a row outlives the run, and its header must not disturb Streams. */
const LASTING_TTL_MS = 86_400_000
const ABORT = new Error('the transaction is to abort')

export const hexOf = (bytes: Uint8Array | string) => Buffer.from(bytes).toString('hex')

export class Writes {
  /** These are the rows that stay when all brief ones have expired. */
  readonly rows: Rows = new Map()
  /** These keys were last written with a brief ttl, so Streams loses them only by the tombstones of expiries. */
  readonly briefKeys = new Set<string>()
  readonly counts = {
    puts: 0,
    deletes: 0,
    'brief puts': 0,
    'lasting puts': 0,
    'met conditions': 0,
    conflicts: 0,
    duplicates: 0,
    'committed transactions': 0,
    'aborted transactions': 0,
  }
  readonly #log: Log
  readonly #table: Table
  readonly #choices: readonly Choices[]
  #serial = 0

  constructor(log: Log, table: Table, seed: number) {
    this.#log = log
    this.#table = table
    this.#choices = upTo(LANE_COUNT).map((lane) => new Choices(seededFractions(seed + lane)))
  }

  async run(stepCount: number): Promise<void> {
    const runLane = async (choices: Choices, lane: number) => {
      for (let step = 0; step < stepCount / LANE_COUNT; step++) await this.#step(choices, lane)
    }
    await Promise.all(this.#choices.map(runLane))
  }

  async put(key: Uint8Array | string, value: string | null, options: PutOptions = {}): Promise<void> {
    try {
      const { isDuplicate } = await (value === null
        ? this.#table.delete(key, options)
        : this.#table.put(key, value, options))
      if (isDuplicate) return void this.counts.duplicates++
    } catch (error) {
      if ((error as { code?: string }).code !== 'ERR_KEY_CONFLICT') throw error
      return void this.counts.conflicts++
    }
    this.counts[value === null ? 'deletes' : 'puts']++
    if ('lastOffset' in options) this.counts['met conditions']++
    if (options.ttlMs === LASTING_TTL_MS) this.counts['lasting puts']++
    this.#note(key, value)
  }

  async #putBriefly(key: Uint8Array, value: string, ttlMs: number): Promise<void> {
    await this.#table.put(key, value, { ttlMs })
    this.counts['brief puts']++
    this.#note(key, null)
    this.briefKeys.add(hexOf(key))
  }

  async #step(choices: Choices, lane: number): Promise<void> {
    const key = keyOf(choices, lane)
    const value = this.#valueOf(choices)
    const kind = choices.oneOf(KINDS)
    if (kind === 'transaction') return this.#transact(choices, lane)
    if (kind === 'plain') return this.put(key, value)
    if (kind === 'brief') return this.#putBriefly(key, value ?? '', 1 + choices.below(BRIEF_TTL_MS_MAX))
    if (kind === 'lasting') return this.put(key, value ?? '', { ttlMs: LASTING_TTL_MS })

    const options = kind === 'id' ? { id: `${this.#serial++}` } : { lastOffset: this.#table.get(key)?.offset ?? null }
    await this.put(key, value, options)
    // A refused repeat has another value, which would show if it were stored.
    if (kind !== 'condition') await this.put(key, this.#valueOf(choices), options)
  }

  async #transact(choices: Choices, lane: number): Promise<void> {
    const records = upTo(1 + choices.below(TRANSACTION_RECORDS_MAX)).map(() => ({
      key: keyOf(choices, lane),
      value: this.#valueOf(choices),
    }))
    const commits = choices.chance(0.5)
    try {
      await this.#log.transaction(`lane-${lane}`, async (tx) => {
        await Promise.all(records.map((record) => tx.send(this.#table.name, record)))
        if (!commits) throw ABORT
      })
    } catch (error) {
      if (error !== ABORT) throw error
      return void this.counts['aborted transactions']++
    }
    this.counts['committed transactions']++
    for (const { key, value } of records) this.#note(key, value)
  }

  /** An empty value is a row, and null is none. */
  #valueOf(choices: Choices): string | null {
    return choices.weighted([
      [15, `välue ${this.#serial++}`],
      [4, null],
      [1, ''],
    ])
  }

  #note(key: Uint8Array | string, value: string | null): void {
    this.briefKeys.delete(hexOf(key))
    if (value === null) this.rows.delete(hexOf(key))
    else this.rows.set(hexOf(key), hexOf(value))
  }
}

/** Half of the keys are not UTF-8, and would be alike as text. */
function keyOf(choices: Choices, lane: number): Buffer {
  const index = choices.below(KEYS_PER_LANE)
  return index % 2 === 0 ? Buffer.from(`kéy-${lane}-${index}`) : Buffer.of(lane, 0x80 + index)
}
