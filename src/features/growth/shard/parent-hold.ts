// Keeps a share group with order by key from acquiring records in a child of a grown topic, until its start offsets in
// the child's ancestors have passed their cuts. features/growth/README.md explains the terms.
//
// Owner: the shard of the child. A start offset falls only by a reset of the group, which unloads the child too.

import type { ImageView } from '../../../cluster/metadata/image.ts'
import type { ShareBarrier } from '../../../server/shard/share/share-barrier.ts'
import type { ShareStates } from '../../../server/shard/share/share-state.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import type { OffsetLookUp } from '../coordinator/contract.ts'
import { ParentReads } from '../coordinator/parent-reads.ts'
import { growthOf, releasedUpTo } from '../metadata/growths.ts'
import { type Cut, cutsBefore } from '../model/growth.ts'

/** A held child asks the share coordinator this often. */
const POLL_MS = 250

export interface ParentHoldOptions {
  image: ImageView
  shareStates: Pick<ShareStates, 'startOffsetOf'>
  lookUpOffset: (lookUp: OffsetLookUp) => Promise<number>
}

export class ParentHold implements ShareBarrier {
  isClosed = true
  dueMs = 0
  readonly #groupId: string
  readonly #route: PartitionRoute
  readonly #options: ParentHoldOptions
  readonly #onAnswer: () => void
  readonly #parentReads: ParentReads
  /** The group's start offsets in the ancestors, as last heard. */
  readonly #startOffsets = new Map<number, number>()
  #nowMs = 0
  #askAtMs = 0

  /** `onAnswer` is called when `check` may have another result. */
  constructor(groupId: string, route: PartitionRoute, options: ParentHoldOptions, onAnswer: () => void) {
    this.#groupId = groupId
    this.#route = route
    this.#options = options
    this.#onAnswer = onAnswer
    this.#parentReads = new ParentReads(
      (lookUp, onFound) => void options.lookUpOffset(lookUp).then(onFound).then(onAnswer),
      () => this.#nowMs,
    )
  }

  /** A partition that is free stays so, because later growths give it no other ancestor. */
  check(nowMs: number): void {
    const { image } = this.#options
    const { name, topicId } = this.#route.topic.image
    const growth = growthOf(image, topicId)
    const releasedCount = releasedUpTo(image, topicId, this.#groupId)
    const isPassed = (cut: Cut) =>
      cut.from < releasedCount ||
      (this.#startOffsets.has(cut.parent) &&
        this.#parentReads.hasRead(name, topicId, cut, this.#startOffsets.get(cut.parent)!))
    this.#nowMs = nowMs
    const awaited = growth && cutsBefore(growth, this.#route.partition).find((cut) => !isPassed(cut))
    this.isClosed = Boolean(awaited)
    this.dueMs = nowMs + POLL_MS
    if (awaited && nowMs >= this.#askAtMs) void this.#askFor(awaited.parent)
  }

  async #askFor(partition: number): Promise<void> {
    const { topicId } = this.#route.topic.image
    this.#askAtMs = Number.POSITIVE_INFINITY
    const startOffset = await this.#options.shareStates.startOffsetOf({ groupId: this.#groupId, topicId, partition })
    const hasMoved = startOffset !== null && startOffset !== this.#startOffsets.get(partition)
    const isFirst = !this.#startOffsets.has(partition)
    if (startOffset !== null) this.#startOffsets.set(partition, startOffset)
    // The next ancestor is asked for at once, so that a group that is far ahead does not wait a poll for each.
    this.#askAtMs = isFirst && hasMoved ? 0 : this.#nowMs + POLL_MS
    if (hasMoved) this.#onAnswer()
  }
}
