/** A member of a share group acknowledges each acquired offset with one of these (KIP-932). */
export const AcknowledgeType = { Gap: 0, Accept: 1, Release: 2, Reject: 3, Renew: 4 } as const

/** This record header has the time before which a share group does not deliver the record. */
export const DELIVER_AT_HEADER = 'millrace-deliver-at'
/** No group allows a longer delay than a year. */
export const DELAY_MS_MAX = 365 * 24 * 3_600_000

/** Unless it is 0, this group config takes the place of `share.delivery.count.limit`, which Kafka bounds by 25. */
export const ATTEMPTS_LIMIT = 'millrace.share.attempts.max'
/** A delivery count is an int16, so this is the highest round number that fits. */
export const ATTEMPTS_MAX = 30_000
