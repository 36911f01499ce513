// Marks below zero that ListOffsets takes for a timestamp: Kafka's, and four of ours. Who asks by one of ours finds it again as
// the answer's timestamp; a broker that does not know it takes it for a time, and answers with a record's.
export const LATEST = -1
export const EARLIEST = -2
export const MAX_TIMESTAMP = -3
export const EARLIEST_LOCAL = -4
export const LATEST_TIERED = -5
export const EARLIEST_PENDING_UPLOAD = -6

/** Before it everything survives a power cut of the leader. */
export const DURABLE = -1001
/** As `REPLICA_SYNCED`, between nodes of which one is of an earlier version: only leaders respond, with `timestampOfLoss`. */
export const SYNCED = -1003
/** Any replica fsyncs all that it has acknowledged. The response also tells of a loss: see `timestampOfLossAge`. */
export const REPLICA_SYNCED = -1004
/** Where the next record goes, whether or not consumers may read up to there. */
export const LOG_END_TIMESTAMP = -1002

/**
 * The timestamp of an answer to `SYNCED`. `lossMs`: when the leader started after the last power cut that may have taken records which it had
 * acknowledged; below zero if there was none. Of other brokers' answers none is below `SYNCED`.
 */
export function timestampOfLoss(lossMs: number): number {
  return lossMs < 0 ? SYNCED : -lossMs
}

export function lossOfTimestamp(timestamp: number): number {
  return timestamp < SYNCED ? -timestamp : -1
}

/**
 * The timestamp of a response to `REPLICA_SYNCED`. `ageMs`: how long ago the broker started after such a power cut; Infinity if there was
 * none. It is an age because the clocks of two nodes need not agree.
 */
export function timestampOfLossAge(ageMs: number): number {
  return ageMs === Number.POSITIVE_INFINITY ? REPLICA_SYNCED : REPLICA_SYNCED - 1 - Math.floor(ageMs)
}

export function lossAgeOfTimestamp(timestamp: number): number {
  return timestamp < REPLICA_SYNCED ? REPLICA_SYNCED - 1 - timestamp : Number.POSITIVE_INFINITY
}
