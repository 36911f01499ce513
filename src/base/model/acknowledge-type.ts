/** A member of a share group acknowledges each acquired offset with one of these (KIP-932). */
export const AcknowledgeType = { Gap: 0, Accept: 1, Release: 2, Reject: 3, Renew: 4 } as const

/** This record header has the time before which a share group does not deliver the record. */
export const DELIVER_AT_HEADER = 'millrace-deliver-at'
/** No group allows a longer delay than a year. */
export const DELAY_MS_MAX = 365 * 24 * 3_600_000
