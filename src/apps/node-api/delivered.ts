// The records that a consumer group delivers. Each remembers its assignment and its handler's call, so that the handler
// can speak of it, and a transaction can commit its offset.

import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import type { AssignedPartition } from '../../client/consumer/assigned-partition.ts'
import type { GroupReading } from '../../client/consumer/group-reading.ts'
import type { OffsetAndEpoch } from '../../client/consumer/positions.ts'
import type { Reading } from '../../client/consumer/reading.ts'
import type { HandlerCall } from '../../client/handling/handler-call.ts'
import { UnsupportedError } from '../../client/log/errors.ts'
import type { LogHeader, LogRecord } from '../../client/log/records.ts'
import { type Delivery, laterOf } from './delivery.ts'

/** A record that a group has delivered. Its key and value share the memory of what was fetched with them. */
export interface ConsumedRecord<Value = Buffer> extends LogRecord<Value> {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
}

/** A record as a handler gets it. */
export interface DeliveredRecord<Value = Buffer> extends ConsumedRecord<Value>, Delivery {}

/** @internal The assignment that has delivered a record. */
export interface DeliveryOrigin {
  readonly group: GroupReading<Delivered>
  readonly reading: Reading<Delivered>
  readonly assigned: AssignedPartition<Delivered>
  readonly isOrdered: boolean
  readonly epoch: number
}

/** @internal The offset after a record or a batch, which a transaction commits. */
export type DeliveryEnd = DeliveryOrigin & OffsetAndEpoch & { readonly call: HandlerCall }

/**
 * @internal The words of `Delivery` are getters. So they cost a record nothing, a handler can take them by
 * destructuring, and a spread or a logger sees only the record's data.
 */
export class Delivered implements DeliveredRecord {
  declare readonly topic: string
  declare readonly partition: number
  declare readonly offset: number
  declare readonly timestamp: number
  declare readonly key: Buffer | null
  declare readonly value: Buffer | null
  declare readonly headers: readonly LogHeader[]
  readonly #origin: DeliveryOrigin
  /** It is set before any handler gets the record. */
  #call: HandlerCall | null = null
  #deliveryCount = 0

  constructor(
    origin: DeliveryOrigin,
    offset: number,
    timestamp: number,
    key: Buffer | null,
    value: Buffer | null,
    headers: readonly LogHeader[],
  ) {
    this.#origin = origin
    this.topic = origin.assigned.topic
    this.partition = origin.assigned.partition
    this.offset = offset
    this.timestamp = timestamp
    this.key = key
    this.value = value
    this.headers = headers
  }

  get deliveryCount(): number {
    return this.#deliveryCount
  }

  get stopping(): AbortSignal {
    return this.#call!.stoppingOf(this.offset)
  }

  get release(): Delivery['release'] {
    return (options) => this.#call!.release(this.offset, laterOf(TIMER_MS_MAX, options))
  }

  get reject(): Delivery['reject'] {
    return (cause) => {
      if (this.#origin.assigned.stored !== null)
        throw new UnsupportedError('reject: with offsets, a handler passes a record by storing a later offset')
      this.#call!.reject(this.offset, cause)
    }
  }

  get renew(): Delivery['renew'] {
    return () => this.#call!.renew(this.offset)
  }

  static withValue(record: Delivered, value: unknown): Delivered {
    return new Delivered(record.#origin, record.offset, record.timestamp, record.key, value as Buffer, record.headers)
  }

  /** A later attempt gets a copy, so that a handler which hangs cannot speak for it. */
  static handTo(call: HandlerCall, given: Delivered, deliveryCount: number): Delivered {
    const record = given.#call === null ? given : Delivered.withValue(given, given.value)
    record.#call = call
    record.#deliveryCount = deliveryCount
    return record
  }

  /** A transaction that has consumed the batch commits the offset after its last record. */
  static endBatchWith(batch: object, last: Delivered): void {
    batchEnds.set(batch, Delivered.after(last)!)
  }

  /** Returns the offset after a record or a batch that a handler was given, or null for anything else. */
  static after(given: object): DeliveryEnd | null {
    if (given instanceof Delivered) return { ...given.#origin, offset: given.offset + 1, call: given.#call! }
    return batchEnds.get(given) ?? null
  }
}

const batchEnds = new WeakMap<object, DeliveryEnd>()

/**
 * @internal Resolves when a transaction may commit the offset: the dead letters before it are stored. Rejects if a
 * record before it will be delivered again.
 */
export async function prepareCommit({ reading, assigned, call, offset }: DeliveryEnd): Promise<void> {
  const lastOffset = offset - 1
  // The handler of an earlier record has simply returned.
  if (!call.has(lastOffset) || assigned.isLost) return
  if (call.isVoid) throw new Error(`${assigned.name}: the handler of offset ${lastOffset} is aborted`)
  if (call.released !== null && call.released.offset <= lastOffset)
    throw new Error(`${assigned.name}: offset ${call.released.offset} is both released and consumed`)

  const attempt = call.rejected && reading.attemptsOf(assigned).find((each) => each.call === call)
  if (attempt) await reading.failures.giveUpRejected(attempt, lastOffset)
}
