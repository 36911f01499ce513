// Keeps the held children out of the assignments of groups, and rebalances a group when one of them may be read. Pure.
//
// A Fetch names no group, so the assignment is the only place for this. Nothing is stored: a child that is neither held
// nor assigned calls for a rebalance, and a new coordinator finds that out in the same way.

import type { Uuid } from '../../../base/model/uuid.ts'
import { ClassicGroup } from '../../../groups/coordinator/groups/classic/group.ts'
import { PROVISIONAL } from '../../../groups/coordinator/groups/classic/rebalance.ts'
import type { Candidate } from '../../../groups/coordinator/groups/consumer/assignors.ts'
import type { ConsumerGroup } from '../../../groups/coordinator/groups/consumer/group.ts'
import type { GroupTopics } from '../../../groups/coordinator/groups/contract.ts'
import type { Group, GroupHome } from '../../../groups/coordinator/groups/group.ts'
import type { Groups } from '../../../groups/coordinator/groups/groups.ts'
import type { Cause } from '../../../groups/coordinator/groups/history.ts'
import {
  count,
  each,
  filter,
  type Partitions,
  partitionsOf,
  some,
  union,
} from '../../../groups/coordinator/groups/modern/partitions.ts'
import type { Assignments } from '../../../groups/coordinator/groups/policy.ts'
import { Timer, type Turn } from '../../../groups/coordinator/turn.ts'
import { withReadable } from './classic-assignments.ts'
import type { GroupGrowths } from './contract.ts'
import type { CurrentMetadata } from './current-metadata.ts'
import type { Holds } from './holds.ts'
import { assignorOf, canBeHeld, claimsOf, namedIn, ownersOf } from './owners.ts'
import { spread } from './spread.ts'

/** A commit frees a child this much later at most, which is little beside the rebalance that follows. */
const REVIEW_MS = 250
/** The children of many parents open one after another. Each rebalance takes all that have opened in this time. */
const REBALANCE_INTERVAL_MS = 3000
/** A rebalance stops an eager group. While more children are to come, it reads this many times as long in between. */
const READING_PER_PAUSE = 4
const READING_MS_MAX = 30_000
/**
 * A leader that omits children probably knows the old number of partitions. The interval doubles with each try, so
 * these take about as long as `metadata.max.age.ms`. After that its assignor is taken to omit them on purpose.
 */
const STALE_LEADER_TRIES_MAX = 7

const OPENED: Cause = {
  kind: 'topics',
  member: null,
  reason: 'it may now read more partitions of a topic that has grown',
}

const RECALLED: Cause = {
  kind: 'topics',
  member: null,
  reason: 'it has no commit in a partition of a topic that has grown, and must show where it begins there',
}

export interface HeldAssignmentsParts {
  readonly turn: Turn
  readonly groups: Groups
  readonly topics: GroupTopics
  readonly growths: GroupGrowths
  readonly holds: Holds
  readonly metadata: CurrentMetadata
  readonly rebalance: (group: ClassicGroup | ConsumerGroup, cause: Cause) => void
}

interface Pacing {
  /** The interval until the next rebalance counts from here. */
  lastRebalanceMs: number
  /** The time for which members of an eager group have waited for the others, since it was last asked to rebalance. */
  pauseMs: number
  /** The number of assignments in a row that have omitted partitions of a grown topic. */
  staleCount: number
  mustRefreshLeader: boolean
}

export class HeldAssignments {
  readonly #parts: HeldAssignmentsParts
  /** By group id, the grown topics of which the group may still lack partitions. */
  readonly #watched = new Map<string, Set<string>>()
  readonly #pacings = new WeakMap<GroupHome, Pacing>()
  readonly #timer = new Timer(() => this.#reviewAll())

  constructor(parts: HeldAssignmentsParts) {
    this.#parts = parts
  }

  /** Watches the groups that read these topics. Those that have not grown in order are skipped. */
  watchReaders(topics: readonly string[]): void {
    const { groups, growths } = this.#parts
    for (const topic of topics.filter((each) => growths.hasGrown(each))) {
      for (const group of groups.all())
        if (canBeHeld(group) && group.members.size > 0 && group.isSubscribedTo(topic)) this.#watch(group, topic)
    }
  }

