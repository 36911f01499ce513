// Makes a `Reading` a member of a consumer group: it keeps the reading's partitions equal to what the group assigns,
// and commits their offsets. The Node API's consumers and `millrace consume --group` create it, and call `run`.
//
// `run` is a loop on the consumer's thread. It goes on beside the handlers, so a slow handler delays no heartbeat. Each
// step does what is due, in this order:
// 1. It drops the partitions of deleted topics.
// 2. It commits, and releases the partitions that are drained: they are stopping, and their handlers have ended.
// 3. It sends a heartbeat, stops the partitions that are no longer assigned, and adds the new ones.
// 4. It fetches the committed offsets of the new partitions, and begins them, unless a hook of the program runs.
//
// A partition that is released while it is still assigned is added again at once. That is a *restart*, which seeks and
// some failures of handlers bring about by setting `isStopping`.
//
// Invariants:
// - An offset is committed only after the records before it are finished, unless a seek passes them. So a crash repeats
//   records, and skips none.
// - A partition is released only after its handlers have ended and its offset is committed, so that its next owner
//   repeats nothing. The exceptions are those where no commit can succeed: the member is fenced, a classic member's
//   generation is over, or the topic is deleted.

import { realClock } from '../../base/lib/real-env.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { type Client, hasCode, throwIfError } from '../client.ts'
import { type FinishedRange, metadataOfNotes, notesOfMetadata } from '../commit-metadata.ts'
import { ConnectionError } from '../connection.ts'
import { fetchOffsets, stableOffsetsOf } from '../offset-requests.ts'
import { nameOf } from '../partitions.ts'
import { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { BACKOFF_MS, Failures, ignoreTransient, isTransient, pause } from '../routing/retries.ts'
import { recreatedError, type Topics } from '../routing/topic-leaders.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import { AssignmentEvents, type AssignmentListener } from './assignment-events.ts'
import { ClassicMember } from './classic-member.ts'
import { ConsumerMember } from './consumer-member.ts'
import type { Member, MemberPartition } from './member.ts'
import { commitAsMember, type OffsetToCommit } from './member-commits.ts'
import { newerTopicsOf } from './newer-topics.ts'
import { PartitionOrigins } from './partition-origins.ts'
import type { DecodedRecord } from './partition-work.ts'
import type { OffsetSpec } from './positions.ts'
import type { Reading } from './reading.ts'
import { type Hooks, RebalanceHooks } from './rebalance-hooks.ts'
import { PendingSeeks } from './seeks.ts'
import { beginAtStoredOffset, type OffsetLoader } from './stored-offsets.ts'

/**
 * After a crash, the records that were finished within about this time are handled again. The value trades that against
 * the load on the coordinator, and was chosen, not measured.
 */
const COMMIT_INTERVAL_MS = 1000

/** A commit fails with one of these if the group has moved on from the member's epoch or generation. */
const OUTDATED_MEMBER_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.StaleMemberEpoch,
  ErrorCode.UnknownMemberId,
  ErrorCode.IllegalGeneration,
  ErrorCode.RebalanceInProgress,
  ErrorCode.GroupIdNotFound,
])
const DELETED_TOPIC_ERRORS: ReadonlySet<number> = new Set([ErrorCode.UnknownTopicId, ErrorCode.UnknownTopicOrPartition])

export interface GroupReadingOptions<Decoded extends DecodedRecord> {
  readonly groupId: string
  readonly instanceId?: string | undefined
  /** This is the subscription. With a pattern, its owner adds and removes topics while the member runs. */
  readonly topics: Topics
  /** Returns whether a topic is in the subscription only because a pattern matches it. */
  readonly isMatched?: (topic: string) => boolean
  /** By default the member tries the consumer protocol, and falls back if the broker or the group refuses that. */
  readonly protocol?: 'consumer' | 'classic' | undefined
  readonly rebalanceTimeoutMs: number
  /** A rebalance waits this long for running handlers. It is shorter than `rebalanceTimeoutMs`. */
  readonly handlersWaitMs?: number
  /** Only a member of the classic protocol chooses its own. */
  readonly sessionTimeoutMs?: number | undefined
  /** The commits name this topic, so that tools find the group's dead letters. */
  readonly deadLetterTopic?: string | undefined
  readonly hooks?: Hooks
  /** If this is set, partitions begin at the program's stored offsets. The group's offsets then only show the lag. */
  readonly load?: OffsetLoader<Decoded> | undefined
  /** It hears of revoked partitions after their last commit, and of assigned ones before their first handler. */
  readonly onChange?: AssignmentListener
  /** It is asked at the end of a reading with `untilEnd`, after a commit. With true the member waits for partitions. */
  readonly expectsMore?: () => Promise<boolean>
}

