// Has a group that reads a topic begin each added partition at its first record. Without an offset there, a member with
// `auto.offset.reset=latest` would skip whatever was written before it got the partition (KIP-1327). Pure.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { GroupTopics } from '../../../groups/coordinator/groups/contract.ts'
import type { Group } from '../../../groups/coordinator/groups/group.ts'
import type { Groups } from '../../../groups/coordinator/groups/groups.ts'
import type { Turn } from '../../../groups/coordinator/turn.ts'
import type { Addition } from '../model/growth.ts'
import type { GroupGrowths } from './contract.ts'
import type { StartOffsets } from './start-offsets.ts'

/**
 * A new coordinator cannot tell since when a group has been reading. It assumes that the one before has missed an
 * addition of this age, which covers a failover many times over. At worst a younger group gets these minutes' records.
 */
const RECENT_MS = 300_000

export class AddedPartitions {
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #topics: GroupTopics
  readonly #growths: GroupGrowths
  readonly #starts: StartOffsets
  /** The additions of a topic up to this number of partitions are dealt with. */
  readonly #handledCounts = new Map<Uuid, number>()

  constructor(turn: Turn, groups: Groups, topics: GroupTopics, growths: GroupGrowths, starts: StartOffsets) {
    this.#turn = turn
    this.#groups = groups
    this.#topics = topics
    this.#growths = growths
    this.#starts = starts
  }

  onLoaded(): void {
    for (const topic of this.#growths.extendedTopics()) {
      const isRecent = ({ atMs }: Addition) => this.#turn.wallMs - atMs < RECENT_MS
      this.#handle(topic, isRecent)
    }
  }

  onMetadata(grownTopicIds: readonly Uuid[], deletedTopicIds: readonly Uuid[]): void {
    for (const topicId of deletedTopicIds) this.#handledCounts.delete(topicId)
    for (const topicId of grownTopicIds) {
      const topic = this.#topics.nameOf(topicId)
      if (topic !== undefined) this.#handle(topic, () => true)
    }
  }

  /** `isRecent` says whether every group that reads the topic now is taken to have read it before the addition. */
  #handle(topic: string, isRecent: (addition: Addition) => boolean): void {
    const topicId = this.#topics.idOf(topic)
    if (topicId === undefined) return
    for (const addition of this.#growths.additionsOf(topic)) {
      const { from, to } = addition
      if (to <= (this.#handledCounts.get(topicId) ?? 0)) continue
      this.#handledCounts.set(topicId, to)

      for (const group of this.#groups.all()) {
        const commitTimestampMs = this.#timeOfReading(group, topic, topicId, isRecent(addition) ? null : addition)
        if (commitTimestampMs === null) continue
        this.#starts.give(group, { topic, topicId, from, to, commitTimestampMs, offsetOf: () => 0 })
      }
    }
  }

  /**
   * Returns when the group has last read the topic, so that a start does not keep an abandoned group alive. It is null
   * if the group does not read the topic, or has no commit from before `old`.
   */
  #timeOfReading(group: Group, topic: string, topicId: Uuid, old: Addition | null): number | null {
    if (group.kind === 'share') return null
    const isSubscribed = group.state !== 'Empty' && group.isSubscribedTo(topic)
    let firstMs = Number.POSITIVE_INFINITY
    let lastMs = isSubscribed ? this.#turn.wallMs : null
    for (const [, value] of group.offsets.durableOf(topic)) {
      if (value.topicId !== topicId) continue
      firstMs = Math.min(firstMs, value.commitTimestampMs)
      lastMs = Math.max(lastMs ?? 0, value.commitTimestampMs)
    }
    return old === null || firstMs <= old.atMs ? lastMs : null
  }
}
