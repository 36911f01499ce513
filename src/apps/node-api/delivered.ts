// The records that a consumer group delivers. Each remembers its assignment, so that a transaction can commit its
// offset.
import type { AssignedPartition } from '../../client/consumer/assigned-partition.ts'
import type { GroupReading } from '../../client/consumer/group-reading.ts'
import type { OffsetAndEpoch } from '../../client/consumer/positions.ts'
import type { LogHeader, LogRecord } from '../../client/log/records.ts'

/** A record that a group has delivered. Its key and value share the memory of what was fetched with them. */
export interface ConsumedRecord<Value = Buffer> extends LogRecord<Value> {
  /** The topic's name. */
  readonly topic: string
  /** The partition's number. */
  readonly partition: number
}

/** @internal The assignment that has delivered a record. */
export interface DeliveryOrigin {
  readonly group: GroupReading<Delivered>
  readonly assigned: AssignedPartition<Delivered>
  readonly isOrdered: boolean
  readonly epoch: number
}

/** @internal */
export class Delivered implements ConsumedRecord {
  declare readonly topic: string
  declare readonly partition: number
  declare readonly offset: number
  declare readonly timestamp: number
  declare readonly key: Buffer | null
  declare readonly value: Buffer | null
  declare readonly headers: readonly LogHeader[]
  readonly #origin: DeliveryOrigin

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

  static withValue(record: Delivered, value: unknown): Delivered {
    return new Delivered(record.#origin, record.offset, record.timestamp, record.key, value as Buffer, record.headers)
  }

  /** A transaction that has consumed the batch commits the offset after its last record. */
  static endBatchWith(batch: object, last: Delivered): void {
    batchEnds.set(batch, Delivered.after(last)!)
  }

  /** Returns the offset after a record or a batch that a handler was given, or null for anything else. */
  static after(given: object): (DeliveryOrigin & OffsetAndEpoch) | null {
    if (given instanceof Delivered) return { ...given.#origin, offset: given.offset + 1 }
    return batchEnds.get(given) ?? null
  }
}

const batchEnds = new WeakMap<object, DeliveryOrigin & OffsetAndEpoch>()