interface PartitionCommit<Decoded extends DecodedRecord> extends OffsetToCommit {
  readonly assigned: AssignedPartition<Decoded>
  readonly finishedCount: number
}

export class GroupReading<Decoded extends DecodedRecord> {
  // Transactions use these four fields to commit offsets in the member's name.
  readonly groupId: string
  readonly instanceId: string | null
  readonly coordinator: CoordinatorConnection
  /** The member is replaced if it falls back to the classic protocol. */
  member: Member

  readonly #reading: Reading<Decoded>
  readonly #options: GroupReadingOptions<Decoded>
  readonly #seeks: PendingSeeks<Decoded>
  readonly #origins: PartitionOrigins<Decoded>
  readonly #events: AssignmentEvents
  readonly #hooks: RebalanceHooks<Decoded>
  /** The stored offsets of these partitions are being loaded, or have been. */
  readonly #loading = new WeakSet<AssignedPartition<Decoded>>()
  /** This becomes false if the coordinator finds the metadata of a commit too large. */
  #mayCommitNotes = true
  /** Only a member that begins at the end has to know what its group has read before. */
  #needsEarlierCommits: boolean
  #lastCommit: Promise<unknown> = Promise.resolve()
  /** Setting one of these two times to 0 makes the next step commit, or send a heartbeat. */
  #nextCommitMs = 0
  #nextHeartbeatMs = 0

  constructor(reading: Reading<Decoded>, options: GroupReadingOptions<Decoded>) {
    const { groupId, topics, protocol, onChange } = options
    this.#reading = reading
    this.#options = options
    this.#seeks = new PendingSeeks(reading.options.isolation)
    this.#origins = new PartitionOrigins(topics)
    this.#needsEarlierCommits = reading.options.start === 'end'
    this.#events = new AssignmentEvents({ onChange, beforeRevoked: (name) => this.#dropSeek(name) })
    this.#hooks = new RebalanceHooks(reading, options.hooks ?? { onHookError() {} })

    this.groupId = groupId
    this.instanceId = options.instanceId ?? null
    this.coordinator = new CoordinatorConnection(groupId, reading.options.router)
    this.member = this.#createMember(protocol === 'classic' ? ClassicMember : ConsumerMember)
  }

