// The requests of one transactional id to its coordinator. It uses the first transaction protocol, which all brokers
// serve.
//
// Invariant: after an abort or a lost response the next transaction has a new epoch, so no late request can become part
// of it.
import { ErrorCode } from '../../base/model/error-codes.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import { addPartitionsToTxnApi } from '../../base/wire/generated/24-add-partitions-to-txn.ts'
import { addOffsetsToTxnApi } from '../../base/wire/generated/25-add-offsets-to-txn.ts'
import { endTxnApi } from '../../base/wire/generated/26-end-txn.ts'
import { txnOffsetCommitApi } from '../../base/wire/generated/28-txn-offset-commit.ts'
import { type Client, hasCode, RefusedError, throwIfError } from '../client.ts'
import { byTopic, type TopicPartition, topicRows } from '../partitions.ts'
import { CoordinatorConnection } from '../routing/coordinator-connection.ts'
import { KeyType } from '../routing/metadata.ts'
import { isTransient, retrying } from '../routing/retries.ts'
import type { Router } from '../routing/router.ts'
import { type Identity, initProducer, NO_PRODUCER } from './identity.ts'
import type { Producer } from './partition-queue.ts'
import type { PartitionWriter } from './partition-writer.ts'

const ADD_PARTITIONS = { ...addPartitionsToTxnApi, maxVersion: 3 }
const ADD_OFFSETS = { ...addOffsetsToTxnApi, maxVersion: 3 }
const COMMIT_OFFSETS = { ...txnOffsetCommitApi, minVersion: 3, maxVersion: 3 }
const END = { ...endTxnApi, maxVersion: 3 }
/** The markers of the last transaction take about this long. */
const BACKOFF_MS_MIN = 2

/** The member of a group whose offsets a transaction commits. */
export interface OffsetOwner {
  readonly groupId: string
  readonly coordinator: CoordinatorConnection
  readonly metadata: string
  /** Throws if the member no longer has the partitions. */
  identity(): { readonly memberId: string; readonly generationId: number; readonly groupInstanceId: string | null }
}

export class TransactionSession implements Identity {
  readonly transactionalId: string
  /** The coordinator may have taken an EndTxn of this transaction. */
  isEndInDoubt = false
  readonly #router: Router
  readonly #coordinator: CoordinatorConnection
  readonly #added = new Set<PartitionWriter>()
  #begun = new WeakSet<PartitionWriter>()
  #producer = NO_PRODUCER
  #timeoutMs = 0
  #needsEpoch = true
  #isEpochInDoubt = false
  /** How the transaction that the coordinator may have must end; null if it has none. */
  #ending: 'abort' | 'commit' | null = null

  constructor(router: Router, transactionalId: string) {
    this.#router = router
    this.transactionalId = transactionalId
    this.#coordinator = new CoordinatorConnection(transactionalId, router, KeyType.Transaction)
  }

  /** Resolves to whether the epoch is new, so that sequences begin again. */
  async begin(timeoutMs: number): Promise<boolean> {
    await this.#end()
    this.isEndInDoubt = false
    this.#added.clear()
    this.#needsEpoch ||= timeoutMs !== this.#timeoutMs
    if (!this.#needsEpoch) return false
    this.#timeoutMs = timeoutMs
    this.#producer = await this.#call((coordinator) => this.#nextEpoch(coordinator))
    this.#begun = new WeakSet()
    this.#needsEpoch = false
    return true
  }

  isReady(writer: PartitionWriter): boolean {
    return writer.queue.producer !== null && this.#added.has(writer)
  }

  async prepare(writers: readonly PartitionWriter[]): Promise<void> {
    const broken = writers.find((writer) => writer.queue.producer === null && this.#begun.has(writer))
    if (broken !== undefined) throw broken.lastError ?? new RefusedError(ErrorCode.OutOfOrderSequenceNumber, null)
    this.#ending = 'abort'
    const isTopicMissing = await this.#call(async (coordinator) => {
      const { resultsByTopicV3AndBelow } = await coordinator.request(ADD_PARTITIONS, {
        transactions: [],
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.#producer.producerId,
        v3AndBelowProducerEpoch: this.#producer.producerEpoch,
        v3AndBelowTopics: byTopic(writers).map(({ topic, partitions }) => ({ name: topic, partitions })),
      })
      const codes = resultsByTopicV3AndBelow.flatMap((topic) =>
        topic.resultsByPartition.map((each) => each.partitionErrorCode),
      )
      if (codes.includes(ErrorCode.UnknownTopicOrPartition)) return true
      for (const code of codes) if (code !== ErrorCode.OperationNotAttempted) throwIfError(code)
      return false
    })
    // The sender retries this, since only it can tell a deleted topic from a new one.
    if (isTopicMissing) throwIfError(ErrorCode.UnknownTopicOrPartition)
    for (const writer of writers) {
      writer.queue.producer = this.#producer
      this.#begun.add(writer)
      this.#added.add(writer)
    }
  }

