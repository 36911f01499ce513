// Uploads all that the tier lacks of some partitions, also their active segments, before a stop or a deletion. It only
// tells the replicas how far to upload, and watches their rounds.
//
// Owner: the shard.

import type { Settings } from '../../../base/config/settings.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { TieredReplica } from './tiered-replica.ts'

/** A stop or a deletion waits up to this long beyond the end of the uploads. It was chosen, not measured. */
const POLL_MS = 20
const NAMED_MAX = 20

/** Tells how the final upload of a partition that this node leads has ended. */
export interface FinalUpload {
  readonly topic: string
  readonly partition: number
  /** It names the offsets that the tier still lacks, and why. It is null if there are none. */
  readonly lack: string | null
}

export interface FinalUploadOptions {
  readonly clock: Pick<Clock, 'nowMs' | 'sleep'>
  readonly timeoutMs: number
  scheduleRound(replica: TieredReplica): void
}

/** Resolves once each replica has uploaded what its log has now, or cannot. Never rejects. */
export async function uploadRest(
  replicas: readonly TieredReplica[],
  { clock, timeoutMs, scheduleRound }: FinalUploadOptions,
): Promise<FinalUpload[]> {
  const deadlineMs = clock.nowMs() + timeoutMs
  const targets = replicas.map((replica) => ({ replica, endOffset: replica.log.endOffset }))

  while (clock.nowMs() < deadlineMs) {
    const pending = targets.filter((each) => isLacking(each) && obstacleOf(each) === null)
    if (pending.length === 0) break
    for (const { replica, endOffset } of pending) {
      replica.urgentUpTo = Math.max(replica.urgentUpTo, endOffset)
      // A round that has failed keeps to its backoff.
      if (replica.failureCount === 0) scheduleRound(replica)
    }
    await clock.sleep(POLL_MS)
  }

  return targets.map((target) => {
    const { replica, endOffset } = target
    const { topic, partition } = replica.log.identity
    replica.urgentUpTo = 0
    if (!isLacking(target)) return { topic, partition, lack: null }
    const reason = obstacleOf(target) ?? 'the time for the upload is over'
    return {
      topic,
      partition,
      lack: `the store may lack offsets ${uploadedUpTo(replica)} to ${endOffset - 1}: ${reason}`,
    }
  })
}

/** Returns whether the node has a store that outlives it. */
export function hasLastingStore({ tier }: Pick<Settings, 'tier'>): boolean {
  return tier !== null && tier.kind !== 'memory'
}

export function warnOfLacks(uploads: readonly FinalUpload[], logger: Log): void {
  const lacking = uploads.filter(({ lack }) => lack !== null)
  if (lacking.length === 0) return
  const lacks = lacking.slice(0, NAMED_MAX).map(({ topic, partition, lack }) => `${topic}-${partition}: ${lack}`)
  logger.warn(
    { partitions: lacking.length, lacks },
    'the node stops with records that are not in the store. Keep its disk until a leader has uploaded them',
  )
}

interface Target {
  readonly replica: TieredReplica
  readonly endOffset: number
}

function uploadedUpTo({ log }: TieredReplica): number {
  return Math.max(log.tier?.endOffset ?? 0, log.logStartOffset)
}

function isLacking({ replica, endOffset }: Target): boolean {
  return replica.log.config.tiering.copies && uploadedUpTo(replica) < endOffset
}

/** Returns why a longer wait would not help, or null. */
function obstacleOf({ replica }: Target): string | null {
  const { log, problem } = replica
  if (log.isClosed || !log.partition.isLeader) return 'this node no longer leads the partition'
  const isBehindTransaction = uploadedUpTo(replica) >= log.lastStableOffset && log.lastStableOffset < log.highWatermark
  return problem ?? (isBehindTransaction ? 'a transaction is open' : null)
}
