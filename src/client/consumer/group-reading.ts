// Keeps a reading's partitions equal to what its group assigns, and commits their offsets. It runs beside the handlers.
//
// Invariants: An offset is committed only after the records before it are finished.
//             A partition is given up only after its handlers have ended and its offset is committed, unless the member is fenced.
import { realClock } from '../../lib/real-env.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { hasCode, throwIfError } from '../client.ts'
import { ConnectionError } from '../connection.ts'
import { commitOffsets, stableOffsetsOf } from '../offset-requests.ts'
import { nameOf } from '../partitions.ts'
import { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { BACKOFF_MS, Failures, ignoreTransient, pause } from '../routing/retries.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import { ClassicMember } from './classic-member.ts'
import { ConsumerMember } from './consumer-member.ts'
import type { Member } from './member.ts'
import type { Origin } from './partition-position.ts'
import type { Item, Mark } from './partition-work.ts'
import type { Reading } from './reading.ts'

/** This bounds what is handled twice after a crash. */
const COMMIT_MS = 1000
const OUTDATED: ReadonlySet<number> = new Set([
  ErrorCode.StaleMemberEpoch,
  ErrorCode.UnknownMemberId,
  ErrorCode.IllegalGeneration,
  ErrorCode.RebalanceInProgress,
  ErrorCode.GroupIdNotFound,
])

export interface GroupOptions<Each extends Item> {
  readonly groupId: string
  readonly topics: readonly TopicLeaders[]
  /** Without it, the classic protocol is used only where the broker or the group refuses the other. */
  readonly protocol?: 'consumer' | 'classic' | undefined
  readonly rebalanceTimeoutMs: number
  /** Resolves to the offset that the program has stored, which takes the place of the group's. */
  readonly load?: ((partition: AssignedPartition<Each>) => Promise<number>) | undefined
}

export class GroupReading<Each extends Item> {
  readonly groupId: string
  readonly coordinator: CoordinatorConnection
  member: Member
  readonly #reading: Reading<Each>
  readonly #options: GroupOptions<Each>
  readonly #topics: ReadonlyMap<string, TopicLeaders>
  /** By topic. Partitions from this number on were added since the reading began. */
  readonly #firstAdded: ReadonlyMap<string, number>
  /** By name, how far a former partition had come. It counts if the partition returns with the same committed offset. */
  readonly #carried = new Map<string, { readonly committed: number; readonly mark: Mark }>()
  #committing: Promise<unknown> = Promise.resolve()
  #commitAtMs = 0
  #heartbeatAtMs = 0

  constructor(reading: Reading<Each>, options: GroupOptions<Each>) {
    const { groupId, topics, protocol } = options
    this.#reading = reading
    this.#options = options
    this.groupId = groupId
    this.#topics = new Map(topics.map((leaders) => [leaders.topic, leaders]))
    this.#firstAdded = new Map(topics.map(({ topic, partitionCount }) => [topic, partitionCount]))
    this.coordinator = new CoordinatorConnection(groupId, reading.options.router)
    this.member = this.#memberOf(protocol === 'classic' ? ClassicMember : ConsumerMember)
  }

  /** Runs until the reading is over. Then it commits and leaves, and retries that until `givingUp`. */
  async run(givingUp: AbortSignal): Promise<void> {
    const reading = this.#reading
    const failures = new Failures(`group ${this.groupId}`, reading.options.router.notify, reading.outageMs)
    reading.stopped.addEventListener('abort', () => this.member.isJoining && this.coordinator.abandon())
    while (!reading.isOver) {
      try {
        await this.#step().then(
          () => failures.clear(),
          (error) => {
            failures.add(error)
            return pause(failures.backoffMs)
          },
        )
      } catch (error) {
        reading.fail(error)
        await pause(BACKOFF_MS)
      }
      if (this.member.target !== null && reading.isDone && !reading.stopped.aborted) reading.stop()
      const dueMs = Math.min(this.#heartbeatAtMs, this.#commitAtMs) - realClock.nowMs()
      if (!reading.isOver) await reading.alarm.wait(this.#unlocated.length > 0 ? Math.min(dueMs, BACKOFF_MS) : dueMs)
    }
    await this.#commitAndLeave(givingUp).catch(reading.fail)
    this.coordinator.abandon()
    reading.end()
  }

  /** Resolves when no commit is in flight. */
  async committed(): Promise<void> {
    await this.#committing.catch(() => undefined)
  }

  heartbeatSoon(): void {
    this.#heartbeatAtMs = 0
    this.#reading.alarm.ring()
  }

  get #owned(): AssignedPartition<Each>[] {
    return [...this.#reading.partitions.values()]
  }

  get #unlocated(): AssignedPartition<Each>[] {
    return this.#options.load ? [] : this.#owned.filter(({ position, isStopping }) => position === null && !isStopping)
  }

  async #step(): Promise<void> {
    try {
      await this.#commitAndRelease()
    } finally {
      if (realClock.nowMs() >= this.#heartbeatAtMs) await this.#heartbeat()
    }
    await this.#locate()
  }

  async #commitAndRelease(): Promise<void> {
    const drained = this.#reading.stopped.aborted ? [] : this.#owned.filter(({ isDrained }) => isDrained)
    if (drained.length === 0 && realClock.nowMs() < this.#commitAtMs) return
    this.#commitAtMs = realClock.nowMs() + COMMIT_MS
    const isCommitted = await this.#commit()
    if (!isCommitted || drained.length > 0) this.#heartbeatAtMs = 0
    // The next heartbeat brings a consumer member's new epoch. A classic one has to join for it.
    if (!isCommitted && this.member instanceof ConsumerMember) return
    for (const partition of drained) this.#release(partition)
    this.#reconcile()
  }

  async #heartbeat(): Promise<void> {
    try {
      if (this.#reading.isOver) return
      const isMember = await this.member.heartbeat(this.#owned)
      this.#heartbeatAtMs = realClock.nowMs() + this.member.intervalMs
      // While the reading stops, its partitions stay, so that its end reports what is not committed.
      if (!isMember && this.#reading.stopped.aborted) this.#reading.abandon(undefined)
      else if (!isMember) for (const partition of this.#owned) this.#release(partition)
      this.#reconcile()
    } catch (error) {
      const mayFallBack = this.#options.protocol === undefined && this.member instanceof ConsumerMember
      if (!mayFallBack || !hasCode(error, ErrorCode.UnsupportedVersion, ErrorCode.GroupIdNotFound)) throw error
      for (const partition of this.#owned) this.#release(partition)
      this.member = this.#memberOf(ClassicMember)
    }
  }

  #memberOf(Kind: typeof ClassicMember | typeof ConsumerMember): Member {
    return new Kind(this.coordinator, this.groupId, this.#topics, this.#options.rebalanceTimeoutMs)
  }

  #reconcile(): void {
    const reading = this.#reading
    const target = new Map(this.member.target?.map((each) => [nameOf(each), each]))
    for (const partition of this.#owned) {
      if (target.delete(partition.name) || partition.isStopping) continue
      partition.isStopping = true
      reading.alarm.ring()
    }
    for (const { topic, partition } of target.values()) {
      const added = reading.add(this.#topics.get(topic)!, partition)
      if (this.#options.load) void this.#load(added)
    }
  }

  #release(partition: AssignedPartition<Each>): void {
    const { name, committed, mark } = partition
    if (mark !== null) this.#carried.set(name, { committed, mark })
    this.#reading.remove(partition)
  }

  async #load(partition: AssignedPartition<Each>): Promise<void> {
    while (!partition.isStopping) {
      try {
        partition.stored = await this.#options.load!(partition)
        return this.#reading.begin(partition, { committed: partition.stored, storedFor: partition.name })
      } catch (error) {
        await this.#reading.backOff(error, partition, null)
      }
    }
  }

  async #locate(): Promise<void> {
    const unlocated = this.#unlocated
    if (unlocated.length === 0) return
    const found = await this.coordinator.request((coordinator) => stableOffsetsOf(coordinator, this.groupId, unlocated))
    for (const partition of unlocated) {
      const committed = found.get(partition.name)
      if (committed !== undefined) this.#reading.begin(partition, this.#originOf(partition, committed))
    }
  }

  #originOf(partition: AssignedPartition<Each>, committed: Mark): Origin {
    const carried = this.#carried.get(partition.name)
    this.#carried.delete(partition.name)
    partition.committed = committed.offset
    const { offset, epoch } = carried?.committed === committed.offset ? carried.mark : committed
    if (offset >= 0) return { committed: offset, epoch }
    return partition.partition >= this.#firstAdded.get(partition.topic)! ? 'added' : 'from'
  }

  /** Resolves to false if the member's epoch is outdated. */
  async #commit(): Promise<boolean> {
    const offsets = this.#owned.flatMap((of) => {
      const { topic, partition, uncommitted } = of
      return uncommitted === null
        ? []
        : { of, topic, partition, newOffset: uncommitted.offset, epoch: uncommitted.epoch }
    })
    if (offsets.length === 0) return true
    const committing = this.coordinator.request(async (coordinator) => {
      const member = { memberId: this.member.memberId, generationIdOrMemberEpoch: this.member.epoch }
      const topics = await commitOffsets(coordinator, this.groupId, offsets, member)
      for (const { errorCode } of topics.flatMap(({ partitions }) => partitions)) {
        if (OUTDATED.has(errorCode)) return false
        throwIfError(errorCode)
      }
      for (const { of, newOffset } of offsets) of.committed = newOffset
      return true
    })
    this.#committing = committing
    return committing
  }

  async #commitAndLeave(givingUp: AbortSignal): Promise<void> {
    const subject = `group ${this.groupId}`
    let reason = 'the group has rebalanced'
    const commit = async () =>
      (await this.#commit()) ||
      (this.member.target !== null && (await this.member.heartbeat(this.#owned)) && this.#commit())
    await new Failures(subject, this.#reading.options.router.notify).retry(givingUp, commit).catch((error) => {
      reason = error.message
    })
    // If leaving fails, the session timeout removes the member.
    await this.member.leave().catch(ignoreTransient)
    if (this.#owned.every(({ uncommitted, stored }) => uncommitted === null || stored !== null)) return
    throw new ConnectionError(
      `${subject}: the last offsets are not committed, so their records will be read again: ${reason}`,
    )
  }
}
