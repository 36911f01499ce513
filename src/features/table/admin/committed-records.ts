// Turns the batches of one partition into its committed records. Pure.
//
// A consumer with read_committed stops at an open transaction. Here only the transaction's own keys stop: a key is
// *held* from its first record in an open transaction on.
//
// Invariant: the records of each key come out in the order of their offsets, and none of an aborted transaction does.
import { Queue } from '../../../base/lib/queue.ts'
import type { FedBatch, KeyedRecord } from './feed.ts'

/** The objects of a held record take about this much. It is an estimate. */
const HELD_OVERHEAD_BYTES = 500

interface Transaction {
  outcome: FedBatch['outcome']
  readonly keys: Set<string>
}

interface Held {
  readonly record: KeyedRecord
  /** It is null for a record that only waits behind a transaction. */
  readonly transaction: Transaction | null
}

export class CommittedRecords {
  heldBytes = 0
  /** By producer id. */
  readonly #open = new Map<number, Transaction>()
  /** By the key's bytes as Latin-1. The first record of each is in an open transaction. */
  readonly #held = new Map<string, Queue<Held>>()

  /** Returns the offset of the key's first held record, or Infinity. */
  heldFrom(key: string): number {
    return this.#held.get(key)?.peek()?.record.offset ?? Number.POSITIVE_INFINITY
  }

  /** Tells whether one of the key's held records is committed, so that the last one that came out is out of date. */
  holdsCommitted(key: string): boolean {
    const held = this.#held.get(key) ?? []
    return Iterator.from(held).some(({ transaction }) => transaction === null || transaction.outcome === 'committed')
  }

  /** Returns the records that count from now on, in the order of their offsets. */
  add({ records, producerId, outcome }: FedBatch): readonly KeyedRecord[] {
    if (outcome !== null) return this.#end(producerId, outcome)
    if (producerId < 0 && this.#held.size === 0) return records

    const free: KeyedRecord[] = []
    for (const record of records) {
      const key = record.key.toString('latin1')
      if (producerId < 0 && !this.#held.has(key)) free.push(record)
      else this.#hold(key, record, producerId < 0 ? null : this.#transactionOf(producerId))
    }
    return free
  }

  #transactionOf(producerId: number): Transaction {
    if (!this.#open.has(producerId)) this.#open.set(producerId, { outcome: null, keys: new Set() })
    return this.#open.get(producerId)!
  }

  #hold(key: string, record: KeyedRecord, transaction: Transaction | null): void {
    if (!this.#held.has(key)) this.#held.set(key, new Queue())
    this.#held.get(key)!.push({ record: copyOf(record), transaction })
    transaction?.keys.add(key)
    this.heldBytes += bytesOf(record)
  }

  #end(producerId: number, outcome: FedBatch['outcome']): KeyedRecord[] {
    const transaction = this.#open.get(producerId)
    if (transaction === undefined) return []
    this.#open.delete(producerId)
    transaction.outcome = outcome

    const released: KeyedRecord[] = []
    for (const key of transaction.keys) {
      const queue = this.#held.get(key)!
      while (queue.length > 0 && queue.peek()!.transaction?.outcome !== null) {
        const first = queue.shift()!
        this.heldBytes -= bytesOf(first.record)
        if (first.transaction?.outcome !== 'aborted') released.push(first.record)
      }
      if (queue.length === 0) this.#held.delete(key)
    }
    return released.sort((one, other) => one.offset - other.offset)
  }
}

/** The copy does not keep the response alive that the record has come in. */
export function copyOf({ key, value, headers, ...rest }: KeyedRecord): KeyedRecord {
  return {
    ...rest,
    key: Buffer.from(key),
    value: value && Buffer.from(value),
    headers: headers.map((header) => ({
      key: header.key,
      ...(header.keyBytes && { keyBytes: Buffer.from(header.keyBytes) }),
      value: header.value && Buffer.from(header.value),
    })),
  }
}

function bytesOf({ key, value, headers }: KeyedRecord): number {
  const ofHeaders = headers.reduce((sum, header) => sum + header.key.length + (header.value?.length ?? 0), 0)
  return HELD_OVERHEAD_BYTES + key.length + (value?.length ?? 0) + ofHeaders
}
