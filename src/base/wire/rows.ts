// The arrays of hot messages. Their rows are reused for the next message, so that reading or building one allocates
// nothing after warm-up. The thread that owns the message owns its rows.
//
// All rows of one kind in a message share one store, in depth-first order: the partitions of topic 0, then those of
// topic 1. Each array is a range of the store. So the store bounds what a message retains between uses, whatever the
// shape of the requests. A message must be built in wire order: one topic's partitions before the next topic's.

import { assert } from '../lib/assert.ts'

export interface Row {
  /** Restores the schema's defaults. */
  reset(): void
}

/** The rows that a store retains for the next message. */
export const ROWS_KEPT_MAX = 4096

export class RowStore<T extends Row> {
  count = 0
  private readonly rows: T[] = []
  private readonly make: () => T

  constructor(make: () => T) {
    this.make = make
  }

  at(i: number): T {
    return this.rows[i]!
  }

  add(): T {
    if (this.count === this.rows.length) this.rows.push(this.make())
    const row = this.rows[this.count++]!
    row.reset()
    return row
  }

  clear(): void {
    this.count = 0
    if (this.rows.length > ROWS_KEPT_MAX) this.rows.length = ROWS_KEPT_MAX
  }
}

export class Rows<T extends Row> {
  /** -1 for null, where the schema allows it. */
  count = 0
  private start = 0
  private readonly store: RowStore<T>

  constructor(store: RowStore<T>) {
    this.store = store
  }

  at(i: number): T {
    assert(i >= 0 && i < this.count, 'a row below the count')
    return this.store.at(this.start + i)
  }

  /** Appends a row with default values. The object may be one that an earlier message used. */
  add(): T {
    if (this.count <= 0) {
      this.start = this.store.count
      this.count = 0
    }
    assert(this.start + this.count === this.store.count, 'rows are added depth first')
    this.count++
    return this.store.add()
  }

  setNull(): void {
    this.count = -1
  }

  /** Empties the array. Its rows stay in the store until the message is reset. */
  clear(): void {
    this.count = 0
  }
}

/** Returns the rows in a new array. They are valid until their message is reset. */
export function listOf<T>(rows: { readonly count: number; at(i: number): T }): T[] {
  const list: T[] = []
  for (let i = 0; i < rows.count; i++) list.push(rows.at(i))
  return list
}