  /** Takes the held children out of the targets of a consumer group (KIP-848), and spreads the other partitions. */
  restrictTargets(
    group: ConsumerGroup,
    assignor: string,
    members: readonly Candidate[],
    targets: readonly Partitions[],
  ): readonly Partitions[] {
    this.#parts.holds.onAssigning(group)
    const held = new Map<Uuid, ReadonlySet<number>>()
    for (const topic of group.topicNames()) {
      const partitions = this.#heldAndWatched(group, topic)
      if (partitions !== null && partitions.size > 0) held.set(this.#parts.topics.idOf(topic)!, partitions)
    }
    if (held.size === 0) return targets
    const all = partitionsOf(targets.flatMap((target) => [...each(target)]))
    const readable = filter(all, (topicId, partition) => !held.get(topicId)?.has(partition))
    return spread(members, targets, readable, assignor === 'range')
  }

  /**
   * Takes the held children out of the assignments of a classic group's leader. The leader may know of partitions that
   * this broker has not heard of, and those may be children. `onRestricted` then waits until the metadata is proven to
   * be current. A partition that is still unknown then does not exist, and stays in the assignment as in Kafka.
   *
   * Without a proof, the group goes on with the known partitions, and rebalances when there is one.
   */
  restrictAssignments(group: ClassicGroup, given: Assignments, onRestricted: (assignments: Assignments) => void): void {
    if (!canBeHeld(group)) {
      onRestricted(given)
      return
    }
    const { topics, holds, metadata } = this.#parts
    holds.onAssigning(group)
    const { generation } = group
    const assigned = filter(
      partitionsOf([...given.values()].flatMap((bytes) => [...each(namedIn(bytes))])),
      (_, partition) => partition >= 0,
    )
    const isUnknown = (topic: string, partition: number) => partition >= (topics.shapeOf(topic)?.partitionCount ?? 0)

    const make = () => onRestricted(this.#withoutHeld(group, given, assigned, () => false))
    const isWanted = () => group.state === 'CompletingRebalance' && group.generation === generation
    const onUnproven = () => {
      this.#makeProvisional(group)
      onRestricted(this.#withoutHeld(group, given, assigned, isUnknown))
    }
    if (some(assigned, isUnknown)) metadata.decide(group.home, { isWanted, make, onUnproven })
    else make()
  }

  /** Returns true once after the group's leader has omitted partitions. A lost connection makes a client refresh. */
  takeRefresh(group: ClassicGroup, memberId: string): boolean {
    const pacing = this.#pacings.get(group.home)
    if (pacing?.mustRefreshLeader !== true || memberId !== group.leaderId) return false
    pacing.mustRefreshLeader = false
    return true
  }

  #makeProvisional(group: ClassicGroup): void {
    const { groups, metadata, rebalance } = this.#parts
    group.isProvisional = true
    metadata.decide(group.home, {
      isWanted: () => group.isProvisional && group.state !== 'PreparingRebalance' && groups.find(group.id) === group,
      make: () => rebalance(group, PROVISIONAL),
    })
  }

  #withoutHeld(
    group: ClassicGroup,
    given: Assignments,
    assigned: Partitions,
    isWithheld: (topic: string, partition: number) => boolean,
  ): Assignments {
    const { turn, topics } = this.#parts
    const held = new Map<string, ReadonlySet<number>>()
    for (const topic of assigned.keys()) {
      const ofTopic = this.#heldAndWatched(group, topic)
      if (ofTopic !== null) held.set(topic, ofTopic)
    }
    if (held.size === 0 && !some(assigned, isWithheld)) return given

    // A cooperative leader leaves out the partitions that it moves, until their owners have given them up.
    const countOf = (topic: string) => topics.shapeOf(topic)?.partitionCount ?? 0
    const claims = partitionsOf([...group.members.values()].flatMap((member) => [...each(claimsOf(group, member))]))
    const exists = (topic: string, partition: number) =>
      assigned.has(topic) && partition >= 0 && partition < countOf(topic)
    const known = union(assigned, filter(claims, exists))

    const pacing = this.#pacingOf(group)
    const isStale = [...held.keys()].some((topic) => known.get(topic)!.size < countOf(topic))
    pacing.staleCount = isStale ? pacing.staleCount + 1 : 0
    pacing.mustRefreshLeader = isStale && pacing.staleCount <= STALE_LEADER_TRIES_MAX
    // A member that gives up a partition rejoins by itself, and needs the time for that.
    if (claims.size > 0) pacing.lastRebalanceMs = turn.nowMs

    const readable = filter(
      known,
      (topic, partition) => !held.get(topic)?.has(partition) && !isWithheld(topic, partition),
    )
    return count(readable) === count(known) ? given : withReadable(group, given, known, readable)
  }

  /** Returns null for a topic that has not grown in order. */
  #heldAndWatched(group: Group, topic: string): ReadonlySet<number> | null {
    const { topics, growths, holds } = this.#parts
    const topicId = growths.hasGrown(topic) ? topics.idOf(topic) : undefined
    if (topicId === undefined) return null
    this.#watch(group, topic)
    return holds.heldIn(group, topic, topicId).partitions
  }

