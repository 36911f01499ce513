// The state of a topic that has grown with its keys in order. Plain data, and pure functions on it.
// features/growth/README.md explains the steps and the terms.
import { KEY_HASHES, type KeyHash } from '../../../base/model/key-hashes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'

/** The parent still takes strays, and its children are closed. */
export const UNSEALED = -1
/** The parent refuses strays, but those that it has taken may not be committed yet. Its children are still closed. */
export const SEALED = -2
/** The parent has no record of a moved key any more, so no group needs to wait. */
export const SPENT = 0

const MOVE_PHASES = ['copying', 'following', 'inherited', 'copied', 'dropping'] as const

/** The move of one parent's keys to its children. It has ended when the parent's cut is SPENT. */
export interface KeyMove {
  readonly phase: (typeof MOVE_PHASES)[number]
  /** The children's copy is unreliable, because the parent has lost records meanwhile. So the parent drops nothing. */
  readonly isKept?: boolean
  /** These replicas have dropped the keys while the parent had `partitionEpoch`. */
  readonly droppedBy?: readonly number[]
  readonly partitionEpoch?: number
  /** The cut before it was spent. A mirror that has missed it may still have the keys in the parent. */
  readonly formerCut?: number
}

/** One growth. `to` is a multiple of `from`, so the partition `c` from `from` on has the one parent `c % from`. */
export interface GrowthStep {
  readonly from: number
  readonly to: number
  /** For each parent, UNSEALED, SEALED or its cut: an offset from which on it has no stray of this step. */
  readonly cuts: readonly number[]
  /** A compacted topic has one for each parent. */
  readonly moves?: readonly KeyMove[]
}

export interface Growth {
  readonly hash: KeyHash
  /** There is at least one. Each begins where the one before has ended, and only the last can be unfinished. */
  readonly steps: readonly GrowthStep[]
}

/** A topic as one broker's metadata has it. */
export interface TopicGrowth {
  readonly topic: string
  readonly topicId: Uuid
  readonly partitionCount: number
  /** It is null for a topic that has not grown with its keys in order. */
  readonly growth: Growth | null
  /** While the new partitions of a compacted topic are hidden, this is the growth with the step that adds them. */
  readonly comingGrowth?: Growth
  /** These hidden partitions have no leader. Their replicas are on these brokers. */
  readonly offline?: { readonly partitions: readonly number[]; readonly brokers: readonly number[] }
  /** These groups do not wait for the cuts of the steps up to that number of partitions. */
  readonly released: readonly { readonly group: string; readonly upTo: number }[]
}

/** A parent's leader asks the controller for the parent's next state. */
export interface CutReport {
  readonly topicId: Uuid
  /** This names the step. */
  readonly from: number
  readonly parent: number
  readonly leaderEpoch: number
  readonly cut: number
}

/** A part of a partition that a group must have read before it may read a child. */
export interface Cut {
  /** This names the step. */
  readonly from: number
  readonly parent: number
  /** It is negative while the offset is not known yet. */
  readonly cut: number
}

/** Where a reader has begun a parent, as far as the parent's leader can tell. */
export interface Beginning {
  /** It is LATEST, or the time that the reader has looked up. */
  readonly timestamp: number
  /** The reader has also looked up the first record, and may yet begin there if it has not fetched. */
  readonly mayBeFirst: boolean
  /** No consumer has fetched the first record meanwhile. */
  readonly isFirstUnread?: boolean
}

/** As the `toOffset` of BEGINNING, this asks for `isFirstUnread`. */
export const ASKS_FOR_UNREAD = 1
/** The offsets with `isFirstUnread` count down from here, because -1 and -2 are failures. */
const UNREAD_BELOW = -2

/** Returns the offset of a response to BEGINNING. A null beginning is unknown. */
export function offsetOfBeginning(beginning: Beginning | null): number {
  if (beginning === null) return 0
  const code = 2 * (beginning.timestamp + 1) + (beginning.mayBeFirst ? 2 : 1)
  const offset = beginning.isFirstUnread ? UNREAD_BELOW - code : code
  return Number.isSafeInteger(offset) ? offset : 0
}

export function beginningOfOffset(offset: number): Beginning | null {
  const isFirstUnread = offset < UNREAD_BELOW
  const code = isFirstUnread ? UNREAD_BELOW - offset : offset
  return code <= 0 ? null : { timestamp: Math.floor((code - 1) / 2) - 1, mayBeFirst: code % 2 === 0, isFirstUnread }
}

