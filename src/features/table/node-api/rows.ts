// Holds the rows of a table, and applies committed records to them. Pure.
//
// A *misplaced* record lies outside the partition of its key. No order relates it to the key's other records, so it
// goes to a row of its own partition, which is shown only while the key has no proper row.
import { isPromise } from 'node:util/types'
import { copyOf } from '../admin/committed-records.ts'
import type { KeyedRecord } from '../admin/feed.ts'
import { TableError } from './errors.ts'
import { bytesOfName, shownKey } from './keys.ts'
import type { TableOptions, TableRow } from './shapes.ts'
import { type Decoder, type Values, withValue } from './values.ts'

/** A row takes about this much beside its key and its value. bench/tables.ts measures it. */
const ROW_OVERHEAD_BYTES = 128

export interface StoredRow {
  readonly offset: number
  /** It is the state of `reduce` if there is no decoder, and otherwise the value's bytes as Latin-1. */
  readonly data: unknown
  readonly decoder: Decoder | null
}

type RowsByName = Map<string, StoredRow>

export class Rows {
  /** The states of `reduce` are not counted. */
  bytes = 0
  readonly #topic: string
  readonly #values: Values
  readonly #reduce: TableOptions<unknown, unknown>['reduce']
  readonly #proper: RowsByName = new Map()
  /** By partition. None of them is empty. */
  readonly #misplaced = new Map<number, RowsByName>()

  constructor(topic: string, values: Values, reduce: TableOptions<unknown, unknown>['reduce']) {
    this.#topic = topic
    this.#values = values
    this.#reduce = reduce
  }

  get size(): number {
    if (this.#misplaced.size === 0) return this.#proper.size
    let count = 0
    for (const _ of this.entries()) count++
    return count
  }

  /** This is one of the keys that have a misplaced row, or null. */
  get misplaced(): { readonly key: string; readonly partition: number } | null {
    for (const [partition, rows] of this.#misplaced) for (const key of rows.keys()) return { key, partition }
    return null
  }

  get(key: string): StoredRow | undefined {
    let row = this.#proper.get(key)
    if (row === undefined) for (const rows of this.#misplaced.values()) row ??= rows.get(key)
    return row
  }

  *entries(): Generator<[string, StoredRow]> {
    yield* this.#proper
    for (const rows of this.#misplaced.values())
      for (const entry of rows) if (this.get(entry[0]) === entry[1]) yield entry
  }

  apply(key: string, record: KeyedRecord): void {
    this.#applyTo(this.#proper, key, record)
  }

  applyMisplaced(key: string, record: KeyedRecord, partition: number): void {
    const rows = this.#misplaced.get(partition) ?? new Map()
    this.#applyTo(rows, key, record)
    if (rows.size === 0) this.#misplaced.delete(partition)
    else this.#misplaced.set(partition, rows)
  }

  #applyTo(rows: RowsByName, key: string, record: KeyedRecord): void {
    const before = rows.get(key)
    if (before !== undefined) this.bytes -= bytesOf(key, before)
    if (record.value === null) {
      rows.delete(key)
      return
    }
    const row = this.#reduce === undefined ? this.#kept(record) : this.#reduced(key, before, record)
    rows.set(key, row)
    this.bytes += bytesOf(key, row)
  }

  #kept(record: KeyedRecord): StoredRow {
    const { payload, decoder } = this.#values.partsOf(record)
    return { offset: record.offset, data: payload.toString('latin1'), decoder }
  }

  #reduced(key: string, before: StoredRow | undefined, stored: KeyedRecord): StoredRow {
    try {
      const record = this.#values.recordOf(copyOf(stored))
      const data = this.#reduce!(before?.data, record.value, record)
      if (data === undefined || isPromise(data)) throw new TypeError('it must return the new state, and not be async')
      return { offset: stored.offset, data, decoder: null }
    } catch (cause) {
      const where = `offset ${stored.offset} of the key ${shownKey(key)}`
      throw new TableError(`${this.#topic}: reduce has failed at ${where}: ${(cause as Error)?.message ?? cause}`, {
        cause,
      })
    }
  }
}

export function shownRow(row: StoredRow | undefined): TableRow<unknown> | undefined {
  if (row === undefined) return undefined
  const { offset, data, decoder } = row
  return decoder === null
    ? { value: data, offset }
    : withValue({ offset }, () => decoder(bytesOfName(data as string), offset))
}

function bytesOf(key: string, { data, decoder }: StoredRow): number {
  return ROW_OVERHEAD_BYTES + key.length + (decoder === null ? 0 : (data as string).length)
}
