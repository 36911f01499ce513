// One topic as `group redrive` reads it or writes to it. Both go on with another leader.

import { Codec } from '../../../base/model/codec.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { READ_COMMITTED, READ_UNCOMMITTED } from '../../../base/model/protocol-values.ts'
import { listOf } from '../../../base/wire/rows.ts'
import { type Placement, placementOf } from '../../../client/admin/key-placement.ts'
import { throwIfError } from '../../../client/client.ts'
import { type AbortedTransaction, type FetchedBatches, readBatches } from '../../../client/fetched-batches.ts'
import { nameOf } from '../../../client/partitions.ts'
import { fetchRequest } from '../../../client/record-requests.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { fetchWithinQuota } from '../../../client/within-quota.ts'
import { RecordSender } from '../records/record-sender.ts'
import { InputError } from '../terminal.ts'

/** An evicted segment takes a while to come from its store. */
const WAIT_MS = 5000
const LETTERS_BYTES = 1 << 20
/** Originals lie scattered, so a larger fetch would mostly bring records that nobody wants. */
const ORIGINALS_BYTES = 64 << 10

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
  read(partition: number, offset: number, isolation = READ_UNCOMMITTED): Promise<FetchedBatches | null> {
    const { leaders } = this
    const isOriginal = isolation === READ_COMMITTED
    const where = `offset ${offset} of ${nameOf({ topic: leaders.topic, partition })}`
    return leaders.retryAtLeader(partition, this.#failing.signal, async (leader) => {
      const maxBytes = isOriginal ? ORIGINALS_BYTES : LETTERS_BYTES
      const request = fetchRequest(leaders.topic, [[partition, offset]], { maxWaitMs: WAIT_MS, maxBytes })
      request.isolationLevel = isolation
      const { bytes, data } = await fetchWithinQuota(leader, request)
      const { errorCode, recordsOffset, recordsLength, highWatermark, lastStableOffset, abortedTransactions } = data
      if (errorCode === ErrorCode.OffsetOutOfRange) return null
      throwIfError(errorCode)
      if (isOriginal && offset >= lastStableOffset && offset < highWatermark)
        throw new InputError(`${where} waits for an open transaction: run the command again when that has ended`)

      const fetched = bytes.subarray(recordsOffset, recordsOffset + Math.max(0, recordsLength))
      const batches = readOrRefuse(fetched, abortedTransactions ? listOf(abortedTransactions) : [], where)
      if (batches === null && offset < highWatermark) throwIfError(ErrorCode.RequestTimedOut)
      return batches
    })
  }

  /** It finds no record of an aborted transaction, whose return would commit it. */
  async recordAt(partition: number, offset: number): Promise<FetchedRecord | undefined> {
    const last = this.#last
    if (last?.partition !== partition || offset < last.offset || offset >= last.nextOffset) {
      const batches = await this.read(partition, offset, READ_COMMITTED)
      this.#last = batches && { ...batches, partition, offset }
    }
    return this.#last?.records.find((record) => record.offset === offset)
  }

  /** The record gets the present time, or retention might delete it at once. */
  async add(partition: number, { key, value, headers }: FetchedRecord): Promise<void> {
    // The record may fit its topic only because it was compressed, and every client reads gzip.
    this.#sender ??= await RecordSender.start(this.leaders, this.#failing, Codec.Gzip)
    this.#placement ??= await this.leaders.router.atAny(0, (broker) => placementOf(broker, this.leaders.topic))
    this.#sender.add({ key, value, headers, partition: this.#placement(key, partition) })
    await this.#sender.room()
  }

  async flush(): Promise<void> {
    await this.#sender?.end()
  }
}

function readOrRefuse(bytes: Uint8Array, aborted: readonly AbortedTransaction[], where: string): FetchedBatches | null {
  try {
    return readBatches(bytes, aborted)
  } catch (error) {
    throw new InputError(`the batch at ${where} cannot be read: ${(error as Error).message}`)
  }
}
