// Keeps the seeks that a program has asked for until they have taken effect. `GroupReading` owns it, on the consumer's
// thread.
//
// A seek does not move a running partition. It stops the partition, waits for its handlers, and restarts it at the
// *target*, which is the place that the program has named. On its way a seek is in one of three stages:
//
// 1. **Requested**, in `PendingSeeks`. `request` records the target under the partition's name, so that it outlives the
//    `AssignedPartition` that is now stopping.
// 2. **Locating**, in `PartitionPosition.seekTarget`. The partition has stayed with this member, and `take` has handed
//    the target to its new position. The fetcher asks the leader for the offset. With that the seek is complete, and
//    the next ordinary commit records it.
// 3. **Committing**, in `AssignedPartition.resumeOverride`. The partition is leaving this member before stage 2 is
//    complete, and its next owner can learn of the seek only from the committed offset. So `prepareCommits` looks the
//    offset up, for the partition's last commit.
//
// A seek thus goes from 1 to 2 if the partition stays, and from 1 or 2 to 3 if it leaves. Stages 2 and 3 are stored in
// objects that end with the assignment, so `keepUnfinished` puts the seek back into stage 1 when those are released. If
// the partition is revoked then, `drop` ends the seek, and the program gets a notice.
//
// Invariants:
// - A partition's latest seek wins. Stage 1 always has the latest, so it is consulted first.
// - In stage 1 nothing is committed for the partition. A handler that seeks back and returns has not done its records.
import { NO_OFFSET } from '../../base/model/ids.ts'
import { ignoreTransient } from '../routing/retries.ts'
import type { AssignedPartition } from './assigned-partition.ts'
import type { DecodedRecord } from './partition-work.ts'
import { type IsolationLevel, type OffsetSpec, offsetWithinLog } from './positions.ts'

export class PendingSeeks<Decoded extends DecodedRecord> {
  readonly #isolation: IsolationLevel
  readonly #targetsByName = new Map<string, OffsetSpec>()

  constructor(isolation: IsolationLevel) {
    this.#isolation = isolation
  }

  /** This is true if no seek is in stage 1. */
  get isEmpty(): boolean {
    return this.#targetsByName.size === 0
  }

  /** Begins stage 1. A partition that has no position yet needs no restart, because it will begin at the target. */
  request(partition: AssignedPartition<Decoded>, target: OffsetSpec): void {
    this.#targetsByName.set(partition.name, target)
    if (partition.position === null && partition.resumeOverride === null) return
    partition.isSeeking = true
    partition.isStopping = true
  }

  /**
   * Returns the target for a seek to a record whose handler is running, which means "again". With the order `key`,
   * earlier records may be unfinished, or their handlers may have asked for the same. None of those is passed.
   */
  targetToRepeat({ name, work }: AssignedPartition<Decoded>): OffsetSpec {
    const { offset } = work.firstUnfinished!
    const pending = this.#targetsByName.get(name)
    const isEarlier = typeof pending === 'object' && 'offset' in pending && pending.offset < offset
    return isEarlier ? pending : { offset }
  }

  /** Removes and returns the target of a partition that is about to begin. The caller passes it on to stage 2. */
  take(name: string): OffsetSpec | undefined {
    const target = this.#targetsByName.get(name)
    this.#targetsByName.delete(name)
    return target
  }

  /**
   * Moves the unfinished seeks of the `leaving` partitions to stage 3. A seek whose look-up fails with a retriable
   * error stays in its stage, and is dropped when its partition is revoked.
   */
  async prepareCommits(leaving: readonly AssignedPartition<Decoded>[]): Promise<void> {
    const lookUps = leaving.map((partition) => this.#prepareCommit(partition).catch(ignoreTransient))
    await Promise.all(lookUps)
  }

  /** Puts an unfinished seek of a partition that is being released back into stage 1. */
  keepUnfinished(partition: AssignedPartition<Decoded>): void {
    const target = this.#unfinishedTargetOf(partition)
    if (target !== undefined) this.#targetsByName.set(partition.name, target)
  }

  /** Forgets the seek of a partition that is revoked. Returns whether there was one. */
  drop(name: string): boolean {
    return this.#targetsByName.delete(name)
  }

  async #prepareCommit(partition: AssignedPartition<Decoded>): Promise<void> {
    const target = this.#unfinishedTargetOf(partition)
    if (target === undefined) return

    const range = { start: target, isolation: this.#isolation }
    partition.resumeOverride = await offsetWithinLog(partition.leaders, partition.partition, range)
    // This forces the commit even if the member has last committed the same offset, because a transaction may have
    // committed another since.
    partition.committedOffset = NO_OFFSET

    // The program may have asked for another seek during the look-up. That one stays in stage 1.
    const latest = this.#targetsByName.get(partition.name) ?? target
    partition.isSeeking = latest !== target
    if (!partition.isSeeking) this.#targetsByName.delete(partition.name)
  }

  /** Returns the target of the partition's seek, in whichever stage that is, or undefined if none is unfinished. */
  #unfinishedTargetOf(partition: AssignedPartition<Decoded>): OffsetSpec | undefined {
    const { name, position, resumeOverride, committedOffset } = partition

    const requestedTarget = this.#targetsByName.get(name)
    if (requestedTarget !== undefined) return requestedTarget

    // Stage 3 ends with the commit. `HandlerFailures` also sets an override, to pass a record that is given up. That
    // must not be lost either, so it counts as a seek here.
    if (resumeOverride !== null) {
      const isCommitted = resumeOverride.offset === committedOffset
      return isCommitted ? undefined : { offset: resumeOverride.offset }
    }

    // Stage 2 ends when the position has an offset.
    const isLocating = position !== null && position.offset === null
    return isLocating ? position.seekTarget : undefined
  }
}