/** Partitions that were added to a topic, with or without order. */
export interface Addition {
  readonly from: number
  readonly to: number
  /** The wall-clock time of the controller. */
  readonly atMs: number
  /** The parents wait for clients that are slow to come back after a hang-up. */
  readonly awaitsReconnects?: true
}

/** A client whose records a broker has refused, because their keys belong in other partitions. */
export interface RefusedProducer {
  /** The topic's name. */
  readonly topic: string
  /** The client's id. */
  readonly clientId: string
  /** Its address, after a slash. */
  readonly clientHost: string
  /** The user that it has logged in as. */
  readonly principal: string
  /** The number of batches that were refused. */
  readonly batchCount: number
  /** The wall-clock time of the last refusal. */
  readonly lastMs: number
}

/** A client that has fetched from a topic, or written to it. */
export interface TopicUser {
  readonly clientId: string
  readonly clientHost: string
  /** The name and version of the client's library, or empty. */
  readonly software: string
  readonly isProducer: boolean
  /** It is silent, and may have written to the topic before. Only its software is known. */
  readonly isIdle?: true
  /** A producer has no idempotence. */
  readonly isPlain?: true
  /** Such a producer sends its records long after their timestamps, so it seems to have a backlog. */
  readonly hasBacklog?: true
}

/** A parent that producers can reach, so that it has got the strays that were sent to it. */
export interface SteadyParent {
  readonly partition: number
  /** The lowest timestamp of the strays that it has lately relayed, or null if there are none. */
  readonly oldestStrayMs: number | null
}

export function lastStepOf({ steps }: Growth): GrowthStep {
  return steps[steps.length - 1]!
}

export function isUnfinished(growth: Growth): boolean {
  return lastStepOf(growth).cuts.some((cut) => cut < 0)
}

/** Checks a growth that comes from a file or from another cluster, for a topic with that many partitions. */
export function isWellFormed({ hash, steps }: Growth, partitionCount: number): boolean {
  const isValid = ({ from, to, cuts, moves }: GrowthStep, i: number) =>
    from > 0 &&
    to > from &&
    to % from === 0 &&
    to === (steps[i + 1]?.from ?? partitionCount) &&
    cuts.length === from &&
    (moves === undefined || (moves.length === from && moves.every(({ phase }) => MOVE_PHASES.includes(phase)))) &&
    cuts.every((cut) => Number.isSafeInteger(cut) && cut >= (i === steps.length - 1 ? SEALED : 0))
  return KEY_HASHES.includes(hash) && steps.length > 0 && steps.every(isValid)
}

/** Returns whether a group may still have to wait for a parent. */
export function hasCuts({ steps }: Growth): boolean {
  return steps.some(({ cuts }) => cuts.some((cut) => cut !== SPENT))
}

/** Returns whether the partition is a child whose parent has no cut yet. */
export function isClosed(growth: Growth, partition: number): boolean {
  const { from, cuts } = lastStepOf(growth)
  return partition >= from && cuts[partition % from]! < 0
}

/** Returns the cuts that lie between a partition and the earlier records of its keys, the oldest first. */
export function cutsBefore({ steps }: Growth, partition: number): Cut[] {
  const found: Cut[] = []
  let child = partition
  for (const { from, cuts } of steps.toReversed()) {
    if (child < from) continue
    const parent = child % from
    if (cuts[parent] !== SPENT) found.unshift({ from, parent, cut: cuts[parent]! })
    child = parent
  }
  return found
}

/** Returns the partitions that the growths have added. */
export function childrenOf(growth: Growth): number[] {
  const { from } = growth.steps[0]!
  return Array.from({ length: lastStepOf(growth).to - from }, (_, i) => from + i)
}

/**
 * A leader knows the member of a group only by this number, because its requests name no group. Clients on one host
 * with the same client id share it.
 */
export function readerOf({ clientId, clientHost }: Pick<TopicUser, 'clientId' | 'clientHost'>): number {
  const text = `${clientHost} ${clientId}`
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 0x01000193) + text.charCodeAt(i)) | 0
  return hash
}

/** The clients that are built on librdkafka show that in the name or the version of their software. */
export function isLibrdkafka(software: string): boolean {
  return /rdkafka|confluent-kafka/.test(software)
}
