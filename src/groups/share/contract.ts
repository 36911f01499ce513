// The inputs and outputs of a share partition (share-partition.ts). Times are those of the shard's monotonic clock.

/**
 * These are the numbers in `__share_group_state`. Acquired is never stored. An archiving record waits for its dead
 * letter.
 */
export const DeliveryState = { Available: 0, Acknowledged: 2, Archiving: 3, Archived: 4 } as const

export function isSettled(deliveryState: number): boolean {
  return deliveryState === DeliveryState.Acknowledged || deliveryState === DeliveryState.Archived
}

/** A start offset of a write that leaves the stored one as it is. */
export const UNCHANGED = -1
/** The count of a write that does not know which start offset is stored. */
export const UNKNOWN = -1

/** The retry time of a rejected record whose dead letter is not written yet. */
export const REJECTED = Number.MAX_SAFE_INTEGER

/**
 * This is added to a retry time that a member has chosen. No config shortens such a wait, and at the same delivery
 * count it wins the merge against a group's backoff, which can only have come before it.
 */
export const CHOSEN = 2 ** 52

export interface OffsetRange {
  readonly firstOffset: number
  readonly lastOffset: number
}

export interface AcquiredRecords extends OffsetRange {
  readonly deliveryCount: number
}

export interface StateBatch extends AcquiredRecords {
  readonly deliveryState: number
  /** The wall time at which the wait of an available record ends, perhaps plus `CHOSEN`. Or it is 0, or `REJECTED`. */
  readonly retryAtMs: number
}

export interface AcknowledgementBatch extends OffsetRange {
  /** It has one type for the whole range, or one for each offset. */
  readonly acknowledgeTypes: readonly number[]
  /** The release of these records does not count as a delivery. */
  readonly isUnattempted?: boolean
  /** Those of them that are released wait this long. After a release that counts, the group's backoff comes on top. */
  readonly delayMs?: number
  /** The error with which the member's handler has failed for the first of these records. */
  readonly failure?: string | null
}

export interface StateWrite {
  readonly startOffset: number
  readonly stateBatches: readonly StateBatch[]
  /** The number of settled offsets after the start. */
  readonly deliveryCompleteCount: number
}

/** The group's configs, with the broker's settings as their defaults. */
export interface ShareSettings {
  readonly lockMs: number
  readonly deliveryCountLimit: number
  readonly recordLocksMax: number
  /** With this many open records, no later one enters. */
  readonly openRecordsMax: number
  /** The wait before the second delivery, which doubles for each further one. With 0 there is none. */
  readonly retryBackoffMs: number
  readonly retryBackoffMsMax: number
  readonly isOrderedByKey: boolean
  /** With 0 no record is delayed. */
  readonly delayMsMax: number
  readonly hasDeadLetters: boolean
  /** Every node knows the state Archiving, so pending dead letters are stored with it. */
  readonly storesArchiving: boolean
}

/** The driver reads these from a batch's records, unless the group has neither key order nor delays. */
export interface RecordFacts {
  /** Returns a hash of the record's key, or NaN for a null key and for an offset without a record. */
  keyOf(offset: number): number
  /** Returns the time before which the record is not delivered, or 0. */
  dueMsOf(offset: number): number
}

/** No record of the batch has a delay, and keys do not matter. So its records enter only as they are acquired. */
export const NO_FACTS: RecordFacts = { keyOf: () => Number.NaN, dueMsOf: () => 0 }

export interface DeadLetter extends AcquiredRecords {
  /** It is false if the record has reached the delivery count limit. */
  readonly isRejected: boolean
}

/**
 * A notice says what holds up a share partition, or has taken records from it. It is plain data, and crosses threads.
 */
export interface QueueNotice {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly cause: (typeof NOTICE_CAUSES)[number]
  readonly text: string
}

export const NOTICE_CAUSES = [
  'dead_letters',
  'limit',
  'reading',
  'state',
  'held',
  'short_retention',
  'lost',
  'overtaken',
  'bare_letters',
  'short_lived_letters',
] as const
