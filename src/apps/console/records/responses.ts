// The JSON responses about records. This file has only types, because the page is compiled without Node.
import type { ShownBytes } from '../../../base/model/shown-bytes.ts'

/** `unknown` is a transaction that has ended behind an open one, whose outcome the broker does not tell yet. */
export type Uncommitted = 'aborted' | 'open' | 'unknown'

export interface Message {
  readonly partition: number
  readonly offset: number
  /** It is null if the record has no timestamp. */
  readonly timestampMs: number | null
  readonly key: ShownBytes | null
  readonly value: ShownBytes | null
  readonly headers: readonly { readonly name: string; readonly value: ShownBytes | null }[]
  readonly headerCount: number
  /** It is absent if the record is committed, or in no transaction. */
  readonly transaction?: Uncommitted
}

export interface Messages {
  readonly messages: readonly Message[]
  /** The cursor to pass as `at` in the next request. It is null at the end. */
  readonly next: string | null
  readonly searched: number
  /** The number of offsets that the cursor has moved over. */
  readonly covered: number
  /** The number of offsets that later requests would search. A tail skips them. */
  readonly remaining: number
  /** The number of partitions that this request did not search. */
  readonly leftOut: number
  /** Partitions and batches that could not be read. */
  readonly problems: readonly string[]
}

export interface Written {
  readonly partition: number
  readonly offset: number
}

/** A request for chosen records stops at a limit of bytes. */
export interface Portion {
  /** The `records` of the next request. It is null if all are done. */
  readonly rest: string | null
}

export interface Exported extends Portion {
  readonly text: string
}

export interface Replayed extends Portion {
  readonly written: readonly Written[]
}
