// The times for which the batches of producers without idempotence wait.
import type { OfferedBatch, PostponedBatch } from '../../../../storage/log/log-policy.ts'

/**
 * A producer that has learnt of a growth may still have older records for a parent. They are taken to arrive within
 * this time of one another, which covers a new connection and the usual `retry.backoff.ms` several times over.
 */
export const QUIET_MS = 1000

/** A refusal may reorder the batch, so it waits out the longest grace period even if its request has less patience. */
const WAIT_MS_MIN = 15_000
/** A batch holds its memory while it waits. */
const WAIT_MS_MAX = 60_000

export interface Waiting {
  readonly batch: PostponedBatch
  /** The batch is refused with a retriable error then. */
  readonly deadlineMs: number
}

export function postpone(offered: OfferedBatch, nowMs: number): Waiting {
  const batch = offered.postpone()
  return { batch, deadlineMs: nowMs + Math.min(WAIT_MS_MAX, Math.max(WAIT_MS_MIN, batch.timeoutMs)) }
}
