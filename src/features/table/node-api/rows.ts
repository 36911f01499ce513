// Holds the rows of a table, and applies committed records to them. Pure.
//
// A *misplaced* record lies outside the partition of its key. No order relates it to the key's other records, so it
// goes to a row of its own partition, which is shown only while the key has no proper row.
//
// Invariant: what is stored follows from the records alone. A clock only hides an expired row, which stays until its
// tombstone, because a record that was stored before the expiry may still be on its way.

import { isPromise } from 'node:util/types'
import { Deadlines, type Timed } from '../../../base/lib/deadlines.ts'
import { copyOf } from '../admin/committed-records.ts'
import { expiryOf, stepsSince } from '../admin/expiry.ts'
import type { KeyedRecord } from '../admin/feed.ts'
import type { PartitionEnd } from '../admin/partition-ends.ts'
import { TableError } from './errors.ts'
import { bytesOfName, shownKey } from './keys.ts'
import { LargeMap } from './large-map.ts'
import type { TableOptions, TableRow } from './shapes.ts'
import { type Decoder, type Values, withValue } from './values.ts'

/** A row takes about this much beside its key and its value. bench/tables.ts measures it. */
const ROW_OVERHEAD_BYTES = 128
/** A row that expires takes this much more. It is an estimate. */
const EXPIRY_BYTES = 136

export interface StoredRow {
  readonly offset: number
  /** It is the state of `reduce` if there is no decoder, and otherwise the value's bytes as Latin-1. */
  readonly data: unknown
  readonly decoder: Decoder | null
  /** With `reduce`, this is a hash of which records the state has. */
  readonly print?: number
  /** The decoder throws its error, until the key is deleted. */
  readonly failure?: ReduceFailure
  expiry?: Expiry
}

interface ReduceFailure {
  readonly offset: number
  readonly error: TableError
}

/** `deadlineMs` is by the present clock of the partition's leader. */
export interface Expiry extends Timed {
  /** This is the same moment by the clock that has stamped the row. */
  readonly expiresAt: number
  readonly timestamp: number
  readonly key: string
  readonly partition: number
  readonly offset: number
  /** The listeners have heard of it. The row then stays hidden, even if another leader's clock is behind. */
  isAnnounced: boolean
}

export interface RowsOptions {
  readonly topic: string
  readonly values: Values
  readonly reduce: TableOptions<unknown, unknown>['reduce']
  /** Returns the time of the partition's leader. */
  nowMsOf(partition: number): number
  /** Returns the end with the leader's steps. All ends that it returns give a row the same deadline. */
  endOf(partition: number): PartitionEnd
  onReduceFailure(error: TableError): void
}

type RowsByName = LargeMap<StoredRow>

export class Rows {
  /** The states of `reduce` are not counted. */
  bytes = 0
  /** These rows are announced as expired, and have no tombstone yet. */
  readonly expired = new Set<Expiry>()
  readonly #options: RowsOptions
  readonly #proper: RowsByName = new LargeMap()
  /** By partition. None of them is empty. */
  readonly #misplaced = new Map<number, RowsByName>()
  /** By partition, the rows that will expire. */
  readonly #expiring = new Map<number, Deadlines<Expiry>>()

  constructor(options: RowsOptions) {
    this.#options = options
  }

