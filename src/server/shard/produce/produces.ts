// Routes each partition's batch to `Appends` on this shard, or to the shard that owns the partition. Batches from other
// shards and the broker's internal batches enter here too.
//
// Owner: the shard. Whoever hands over a batch holds its block. That hold ends in `Appends`, or with the result from
// another shard.

import { LIMITS } from '../../../base/config/limits.ts'
import type { TopicSettings } from '../../../base/config/topic-configs.ts'
import { Pool } from '../../../base/lib/pool.ts'
import type { Arena } from '../../../base/memory/arena.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { COUNTER } from '../../../base/observe/counters.ts'
import { produceApi } from '../../../base/wire/generated/00-produce.ts'
import { Reader } from '../../../base/wire/reader.ts'
import type { BrokersImage } from '../../../cluster/metadata/brokers.ts'
import type { PartitionImage } from '../../../cluster/metadata/topics.ts'
import type { ShardDirectory } from '../../../storage/shard-storage/disk/shard-directory.ts'
import type { PartitionRoute, Routes } from '../../../storage/shard-storage/routes.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'
import type { AppendCondition, ProduceCall, ProduceContext } from '../../api/00-produce.ts'
import { isRecordError } from '../../api/record-errors.ts'
import type { ProduceScreen, RequestPolicy } from '../../api/request-policy.ts'
import type { Background } from '../background.ts'
import { ProduceMessage, ProduceResponseMessage } from '../cross-shard/messages/produce.ts'
import type { Requester } from '../cross-shard/shard-channels.ts'
import type { MovingPartitions } from '../moving-partitions.ts'
import type { ShardCore } from '../shard-core.ts'
import type { Acknowledgements } from './acknowledgements.ts'
import type { Append, AppendCaller, InternalTransaction } from './append.ts'
import { Appends, type AppendsOptions } from './appends.ts'
import { Decompressions } from './decompressions.ts'
import { ElectionWaits } from './election-waits.ts'
import { Recompressions } from './recompressions.ts'
import { type AreRegistered, SchemaValidation } from './schema-validation.ts'
import { TransactionVerifications, type VerificationResult, type VerifiedProducer } from './transaction-verification.ts'
import type { VerificationRequests } from './verification-requests.ts'

/** A batch comes from a Produce request, or from the broker's own producer. */
type Producing = AppendCaller &
  Pick<
    ProduceCall,
    'block' | 'acks' | 'timeoutMs' | 'apiVersion' | 'transactionalId' | 'bodyOffset' | 'connectionId' | 'producerOwner'
  >

export interface ProducesOptions extends ShardCore {
  directory: ShardDirectory
  storage: Storage
  background: Background
  doorbell: number
  moving: Pick<MovingPartitions, 'keep'>
  verificationRequests: Pick<VerificationRequests, 'addPartition'>
  areRegistered: AreRegistered | undefined
  requestPolicies: readonly RequestPolicy[]
  judge: AppendsOptions['judge']
  /** Frees memory when the arena is short of it. */
  relieve: () => void
}

export class Produces implements ProduceContext {
  readonly routes: Routes
  readonly brokers: BrokersImage
  readonly arena: Arena
  readonly settingsOf: (topic: string) => TopicSettings
  readonly requestPolicies: readonly RequestPolicy[]
  readonly screens: ProduceScreen[] = []
  readonly #options: ProducesOptions
  readonly #appends: Appends
  readonly #decompressions: Decompressions
  readonly #recompressions: Recompressions
  readonly #elections = new ElectionWaits()
  readonly #verifications: TransactionVerifications
  readonly #reader = new Reader()
  readonly #request = new ProduceMessage()
  readonly #result = new ProduceResponseMessage()
  readonly #forwarded: Pool<ForwardedProduce> = new Pool(
    () => new ForwardedProduce(this.arena, this.#forwarded, this.#result),
  )
  #isClosed = false

