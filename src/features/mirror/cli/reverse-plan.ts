// Works out where `millrace mirror reverse` truncates each partition of this cluster, the former source, and which
// records that loses. The other cluster, whose copies have become writable, is called the promoted cluster. reverse.ts
// calls this file on the command's main thread. It only reads.
//
// Two offsets of each partition matter:
// - The copied end is where the promoted cluster stopped copying. Beyond it, the two logs have different records.
// - The fork offset is the first offset whose meaning may differ. It is the copied end, or the start of the earliest
//   transaction that a failover aborted there, because this cluster may have committed that transaction.
// The log is truncated to the fork offset, and the rest is then copied back from the promoted cluster.

import { EARLIEST, LATEST } from '../../../base/model/offset-marks.ts'
import { configsOf } from '../../../client/admin/configs.ts'
import { throwIfError } from '../../../client/client.ts'
import type { Local } from '../service/local.ts'
import { forkOffsets } from '../service/phases.ts'
import { countLoss, type PartitionLoss } from './losses.ts'
import type { TopicReversal } from './reverse-topics.ts'
import type { OffsetLimits } from './rewind-groups.ts'

export interface TruncationPlan {
  readonly losses: readonly PartitionLoss[]
  /** The logs are to end at these offsets, by topic name and then by partition. */
  readonly targets: ReadonlyMap<string, readonly number[]>
  /** Groups are moved back to the copied ends. The offsets before those get the same records again. */
  readonly groupLimits: OffsetLimits
}

interface TopicTruncation {
  readonly losses: PartitionLoss[]
  readonly targets: number[]
  readonly copiedEnds: number[]
}

/** These facts describe a topic of this cluster. The offsets are listed by partition. */
interface LocalLogs {
  readonly startOffsets: readonly number[]
  readonly endOffsets: readonly number[]
  readonly isCompacted: boolean
}

export async function planTruncation(local: Local, reversals: readonly TopicReversal[]): Promise<TruncationPlan> {
  const losses: PartitionLoss[] = []
  const targets = new Map<string, readonly number[]>()
  const groupLimits = new Map<string, readonly number[]>()

  for (const reversal of reversals) {
    const { name } = reversal.localTopic
    const truncation = await planTopic(local, reversal)
    for (const loss of truncation.losses) losses.push(loss)
    targets.set(name, truncation.targets)
    groupLimits.set(name, truncation.copiedEnds)
  }
  return { losses, targets, groupLimits }
}

async function planTopic(local: Local, reversal: TopicReversal): Promise<TopicTruncation> {
  const { name: topic, partitionCount } = reversal.localTopic
  const promotedState = reversal.promotedTopic.state
  const forks = forkOffsets(promotedState, partitionCount)
  const { startOffsets, endOffsets, isCompacted } = await describeLocalLogs(local, topic, forks.length)

  const truncation: TopicTruncation = { losses: [], targets: [], copiedEnds: [] }
  for (const [partition, forkOffset] of forks.entries()) {
    const startOffset = startOffsets[partition]!
    const endOffset = endOffsets[partition]!
    const copiedEnd = promotedState.copiedEnds[partition] ?? 0

    const divergentRange = { startOffset: Math.max(forkOffset, startOffset), endOffset }
    const loss = await countLoss(local.cluster, { topic, partition }, divergentRange, promotedState)
    if (loss !== null) truncation.losses.push(loss)

    // The log before the fork offset is not always worth keeping. Compaction may have removed older values in favour of
    // records that are dropped now, and retention may have deleted all of it. Such a partition is truncated to the
    // start of the promoted cluster's log, so that it is copied anew.
    const mayHaveLostOlderValues = isCompacted && endOffset > copiedEnd
    const isCopiedAnew = mayHaveLostOlderValues || startOffset > forkOffset
    const target = isCopiedAnew ? Math.min(forkOffset, reversal.promotedStarts[partition]!) : forkOffset

    truncation.targets.push(target)
    truncation.copiedEnds.push(copiedEnd)
  }
  return truncation
}

async function describeLocalLogs(
  { client, cluster }: Local,
  topic: string,
  partitionCount: number,
): Promise<LocalLogs> {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => ({ topic, partition }))
  const starts = await cluster.offsets(partitions, EARLIEST)
  const ends = await cluster.offsets(partitions, LATEST)
  const descriptions = await configsOf(client, [{ topic }], ['cleanup.policy'])

  // The request has named one topic and one config, which always has a value.
  const description = descriptions[0]!
  for (const { errorCode } of [...starts, ...ends, description]) throwIfError(errorCode, `${topic} cannot be read`)
  const cleanupPolicy = description.configs[0]!.value!

  return {
    startOffsets: starts.map(({ offset }) => offset),
    endOffsets: ends.map(({ offset }) => offset),
    isCompacted: cleanupPolicy.includes('compact'),
  }
}