  async addOffsets(owner: OffsetOwner, offsets: readonly (TopicPartition & { offset: number; epoch: number })[]) {
    const request = { transactionalId: this.transactionalId, ...this.#producer, groupId: owner.groupId }
    const topics = topicRows(offsets, ({ offset, epoch }) => {
      return { committedOffset: offset, committedLeaderEpoch: epoch, committedMetadata: owner.metadata }
    })
    this.#ending = 'abort'
    await this.#call(async (at) => throwIfError((await at.request(ADD_OFFSETS, request)).errorCode))
    await this.#call(async (at) => {
      const response = await at.request(COMMIT_OFFSETS, {
        ...request,
        ...owner.identity(),
        topics: topics.map((topic) => ({ ...topic, topicId: ZERO_UUID })),
      })
      for (const { errorCode } of response.topics.flatMap(({ partitions }) => partitions)) throwIfError(errorCode)
    }, owner.coordinator)
  }

  commit(): Promise<void> {
    this.#ending &&= 'commit'
    return this.#end()
  }

  /** A commit that has begun stays one. If the coordinator cannot be reached, the next `begin` ends the transaction. */
  async abort(): Promise<void> {
    this.#needsEpoch = true
    if (this.#ending === 'abort') await this.#end().catch(() => undefined)
  }

  /**
   * A new coordinator does not recognize the retry of a request that has raised the epoch. Only after such a doubt, and
   * only by one epoch, does the producer take a higher epoch for its own. At worst it then fences a successor, as a
   * restart would.
   */
  async #nextEpoch(coordinator: Client): Promise<Producer> {
    const wasInDoubt = this.#isEpochInDoubt
    this.#isEpochInDoubt = false
    try {
      return await initProducer(coordinator, this.transactionalId, this.#timeoutMs, false, this.#producer)
    } catch (error) {
      this.#isEpochInDoubt = isTransient(error)
      if (!wasInDoubt || !hasCode(error, ErrorCode.ProducerFenced)) throw error
      this.#producer = { ...this.#producer, producerEpoch: this.#producer.producerEpoch + 1 }
      return this.#nextEpoch(coordinator)
    }
  }

  async #end(): Promise<void> {
    if (this.#ending === null) return
    const request = { transactionalId: this.transactionalId, ...this.#producer, committed: this.#ending === 'commit' }
    try {
      await this.#call(async (coordinator) => {
        const wasInDoubt = this.isEndInDoubt
        this.isEndInDoubt = true
        const { errorCode } = await coordinator.request(END, request)
        if (errorCode === ErrorCode.ProducerFenced) this.isEndInDoubt = wasInDoubt
        // The coordinator has not heard of a transaction whose first request has failed.
        if (request.committed || errorCode !== ErrorCode.InvalidTxnState) throwIfError(errorCode)
      })
      this.#ending = null
    } catch (error) {
      if (!isTransient(error)) this.#ending = null
      throw error
    }
  }

  #call<Result>(send: (coordinator: Client) => Promise<Result>, coordinator = this.#coordinator): Promise<Result> {
    const mayRetry = (error: unknown) => {
      if (!hasCode(error, ErrorCode.ConcurrentTransactions)) this.#needsEpoch = true
      return isTransient(error) && !this.#router.closed.aborted
    }
    return retrying({ timeoutMs: this.#timeoutMs, backoffMsMin: BACKOFF_MS_MIN, mayRetry }, () =>
      coordinator.request(send),
    )
  }
}
