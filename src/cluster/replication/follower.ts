// Decides how a follower reacts to its leader's responses: where it truncates, and how long it backs off. Pure.

import { backoffMsAfter } from '../../base/lib/backoff.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import type { EpochEnd, LeaderEpochs } from './leader-epochs.ts'

/** The first backoff after an error from stale metadata. It doubles with each retry. */
const BACKOFF_MS_MIN = 5

/** Brokers get new metadata at different times, so these errors end soon. */
const STALE_METADATA_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.FencedLeaderEpoch,
  ErrorCode.UnknownLeaderEpoch,
  ErrorCode.UnknownTopicId,
  ErrorCode.UnknownTopicOrPartition,
  ErrorCode.InconsistentTopicId,
])

/**
 * Returns where a diverged follower truncates: after the last record that both logs may have (KIP-101, KIP-279).
 * `leaders` is the diverging epoch in the leader's response. If the logs diverge earlier still, the next response says
 * so.
 */
export function truncationOffsetFor(epochs: LeaderEpochs, endOffset: number, leaders: EpochEnd): number {
  // The whole local log may be from epochs before the leader's.
  const local = epochs.endOf(leaders.epoch, endOffset)
  return Math.min(leaders.endOffset, local?.endOffset ?? endOffset)
}

export interface LogRange {
  readonly startOffset: number
  readonly endOffset: number
}

/** `truncate` ends the log at `offset`. `truncate-fully` empties it, and starts it there. */
export interface OutOfRangeAction {
  readonly kind: 'truncate' | 'truncate-fully'
  readonly offset: number
}

/**
 * Handles OFFSET_OUT_OF_RANGE, given the range of the leader's log. Returns null if the local log end is within it by
 * now.
 */
export function outOfRangeAction(endOffset: number, leaders: LogRange): OutOfRangeAction | null {
  if (endOffset > leaders.endOffset) return { kind: 'truncate', offset: leaders.endOffset }
  if (endOffset < leaders.startOffset) return { kind: 'truncate-fully', offset: leaders.startOffset }
  return null
}

/** Whether an error only means that one of the two brokers has stale metadata. */
export function isStaleMetadataError(error: number): boolean {
  return STALE_METADATA_ERRORS.has(error)
}

/** Returns a partition's backoff after an error. `failures` is the number of consecutive errors before it. */
export function backoffMs(error: number, failures: number, msMax: number): number {
  return isStaleMetadataError(error) ? backoffMsAfter(failures, BACKOFF_MS_MIN, msMax) : msMax
}
