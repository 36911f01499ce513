// The unsettled records of a share partition, as its leader lists them for the console.

/** The position of each is its number in a ShareAcknowledge request. */
export const OPEN_KINDS = ['waiting', 'active', 'delayed'] as const
export type OpenKind = (typeof OPEN_KINDS)[number]

/** A leader keeps this much of the error with which a handler has failed. That is a message, and not a stack. */
export const FAILURE_CHARACTERS_MAX = 500

/** A range may also have offsets without a record. */
export interface OpenRecords {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly deliveryCount: number
  /** The rest of a delay or a backoff. It is 0 for the other kinds. */
  readonly dueInMs: number
  /** An earlier record with the same key is not settled. */
  readonly isBlocked: boolean
  /** The last error that a worker has reported for the first record, if the leader knows one. */
  readonly failure: string | null
}