  /**
   * Runs until the reading has stopped and its handlers have ended. Then it commits and leaves the group. It stops
   * retrying that last commit when `closeDeadline` is aborted. Rejects with the error that has stopped the reading.
   */
  async run(closeDeadline: AbortSignal): Promise<void> {
    const reading = this.#reading
    const failures = new Failures(`group ${this.groupId}`, reading.options.router.notify, reading.outageMs)
    // A join may wait long for other members, and a consumer that is closing should not wait with it.
    reading.stopped.addEventListener('abort', () => {
      if (this.member.isJoining) this.coordinator.abandon()
    })

    while (!this.#isOver(closeDeadline)) {
      try {
        await this.#stepOrBackOff(failures)
      } catch (error) {
        // The loop goes on after a fatal error, because the running handlers still need heartbeats.
        reading.fail(error)
        await pause(BACKOFF_MS)
      }

      // A reading without partitions counts as done, which means nothing while the member waits for an assignment.
      const hasReachedEnd = this.member.assignment !== null && reading.isDone
      if (hasReachedEnd && !reading.stopped.aborted && !(await this.#expectsMore())) reading.stop()
      if (!this.#isOver(closeDeadline)) await reading.alarm.wait(this.#msUntilNextStep())
    }

    await this.#commitAndLeave(closeDeadline).catch(reading.fail)
    this.coordinator.abandon()
    this.#events.announce([])
    reading.end()
  }

  /** The hook for the last partitions runs within the loop, because it may outlast a session. */
  #isOver(closeDeadline: AbortSignal): boolean {
    if (!this.#reading.isOver) return false
    this.#hooks.update()
    return !this.#hooks.isBusy || closeDeadline.aborted
  }

  /** After a transient error the next step asks again. */
  async #expectsMore(): Promise<boolean> {
    try {
      return !(await this.#commit()) || ((await this.#options.expectsMore?.()) ?? false)
    } catch (error) {
      if (!isTransient(error)) this.#reading.fail(error)
      return true
    }
  }

  /**
   * Resolves to true if the member has its complete assignment, and the starting offset of each partition is fixed. The
   * caller polls it.
   */
  async isReady(): Promise<boolean> {
    if (this.#options.topics.size === 0) return true
    if (!this.#isAssignmentLocated()) return false

    // Until its first commit, a group that begins at the end would begin at a later end after a crash.
    const lacksFirstCommit = this.#ownedPartitions.some(
      (partition) => partition.committedOffset < 0 && dependsOnDueCommit(partition),
    )
    if (lacksFirstCommit) {
      this.#nextCommitMs = 0
      this.#reading.alarm.ring()
      return false
    }

    const isSettled = await this.member.isSettled()
    // The assignment may have changed during that request.
    return isSettled && this.#isAssignmentLocated()
  }

  /**
   * Makes the partition go on at `target` once its running handlers have ended. Returns false if this member does not
   * own it. `seeks.ts` explains the stages that follow.
   */
  seek(name: string, target: OffsetSpec): boolean {
    const reading = this.#reading
    const partition = reading.partitions.get(name)
    if (partition === undefined) return false

    const offset = typeof target === 'object' && 'offset' in target ? target.offset : null
    const isRepeat =
      reading.options.order === 'key' && reading.attemptsOf(partition).some(({ call }) => call.firstOffset === offset)
    this.#seeks.request(partition, isRepeat ? this.#seeks.targetToRepeat(partition) : target)
    if (partition.isSeeking) reading.stopPartition(partition, `${name} seeks`, false)
    reading.alarm.ring()
    return true
  }

  /** Returns the metadata for a commit of `offset`. A transaction passes no ranges. */
  metadataAt(offset: number, finished: readonly FinishedRange[] = []): string {
    const deadLetterTopic = this.#options.deadLetterTopic ?? null
    return this.#mayCommitNotes ? metadataOfNotes(offset, { deadLetterTopic, finished }) : ''
  }

  /** Returns an error that gives `reason` if finished records are not committed, and otherwise null. */
  uncommittedError(reason: string): Error | null {
    const hasUncommitted = this.#ownedPartitions.some(
      (partition) => dependsOnDueCommit(partition) && !partition.leaders.isMissing,
    )
    if (!hasUncommitted) return null

    return new ConnectionError(
      `group ${this.groupId}: the last offsets are not committed, so their records will be read again: ${reason}`,
    )
  }

  /**
   * Resolves when the commit in flight has succeeded or failed. A transaction waits for that, so that the member's
   * older offsets cannot arrive after its own.
   */
  async waitForCommit(): Promise<void> {
    await this.#lastCommit.catch(() => undefined)
  }

  /** A transaction calls this when its offsets are refused, because a heartbeat brings the member's current epoch. */
  heartbeatSoon(): void {
    this.#nextHeartbeatMs = 0
    this.#reading.alarm.ring()
  }

  /** This is a copy, so partitions may be removed while it is iterated. It includes those that are stopping. */
  get #ownedPartitions(): AssignedPartition<Decoded>[] {
    return [...this.#reading.partitions.values()]
  }

  /** These partitions need only their committed or stored offset to begin, and nobody is getting that. */
  get #partitionsAwaitingOffset(): AssignedPartition<Decoded>[] {
    if (this.#hooks.isBusy) return []
    const isWaiting = (each: AssignedPartition<Decoded>) => each.position === null && !each.isStopping
    return this.#ownedPartitions.filter((each) => isWaiting(each) && !this.#loading.has(each))
  }

  /** Returns whether every assigned partition knows its offset, and no seek is about to change one. */
  #isAssignmentLocated(): boolean {
    if (!this.#seeks.isEmpty) return false
    const located = this.#ownedPartitions.filter(({ position }) => position?.needsBounds === false)
    return located.length === this.member.assignment?.length
  }

  #msUntilNextStep(): number {
    const untilDueMs = Math.min(this.#nextHeartbeatMs, this.#nextCommitMs) - realClock.nowMs()
    // Nothing announces the end of a transaction that holds back a committed offset, so that offset is polled.
    const isPolling = this.#partitionsAwaitingOffset.length > 0
    return isPolling ? Math.min(untilDueMs, BACKOFF_MS) : untilDueMs
  }

  /** Runs one step, and waits after a retriable error. Rejects for any other error, or if an outage lasts too long. */
  #stepOrBackOff(failures: Failures): Promise<void> {
    return this.#step().then(
      () => failures.clear(),
      (error) => {
        failures.add(error)
        return pause(failures.backoffMs)
      },
    )
  }

  async #step(): Promise<void> {
    if (this.#needsEarlierCommits && !this.#reading.stopped.aborted) await this.#learnEarlierCommits()
    this.#dropFormerTopics()
    try {
      await this.#commitAndRelease()
    } finally {
      // Commits that keep failing must not cost the member its session.
      if (realClock.nowMs() >= this.#nextHeartbeatMs) await this.#heartbeat()
    }

    const { load } = this.#options
    if (load === undefined) return this.#beginAtCommittedOffsets()
    // The loads are not awaited, so that the program's database cannot delay a heartbeat.
    for (const partition of this.#partitionsAwaitingOffset) {
      this.#loading.add(partition)
      void beginAtStoredOffset(this.#reading, this, partition, load)
    }
  }

  /** This comes before the join, so the first commits of members that start together do not count as earlier. */
  async #learnEarlierCommits(): Promise<void> {
    await this.coordinator.request(async (coordinator) => {
      const { errorCode, offsets } = (await fetchOffsets(coordinator, [this.groupId]))[0]!
      if (errorCode !== ErrorCode.GroupIdNotFound) throwIfError(errorCode)
      const committed = offsets.filter(({ offset }) => offset >= 0)
      this.#origins.learnEarlierCommits(committed, this.#options.isMatched ?? (() => false), coordinator.isMillrace)
      for (const { topicId } of await newerTopicsOf(coordinator, this.groupId, this.#options.topics, committed))
        this.#origins.learnNewTopic(topicId)
    })
    this.#needsEarlierCommits = false
  }

  /**
   * Removes the partitions of topics that have left the subscription, or were created again. The offsets of a deleted
   * topic mean nothing any more, so they are not committed.
   */
  #dropFormerTopics(): void {
    const { topics, load } = this.#options
    const former = this.#ownedPartitions.filter(({ topic, topicId }) => topics.get(topic)?.topicId !== topicId)
    for (const partition of former) this.#reading.remove(partition)

    const formerTopics = new Set(former.map(({ topic }) => topic))
    for (const topic of formerTopics) {
      this.#nextHeartbeatMs = 0
      const isRecreated = topics.has(topic)
      if (!isRecreated) continue

      // Stored offsets belong to the deleted topic, and only the program can reset them.
      if (load !== undefined) throw recreatedError(topic)
      this.#notify(`${recreatedError(topic).message}: beginning it anew`)
    }
  }

  /** Commits if the interval has passed or a partition is drained, and then releases the drained partitions. */
  async #commitAndRelease(): Promise<void> {
    // A reading that has stopped keeps its partitions for `#commitAndLeave`.
    const candidates = this.#reading.stopped.aborted ? [] : this.#ownedPartitions
    if (candidates.length > 0) this.#hooks.update()
    const drained = candidates.filter(({ isDrained, isLeaving }) => isDrained && !(isLeaving && this.#hooks.isBusy))
    if (drained.length === 0 && realClock.nowMs() < this.#nextCommitMs) return
    this.#nextCommitMs = realClock.nowMs() + COMMIT_INTERVAL_MS

    await this.#seeks.prepareCommits(this.#withoutAssigned(drained))
    const isCommitted = await this.#commit()

    // A heartbeat tells the coordinator what is released, and tells an outdated member what has happened.
    if (!isCommitted || drained.length > 0) this.#nextHeartbeatMs = 0
    // In the consumer protocol that heartbeat brings the new epoch, so the member keeps its partitions and commits
    // again. A classic member gets a new generation only by joining, for which it has to release them.
    if (!isCommitted && this.member instanceof ConsumerMember) return

    for (const partition of drained) this.#release(partition)
    this.#reconcile()
  }

  /** Returns those of `partitions` that are leaving this member, as opposed to being restarted. */
  #withoutAssigned(partitions: readonly AssignedPartition<Decoded>[]): AssignedPartition<Decoded>[] {
    if (partitions.length === 0) return []
    const assignedNames = new Set(this.member.assignment?.map(nameOf))
    return partitions.filter(({ name }) => !assignedNames.has(name))
  }

  async #heartbeat(): Promise<void> {
    try {
      if (this.#reading.isOver && !this.#hooks.isBusy) return
      // A group accepts no member without topics, and a pattern may match none yet. So the join is put off.
      const hasJoined = this.member.epoch > 0
      if (this.#options.topics.size === 0 && !hasJoined) {
        this.#nextHeartbeatMs = realClock.nowMs() + COMMIT_INTERVAL_MS
        return
      }

      const isMember = await this.member.heartbeat(this.#ownedPartitions)
      this.#nextHeartbeatMs = realClock.nowMs() + this.member.heartbeatIntervalMs
      if (!isMember) this.#onFenced()
      this.#reconcile()
    } catch (error) {
      if (!this.#shouldFallBackToClassic(error)) throw error
      this.#releaseAll()
      this.member = this.#createMember(ClassicMember)
    }
  }

  /** Aborts the running handlers, because their partitions may have other owners by now. */
  #onFenced(): void {
    // A reading that has stopped keeps its partitions, so that its end can report what is not committed.
    if (this.#reading.stopped.aborted) this.#reading.abandon(undefined)
    else this.#releaseAll()
  }

  /** The first code comes from a broker without the consumer protocol, and the second from a group that refuses it. */
  #shouldFallBackToClassic(error: unknown): boolean {
    const mayFallBack = this.#options.protocol === undefined && this.member instanceof ConsumerMember
    return mayFallBack && hasCode(error, ErrorCode.UnsupportedVersion, ErrorCode.GroupIdNotFound)
  }

  #createMember(MemberClass: typeof ClassicMember | typeof ConsumerMember): Member {
    return new MemberClass({ ...this.#options, coordinator: this.coordinator, instanceId: this.instanceId })
  }

  /** Stops the partitions that are no longer assigned, adds those that are missing, and tells the program. */
  #reconcile(): void {
    const reading = this.#reading
    const { topics } = this.#options
    const assignedByName = this.#readableAssignment()

    for (const partition of this.#ownedPartitions) {
      const isRevoked = !assignedByName.has(partition.name) && !partition.isLeaving
      if (!isRevoked) continue
      partition.revocationEndMs = realClock.nowMs() + (this.#options.handlersWaitMs ?? Number.POSITIVE_INFINITY)
      reading.stopPartition(partition, `${partition.name} is revoked`, true)
    }

    // An assigned partition that is still stopping is added by a later call, after its release.
    for (const [name, { topic, partition }] of assignedByName) {
      if (!reading.partitions.has(name)) reading.add(topics.get(topic)!, partition)
    }
    this.#events.announce(this.#ownedPartitions)
    if (!reading.stopped.aborted) this.#hooks.update()
  }

  /** Returns the assignment by name, without topics that have since left the subscription or were created again. */
  #readableAssignment(): Map<string, MemberPartition> {
    const assignedByName = new Map<string, MemberPartition>()
    for (const partition of this.member.assignment ?? []) {
      const leaders = this.#options.topics.get(partition.topic)
      if (leaders === undefined) continue

      const isSameTopic = partition.topicId === undefined || partition.topicId === leaders.topicId
      if (isSameTopic) assignedByName.set(nameOf(partition), partition)
    }
    return assignedByName
  }

  /** Removes the partition from the reading, and keeps what it will need if it is assigned again. */
  #release(partition: AssignedPartition<Decoded>): void {
    this.#origins.rememberProgress(partition)
    this.#seeks.keepUnfinished(partition)
    this.#reading.remove(partition)
  }

  #releaseAll(): void {
    for (const partition of this.#ownedPartitions) this.#release(partition)
  }

  #dropSeek(name: string): void {
    const hadSeek = this.#seeks.drop(name)
    if (hadSeek) this.#notify(`${name} is revoked before its seek has taken effect`)
  }

  async #beginAtCommittedOffsets(): Promise<void> {
    const waiting = this.#partitionsAwaitingOffset
    if (waiting.length === 0) return

    const committedByName = await this.coordinator.request((client) => stableOffsetsOf(client, this.groupId, waiting))
    for (const partition of waiting) {
      const committed = committedByName.get(partition.name)
      // The offset is missing while an open transaction may replace it (KIP-447). The next step asks again.
      if (committed === undefined) continue

      partition.committedOffset = committed.offset
      // A partition that has stopped during the request does not begin, so its seek must stay for the last commit.
      if (partition.isStopping) continue

      const seekTarget = this.#seeks.take(partition.name)
      const { finished } = notesOfMetadata(committed.offset, committed.metadata)
      const origin = this.#origins.choose(partition, { ...committed, finished }, seekTarget)
      this.#reading.begin(partition, origin)
    }
  }

  /** Commits every offset that is due. Resolves to false if the member's epoch is outdated. */
  async #commit(): Promise<boolean> {
    const commits: PartitionCommit<Decoded>[] = []
    for (const assigned of this.#ownedPartitions) {
      const { topic, topicId, partition, dueCommit, work } = assigned
      if (dueCommit === null) continue
      const metadata = this.metadataAt(dueCommit.offset, assigned.finishedAhead)
      commits.push({ assigned, topic, topicId, partition, ...dueCommit, metadata, finishedCount: work.finishedCount })
    }
    if (commits.length === 0) return true

    const committing = this.coordinator.request((client) => this.#sendCommit(client, commits))
    this.#lastCommit = committing
    return committing
  }

  async #sendCommit(coordinator: Client, commits: readonly PartitionCommit<Decoded>[]): Promise<boolean> {
    const member = {
      groupId: this.groupId,
      memberId: this.member.memberId,
      groupInstanceId: this.instanceId,
      generationIdOrMemberEpoch: this.member.epoch,
    }
    const errorCodes = await commitAsMember(coordinator, member, commits)

    if (errorCodes.includes(ErrorCode.OffsetMetadataTooLarge) && commits.some(({ metadata }) => metadata !== '')) {
      this.#mayCommitNotes = false
      this.#notify(
        'offset.metadata.max.bytes is too low to commit which later records are finished, so they may repeat',
      )
      const bare = commits.map((commit) => ({ ...commit, metadata: '' }))
      return this.#sendCommit(coordinator, bare)
    }

    for (const [index, { assigned, offset, finishedCount }] of commits.entries()) {
      const errorCode = errorCodes[index]!
      if (OUTDATED_MEMBER_ERRORS.has(errorCode)) return false

      if (errorCode === ErrorCode.None) {
        assigned.committedOffset = offset
        assigned.committedCount = finishedCount
      } else if (DELETED_TOPIC_ERRORS.has(errorCode)) {
        // A deleted topic must not hold up the commits of the others, so this is no error.
        assigned.leaders.refreshSoon()
      } else {
        const detail = errorCode === ErrorCode.TopicAuthorizationFailed ? assigned.topic : null
        throwIfError(errorCode, detail)
      }
    }
    return true
  }

