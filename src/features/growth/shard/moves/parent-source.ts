// Serves the children of one parent with the records of their keys, and remembers how far they are.
//
// Owner: the shard, while it leads the parent in one leader epoch.

import type { LimitFunction } from 'p-limit'
import type { Crc32c } from '../../../../base/lib/crc32c.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Background } from '../../../../server/shard/background.ts'
import type { BatchCursorOptions } from '../../../../server/shard/share/batch-cursor.ts'
import type { PartitionLog } from '../../../../storage/log/partition-log.ts'
import type { GrowthStep } from '../../model/growth.ts'
import { childrenOfParent, movingStepOf } from '../../model/key-moves.ts'
import { AwaitedCursor } from '../awaited-cursor.ts'
import { movingGrowthOf } from '../growth-policy.ts'
import { endsForGood } from '../next-record.ts'
import type { ChildRead, ChildRecords } from '../parent-calls.ts'
import { childBatches } from './child-batches.ts'

/** A response covers this much of the parent, like a follower's fetch, or one batch if that is longer. */
const READ_BYTES = 1 << 20

export interface ParentSourceOptions extends BatchCursorOptions {
  readonly background: Pick<Background, 'keepKeys'>
  readonly crc32c: Crc32c
  /** It limits the reads of all parents of the shard, whose producers need the background thread too. */
  readonly turns: LimitFunction
  readonly onFailure: (error: Error, log: PartitionLog) => void
}

export class ParentSource {
  readonly leaderEpoch: number
  readonly #log: PartitionLog
  readonly #options: ParentSourceOptions
  /** These children have read up to the high watermark. */
  readonly #caughtUp = new Set<number>()
  /** These have records that the parent has lost, whose offsets it may have used again. */
  readonly #diverged = new Set<number>()

  constructor(log: PartitionLog, options: ParentSourceOptions) {
    this.#log = log
    this.#options = options
    this.leaderEpoch = log.partition.leaderEpoch
  }

  haveAllCaughtUp(step: GrowthStep): boolean {
    return childrenOfParent(step, this.#log.identity.partition).every((child) => this.#caughtUp.has(child))
  }

  hasAnyDiverged(step: GrowthStep): boolean {
    return [...this.#diverged].some((child) => child >= step.from && child < step.to)
  }

  /** Never rejects. */
  async read(request: ChildRead): Promise<ChildRecords> {
    try {
      return await this.#options.turns(() => this.#read(request))
    } catch (error) {
      this.#options.onFailure(error as Error, this.#log)
      return failure(ErrorCode.UnknownServerError)
    }
  }

  async #read({ child, fromOffset, lastFetchedEpoch }: ChildRead): Promise<ChildRecords> {
    const log = this.#log
    const { partition: parent } = log.identity
    const growth = movingGrowthOf(log)
    const step = growth === null ? undefined : movingStepOf(growth, child)
    if (step === undefined || child % step.from !== parent) return failure(ErrorCode.UnknownTopicOrPartition)
    if (!this.#isLeading) return failure(ErrorCode.NotLeaderOrFollower)

    // The child may go on only when it is stored that the parent must keep its keys.
    const { phase, isKept } = step.moves![parent]!
    const isReliedOn = !isKept && phase !== 'inherited' && phase !== 'dropping'
    if (isReliedOn && log.leaderEpochs.divergence(lastFetchedEpoch, fromOffset, log.endOffset) !== null) {
      this.#diverged.add(child)
      return failure(ErrorCode.OffsetNotAvailable)
    }

    const { highWatermark, lastStableOffset } = log
    const read = await this.#batchesBetween(fromOffset, highWatermark)
    if ('error' in read) return read
    const { batches, offset } = read
    const job = { batches, hash: growth!.hash, partitionCount: step.to, partition: child }
    const { background, crc32c } = this.#options
    const records = batches.length === 0 ? undefined : childBatches(await background.keepKeys(job), crc32c)
    if (!this.#isLeading) return failure(ErrorCode.NotLeaderOrFollower)

    if (offset >= highWatermark) this.#caughtUp.add(child)
    return {
      error: ErrorCode.None,
      offset,
      leaderEpoch: offset === fromOffset ? lastFetchedEpoch : log.leaderEpochs.at(offset - 1),
      stableOffset: offset >= highWatermark ? lastStableOffset : -1,
      isExhausted: endsForGood(log, offset) ? 1 : 0,
      ...(records && { records }),
    }
  }

  get #isLeading(): boolean {
    const { isClosed, partition } = this.#log
    return !isClosed && partition.isLeader && partition.leaderEpoch === this.leaderEpoch
  }

  async #batchesBetween(
    fromOffset: number,
    toOffset: number,
  ): Promise<{ batches: Uint8Array[]; offset: number } | ChildRecords> {
    const log = this.#log
    const batches: Uint8Array[] = []
    const cursor = new AwaitedCursor(log, this.#options)
    try {
      for (let offset = fromOffset, bytes = 0; ;) {
        if (!this.#isLeading) return failure(ErrorCode.NotLeaderOrFollower)
        offset = Math.max(offset, log.logStartOffset)
        if (offset >= toOffset || bytes >= READ_BYTES) return { batches, offset }

        if (!cursor.seek(offset, true, false)) {
          const error = await cursor.finishRead()
          if (error !== ErrorCode.None) return failure(error)
          continue
        }
        // The next batch may lie behind a gap, and beyond the high watermark.
        if (cursor.length > 0 && cursor.lastOffset >= toOffset) return { batches, offset }
        if (cursor.length > 0) batches.push(new Uint8Array(cursor.bytes()))
        bytes += cursor.length
        offset = cursor.lastOffset + 1
        cursor.forgetBefore(offset)
      }
    } finally {
      cursor.close()
    }
  }
}

export function failure(error: ErrorCode): ChildRecords {
  return { error, offset: -1, leaderEpoch: -1, stableOffset: -1, isExhausted: 0 }
}
