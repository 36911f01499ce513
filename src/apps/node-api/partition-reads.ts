// Reads one partition without a group, from the engine's shards or from its leader.

import { crc32c } from '../../base/lib/crc32c.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { batchLeaderEpoch, isBatchIntact } from '../../base/wire/record-batch.ts'
import { listOf } from '../../base/wire/rows.ts'
import { type Client, throwIfError } from '../../client/client.ts'
import { ISOLATION_LEVELS, type IsolationLevel } from '../../client/consumer/positions.ts'
import type { AbortedTransaction } from '../../client/fetched-batches.ts'
import { OffsetOutOfRangeError, readError, TopicNotFoundError } from '../../client/log/errors.ts'
import { batchesOf, type LogBatch } from '../../client/log/log-batch.ts'
import { offsetsAt } from '../../client/offset-requests.ts'
import { fetchRequest } from '../../client/record-requests.ts'
import { batchesIn } from '../../client/records.ts'
import { Failures, RETRY_TIMEOUT_MS } from '../../client/routing/retries.ts'
import type { TopicLeaders } from '../../client/routing/topic-leaders.ts'
import { isDamagedAt, plausiblePartOf } from '../../client/suspect-batches.ts'
import { fetchWithinQuota } from '../../client/within-quota.ts'

const WAIT_MS = 500
/** A leader says CORRUPT_MESSAGE only of records that no replica gives it. */
const FINAL_ERRORS: readonly number[] = [ErrorCode.OffsetOutOfRange, ErrorCode.CorruptMessage]

export interface PartitionReads {
  /** `timestamp` is a time, EARLIEST or LATEST. Resolves to -1 if no record is that late. */
  offsetAt(timestamp: number): Promise<number>
  /** Waits for records at the log's end. It may resolve to none, and does so soon after the signal. */
  fetch(offset: number, bytesMax: number, signal?: AbortSignal): Promise<{ batches: LogBatch[]; nextOffset: number }>
  close(): void
}

export class LeaderReads implements PartitionReads {
  readonly #leaders: TopicLeaders
  readonly #topicId: string
  readonly #partition: number
  readonly #name: string
  readonly #isolationLevel: number
  readonly #lane: string
  readonly #check: () => void
  #lastEpoch = -1
  /** The broker has found its batch at this offset intact. */
  #checkedOffset = -1

  /** `check` throws once the log is closed. */
  constructor(leaders: TopicLeaders, partition: number, isolation: IsolationLevel, check: () => void) {
    this.#leaders = leaders
    this.#topicId = leaders.topicId
    this.#partition = partition
    this.#name = `${leaders.topic}-${partition}`
    this.#isolationLevel = ISOLATION_LEVELS[isolation]
    this.#lane = leaders.router.newLane()
    this.#check = check
  }

  offsetAt(timestamp: number): Promise<number> {
    return this.#atLeader('offsets', async (leader, currentLeaderEpoch) => {
      const wanted = { topic: this.#leaders.topic, partition: this.#partition, currentLeaderEpoch }
      const [found] = await offsetsAt(leader, [wanted], timestamp, { isolationLevel: this.#isolationLevel })
      throwIfError(found!.errorCode)
      return found!.offset
    })
  }

  async fetch(offset: number, maxBytes: number, signal?: AbortSignal) {
    const request = fetchRequest(this.#leaders.topic, [[this.#partition, offset]], { maxBytes, maxWaitMs: WAIT_MS })
    request.isolationLevel = this.#isolationLevel
    const attempt = async (leader: Client, currentLeaderEpoch: number) => {
      Object.assign(request.topics.at(0).partitions.at(0), { currentLeaderEpoch, lastFetchedEpoch: this.#lastEpoch })
      const { bytes, data } = await fetchWithinQuota(leader, request)
      if (FINAL_ERRORS.includes(data.errorCode)) throw readError(data.errorCode, this.#name, offset)
      throwIfError(data.errorCode)
      const { endOffset } = data.divergingEpoch
      if (endOffset >= 0) throw new OffsetOutOfRangeError(`${this.#name} was truncated to offset ${endOffset}`)
      const records = bytes.subarray(data.recordsOffset, data.recordsOffset + Math.max(0, data.recordsLength))
      const { length, suspectOffset } = plausiblePartOf(records, offset, this.#checkedOffset === offset)
      if (suspectOffset !== null) await this.#askToCheck(leader, suspectOffset)
      const aborted = listOf(data.abortedTransactions)
      try {
        return this.#take(records.subarray(0, length), offset, aborted)
      } catch (error) {
        const intactBytes = intactBytesOf(records.subarray(0, length))
        if (intactBytes > 0) return this.#take(records.subarray(0, intactBytes), offset, aborted)
        // The first batch is corrupt. The leader gets a chance to repair it before the read fails.
        if (this.#checkedOffset === offset) throw error
        await this.#askToCheck(leader, offset)
        return { batches: [], nextOffset: offset }
      }
    }
    return this.#atLeader(this.#lane, attempt, signal).catch((error) =>
      signal?.aborted ? { batches: [], nextOffset: offset } : Promise.reject(error),
    )
  }

  close(): void {
    this.#leaders.router.drop(this.#lane, 'the read has ended')
  }

  /** Takes the whole batches, or none if one is corrupt. */
  #take(records: Uint8Array, offset: number, aborted: readonly AbortedTransaction[]) {
    let wholeBytes = 0
    let lastEpoch = this.#lastEpoch
    for (const { batch, view } of batchesIn(records)) {
      wholeBytes += batch.length
      lastEpoch = batchLeaderEpoch(view, 0)
    }
    const taken = batchesOf(records.subarray(0, wholeBytes), offset, crc32c, this.#name, aborted)
    this.#lastEpoch = lastEpoch
    return taken
  }

  async #askToCheck(leader: Client, offset: number): Promise<void> {
    const partition = { topic: this.#leaders.topic, partition: this.#partition }
    if (!(await isDamagedAt(leader, partition, offset))) this.#checkedOffset = offset
  }

  #atLeader<Result>(
    lane: string,
    send: (leader: Client, epoch: number) => Promise<Result>,
    signal = new AbortController().signal,
  ) {
    const leaders = this.#leaders
    let hasFailed = false
    return new Failures(this.#name, leaders.router.notify, RETRY_TIMEOUT_MS).retry(signal, () => {
      this.#check()
      if (leaders.topicId !== this.#topicId)
        throw new TopicNotFoundError(`${leaders.topic} was deleted and created again`)
      if (leaders.isMissing && hasFailed) throw new TopicNotFoundError(`${leaders.topic} was deleted`)
      hasFailed = true
      const { leaderId, leaderEpoch } = leaders.leadershipOf(this.#partition)
      return leaders.atLeader(leaderId, (leader) => send(leader, leaderEpoch), lane)
    })
  }
}

/** Returns the length of the batches before the first corrupt one. */
function intactBytesOf(records: Uint8Array): number {
  let length = 0
  for (const { batch } of batchesIn(records)) {
    if (!isBatchIntact(batch, crc32c)) break
    length += batch.length
  }
  return length
}
