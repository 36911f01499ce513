// One call of `put` or `delete` until it has its result, and what a table's rows say about it. Pure.
import type { HeaderInput, RecordInput } from '../../../client/log/records.ts'
import { ID_HEADER, TTL_HEADER } from '../model/condition.ts'
import { bytesOfName } from './keys.ts'
import type { PutResult } from './shapes.ts'

/** The framing of a record and of its id takes less than this. */
const FRAMING_BYTES = 48
const TTL_BYTES = TTL_HEADER.length + 18

export interface Wish {
  /** The names of the key and of the id. */
  readonly key: string
  readonly id: string | null
  /** The table owns these bytes. Null deletes the key. */
  readonly value: Uint8Array | string | null
  /** It is undefined if any will do. */
  readonly lastOffset: number | null | undefined
  readonly ttlMs?: number | undefined
  /** The table itself deletes the expired row that has `lastOffset`. No program waits for that. */
  readonly isExpiry?: boolean
}

/** A reader has these facts about a put's key. */
export interface KeyFacts {
  /** An expired row has none, except for its tombstone. */
  readonly rowOffset: number | null
  /** The offset of the key's record with the put's id. */
  readonly idOffset: number | null
  /** An open transaction has the key. */
  readonly isHeld: boolean
  /** The position of the key's partition. */
  readonly position: number
}

export type Verdict =
  | 'send'
  | 'duplicate'
  | 'conflict'
  /** The key's row depends on how a transaction ends. */
  | 'held'
  /** The put does not fit the row, but the row may be stale. */
  | 'unconfirmed'
  /** The put must not be sent again, and an earlier attempt may have been stored. */
  | 'in-doubt'

export class Put {
  readonly wish: Wish
  readonly deadlineMs: number
  /** The most that its record takes in a batch. */
  readonly bytes: number
  readonly valueBytes: number
  readonly result: Promise<PutResult>
  resolve!: (result: PutResult) => void
  reject!: (error: Error) => void
  isSettled = false
  /** While it is in a batch, the rows keep this much room for it. */
  reservedBytes = 0
  /** Its batch is in flight, or is acknowledged. */
  isSent = false
  /** The table has caught up since the call. */
  isConfirmed = false
  /** The topic's configs have been read since the call. */
  hasFreshRules = false
  /** The response to an attempt was lost. The log has no record of that attempt before this offset. */
  doubtFrom = Number.POSITIVE_INFINITY

  constructor(wish: Wish, deadlineMs: number) {
    const { key, id, value, ttlMs } = wish
    this.wish = wish
    this.deadlineMs = deadlineMs
    this.valueBytes = value === null ? 0 : Buffer.byteLength(value)
    this.bytes =
      FRAMING_BYTES + key.length + (id?.length ?? 0) + this.valueBytes + (ttlMs === undefined ? 0 : TTL_BYTES)
    this.result = new Promise((resolve, reject) => {
      this.resolve = resolve
      this.reject = reject
    })
  }

  /** The leader must check the put. */
  get isChecked(): boolean {
    return this.wish.id !== null || this.wish.lastOffset !== undefined
  }

  get mayBeWritten(): boolean {
    return this.isSent || Number.isFinite(this.doubtFrom)
  }

  recordWith(key: Uint8Array): RecordInput {
    const { id, value, ttlMs } = this.wish
    if (id === null && ttlMs === undefined) return { key, value }
    const headers: HeaderInput[] = id === null ? [] : [{ key: ID_HEADER, value: bytesOfName(id) }]
    if (ttlMs !== undefined) headers.push({ key: TTL_HEADER, value: `${ttlMs}` })
    return { key, value, headers }
  }

  verdictBy({ rowOffset, idOffset, isHeld, position }: KeyFacts): Verdict {
    const { id, lastOffset } = this.wish
    if (idOffset !== null) return 'duplicate'
    if (!this.isChecked) return this.mayBeWritten ? 'in-doubt' : 'send'
    if (isHeld) return 'held'
    // The key may have no row because this put was stored, and then deleted.
    if (id === null && lastOffset === null && rowOffset === null && position > this.doubtFrom) return 'in-doubt'
    if (lastOffset === undefined || lastOffset === rowOffset) return 'send'

    // A key never gets an offset again that the table has passed. But it may lose its row, or get the put's id.
    const isFinal = id === null && lastOffset !== null && lastOffset < position
    if (!isFinal && !this.isConfirmed) return 'unconfirmed'
    // Without an id, the record that is in the way cannot be told from the put's own.
    const mayBeOwn = id === null && this.mayBeWritten && (rowOffset === null || rowOffset >= this.doubtFrom)
    return mayBeOwn ? 'in-doubt' : 'conflict'
  }
}
