// A partition from its assignment to its revocation. The next assignment of the same partition is another object.
import { setMaxListeners } from 'node:events'
import { nameOf, type TopicPartition } from '../partitions.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import type { PartitionPosition } from './partition-position.ts'
import { type Decode, type Item, type Mark, type Order, PartitionWork } from './partition-work.ts'

export class AssignedPartition<Each extends Item> implements TopicPartition {
  readonly leaders: TopicLeaders
  readonly topic: string
  /** A topic that is created again has another id, and other partitions. */
  readonly topicId: string
  readonly partition: number
  readonly name: string
  readonly work: PartitionWork<Each>
  /** It is aborted when no handler's result counts any more. */
  readonly losing = new AbortController()
  readonly signal: AbortSignal = this.losing.signal
  /** It is null until the offset to begin at is known. */
  position: PartitionPosition | null = null
  /** The group's committed offset, as this member last saw it. */
  committed = -1
  /** The offset that the program has stored, if it stores them. */
  stored: number | null = null
  /**
   * The group is to go on here, after a seek or a record that is given up. It is set only while the partition stops.
   */
  resumeMark: Mark | null = null
  /** Transactions commit its offsets, so a commit of the member could only set them back. */
  isTransactional = false
  /** No further handler begins. */
  isStopping = false
  isLost = false
  isPaused = false
  /** With the order `batch`, each record before this offset gets a call of its own, which shows the one that fails. */
  aloneUntil = 0
  isQueued = false
  runningCount = 0
  /** Its part of the memory budget. */
  chargedBytes = 0

  constructor(
    leaders: TopicLeaders,
    partition: number,
    order: Order,
    decoderOf: (of: AssignedPartition<Each>) => Decode<Each>,
  ) {
    this.leaders = leaders
    this.topic = leaders.topic
    this.topicId = leaders.topicId
    this.partition = partition
    this.name = nameOf(this)
    this.work = new PartitionWork(order, decoderOf(this))
    setMaxListeners(0, this.signal)
  }

  get isDrained(): boolean {
    return this.isLost || (this.isStopping && this.runningCount === 0)
  }

  get isDone(): boolean {
    return this.position?.isDone === true && this.work.heldBytes === 0
  }

  /** Everything before it is finished. */
  get mark(): Mark | null {
    if (this.resumeMark !== null) return this.resumeMark
    const offset = this.position?.committable ?? null
    return offset === null ? null : (this.work.mark ?? { offset, epoch: this.position!.lastEpoch })
  }

  /** The member has to commit this mark. It is null if nothing is due. */
  get uncommitted(): Mark | null {
    const { mark } = this
    const isOwnToCommit = !this.isTransactional || this.resumeMark !== null
    return isOwnToCommit && mark?.offset !== this.committed ? mark : null
  }

  lose(reason?: unknown): void {
    this.isStopping = this.isLost = true
    this.losing.abort(reason)
  }
}
