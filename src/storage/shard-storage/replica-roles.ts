// Makes each partition of a shard a leader or a follower as metadata says, and applies ISR changes to those that it
// leads.
//
// Owner: the shard. `LogManager` opens and closes logs, and passes the open ones here. The state itself is `Partition`.

import { isMarkedDamaged } from '../../base/model/directory-ids.ts'
import type { ImageView } from '../../cluster/metadata/image.ts'
import { MISSED_DELETION } from '../../cluster/metadata/missed-deletions.ts'
import { isReassigned, type PartitionImage } from '../../cluster/metadata/topics.ts'
import type { OtherReplicas } from '../../cluster/replication/isr-tracker.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { Routes } from './routes.ts'

const NO_OTHERS: OtherReplicas = { all: [], inSync: [], partitionEpoch: -1 }

export interface ReplicaRolesOptions {
  nodeId: number
  /** See `ShardOptions`. */
  hasFollowers: boolean
  routes: Routes
  /** Makes durable that the current leader epoch begins at the log's end. */
  beginEpoch: (log: PartitionLog) => void
  /** Called when this broker has become the partition's leader, and after each update of its ISR. */
  onLed: (log: PartitionLog) => void
  /** Calls `lead` once the log has all that its tier has, if the leader epoch is still the same. */
  claimTier: (log: PartitionLog, lead: () => void) => void
  image: ImageView
  /** Deletes the records before `offset`. Never rejects. */
  deleteBefore: (log: PartitionLog, offset: number) => Promise<void>
}

export class ReplicaRoles {
  readonly #options: ReplicaRolesOptions

  constructor(options: ReplicaRolesOptions) {
    this.#options = options
  }

  /**
   * Gives a log that was just opened its role. Every replica in the ISR is known to have had the records before
   * `highWatermark`.
   */
  onOpened(log: PartitionLog, image: PartitionImage, highWatermark: number): void {
    const { hasFollowers, nodeId, onLed } = this.#options
    log.partition.enterEpoch(image.leaderEpoch)
    if (!hasFollowers || image.replicas.length <= 1) return
    log.partition.formerAcknowledgedEnd = log.endOffset
    // Deleted records were committed.
    const committedBefore = Math.max(highWatermark, log.localStartOffset)
    if (image.leader !== nodeId) log.partition.makeFollower(committedBefore)
    else {
      // An empty partition has no log when this broker is elected, so it prepares for its followers now: see `#lead`.
      if (log.endOffset === 0) log.writes.onFollowerRead()
      log.partition.makeLeader(committedBefore, this.#othersOf(image))
      onLed(log)
    }
  }

  onPartitionChanged(log: PartitionLog, image: PartitionImage): void {
    const { partition } = log
    const isSameEpoch = image.leaderEpoch === partition.leaderEpoch
    partition.enterEpoch(image.leaderEpoch)
    if (image.leader !== this.#options.nodeId) {
      if (partition.isLeader || !isSameEpoch) partition.makeFollower()
    } else if (log.isTruncating) {
      if (!isSameEpoch) this.leadAfterTruncation(log)
    } else if (isSameEpoch) {
      if (partition.isLeader) this.updateIsr(log, image)
    } else if (!this.awaitsTier(log, image)) this.#lead(log, image)
  }

  /**
   * A leader whose log may lack what the tier has would overwrite the tier. Returns true if this one has begun to wait
   * for its claim.
   */
  awaitsTier(log: PartitionLog, { leader, leaderEpoch, leaderRecoveryState }: PartitionImage): boolean {
    if (log.tier === null || leader !== this.#options.nodeId) return false
    const { firstEpoch } = log.config.tiering
    // The followers of a restored topic are in its first ISR before they have reached the tier's end. A partition that
    // was added later begins at epoch 0.
    const isRestoring =
      firstEpoch > 0 && leaderEpoch >= firstEpoch && !log.tier.stored?.seed && log.lastRecordEpoch < firstEpoch
    const isNew = isRestoring || (log.endOffset === 0 && leaderEpoch > 0)
    if (!isNew && leaderRecoveryState === 0) return false
    this.leadAfterClaim(log)
    return true
  }

  leadAfterClaim(log: PartitionLog): void {
    const { claimTier, routes } = this.#options
    const { topicId, partition } = log.identity
    log.partition.makeFollower()
    claimTier(log, () => log.isClosed || this.#lead(log, routes.topicById(topicId)!.image.partitions[partition]!))
  }

  updateIsr(log: PartitionLog, image: PartitionImage): void {
    log.partition.updateIsr(this.#othersOf(image))
    this.#options.onLed(log)
  }

  #lead(log: PartitionLog, image: PartitionImage): void {
    const startOffset = this.#startAfterMissedDeletion(log)
    if (startOffset > log.logStartOffset) {
      const deleted = log.whenStable().then(() => this.#options.deleteBefore(log, startOffset))
      void this.#leadAfter(log, deleted)
      return
    }
    this.#options.beginEpoch(log)
    // The previous leader may be restarting. It will want the next records, although it has never fetched from here.
    if (image.replicas.length > 1) log.writes.onFollowerRead()
    // Producers go on waiting: their records are still in the leader's log.
    log.partition.makeLeader(log.highWatermark, this.#othersOf(image))
    this.#options.onLed(log)
  }

  /**
   * The log is being truncated, to an earlier leader's end or by a feature. Until then nobody may read the records that
   * are about to go.
   */
  leadAfterTruncation(log: PartitionLog): Promise<void> {
    return this.#leadAfter(log, log.whenStable())
  }

  async #leadAfter(log: PartitionLog, change: Promise<unknown>): Promise<void> {
    const { partition, identity } = log
    const { leaderEpoch } = partition
    partition.makeFollower()
    await change
    // Metadata may have changed meanwhile.
    if (log.isClosed || log.isTruncating || partition.isLeader || partition.leaderEpoch !== leaderEpoch) return
    const image = this.#options.routes.topicById(identity.topicId)!.image.partitions[identity.partition]!
    if (!this.awaitsTier(log, image)) this.#lead(log, image)
  }

  #startAfterMissedDeletion({ identity, leaderEpochs, endOffset }: PartitionLog): number {
    const [leaderEpoch = -1, offset = 0] = MISSED_DELETION.get(this.#options.image, identity) ?? []
    return Math.min(offset, leaderEpochs.endOf(leaderEpoch, endOffset)?.endOffset ?? endOffset)
  }

  #othersOf(image: PartitionImage): OtherReplicas {
    const { hasFollowers, nodeId } = this.#options
    return hasFollowers ? otherReplicasOf(image, nodeId) : NO_OTHERS
  }
}

export function otherReplicasOf(image: PartitionImage, nodeId: number): OtherReplicas {
  const { replicas, isr, addingReplicas, removingReplicas, eligibleLeaderReplicas, partitionEpoch } = image
  const isOther = (id: number) => id !== nodeId
  let others: OtherReplicas = { all: replicas.filter(isOther), inSync: isr.filter(isOther), partitionEpoch }
  if (image.directories.some(isMarkedDamaged)) {
    others = { ...others, damaged: replicas.filter((_, i) => isMarkedDamaged(image.directories[i])) }
  }
  if (!isReassigned(image)) return others
  const isCopying = (id: number) => !isr.includes(id) && !eligibleLeaderReplicas.includes(id)
  return { ...others, copying: addingReplicas.filter(isCopying), removesLeader: removingReplicas.includes(nodeId) }
}
