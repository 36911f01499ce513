// Keeps a reading's partitions equal to what its group assigns, and commits their offsets. It runs beside the handlers.
//
// Invariants: An offset is committed only after the records before it are finished.
//             A partition is given up only after its handlers have ended and its offset is committed, unless the member
//             is fenced.
import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_EPOCH } from '../../base/model/ids.ts'
import { hasCode, throwIfError } from '../client.ts'
import { ConnectionError } from '../connection.ts'
import { stableOffsetsOf } from '../offset-requests.ts'
import { nameOf, type TopicPartition } from '../partitions.ts'
import { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { BACKOFF_MS, Failures, ignoreTransient, pause } from '../routing/retries.ts'
import { recreatedError, type Topics } from '../routing/topic-leaders.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import { ClassicMember } from './classic-member.ts'
import { ConsumerMember } from './consumer-member.ts'
import type { Member } from './member.ts'
import { commitAsMember } from './member-commits.ts'
import type { Origin } from './partition-position.ts'
import type { Item, Mark } from './partition-work.ts'
import { offsetWithinLog, type Start } from './positions.ts'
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
const TOPIC_GONE: ReadonlySet<number> = new Set([ErrorCode.UnknownTopicId, ErrorCode.UnknownTopicOrPartition])

export interface GroupOptions<Each extends Item> {
  readonly groupId: string
  readonly instanceId?: string | undefined
  readonly topics: Topics
  /** Without it, the classic protocol is used only where the broker or the group refuses the other. */
  readonly protocol?: 'consumer' | 'classic' | undefined
  readonly rebalanceTimeoutMs: number
  /** Resolves to the offset that the program has stored, which takes the place of the group's. */
  readonly load?: ((partition: AssignedPartition<Each>) => Promise<number>) | undefined
  /** Partitions are revoked after their last commit, and assigned before their first handler. */
  readonly onChange?: (change: 'assigned' | 'revoked', partitions: TopicPartition[]) => void
}

export class GroupReading<Each extends Item> {
  readonly groupId: string
  readonly instanceId: string | null
  readonly coordinator: CoordinatorConnection
  member: Member
  readonly #reading: Reading<Each>
  readonly #options: GroupOptions<Each>
  /**
   * By topic id. Partitions from this number on were added since the reading began, as are all of a topic that is not
   * here.
   */
  readonly #firstAdded: ReadonlyMap<string, number>
  /** By name, the partitions that the program knows as its own. One that begins again stays among them. */
  readonly #announced = new Map<string, TopicPartition>()
  /** By name, where the program wants a partition to go on. */
  readonly #sought = new Map<string, Start>()
  /**
   * By name, how far a former partition had come. It counts if the partition returns with the same committed offset.
   */
  readonly #carried = new Map<string, { readonly topicId: string; readonly committed: number; readonly mark: Mark }>()
  #committing: Promise<unknown> = Promise.resolve()
  #commitAtMs = 0
  #heartbeatAtMs = 0

  constructor(reading: Reading<Each>, options: GroupOptions<Each>) {
    const { groupId, topics, protocol } = options
    this.#reading = reading
    this.#options = options
    this.groupId = groupId
    this.instanceId = options.instanceId ?? null
    this.#firstAdded = new Map(Array.from(topics.values(), ({ topicId, partitionCount }) => [topicId, partitionCount]))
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
    this.#announce([])
    reading.end()
  }

  /**
   * Resolves to whether the member has all that the group has in store for it, and knows where each partition begins.
   */
  async isReady(): Promise<boolean> {
    if (this.#options.topics.size === 0) return true
    const isLocated = () =>
      this.#sought.size === 0 &&
      this.#owned.filter(({ position }) => position?.needsBounds === false).length === this.member.target?.length
    if (!isLocated()) return false
    // Until its start is committed, a group that begins at the end would begin at a later end after a crash.
    if (
      this.#owned.some(({ committed, uncommitted, stored }) => committed < 0 && uncommitted !== null && stored === null)
    ) {
      this.#commitAtMs = 0
      this.#reading.alarm.ring()
      return false
    }
    return (await this.member.isSettled()) && isLocated()
  }

  /**
   * The partition goes on at `start` once its running handlers have ended. Returns false if it is not this member's.
   */
  seek(name: string, start: Start): boolean {
    const partition = this.#reading.partitions.get(name)
    if (partition === undefined) return false
    this.#sought.set(name, start)
    partition.isStopping ||= partition.position !== null
    this.#reading.alarm.ring()
    return true
  }

  /** The error for offsets that are finished and not committed; null if there are none. */
  uncommittedError(reason: string): Error | null {
    const isLeft = ({ uncommitted, stored, leaders }: AssignedPartition<Each>) =>
      uncommitted !== null && stored === null && !leaders.isMissing
    if (!this.#owned.some(isLeft)) return null
    return new ConnectionError(
      `group ${this.groupId}: the last offsets are not committed, so their records will be read again: ${reason}`,
    )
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
    this.#dropFormerTopics()
    try {
      await this.#commitAndRelease()
    } finally {
      if (realClock.nowMs() >= this.#heartbeatAtMs) await this.#heartbeat()
    }
    await this.#locate()
  }

  /** The offsets of a deleted topic mean nothing any more, so its partitions go without a commit. */
  #dropFormerTopics(): void {
    const { topics, load } = this.#options
    const former = this.#owned.filter(({ topic, topicId }) => topics.get(topic)?.topicId !== topicId)
    for (const partition of former) this.#reading.remove(partition)
    for (const topic of new Set(former.map(({ topic }) => topic))) {
      this.#heartbeatAtMs = 0
      if (!topics.has(topic)) continue
      // Only the program can reset the offsets that it has stored.
      if (load !== undefined) throw recreatedError(topic)
      this.#reading.options.router.notify(`group ${this.groupId}: ${recreatedError(topic).message}: beginning it anew`)
    }
  }

  async #commitAndRelease(): Promise<void> {
    const drained = this.#reading.stopped.aborted ? [] : this.#owned.filter(({ isDrained }) => isDrained)
    if (drained.length === 0 && realClock.nowMs() < this.#commitAtMs) return
    this.#commitAtMs = realClock.nowMs() + COMMIT_MS
    const staying = new Set(drained.length === 0 ? [] : this.member.target?.map(nameOf))
    await this.#markSeeks(drained.filter(({ name }) => !staying.has(name)))
    const isCommitted = await this.#commit()
    if (!isCommitted || drained.length > 0) this.#heartbeatAtMs = 0
    // The next heartbeat brings a consumer member's new epoch. A classic one has to join for it.
    if (!isCommitted && this.member instanceof ConsumerMember) return
    for (const partition of drained) this.#release(partition)
    this.#reconcile()
  }

  /**
   * Returns the place that the program has sought, if the partition has not begun there, and it is not committed
   * either.
   */
  #pendingSeekOf({ name, position, resumeMark, committed }: AssignedPartition<Each>): Start | undefined {
    if (this.#sought.has(name)) return this.#sought.get(name)
    if (resumeMark !== null) return resumeMark.offset === committed ? undefined : { offset: resumeMark.offset }
    return position?.offset === null ? position.sought : undefined
  }

  /**
   * The next owner learns of a seek only by the commit. One that cannot be looked up stays pending, and is reported as
   * dropped.
   */
  async #markSeeks(leaving: readonly AssignedPartition<Each>[]): Promise<void> {
    const marking = leaving.map(async (partition) => {
      const start = this.#pendingSeekOf(partition)
      if (start === undefined) return
      const { isolation } = this.#reading.options
      const offset = await offsetWithinLog(partition.leaders, partition.partition, { start, isolation })
      partition.resumeMark = { offset, epoch: NO_EPOCH }
      // A transaction may have committed since this member last did.
      partition.committed = -1
      if (this.#sought.get(partition.name) === start) this.#sought.delete(partition.name)
    })
    await Promise.all(marking.map((each) => each.catch(ignoreTransient)))
  }

  async #heartbeat(): Promise<void> {
    try {
      if (this.#reading.isOver) return
      // A group takes no member without topics, and a pattern may match none yet.
      if (this.#options.topics.size === 0 && this.member.epoch <= 0) {
        this.#heartbeatAtMs = realClock.nowMs() + COMMIT_MS
        return
      }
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
    return new Kind({ ...this.#options, coordinator: this.coordinator, instanceId: this.instanceId })
  }

  #reconcile(): void {
    const reading = this.#reading
    const { topics, load } = this.#options
    const present = this.member.target?.filter(({ topic, topicId }) => {
      const leaders = topics.get(topic)
      return leaders !== undefined && (topicId === undefined || topicId === leaders.topicId)
    })
    const target = new Map(present?.map((each) => [nameOf(each), each]))
    for (const partition of this.#owned) {
      if (target.delete(partition.name) || partition.isStopping) continue
      partition.isStopping = true
      reading.alarm.ring()
    }
    const added = Array.from(target.values(), ({ topic, partition }) => reading.add(topics.get(topic)!, partition))
    this.#announce(this.#owned)
    if (load !== undefined) for (const partition of added) void this.#load(partition)
  }

  #announce(owned: readonly AssignedPartition<Each>[]): void {
    const names = new Set(owned.map(({ name }) => name))
    const revoked = [...this.#announced.values()].filter((each) => !names.has(nameOf(each)))
    const assigned = owned
      .filter(({ name }) => !this.#announced.has(name))
      .map(({ topic, partition }) => ({ topic, partition }))
    for (const name of revoked.map(nameOf)) {
      this.#announced.delete(name)
      if (!this.#sought.delete(name)) continue
      this.#reading.options.router.notify(`group ${this.groupId}: ${name} is revoked before its seek has taken effect`)
    }
    // The program gets objects that it may change.
    for (const each of assigned) this.#announced.set(nameOf(each), { ...each })
    if (revoked.length > 0) this.#options.onChange?.('revoked', revoked)
    if (assigned.length > 0) this.#options.onChange?.('assigned', assigned)
  }

  #release(partition: AssignedPartition<Each>): void {
    const { name, topicId, committed, mark } = partition
    const sought = this.#pendingSeekOf(partition)
    if (mark !== null) this.#carried.set(name, { topicId, committed, mark })
    if (sought !== undefined) this.#sought.set(name, sought)
    this.#reading.remove(partition)
  }

  async #load(partition: AssignedPartition<Each>): Promise<void> {
    while (!partition.isStopping) {
      try {
        partition.stored = await this.#options.load!(partition)
        return this.#reading.begin(partition, { committed: partition.stored, storedFor: partition.name })
      } catch (error) {
        await this.#reading.backOff(error, partition)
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
    const { name, topicId } = partition
    const carried = this.#carried.get(name)
    const sought = this.#sought.get(name)
    this.#carried.delete(name)
    this.#sought.delete(name)
    partition.committed = committed.offset
    if (sought !== undefined) return { sought }
    const { offset, epoch } =
      carried?.committed === committed.offset && carried.topicId === topicId ? carried.mark : committed
    if (offset >= 0) return { committed: offset, epoch }
    return partition.partition >= (this.#firstAdded.get(topicId) ?? 0) ? 'added' : 'from'
  }

  /** Resolves to false if the member's epoch is outdated. */
  async #commit(): Promise<boolean> {
    const offsets = this.#owned.flatMap((owner) => {
      const { topic, topicId, partition, uncommitted } = owner
      return uncommitted === null ? [] : { owner, topic, topicId, partition, ...uncommitted }
    })
    if (offsets.length === 0) return true
    const committing = this.coordinator.request(async (coordinator) => {
      const { memberId, epoch } = this.member
      const member = {
        groupId: this.groupId,
        memberId,
        groupInstanceId: this.instanceId,
        generationIdOrMemberEpoch: epoch,
      }
      const errorCodes = await commitAsMember(coordinator, member, offsets)
      for (const [i, { owner, offset }] of offsets.entries()) {
        const errorCode = errorCodes[i]!
        if (OUTDATED.has(errorCode)) return false
        // A deleted topic must not hold up the commits of the others.
        if (TOPIC_GONE.has(errorCode)) owner.leaders.refreshSoon()
        else throwIfError(errorCode, errorCode === ErrorCode.TopicAuthorizationFailed ? owner.topic : null)
        if (errorCode === ErrorCode.None) owner.committed = offset
      }
      return true
    })
    this.#committing = committing
    return committing
  }

  async #commitAndLeave(givingUp: AbortSignal): Promise<void> {
    const subject = `group ${this.groupId}`
    let reason = 'the group has rebalanced, or their topic is deleted'
    await this.#markSeeks(this.#owned)
    const commit = async () =>
      (await this.#commit()) ||
      (this.member.target !== null && (await this.member.heartbeat(this.#owned)) && this.#commit())
    await new Failures(subject, this.#reading.options.router.notify).retry(givingUp, commit).catch((error) => {
      reason = error.message
    })
    // If leaving fails, the session timeout removes the member.
    await this.member.leave().catch(ignoreTransient)
    const error = this.uncommittedError(reason)
    if (error !== null) throw error
  }
}
