// The parts of ListOffsets that concern a log's tier.
import type { PartitionLog } from '../../log/partition-log.ts'
import type { TimedOffset } from '../../log/read/record-search.ts'
import { type CallTier, placeOf } from '../../tier/contract.ts'

type Found = Promise<TimedOffset | null>

/** Finds the last uploaded offset, or the first that is not uploaded. */
export async function tierEnd(log: PartitionLog, call: CallTier, isInclusive: boolean): Found {
  const manifest = log.tier && (await call('read', placeOf(log)))
  if (isInclusive) return manifest?.runs.length ? { offset: manifest.endOffset - 1, timestamp: -1 } : null
  return log.tier && { offset: Math.max(manifest?.endOffset ?? 0, log.logStartOffset), timestamp: -1 }
}

/** A null timestamp stands for the largest. The disk is searched first, so that a segment which is evicted meanwhile is not missed. */
export async function findInBothTiers(
  log: PartitionLog,
  call: CallTier,
  timestamp: number | null,
  findOnDisk: () => Found,
): Found {
  const local = await findOnDisk()
  const [from, to, least] = [log.logStartOffset, log.localStartOffset, timestamp ?? local?.timestamp ?? -1]
  if (from === to || log.tier!.stored!.newestMs < least) return local
  const evicted = await call('findTime', placeOf(log), { from, to }, timestamp)
  return evicted !== null && evicted.timestamp >= least && evicted.offset < (local?.offset ?? log.endOffset)
    ? evicted
    : local
}
