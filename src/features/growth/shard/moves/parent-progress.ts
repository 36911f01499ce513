// Finds out for a parent's leader when its move may enter the next phase, up to the one in which the keys are dropped.
//
// Owner: the shard, while it leads the parent in one leader epoch.

import { LATEST, LATEST_TIERED } from '../../../../base/model/offset-marks.ts'
import type { ShardCore } from '../../../../server/shard/shard-core.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { OffsetLookUp } from '../../coordinator/contract.ts'
import type { GrowthStep } from '../../model/growth.ts'
import { childrenOfParent, type MoveEvent, movingStepOf } from '../../model/key-moves.ts'
import { movingGrowthOf } from '../growth-policy.ts'
import { ParentSource, type ParentSourceOptions } from './parent-source.ts'
import { UnreadGroups, type UnreadGroupsOptions } from './unread-groups.ts'

/** Groups wait for the children's copy, which is complete moments after the cut. */
const COPY_CHECK_MS = 250
/** This check may list all groups of the cluster. */
const DROP_CHECK_MS = 2000
/** A group that has just begun has no offsets yet. Clients commit every five seconds by default. */
const FIRST_COMMIT_MS = 10_000

export interface ParentProgressOptions extends ParentSourceOptions, UnreadGroupsOptions, Pick<ShardCore, 'clock'> {
  /** The latest offset is the last stable one. It is negative if the leader does not tell. */
  readonly lookUpOffset: (lookUp: OffsetLookUp) => Promise<number>
  /** Returns the last time at which a consumer has fetched the log's first record. */
  readonly readFromStartMs: (log: PartitionLog) => number
}

export class ParentProgress {
  readonly source: ParentSource
  readonly #log: PartitionLog
  readonly #options: ParentProgressOptions
  readonly #groups: UnreadGroups
  /** An earlier leader may have seen a group begin just before this time. */
  readonly #beginMs: number
  /** By step, the time of the next check. It is Infinity while one is in flight. */
  readonly #checkAtMs = new Map<number, number>()

  constructor(log: PartitionLog, options: ParentProgressOptions) {
    this.#log = log
    this.#options = options
    this.#beginMs = options.clock.nowMs()
    this.source = new ParentSource(log, options)
    this.#groups = new UnreadGroups(log, options)
  }

  /** Calls `report`, now or later, if the move may go on. The caller asks again until the metadata shows that. */
  advance(step: GrowthStep, nowMs: number, report: (event: MoveEvent) => void): void {
    const { partition: parent } = this.#log.identity
    const { phase, isKept } = step.moves![parent]!
    if (!isKept && this.source.hasAnyDiverged(step)) report('diverged')
    if (phase === 'copying' && this.source.haveAllCaughtUp(step)) report('following')
    if (step.cuts[parent]! < 0 || nowMs < (this.#checkAtMs.get(step.from) ?? 0)) return

    if (phase === 'following') this.#check(step, this.#haveCopy(step), COPY_CHECK_MS, () => report('copied'))
    else if (phase === 'inherited' || (phase === 'copied' && !isKept))
      this.#check(step, this.#mayDrop(step, phase === 'copied'), DROP_CHECK_MS, () => report('passed'))
  }

  #check({ from }: GrowthStep, check: Promise<boolean>, intervalMs: number, onTrue: () => void): void {
    this.#checkAtMs.set(from, Number.POSITIVE_INFINITY)
    void check.then((isTrue) => {
      this.#checkAtMs.set(from, this.#options.clock.nowMs() + intervalMs)
      if (isTrue) onTrue()
    })
  }

  /** Resolves to whether every child has committed its copy, with the markers of all its transactions. */
  #haveCopy(step: GrowthStep): Promise<boolean> {
    return this.#haveAllReached(step, LATEST, step.cuts[this.#log.identity.partition]!)
  }

  async #mayDrop(step: GrowthStep, awaitsGroups: boolean): Promise<boolean> {
    const { clock, readFromStartMs } = this.#options
    const log = this.#log
    if (awaitsOwnParent(log) || !(await this.#haveCopy(step))) return false
    // A restore would otherwise find the keys in neither partition.
    const lastOffset = step.cuts[log.identity.partition]! - 1
    if (log.config.tiering.copies && !(await this.#haveAllReached(step, LATEST_TIERED, lastOffset))) return false
    if (!awaitsGroups) return true

    const sinceMs = clock.nowMs() - FIRST_COMMIT_MS
    const hasNewReader = () => Math.max(this.#beginMs, readFromStartMs(log)) >= sinceMs
    return !hasNewReader() && (await this.#groups.haveAllPassed(step)) && !hasNewReader()
  }

  async #haveAllReached(step: GrowthStep, timestamp: number, offset: number): Promise<boolean> {
    const { topic, partition: parent } = this.#log.identity
    const lookUps = childrenOfParent(step, parent).map((partition) =>
      this.#options.lookUpOffset({ topic, partition, timestamp }),
    )
    return (await Promise.all(lookUps)).every((found) => found >= offset)
  }
}

/**
 * A parent may be the child of an earlier growth. While its own parent has the keys, a new group reads them there, and
 * must still be able to skip them in the copies of both growths.
 */
function awaitsOwnParent(log: PartitionLog): boolean {
  const { partition } = log.identity
  const growth = movingGrowthOf(log)
  const earlier = growth === null ? undefined : movingStepOf(growth, partition)
  return earlier !== undefined && !earlier.moves![partition % earlier.from]!.isKept
}
