// The state of a share group (KIP-932) beyond that in modern/group.ts. Any number of members may have one partition, so
// none ever gives one up. The group's progress is not in committed offsets, but in the share coordinators.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import { textBytes } from '../../memory.ts'
import type { GroupTopics } from '../contract.ts'
import type { GroupHome } from '../group.ts'
import { ModernGroup } from '../modern/group.ts'
import {
  type BaseSubscription,
  BLANK_SUBSCRIPTION,
  type ModernMember,
  NO_ASSIGNMENT,
  PARTITION_BYTES,
} from '../modern/member.ts'
import { each, NO_PARTITIONS } from '../modern/partitions.ts'
import { Tally } from '../modern/tally.ts'
import { NO_STATE, type StateTopics, stateBytes } from './state-topics.ts'

export interface Subscription extends BaseSubscription {
  readonly subscribedTopicNames: string[]
}
export type Member = ModernMember<Subscription>

export class ShareGroup extends ModernGroup<Subscription> {
  readonly kind = 'share'
  readonly protocolType = 'share'
  /** Partitions may have been initialized since the targets were computed. */
  hasNewPartitions = true
  /** Its offsets are being altered or deleted, or the group itself is. */
  mustStayEmpty = false
  #stateTopics = NO_STATE
  readonly #metadata: GroupTopics
  readonly #topics = new Tally()
  readonly #sharers = new Tally()

  constructor(home: GroupHome, metadata: GroupTopics) {
    super(home)
    this.#metadata = metadata
  }

  get stateTopics(): StateTopics {
    return this.#stateTopics
  }

  set stateTopics(state: StateTopics) {
    this.memory.add(stateBytes(state) - stateBytes(this.#stateTopics))
    this.#stateTopics = state
  }

  override get state(): string {
    return this.members.size === 0 ? 'Empty' : 'Stable'
  }

  /** The subscribed topics with partitions that are not initialized. */
  get incompleteTopics(): string[] {
    return [...this.#topics.keys()].filter((name) => {
      const shape = this.#metadata.shapeOf(name)
      return shape !== undefined && (this.#stateTopics.initialized.get(shape.id)?.size ?? 0) < shape.partitionCount
    })
  }

  /** Whether subscribed partitions are not initialized, or have only just been. */
  get isWaitingForState(): boolean {
    return this.hasNewPartitions || this.incompleteTopics.length > 0
  }

  /** A rebalance lasts until the subscribed partitions are initialized and assigned. */
  override get isSettled(): boolean {
    return super.isSettled && (this.members.size === 0 || !this.isWaitingForState)
  }

  newMember(id: string): Member {
    const subscription = { ...BLANK_SUBSCRIPTION, subscribedTopicNames: [] }
    return { id, subscription, target: NO_PARTITIONS, current: NO_ASSIGNMENT }
  }

  topicNames(): Iterable<string> {
    return this.#topics.keys()
  }

  override sharersOf(topicId: Uuid, partition: number): number {
    return this.#sharers.get(topicId + partition) ?? 0
  }

  override validateCommit(): ErrorCode {
    return ErrorCode.GroupIdNotFound
  }

  /** As in Kafka, the group is treated like one that does not exist. */
  override validateFetch(): ErrorCode {
    return ErrorCode.None
  }

  override validateOffsetDelete(): ErrorCode {
    return ErrorCode.GroupIdNotFound
  }

  isSubscribedTo(topic: string): boolean {
    return this.#topics.has(topic)
  }

  retainedSinceMs(): null {
    return null
  }

  protected keyOfTopic(topicId: Uuid): string {
    return topicId
  }

  protected countSubscription({ subscription }: Member, by: number): void {
    const before = this.#topics.size
    for (const name of subscription.subscribedTopicNames) {
      this.#topics.add(name, by)
      this.memory.add(by * (PARTITION_BYTES + textBytes(name)))
    }
    if (this.#topics.size !== before) this.isHashStale = true
  }

  protected override acquire({ current }: Member): void {
    for (const [topicId, partition] of each(current.assigned)) this.#sharers.add(topicId + partition, 1)
  }

  protected override release({ current }: Member): void {
    for (const [topicId, partition] of each(current.assigned)) this.#sharers.add(topicId + partition, -1)
  }
}
