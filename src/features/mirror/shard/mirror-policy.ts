// The rules for the logs of a topic that is a mirror, or has been one.
//
// Owner: the shard. mirror-leader.ts is loaded from another bundle, which has its own copy of this file. So a policy is
// known by a member and not by its class, and only a policy's methods use the maps below.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { EndOfEpoch, LogPolicy, OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ProducerState } from '../../../storage/log/producers/producer-state.ts'
import type { RetentionHold } from '../../../storage/log/retention-hold.ts'
import type { MirrorState } from '../model/mirror.ts'
import { isReadOnly } from '../model/mirror.ts'

/** A mirror's log start follows the source's, and must never pass it. */
const NO_RETENTION = { retentionMs: Number.POSITIVE_INFINITY, retentionBytes: Number.POSITIVE_INFINITY }

/** The producers that a promoted mirror had copied, only to recognise their retries. No file has this state. */
const copiedProducers = new WeakMap<PartitionLog, ProducerState>()

/** The source has deleted the records before this offset. Here they are due too, but a retention hold keeps them. */
const heldSourceStarts = new WeakMap<RetentionHold, number>()

export class MirrorPolicy implements LogPolicy<PartitionLog> {
  readonly isMirror = true
  readonly state: MirrorState
  readonly settings: Partial<TopicSettings>
  readonly forbidsDeletion: boolean
  readonly truncatesCommitted: boolean
  readonly refillsLostEnd: boolean
  readonly mayStartEarlier = true

  constructor(state: MirrorState) {
    const { phase, localStarts } = state
    const isCopy: boolean = isReadOnly(state)
    this.state = state
    this.settings = { isCopy, hasForeignProducers: true, localProducerStarts: localStarts, ...(isCopy && NO_RETENTION) }
    this.forbidsDeletion = isCopy
    this.truncatesCommitted = phase === 'truncating'
    this.refillsLostEnd = isCopy && phase !== 'fenced'
  }

  admit(log: PartitionLog, batch: OfferedBatch): number {
    const { phase } = this.state
    // A fence may still be lifted, so transactions end as their coordinators have decided.
    if (phase !== 'writable' && !(phase === 'fenced' && batch.isMarker)) return ErrorCode.PolicyViolation
    this.setCopiedProducersAside(log)
    return ErrorCode.None
  }

  beforeCopy(log: PartitionLog, baseOffset: number): void {
    if (baseOffset >= log.localProducersFrom) this.setCopiedProducersAside(log)
  }

  /** Apache Kafka, on these files, would take the copied producers for local ones. */
  beforeShutdown(log: PartitionLog): void {
    if (this.state.phase === 'writable') this.setCopiedProducersAside(log)
  }

  /** Local producers may have the same ids as the copied ones. This acts only while the log has no local batch. */
  setCopiedProducersAside(log: PartitionLog): void {
    const producers = log.endOffset > log.localProducersFrom ? null : log.forgetProducers()
    if (producers !== null) copiedProducers.set(log, producers)
  }

  onTruncated(log: PartitionLog, offset: number): void {
    if (offset === 0 || offset < log.localProducersFrom) copiedProducers.delete(log)
  }

  formerProducers(log: PartitionLog): ProducerState | null {
    return copiedProducers.get(log) ?? null
  }

  /** With 0, the hold keeps nothing that the source has deleted. */
  setSourceStart(hold: RetentionHold, offset: number): void {
    heldSourceStarts.set(hold, offset)
  }

  expiredBefore({ retentionHold, partition, logStartOffset }: PartitionLog): number {
    if (retentionHold === null || !partition.isLeader || this.state.phase !== 'mirroring') return 0
    const sourceStart = heldSourceStarts.get(retentionHold) ?? 0
    return sourceStart > logStartOffset ? sourceStart : 0
  }

  /**
   * A consumer that has moved here without a restart asks for an epoch of the source, which means nothing here. An
   * unknown end would make it skip to the latest offset, and an early one would make it read again. Its position is
   * valid up to the end of the copy.
   */
  epochEndForConsumer(log: PartitionLog, found: EndOfEpoch): EndOfEpoch {
    const { phase, copiedEnds } = this.state
    const isKnown = found.endOffset >= 0
    const copiedEnd = phase === 'writable' ? copiedEnds[log.identity.partition] : undefined
    const endOffset = Math.max(found.endOffset, copiedEnd ?? (isKnown ? 0 : log.endOffset))
    return { leaderEpoch: isKnown ? found.leaderEpoch : log.partition.leaderEpoch, endOffset }
  }
}

/** Returns null for a topic that was never a mirror. */
export function stateIn(policies: readonly LogPolicy<PartitionLog>[]): MirrorState | null {
  return mirrorPolicyIn(policies)?.state ?? null
}

export function mirrorPolicyIn(policies: readonly LogPolicy<PartitionLog>[]): MirrorPolicy | undefined {
  return policies.find((policy): policy is MirrorPolicy => 'isMirror' in policy)
}
