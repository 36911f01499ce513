// The waiting batches of producers without idempotence, and the times for which they wait.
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
  readonly sinceMs: number
  readonly minTimestamp: number
  readonly acks: number
}

export function postpone(offered: OfferedBatch, nowMs: number): Waiting {
  const { minTimestamp, acks } = offered
  const batch = offered.postpone()
  return {
    batch,
    minTimestamp,
    acks,
    sinceMs: nowMs,
    deadlineMs: nowMs + Math.min(WAIT_MS_MAX, Math.max(WAIT_MS_MIN, batch.timeoutMs)),
  }
}

/** The batches that have stopped waiting in one partition within QUIET_MS. More of their producers' may follow. */
export class Departures {
  /** The oldest comes first. */
  readonly #departures: { readonly atMs: number; readonly minTimestamp: number }[] = []

  add(batches: readonly Waiting[], nowMs: number): void {
    this.#forget(nowMs)
    this.#departures.push({ atMs: nowMs, minTimestamp: minTimestampOf(batches) })
  }

  /** Returns the lowest timestamp among these batches and the waiting ones, or infinity if there is none. */
  oldestTimestamp(waiting: readonly Waiting[], nowMs: number): number {
    this.#forget(nowMs)
    return Math.min(minTimestampOf(this.#departures), minTimestampOf(waiting))
  }

  #forget(nowMs: number): void {
    while (this.#departures.length > 0 && this.#departures[0]!.atMs < nowMs - QUIET_MS) this.#departures.shift()
  }
}

function minTimestampOf(batches: readonly { readonly minTimestamp: number }[]): number {
  return batches.reduce((lowest, { minTimestamp }) => Math.min(lowest, minTimestamp), Number.POSITIVE_INFINITY)
}
