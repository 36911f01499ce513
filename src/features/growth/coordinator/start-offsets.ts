// Gives out the offsets at which a group is to begin partitions that it has no offsets in. Pure.
//
// Invariants: a start never replaces an offset. A consumer group without offsets gets none stored until it commits by
// itself. OffsetFetch returns a start from the moment at which it is given, also while the log does not take it,
// because a member that got no offset would begin at the end.

import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { GroupMachineOptions } from '../../../groups/coordinator/groups/contract.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import type { Groups } from '../../../groups/coordinator/groups/groups.ts'
import type { OffsetCommits } from '../../../groups/coordinator/groups/offset-commits.ts'
import type { CommittedOffset, OffsetWrite } from '../../../groups/coordinator/groups/offsets.ts'
import { CHARACTER_BYTES_MAX, TOMBSTONE_BYTES } from '../../../groups/coordinator/record-bytes.ts'
import { Timer, type Turn } from '../../../groups/coordinator/turn.ts'
import { OfferedStarts } from './offered-starts.ts'
import { canBeHeld } from './owners.ts'
import { type Starts, startOf } from './starts.ts'

const RETRY_MS = 1000
/** This bounds the value of a start in the log: its numbers, the topic's id and an empty text. */
const VALUE_BYTES_MAX = 64

export class StartOffsets {
  readonly offered = new OfferedStarts()
  readonly #turn: Turn
  readonly #groups: Groups
  readonly #commits: OffsetCommits
  readonly #options: GroupMachineOptions
  /** The starts that are not durable yet. */
  readonly #owed = new WeakMap<GroupHome, Set<Starts>>()

  constructor(turn: Turn, groups: Groups, commits: OffsetCommits, options: GroupMachineOptions) {
    this.#turn = turn
    this.#groups = groups
    this.#commits = commits
    this.#options = options
  }

  /** A group that may never commit is only offered the starts. Kafka Streams always commits. */
  give(group: Group, starts: Starts, isForNextAssignment = false): void {
    if (group.offsets.isEmpty && canBeHeld(group)) this.offered.offer(group, starts, isForNextAssignment)
    else this.#store(group, starts)
  }

  /** Runs before the commit is written, so that the starts remain if the commit's transaction aborts. */
  beforeCommit(group: Group): void {
    for (const starts of this.offered.take(group, this.#turn.wallMs)) this.#store(group, starts)
  }

  /** Returns the starts for an OffsetFetch. */
  fetch(group: Group, topic: string, topicId: Uuid, partitions: readonly number[]): Map<number, CommittedOffset> {
    const found = this.offered.fetch(group, topicId, partitions)
    for (const partition of partitions) {
      const owed = this.#owedIn(group, topic, partition)
      if (owed !== null) found.set(partition, owed)
    }
    return found
  }

  #store({ home }: Group, starts: Starts): void {
    this.#owed.set(home, (this.#owed.get(home) ?? new Set<Starts>()).add(starts))
    this.#write(home, starts, starts.from)
  }

  /** Replaces the offsets of as many of the partitions as one batch holds. The caller tries again until all have it. */
  advance(group: Group, topic: string, partitions: readonly number[], value: CommittedOffset): void {
    const writes = partitions
      .slice(0, this.#countMax(group.home, topic))
      .map((partition) => ({ topic, partition, value }))
    if (hasRoomFor(group, writes)) this.#commits.write(group, writes, () => undefined)
  }

  /** Returns the group's durable offset, or else the start that it is about to get. */
  offsetOf(group: Group, topic: string, partition: number): CommittedOffset | null {
    return group.offsets.durable(topic, partition) ?? this.#owedIn(group, topic, partition)
  }

  #owedIn({ home }: Group, topic: string, partition: number): CommittedOffset | null {
    for (const starts of this.#owed.get(home) ?? []) {
      const value = starts.topic === topic ? startOf(starts, partition) : null
      if (value !== null) return value
    }
    return null
  }

  /** Writes one batch of starts, from the partition `next` on, and then goes on with the rest. */
  #write(home: GroupHome, starts: Starts, next: number): void {
    const { topics } = this.#options
    const { topic, topicId, to } = starts
    const group = this.#groups.find(home.id)
    if (next >= to || group?.home !== home || group.state === 'Dead' || topics.idOf(topic) !== topicId) {
      this.#owed.get(home)!.delete(starts)
      return
    }

    const countMax = this.#countMax(home, topic)
    const writes: OffsetWrite[] = []
    let end = next
    for (; end < to && writes.length < countMax; end++) {
      const value = startOf(starts, end)
      if (value !== null && !group.offsets.has(topic, end)) writes.push({ topic, partition: end, value })
    }

    const retry = () => this.#turn.schedule(new Timer(() => this.#write(home, starts, next)), RETRY_MS)
    const proceed = () => this.#write(home, starts, end)
    if (writes.length === 0) proceed()
    else if (!hasRoomFor(group, writes)) retry()
    else this.#commits.write(group, writes, (error) => (error === ErrorCode.None ? proceed() : retry()))
  }

  #countMax(home: GroupHome, topic: string): number {
    const recordBytes = TOMBSTONE_BYTES + VALUE_BYTES_MAX + CHARACTER_BYTES_MAX * (home.id.length + topic.length)
    return Math.max(1, Math.floor(this.#options.settings.batchBytesMax / recordBytes))
  }
}

function hasRoomFor({ memory, offsets }: Group, writes: readonly OffsetWrite[]): boolean {
  return memory.hasRoomToGrow(writes.reduce((sum, write) => sum + offsets.addedBytesOf(write), 0))
}