  /** Leaves the group even if the last commit fails, and throws afterwards if records will be read again for that. */
  async #commitAndLeave(closeDeadline: AbortSignal): Promise<void> {
    await this.#seeks.prepareCommits(this.#ownedPartitions)

    // This is the reason if offsets stay uncommitted although no request has thrown.
    let reason = 'the group has rebalanced, or their topic is deleted'
    const failures = new Failures(`group ${this.groupId}`, this.#reading.options.router.notify)
    await failures
      .retry(closeDeadline, () => this.#commitWithCurrentEpoch())
      .catch((error) => {
        reason = error.message
      })

    // If leaving fails, the session timeout removes the member.
    await this.member.leave().catch(ignoreTransient)
    const error = this.uncommittedError(reason)
    if (error !== null) throw error
  }

  /** Commits. If the member's epoch is outdated, it gets the current one with a heartbeat and commits once more. */
  async #commitWithCurrentEpoch(): Promise<boolean> {
    const isCommitted = await this.#commit()
    if (isCommitted) return true
    // A member without an assignment would have to join again, which costs it its partitions.
    if (this.member.assignment === null) return false

    const isMember = await this.member.heartbeat(this.#ownedPartitions)
    if (!isMember) return false
    return this.#commit()
  }

  #notify(message: string): void {
    this.#reading.options.router.notify(`group ${this.groupId}: ${message}`)
  }
}

/** Returns whether a commit is due and matters. With stored offsets it does not, because nobody resumes from it. */
function dependsOnDueCommit<Decoded extends DecodedRecord>(partition: AssignedPartition<Decoded>): boolean {
  return partition.dueCommit !== null && partition.stored === null
}