  get size(): number {
    if (this.#misplaced.size === 0) return this.#proper.size - this.expired.size
    let count = 0
    for (const _ of this.entries()) count++
    return count
  }

  /** This is one of the keys that have a misplaced row, or null. */
  get misplaced(): { readonly key: string; readonly partition: number } | null {
    for (const [partition, rows] of this.#misplaced) for (const [key] of rows) return { key, partition }
    return null
  }

  /** Returns the key's row, even if it has expired. */
  stored(key: string): StoredRow | undefined {
    let row = this.#proper.get(key)
    if (row === undefined) for (const rows of this.#misplaced.values()) row ??= rows.get(key)
    return row
  }

  has(key: string): boolean {
    return this.stored(key) !== undefined
  }

  get(key: string): StoredRow | undefined {
    return this.unlessExpired(this.stored(key))
  }

  unlessExpired(row: StoredRow | undefined): StoredRow | undefined {
    const expiry = row?.expiry
    if (expiry === undefined) return row
    return expiry.isAnnounced || expiry.deadlineMs <= this.#options.nowMsOf(expiry.partition) ? undefined : row
  }

  /** Returns the key's row as the listeners know it. */
  announced(key: string): StoredRow | undefined {
    const row = this.stored(key)
    return row?.expiry?.isAnnounced ? undefined : row
  }

  /** Yields the keys of expired rows too. */
  *keys(): Generator<string> {
    for (const [key] of this.#proper) yield key
    for (const rows of this.#misplaced.values()) for (const [key, row] of rows) if (this.stored(key) === row) yield key
  }

  *entries(): Generator<[string, StoredRow]> {
    for (const entry of this.#proper) if (this.unlessExpired(entry[1]) !== undefined) yield entry
    for (const rows of this.#misplaced.values())
      for (const entry of rows) if (this.stored(entry[0]) === entry[1]) yield entry
  }

  apply(key: string, record: KeyedRecord, partition: number): void {
    const row = this.#applyTo(this.#proper, key, record)
    const expiresAt = expiryOf(record)
    if (row === undefined || !Number.isFinite(expiresAt)) return

    const deadlineMs = expiresAt + stepsSince(record, this.#options.endOf(partition))
    const isAnnounced = deadlineMs <= this.#options.nowMsOf(partition)
    const { offset, timestamp } = record
    row.expiry = { key, partition, offset, timestamp, expiresAt, deadlineMs, heapIndex: -1, isAnnounced }
    this.bytes += EXPIRY_BYTES
    if (!this.#expiring.has(partition)) this.#expiring.set(partition, new Deadlines())
    if (isAnnounced) this.expired.add(row.expiry)
    else this.#expiring.get(partition)!.add(row.expiry)
  }

  applyMisplaced(key: string, record: KeyedRecord, partition: number): void {
    const rows = this.#misplaced.get(partition) ?? new LargeMap()
    this.#applyTo(rows, key, record)
    if (rows.size === 0) this.#misplaced.delete(partition)
    else this.#misplaced.set(partition, rows)
  }

  /** Returns the keys of up to this many rows whose time has come. The caller tells the listeners. */
  expire(countMax: number): string[] {
    const keys: string[] = []
    for (const [partition, expiring] of this.#expiring) {
      const nowMs = this.#options.nowMsOf(partition)
      while (keys.length < countMax && expiring.nextMs() <= nowMs) {
        const expiry = expiring.popDue(nowMs)!
        expiry.isAnnounced = true
        this.expired.add(expiry)
        keys.push(expiry.key)
      }
    }
    return keys
  }

  /** Whether a row of this partition is announced as expired, although it lives at that time of its leader. */
  hasExpiredEarly(partition: number, leaderMs: number): boolean {
    for (const expiry of this.expired) if (expiry.partition === partition && expiry.deadlineMs > leaderMs) return true
    return false
  }

  /** Whether the steps of this end give a row of the partition another deadline than it has. */
  hasOtherDeadlines(partition: number, end: PartitionEnd): boolean {
    const differs = (expiry: Expiry) =>
      expiry.partition === partition && expiry.expiresAt + stepsSince(expiry, end) !== expiry.deadlineMs
    return this.expired.values().some(differs) || (this.#expiring.get(partition)?.some(differs) ?? false)
  }

  /** Returns about how many bytes such a value would add to the key's stored row. */
  growthBy(key: string, before: StoredRow | undefined, valueBytes: number, expires: boolean): number {
    const bytes = ROW_OVERHEAD_BYTES + key.length + (this.#options.reduce === undefined ? valueBytes : 0)
    return bytes + (expires ? EXPIRY_BYTES : 0) - (before === undefined ? 0 : bytesOf(key, before))
  }

  #applyTo(rows: RowsByName, key: string, record: KeyedRecord): StoredRow | undefined {
    const before = rows.get(key)
    if (before !== undefined) this.#forget(key, before)
    if (record.value === null) {
      rows.delete(key)
      return undefined
    }
    const hadExpired = before?.expiry !== undefined && before.expiry.expiresAt <= record.timestamp
    const row =
      this.#options.reduce === undefined
        ? this.#kept(record)
        : this.#reduced(key, hadExpired ? undefined : before, record)
    rows.set(key, row)
    this.bytes += bytesOf(key, row)
    return row
  }

  #forget(key: string, row: StoredRow): void {
    const { expiry } = row
    this.bytes -= bytesOf(key, row)
    if (expiry?.isAnnounced) this.expired.delete(expiry)
    else if (expiry !== undefined) this.#expiring.get(expiry.partition)!.remove(expiry)
  }

  #kept(record: KeyedRecord): StoredRow {
    const { payload, decoder } = this.#options.values.partsOf(record)
    return { offset: record.offset, data: payload.toString('latin1'), decoder }
  }

  #reduced(key: string, before: StoredRow | undefined, stored: KeyedRecord): StoredRow {
    const { topic, values, reduce, onReduceFailure } = this.#options
    const { offset } = stored
    const print = (Math.imul(before?.print ?? 0, 31) + offset + stored.timestamp) & 0x3fff_ffff
    if (before?.failure !== undefined) return failedRow(offset, print, before.failure)
    try {
      const record = values.recordOf(copyOf(stored))
      const data = reduce!(before?.data, record.value, record)
      if (data === undefined || isPromise(data)) throw new TypeError('it must return the new state, and not be async')
      return { offset, data, decoder: null, print }
    } catch (cause) {
      const where = `offset ${offset} of the key ${shownKey(key)}`
      const message = `${topic}: reduce has failed at ${where}: ${(cause as Error)?.message ?? cause}`
      const error = new TableError(`${message}. Mend the function, or delete the key`, { cause })
      onReduceFailure(error)
      return failedRow(offset, print, { offset, error })
    }
  }
}

export function shownRow(row: StoredRow | undefined): TableRow<unknown> | undefined {
  if (row === undefined) return undefined
  const { offset, data, decoder, expiry } = row
  const rest = expiry === undefined ? { offset } : { offset, expiresAt: expiry.deadlineMs }
  return decoder === null
    ? { value: data, ...rest }
    : withValue(rest, () => decoder(bytesOfName(data as string), offset))
}

/** The rows may be those of two readers, whose states of `reduce` are different objects. */
export function isSameRow(one: StoredRow | undefined, other: StoredRow | undefined): boolean {
  if (one === undefined || other === undefined) return one === other
  return one.offset === other.offset && (one.print === undefined ? one.data === other.data : one.print === other.print)
}

function failedRow(offset: number, print: number, failure: ReduceFailure): StoredRow {
  const decoder = () => {
    throw failure.error
  }
  return { offset, data: '', decoder, print, failure }
}

function bytesOf(key: string, { data, decoder, expiry }: StoredRow): number {
  const valueBytes = decoder === null ? 0 : (data as string).length
  return ROW_OVERHEAD_BYTES + key.length + valueBytes + (expiry === undefined ? 0 : EXPIRY_BYTES)
}
