// The rules for the logs of a topic that has grown with its keys in order.
//
// Owner: the shard.

import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hashIdOf } from '../../../base/model/key-hashes.ts'
import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { TopicView } from '../../../cluster/metadata/topics.ts'
import type { KeyDrop } from '../../../storage/log/key-drop.ts'
import type { LogPolicy, OfferedBatch } from '../../../storage/log/log-policy.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { additionsOf, growthOf, storedGrowthOf } from '../metadata/growths.ts'
import type { Growth } from '../model/growth.ts'
import { hasCuts, isUnfinished } from '../model/growth.ts'
import { awaitsCopy, isCopiedProducer, isMoving, willMoveKeys } from '../model/key-moves.ts'

/** The drops that parents have begun: see moves/parent-drop.ts. */
export const keyDrops = new WeakMap<PartitionLog, KeyDrop>()

/** The parts of the shard that outlast a state of the topic. */
export interface GrowthRules {
  admit(log: PartitionLog, batch: OfferedBatch, policy: ShownGrowth): number
  accept(log: PartitionLog, batch: OfferedBatch, policy: ShownGrowth): number
  onFetch(log: PartitionLog, fetchOffset: number): void
}

export interface ShownGrowth {
  readonly growth: Growth
  /** The topic takes a record whose key belongs in another partition. */
  readonly acceptsStrays: boolean
  /** The wall-clock time at which clients could first see the newest partitions, or 0. */
  readonly addedMs: number
}

export class GrowthPolicy implements LogPolicy<PartitionLog> {
  /** It is null while the only step has hidden partitions. */
  readonly shown: ShownGrowth | null
  /** It is null unless keys are moving to new partitions. It includes a step whose partitions are hidden. */
  readonly moving: Growth | null
  readonly settings: Partial<TopicSettings>
  /** Deleted records would stay in the other partition that has their keys. */
  readonly forbidsDeletion: boolean
  readonly stored: Growth
  readonly #rules: () => GrowthRules

  /** The topic must have a stored growth. */
  constructor(image: ImageView, { name, topicId }: TopicView, rules: () => GrowthRules) {
    const stored = storedGrowthOf(image, topicId)!
    const growth = growthOf(image, topicId)
    const acceptsStrays = image.configs.ofTopic(name)?.get('millrace.growth.strays')?.trim() === 'accept'
    // Only decompressed keys can be hashed. A topic that accepts strays needs that only until its parents are cut.
    const hashesKeys = growth !== null && (!acceptsStrays || isUnfinished(growth))
    this.stored = stored
    this.shown = growth && { growth, acceptsStrays, addedMs: additionsOf(image, topicId).at(-1)?.atMs ?? 0 }
    this.moving = isMoving(stored) ? stored : null
    this.forbidsDeletion = this.moving !== null && willMoveKeys(stored)
    this.settings = {
      keepsTombstones: hasCuts(stored),
      ...(hashesKeys && { checksRecords: true, keyHashId: hashIdOf(growth.hash) }),
    }
    this.#rules = rules
  }

  admit(log: PartitionLog, batch: OfferedBatch): number {
    const { shown, moving } = this
    const error = shown === null || batch.isInternal ? ErrorCode.None : this.#rules().admit(log, batch, shown)
    if (error !== ErrorCode.None || moving === null) return error
    // A marker too would take an offset of the copy.
    if (awaitsCopy(moving, log.identity.partition, log.endOffset)) return ErrorCode.NotEnoughReplicas
    return isCopiedProducer(batch.producerId) ? ErrorCode.InvalidProducerIdMapping : ErrorCode.None
  }

  accept(log: PartitionLog, batch: OfferedBatch): number {
    return this.shown === null || batch.isInternal ? ErrorCode.None : this.#rules().accept(log, batch, this.shown)
  }

  keyDrop(log: PartitionLog): KeyDrop | null {
    return keyDrops.get(log) ?? null
  }

  hidesProducer(producerId: number): boolean {
    return this.moving !== null && isCopiedProducer(producerId)
  }

  onFetch(log: PartitionLog, fetchOffset: number): void {
    if (this.shown !== null) this.#rules().onFetch(log, fetchOffset)
  }
}

export function growthPolicyIn(policies: readonly LogPolicy<PartitionLog>[]): GrowthPolicy | undefined {
  return policies.find((policy) => policy instanceof GrowthPolicy)
}

export function movingGrowthOf({ policies }: PartitionLog): Growth | null {
  return growthPolicyIn(policies)?.moving ?? null
}