  constructor(options: ProducesOptions) {
    this.#options = options
    this.routes = options.routes
    this.brokers = options.brokers
    this.arena = options.arena
    this.settingsOf = options.settingsOf
    this.requestPolicies = options.requestPolicies
    const { shardIndex, native, arena, arenas, storage, background, doorbell, counters, tick, relieve, log, wake } =
      options
    this.#decompressions = new Decompressions({
      native,
      arenas,
      doorbell,
      threadId: options.helperThreads.decompressor,
      onDecompressed: (append, slot) => this.#appends.onDecompressed(append, slot),
    })
    this.#recompressions = new Recompressions({
      shardIndex,
      arena,
      arenas,
      schemas: new SchemaValidation(options.areRegistered),
      recompress: (job) => background.recompress(job),
      reject: (append, error) => this.#appends.reject(append, error),
      onFailure: (error) => {
        if (!this.#isClosed) log.error({ err: error }, 'batches could not be decompressed')
      },
      relieve,
      wake,
    })
    this.#verifications = new TransactionVerifications({
      arenas,
      requests: options.verificationRequests,
      reject: (append, error) => this.#appends.reject(append, error),
      wake,
    })
    this.#appends = new Appends({
      native,
      arenas,
      commits: storage.commits,
      drainer: storage.drainer,
      directWrites: storage.directWrites,
      batches: storage.batches,
      counters,
      tick,
      lease: options.lease,
      image: options.image,
      wakeAgain: options.wakeAgain,
      decompressions: this.#decompressions,
      recompressions: this.#recompressions,
      verifications: this.#verifications,
      judge: options.judge,
      respondToShard: (append, error) => this.#respondToShard(append, error),
    })
  }

  get acknowledgements(): Acknowledgements {
    return this.#appends.acknowledgements
  }

  /** Rejects all later batches. */
  close(): void {
    this.#isClosed = true
    this.#decompressions.close()
  }

  /** The timestamp of the batches that get one in this tick. */
  get stampMs(): number {
    return this.#appends.wallMs
  }

  /** The lease goes by the machine's own clock, which shows that the process was paused. */
  beginTick(nowMs: number, wallMs: number, stampMs: number): void {
    this.#appends.wallMs = stampMs
    this.#appends.timeouts.nowMs = nowMs
    this.acknowledgements.nowMs = nowMs
    this.acknowledgements.wallMs = wallMs
    this.#recompressions.nowMs = nowMs
    this.#verifications.nowMs = nowMs
    this.#elections.nowMs = nowMs
  }

  isLeaseExpired(): boolean {
    return this.#options.lease.isExpired
  }

  isCandidate({ leader, isr }: PartitionImage): boolean {
    const { nodeId, hasFollowers } = this.#options
    return leader === nodeId || (hasFollowers && isr.includes(nodeId))
  }

  /** Appends the queued batches. Runs once a tick. */
  run(): void {
    if (!this.#elections.isEmpty) this.#elections.run((append) => this.#appends.queue(append))
    this.#appends.timeouts.run()
    this.#appends.run()
  }

  /** Returns when `run` is due at the latest, or Infinity. */
  nextDeadlineMs(): number {
    return Math.min(
      this.#recompressions.nextDeadlineMs(),
      this.#appends.timeouts.nextDeadlineMs(),
      this.#elections.nextDeadlineMs(),
      this.#verifications.nextDeadlineMs(),
    )
  }

  /** Whether `run` has something to append. */
  get hasQueued(): boolean {
    return this.#appends.hasQueued
  }

  /** Whether no batch waits to be appended. */
  get isIdle(): boolean {
    const isNoneOffloaded = this.#decompressions.isIdle && this.#recompressions.isIdle && this.#verifications.isIdle
    return !this.#appends.hasQueued && isNoneOffloaded && this.#elections.isEmpty
  }

  append(
    call: Producing,
    resultIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    condition: AppendCondition | null,
  ): void {
    this.arena.hold(call.block)
    if (route.moved === null) this.#send(call, resultIndex, route, offset, length, condition)
    else this.#options.moving.keep(() => this.#send(call, resultIndex, route, offset, length, condition))
  }

  #send(
    call: Producing,
    resultIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    condition: AppendCondition | null,
  ): void {
    const { shardIndex, counters } = this.#options
    if (route.shard !== shardIndex) {
      counters.add(COUNTER.peerProduces, 1)
      this.#forward(call, resultIndex, route, offset, length, condition)
      return
    }
    const append = this.#appends.take()
    append.arena = shardIndex
    append.block = call.block
    append.offset = offset
    append.length = length
    append.acks = call.acks
    append.connectionId = call.connectionId
    append.producerOwner = call.producerOwner
    append.timeoutMs = call.timeoutMs
    append.apiVersion = call.apiVersion
    append.transactionalId = call.transactionalId
    if (condition !== null) this.#takeCondition(append, condition)
    append.call = call
    append.resultIndex = resultIndex
    this.#queueFromClient(append, route)
  }

  /**
   * Appends an internal batch with acks=all: a coordinator's records, or a marker. The caller holds its block.
   * `timeoutMs` limits the wait for replication.
   */
  appendInternal(
    caller: AppendCaller,
    resultIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    timeoutMs: number,
    transaction: InternalTransaction = {},
  ): void {
    const append = this.#appends.take()
    append.arena = this.#options.shardIndex
    append.block = this.arena.blockOf(offset)
    append.offset = offset
    append.length = length
    append.acks = -1
    append.timeoutMs = timeoutMs
    append.apiVersion = produceApi.maxVersion
    append.isInternal = true
    append.isAdmitted = true
    append.marker = transaction.marker ?? null
    append.verification = transaction.verification ?? null
    append.call = caller
    append.resultIndex = resultIndex
    // An internal batch is appended even when the disk is full. It is small, and groups must be able to keep consuming.
    this.#queue(append, route)
    this.#options.wake()
  }

  /** Verifies that internal records may be written to the producer's transaction in that partition. */
  verifyTransaction(route: PartitionRoute, producer: VerifiedProducer): Promise<VerificationResult> {
    const log = this.routes.logOf(route)
    if (log === null) return Promise.resolve({ verification: null, error: ErrorCode.NotCoordinator })
    return this.#verifications.verify(log, producer)
  }

  /**
   * Calls `caller.onAppended(resultIndex, …)` once everything in the log is committed, or with an error after
   * `timeoutMs`.
   */
  awaitCommitted(caller: AppendCaller, resultIndex: number, route: PartitionRoute, timeoutMs: number): void {
    const log = this.routes.logOf(route)
    const append = this.#appends.take()
    append.call = caller
    append.resultIndex = resultIndex
    append.timeoutMs = timeoutMs
    if (log !== null) append.enter(log)
    if (log?.partition.isLeader) this.#appends.awaitCommitted(append, log)
    else this.#appends.complete(append, ErrorCode.NotLeaderOrFollower)
    this.#options.wake()
  }

  onShardProduce(thread: number, words: Int32Array, at: number): void {
    const request = this.#request.read(words, at)
    const append = this.#appends.take()
    append.fromShard = thread
    append.ticket = request.ticket
    append.arena = request.arena
    append.block = request.block
    append.offset = request.offset
    append.length = request.length
    append.acks = request.acks
    append.connectionId = request.connectionId
    append.producerOwner = request.producerOwner
    this.#takeCondition(append, request)
    append.timeoutMs = request.timeoutMs
    append.apiVersion = request.apiVersion
    append.transactionalId = this.#transactionalIdOf(request)
    this.#queueFromClient(append, this.routes.byHandle(request.handle))
  }

  /** The bytes are copied, because a batch that is recompressed gives its first block up. */
  #takeCondition(append: Append, { expectedOffset, conditionOffset, conditionLength }: AppendCondition): void {
    append.expectedOffset = expectedOffset
    if (conditionLength < 0) return
    const { bytes } = this.#options.arenas[append.arena]!
    append.condition = new Uint8Array(bytes.subarray(conditionOffset, conditionOffset + conditionLength))
  }

  /** The transactional id is the first field of the request's body, whose block is held with the batch. */
  #transactionalIdOf({ arena, transactionalIdOffset: offset, apiVersion }: ProduceMessage): string | null {
    if (offset < 0) return null
    const { bytes, view } = this.#options.arenas[arena]!
    this.#reader.reset(bytes, view, offset, bytes.length, LIMITS.firstRequestDecodeBytesMax)
    return this.#reader.readNullableString(apiVersion >= produceApi.flexibleFrom)
  }

  #queueFromClient(append: Append, route: PartitionRoute | undefined): void {
    const { directory, storage } = this.#options
    // No result is sent once the broker is about to stop.
    if (storage.isLost && !directory.isLost) return
    if (storage.isFull) this.#appends.reject(append, ErrorCode.KafkaStorageError)
    else this.#queue(append, route, true)
  }

  /**
   * Rejects the append if the log is not on this shard. With `mayAwaitElection` it can wait for this node to become the
   * leader.
   */
  #queue(append: Append, route: PartitionRoute | undefined, mayAwaitElection = false): void {
    const log = this.routes.logOf(route)
    if (log === null || this.#isClosed) this.#appends.reject(append, ErrorCode.NotLeaderOrFollower)
    else {
      append.enter(log)
      if (!mayAwaitElection || !this.#elections.keep(append)) this.#appends.queue(append)
    }
  }

  /**
   * The message carries a hold on the block. The shard that appends or rejects the batch releases it (see
   * `Appends.reject`).
   */
  #forward(
    call: Producing,
    resultIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    condition: AppendCondition | null,
  ): void {
    const { shardIndex, channels, metadataVersion } = this.#options
    const forwarded = this.#forwarded.take()
    forwarded.call = call
    forwarded.route = route
    route.callsInFlight++
    forwarded.resultIndex = resultIndex
    const request = this.#request
    request.ticket = channels.issueTicket(route.shard, forwarded)
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.arena = shardIndex
    request.block = call.block
    request.offset = offset
    request.length = length
    request.acks = call.acks
    request.connectionId = call.connectionId
    request.producerOwner = call.producerOwner
    request.expectedOffset = condition?.expectedOffset ?? -1
    request.conditionOffset = condition?.conditionOffset ?? 0
    request.conditionLength = condition?.conditionLength ?? -1
    request.timeoutMs = call.timeoutMs
    request.apiVersion = call.apiVersion
    request.transactionalIdOffset = call.transactionalId === null ? -1 : call.bodyOffset
    channels.request(route.shard, request)
  }

  #respondToShard(append: Append, error: number): void {
    const result = this.#result
    result.ticket = append.ticket
    result.error = error
    result.baseOffset = append.baseOffset
    result.appendTimeMs = append.appendTimeMs
    result.logStartOffset = append.log === null ? -1 : append.log.logStartOffset
    this.#options.channels.respond(append.fromShard, result)
  }
}

/** One partition's batch in flight to another shard. */
class ForwardedProduce implements Requester {
  readonly #arena: Arena
  readonly #pool: Pool<ForwardedProduce>
  readonly #result: ProduceResponseMessage
  call: Producing | null = null
  route: PartitionRoute | null = null
  resultIndex = 0

  constructor(arena: Arena, pool: Pool<ForwardedProduce>, result: ProduceResponseMessage) {
    this.#arena = arena
    this.#pool = pool
    this.#result = result
  }

  onResponse(words: Int32Array, at: number): void {
    const { resultIndex, call } = this
    const { error, baseOffset, appendTimeMs, logStartOffset } = this.#result.read(words, at)
    const { block } = call!
    this.route!.callsInFlight--
    this.call = null
    this.route = null
    this.#pool.give(this)
    call!.onAppended(resultIndex, error, baseOffset, appendTimeMs, logStartOffset)
    if (isRecordError(error)) this.#arena.release(block)
  }
}
