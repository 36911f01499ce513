// Holds the puts that have no result yet, in the order of their calls for each key, and gives them their results.
import { Queue } from '../../../base/lib/queue.ts'
import { BufferFullError, EngineError, inDoubt, SendTimeoutError } from '../../../client/log/errors.ts'
import { TableError } from './errors.ts'
import { bytesOfName, shownKey } from './keys.ts'
import { hashedKey, type Layout } from './layout.ts'
import type { Put } from './put.ts'
import type { PutResult } from './shapes.ts'

/** The objects and the promise of a put take about this much. It is an estimate. */
const PUT_OVERHEAD_BYTES = 600

/** A key is in one place at a time: in a partition's turns, in a batch, or in a wait. So its puts keep their order. */
export class KeyPuts {
  readonly key: string
  readonly keyBytes: Buffer
  readonly puts = new Queue<Put>()
  /** A put that times out names this. */
  waitsFor = 'the table is loading anew, or earlier puts are unacknowledged'
  #hashedFor: Layout | null = null
  #partition = 0

  constructor(key: string) {
    this.key = key
    this.keyBytes = bytesOfName(key)
  }

  partitionIn(layout: Layout): number {
    if (layout !== this.#hashedFor) this.#partition = hashedKey(layout, this.keyBytes) % layout.partitionCount
    this.#hashedFor = layout
    return this.#partition
  }
}

export class PendingPuts {
  /** The tombstones of expired rows do not count. */
  count = 0
  readonly #topic: string
  readonly #bytesMax: number
  readonly #timeoutMs: number
  readonly #byKey = new Map<string, KeyPuts>()
  #bytes = 0
  #onEmpty: (() => void) | null = null

  constructor(topic: string, bytesMax: number, timeoutMs: number) {
    this.#topic = topic
    this.#bytesMax = bytesMax
    this.#timeoutMs = timeoutMs
  }

  /** Returns the key if it had no puts, and so needs a place. */
  add(put: Put): KeyPuts | null {
    if (!put.wish.isExpiry) this.#count(put)
    const { key } = put.wish
    const known = this.#byKey.get(key)
    const keyPuts = known ?? new KeyPuts(key)
    keyPuts.puts.push(put)
    this.#byKey.set(key, keyPuts)
    return known === undefined ? keyPuts : null
  }

  /** Returns the key's first put without a result. If there is none, the key is forgotten, and loses its place. */
  firstOf(keyPuts: KeyPuts): Put | undefined {
    const { puts } = keyPuts
    while (puts.peek()?.isSettled) puts.shift()
    if (puts.length === 0 && this.#byKey.get(keyPuts.key) === keyPuts) this.#byKey.delete(keyPuts.key)
    return puts.peek()
  }

  resolve(put: Put, result: PutResult): void {
    if (this.#settle(put)) put.resolve(result)
  }

  reject(put: Put, error: Error): void {
    if (this.#settle(put)) put.reject(error)
  }

  /** Works like `reject`, and tells the program if the record may be in the log. */
  fail(put: Put, error: Error): void {
    const own = () => (error instanceof EngineError ? error : new TableError(error.message, { cause: error }))
    this.reject(put, put.mayBeWritten ? inDoubt(own()) : error)
  }

  failAll(error: Error): void {
    for (const { puts } of this.#byKey.values()) for (const put of puts) this.fail(put, error)
  }

  failOverdue(nowMs: number): void {
    for (const keyPuts of this.#byKey.values()) this.failOverdueOf(keyPuts, nowMs)
  }

  failOverdueOf({ key, puts, waitsFor }: KeyPuts, nowMs: number): void {
    for (const put of puts) {
      if (put.deadlineMs > nowMs) break
      if (put.isSettled) continue
      const what = `the put of ${shownKey(key)} gave up after ${this.#timeoutMs / 1000} s`
      this.fail(put, new SendTimeoutError(`${this.#topic}: ${what}: ${waitsFor}`))
    }
  }

  /** Resolves when every put has its result. Only one caller may wait. */
  async settled(): Promise<void> {
    if (this.#bytes > 0) await new Promise<void>((resolve) => (this.#onEmpty = resolve))
  }

  #count({ bytes }: Put): void {
    if (this.#bytes >= this.#bytesMax)
      throw new BufferFullError(`${this.#topic}: the memory for puts without a result is used up: await earlier ones`)
    this.count++
    this.#bytes += PUT_OVERHEAD_BYTES + bytes
  }

  /** Returns false if the put has a result already. */
  #settle(put: Put): boolean {
    if (put.isSettled) return false
    put.isSettled = true
    if (put.wish.isExpiry) return true
    this.count--
    this.#bytes -= PUT_OVERHEAD_BYTES + put.bytes
    if (this.#bytes === 0) this.#onEmpty?.()
    return true
  }
}
