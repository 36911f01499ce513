// One topic as `group redrive` reads it or writes to it. Both go on with another leader.

import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { type Placement, placementOf } from '../../../client/admin/key-placement.ts'
import { throwIfError } from '../../../client/client.ts'
import { type FetchedBatches, readBatches } from '../../../client/fetched-batches.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { fetchWithinQuota } from '../../../client/within-quota.ts'
import { RecordSender } from '../records/record-sender.ts'

/** An evicted segment takes a while to come from its store. */
const FETCH_BOUNDS = { maxWaitMs: 5000, maxBytes: 1 << 20 }

export class RedriveTopic {
  readonly leaders: TopicLeaders
  readonly #failing = new AbortController()
  #sender: RecordSender | null = null
  #placement: Placement | null = null
  #last: (FetchedBatches & { readonly partition: number; readonly offset: number }) | null = null

  constructor(leaders: TopicLeaders) {
    this.leaders = leaders
  }

  open(): Promise<void> {
    return this.leaders.open((error) => this.#failing.abort(error))
  }

  /** Resolves to null if the log does not have the offset. The first batch may begin before it. */
  read(partition: number, offset: number): Promise<FetchedBatches | null> {
    const { leaders } = this
    return leaders.retryAtLeader(partition, this.#failing.signal, async (leader) => {
      const { bytes, data } = await fetchWithinQuota(
        leader,
        fetchRequest(leaders.topic, [[partition, offset]], FETCH_BOUNDS),
      )
      const { errorCode, recordsOffset, recordsLength, highWatermark } = data
      if (errorCode === ErrorCode.OffsetOutOfRange) return null
      throwIfError(errorCode)
      const batches = readBatches(bytes.subarray(recordsOffset, recordsOffset + Math.max(0, recordsLength)), [])
      if (batches === null && offset < highWatermark) throwIfError(ErrorCode.RequestTimedOut)
      return batches
    })
  }

  async recordAt(partition: number, offset: number): Promise<FetchedRecord | undefined> {
    const last = this.#last
    if (last?.partition !== partition || offset < last.offset || offset >= last.nextOffset) {
      const batches = await this.read(partition, offset)
      this.#last = batches && { ...batches, partition, offset }
    }
    return this.#last?.records.find((record) => record.offset === offset)
  }

  /** The record gets the present time, or retention might delete it at once. */
  async add(partition: number, { key, value, headers }: FetchedRecord): Promise<void> {
    this.#sender ??= await RecordSender.start(this.leaders, this.#failing, Codec.None)
    this.#placement ??= await this.leaders.router.atAny(0, (broker) => placementOf(broker, this.leaders.topic))
    this.#sender.add({ key, value, headers, partition: this.#placement(key, partition) })
    await this.#sender.room()
  }

  async flush(): Promise<void> {
    await this.#sender?.end()
  }
}