  #watch({ id }: Group, topic: string): void {
    if (this.#watched.size === 0) this.#parts.turn.schedule(this.#timer, REVIEW_MS)
    this.#watched.set(id, (this.#watched.get(id) ?? new Set<string>()).add(topic))
  }

  #reviewAll(): void {
    const { turn, groups, holds } = this.#parts
    for (const [id, topics] of this.#watched) {
      const group = groups.find(id)
      if (canBeHeld(group) && group.members.size > 0) this.#review(group, topics)
      else topics.clear()
      if (topics.size > 0) continue
      this.#watched.delete(id)
      if (group !== undefined) holds.endIfStopped(group)
    }
    if (this.#watched.size > 0) turn.schedule(this.#timer, REVIEW_MS)
  }

  /** Removes the topics of which the group has every partition, or none. */
  #review(group: ClassicGroup | ConsumerGroup, watched: Set<string>): void {
    const { turn, topics, growths, holds, rebalance } = this.#parts
    const isSettled =
      group instanceof ClassicGroup ? group.state === 'Stable' : group.epoch === group.epochs.targetEpoch
    const pacing = this.#pacingOf(group)
    if (group instanceof ClassicGroup && group.awaitingJoinCount > 0 && assignorOf(group)?.isEager) {
      pacing.pauseMs += REVIEW_MS
      pacing.lastRebalanceMs = turn.nowMs
    }
    const hasMoves = (topic: string) => growths.growthOf(topic)?.steps.some(({ moves }) => moves) === true
    const opened: string[] = []
    let awaitsMore = false
    let isRecalling = false
    for (const topic of watched) {
      const shape = topics.shapeOf(topic)
      const held = shape && holds.heldIn(group, topic, shape.id)
      if (held !== undefined && !isSettled) continue
      awaitsMore ||= (held?.partitions.size ?? 0) > 0

      const owners = shape && ownersOf(group, topic, shape.id)
      // A classic group without any partition has an assignor that leaves the topic out, unless its keys move.
      const mayHaveNone = (group.kind === 'consumer' || hasMoves(topic)) && group.isSubscribedTo(topic)
      const isRead = owners !== undefined && (owners.size > 0 || mayHaveNone)
      isRecalling ||= held?.recalled.some((parent) => owners!.has(parent)) === true
      const lacking = isRead ? range(shape!.partitionCount).filter((partition) => !owners.has(partition)) : []
      if (lacking.length === 0 || pacing.staleCount > STALE_LEADER_TRIES_MAX) watched.delete(topic)
      else if (lacking.some((partition) => !held!.partitions.has(partition))) opened.push(topic)
    }

    const readingMs = awaitsMore ? Math.min(READING_PER_PAUSE * pacing.pauseMs, READING_MS_MAX) : 0
    const intervalMs = Math.max(REBALANCE_INTERVAL_MS * 2 ** pacing.staleCount, readingMs)
    if ((opened.length === 0 && !isRecalling) || turn.nowMs < pacing.lastRebalanceMs + intervalMs) return
    pacing.pauseMs = 0
    // A recalled parent is given back without a wait.
    if (!isRecalling) pacing.lastRebalanceMs = turn.nowMs
    // The next assignment that has the topic is watched again, so an assignor that leaves it out is asked only once.
    for (const topic of opened) if (ownersOf(group, topic, topics.idOf(topic)!).size === 0) watched.delete(topic)
    rebalance(group, opened.length > 0 ? OPENED : RECALLED)
  }

  #pacingOf({ home }: Group): Pacing {
    const pacing = this.#pacings.get(home) ?? {
      lastRebalanceMs: Number.NEGATIVE_INFINITY,
      pauseMs: 0,
      staleCount: 0,
      mustRefreshLeader: false,
    }
    this.#pacings.set(home, pacing)
    return pacing
  }
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i)
}
