// Produce requests: each partition's batch goes into the path of appends, or to the shard that the partition lives on. So do
// the batches that come from other shards, and the broker's own.
//
// Owner: the shard. Whoever hands over a batch holds its block for it; that hold ends in `Appends`, or with the answer of
// another shard.
import type { ProduceCall, ProduceContext } from '../../api/00-produce.ts'
import { isOfRecords } from '../../api/record-errors.ts'
import { LIMITS } from '../../config/limits.ts'
import type { TopicSettings } from '../../config/topic-configs.ts'
import { Pool } from '../../lib/pool.ts'
import type { Arena, ArenaView } from '../../memory/arena.ts'
import type { BrokersImage } from '../../metadata/brokers.ts'
import type { PartitionImage } from '../../metadata/topics.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import type { Native } from '../../native/contract.ts'
import { COUNTER, type Counters } from '../../observe/counters.ts'
import type { TickClock } from '../../observe/histograms.ts'
import type { Log } from '../../observe/log.ts'
import type { ShardDirectory } from '../../storage/disk/shard-directory.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import type { Storage } from '../../storage/storage.ts'
import { produceApi } from '../../wire/generated/00-produce.ts'
import { Reader } from '../../wire/reader.ts'
import type { Background } from '../background.ts'
import { ProduceAnswer, ProduceMessage } from '../cross-shard/messages/produce.ts'
import type { Asker, ShardChannels } from '../cross-shard/shard-channels.ts'
import type { MovingPartition } from '../moving-partition.ts'
import type { Append, AppendCaller, OwnTransaction } from './append.ts'
import { Appends } from './appends.ts'
import { Decompressions } from './decompressions.ts'
import { ElectionWaits } from './election-waits.ts'
import { Recompressions } from './recompressions.ts'
import { type CheckAnswer, type CheckedProducer, TransactionVerifications } from './transaction-verification.ts'
import type { VerificationRequests } from './verification-requests.ts'

export interface ProducesOptions {
  shardIndex: number
  nodeId: number
  /** See `ShardOptions`. */
  hasFollowers: boolean
  native: Native
  arena: Arena
  arenas: readonly ArenaView[]
  routes: Routes
  brokers: BrokersImage
  settingsOf: (topic: string) => TopicSettings
  directory: ShardDirectory
  storage: Storage
  background: Background
  doorbell: number
  peers: ShardChannels
  moving: Pick<MovingPartition, 'keep'>
  counters: Counters
  tick: TickClock
  metadataVersion: () => number
  transactionQuestions: Pick<VerificationRequests, 'addPartition'>
  /** Memory runs short. */
  relieve: () => void
  log: Log
  /** Has a tick run soon, if none is under way. */
  wake: () => void
}

export class Produces implements ProduceContext {
  readonly routes: Routes
  readonly brokers: BrokersImage
  readonly arena: Arena
  readonly settingsOf: (topic: string) => TopicSettings
  readonly #options: ProducesOptions
  readonly #appends: Appends
  readonly #openings: Decompressions
  readonly #recodings: Recompressions
  readonly #elections = new ElectionWaits()
  readonly #checks: TransactionVerifications
  readonly #reader = new Reader()
  readonly #request = new ProduceMessage()
  readonly #answer = new ProduceAnswer()
  readonly #asked: Pool<AskedProduce> = new Pool(() => new AskedProduce(this.arena, this.#asked, this.#answer))
  #isClosed = false

  constructor(options: ProducesOptions) {
    this.#options = options
    this.routes = options.routes
    this.brokers = options.brokers
    this.arena = options.arena
    this.settingsOf = options.settingsOf
    const { shardIndex, native, arena, arenas, storage, background, doorbell, counters, tick, relieve, log, wake } =
      options
    this.#openings = new Decompressions({
      native,
      arenas,
      doorbell,
      onOpened: (append, slot) => this.#appends.onOpened(append, slot),
    })
    this.#recodings = new Recompressions({
      shardIndex,
      arena,
      arenas,
      recode: (job) => background.recode(job),
      refuse: (append, error) => this.#appends.refuse(append, error),
      onFailure: (error) => {
        if (!this.#isClosed) log.error({ err: error }, 'batches could not be opened')
      },
      relieve,
      wake,
    })
    this.#checks = new TransactionVerifications({
      arenas,
      questions: options.transactionQuestions,
      refuse: (append, error) => this.#appends.refuse(append, error),
      wake,
    })
    this.#appends = new Appends({
      native,
      arenas,
      journal: () => storage.journal,
      drainer: storage.drainer,
      directWrites: storage.directWrites,
      batches: storage.batches,
      counters,
      tick,
      openings: this.#openings,
      recodings: this.#recodings,
      checks: this.#checks,
      answerPeer: (append, error) => this.#answerPeer(append, error),
    })
  }

  /** From here on all that comes is refused. */
  close(): void {
    this.#isClosed = true
    this.#openings.close()
  }

  beginTick(nowMs: number, wallMs: number): void {
    this.#appends.wallMs = wallMs
    this.#appends.timeouts.nowMs = nowMs
    this.#recodings.nowMs = nowMs
    this.#checks.nowMs = nowMs
    this.#elections.nowMs = nowMs
  }

  isCandidate({ leader, isr }: PartitionImage): boolean {
    const { nodeId, hasFollowers } = this.#options
    return leader === nodeId || (hasFollowers && isr.includes(nodeId))
  }

  /** Appends what has come. Once a tick. */
  run(): void {
    if (!this.#elections.isEmpty) this.#elections.run((append) => this.#appends.queue(append))
    this.#appends.timeouts.run()
    this.#appends.run()
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(
      this.#recodings.nextDeadlineMs(),
      this.#appends.timeouts.nextDeadlineMs(),
      this.#elections.nextDeadlineMs(),
      this.#checks.nextDeadlineMs(),
    )
  }

  /** Whether `run` has something to append. */
  get hasQueued(): boolean {
    return this.#appends.hasQueued
  }

  /** Nothing waits to be appended. */
  get isIdle(): boolean {
    const isNoneElsewhere = this.#openings.isIdle && this.#recodings.isIdle && this.#checks.isIdle
    return !this.#appends.hasQueued && isNoneElsewhere && this.#elections.isEmpty
  }

  append(call: ProduceCall, answerIndex: number, route: PartitionRoute, offset: number, length: number): void {
    this.arena.hold(call.block)
    if (route.moved === null) this.#send(call, answerIndex, route, offset, length)
    else this.#options.moving.keep(() => this.#send(call, answerIndex, route, offset, length))
  }

  #send(call: ProduceCall, answerIndex: number, route: PartitionRoute, offset: number, length: number): void {
    const { shardIndex, counters } = this.#options
    if (route.shard !== shardIndex) {
      counters.add(COUNTER.peerProduces, 1)
      this.#ask(call, answerIndex, route, offset, length)
      return
    }
    const append = this.#appends.take()
    append.arena = shardIndex
    append.block = call.block
    append.offset = offset
    append.length = length
    append.acks = call.acks
    append.timeoutMs = call.timeoutMs
    append.apiVersion = call.apiVersion
    append.transactionalId = call.transactionalId
    append.call = call
    append.answerIndex = answerIndex
    this.#queueOfClient(append, route)
  }

  /**
   * A batch of the broker's own, acks=all: records, or a transaction's marker. Its block is held for it. `timeoutMs`: how long it waits
   * for other replicas.
   */
  appendOwn(
    caller: AppendCaller,
    answerIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    timeoutMs: number,
    transaction: OwnTransaction = {},
  ): void {
    const append = this.#appends.take()
    append.arena = this.#options.shardIndex
    append.block = this.arena.blockOf(offset)
    append.offset = offset
    append.length = length
    append.acks = -1
    append.timeoutMs = timeoutMs
    append.apiVersion = produceApi.maxVersion
    append.isOwn = true
    append.isAdmitted = true
    append.marker = transaction.marker ?? null
    append.check = transaction.check ?? null
    append.call = caller
    append.answerIndex = answerIndex
    // Also while the disk is full: it is little, and groups go on reading.
    this.#queue(append, route)
    this.#options.wake()
  }

  /** Asks whether records of the broker's own may be written into a transaction of that partition. */
  checkTransaction(route: PartitionRoute, producer: CheckedProducer): Promise<CheckAnswer> {
    const log = this.routes.logOf(route)
    if (log === null) return Promise.resolve({ check: null, error: ErrorCode.NotCoordinator })
    return this.#checks.check(log, producer)
  }

  /** Calls `caller.onAppended(answerIndex, …)` when all that the log has is committed, or with an error after `timeoutMs`. */
  awaitCommitted(caller: AppendCaller, answerIndex: number, route: PartitionRoute, timeoutMs: number): void {
    const log = this.routes.logOf(route)
    const append = this.#appends.take()
    append.call = caller
    append.answerIndex = answerIndex
    append.timeoutMs = timeoutMs
    if (log !== null) append.enter(log)
    if (log?.partition.isLeader) this.#appends.awaitCommitted(append, log)
    else this.#appends.answer(append, ErrorCode.NotLeaderOrFollower)
    this.#options.wake()
  }

  onPeerProduce(thread: number, words: Int32Array, at: number): void {
    const request = this.#request.read(words, at)
    const append = this.#appends.take()
    append.fromShard = thread
    append.ticket = request.ticket
    append.arena = request.arena
    append.block = request.block
    append.offset = request.offset
    append.length = request.length
    append.acks = request.acks
    append.timeoutMs = request.timeoutMs
    append.apiVersion = request.apiVersion
    append.transactionalId = this.#transactionalIdOf(request)
    this.#queueOfClient(append, this.routes.byHandle(request.handle))
  }

  /** It begins the body of the request, whose block is held with the batch. */
  #transactionalIdOf({ arena, transactionalIdOffset: offset, apiVersion }: ProduceMessage): string | null {
    if (offset < 0) return null
    const { bytes, view } = this.#options.arenas[arena]!
    this.#reader.reset(bytes, view, offset, bytes.length, LIMITS.firstRequestDecodeBytesMax)
    return this.#reader.readNullableString(apiVersion >= produceApi.flexibleFrom)
  }

  #queueOfClient(append: Append, route: PartitionRoute | undefined): void {
    const { directory, storage } = this.#options
    // Nobody is answered any more when the broker is about to end.
    if (storage.isLost && !directory.isLost) return
    if (storage.isFull) this.#appends.refuse(append, ErrorCode.KafkaStorageError)
    else this.#queue(append, route, true)
  }

  /** Refused at once if the log is not here. `isPatient`: it may wait until the log is led here. */
  #queue(append: Append, route: PartitionRoute | undefined, isPatient = false): void {
    const log = this.routes.logOf(route)
    if (log === null || this.#isClosed) this.#appends.refuse(append, ErrorCode.NotLeaderOrFollower)
    else {
      append.enter(log)
      if (!isPatient || !this.#elections.keep(append)) this.#appends.queue(append)
    }
  }

  /** The block is held for the message; whoever appends or refuses it gives that hold back (see `Appends.refuse`). */
  #ask(call: ProduceCall, answerIndex: number, route: PartitionRoute, offset: number, length: number): void {
    const { shardIndex, peers, metadataVersion } = this.#options
    const asked = this.#asked.take()
    asked.call = call
    asked.route = route
    route.appendsAsked++
    asked.answerIndex = answerIndex
    const request = this.#request
    request.ticket = peers.issueTicket(asked)
    request.handle = route.handle
    request.metadataVersion = metadataVersion()
    request.arena = shardIndex
    request.block = call.block
    request.offset = offset
    request.length = length
    request.acks = call.acks
    request.timeoutMs = call.timeoutMs
    request.apiVersion = call.apiVersion
    request.transactionalIdOffset = call.transactionalId === null ? -1 : call.bodyOffset
    peers.ask(route.shard, request)
  }

  #answerPeer(append: Append, error: number): void {
    const answer = this.#answer
    answer.ticket = append.ticket
    answer.error = error
    answer.baseOffset = append.baseOffset
    answer.appendTimeMs = append.appendTimeMs
    answer.logStartOffset = append.log === null ? -1 : append.log.logStartOffset
    this.#options.peers.answer(append.fromShard, answer)
  }
}

/** A partition's part of a produce request, asked of another shard. */
class AskedProduce implements Asker {
  readonly #arena: Arena
  readonly #pool: Pool<AskedProduce>
  readonly #answer: ProduceAnswer
  call: ProduceCall | null = null
  route: PartitionRoute | null = null
  answerIndex = 0

  constructor(arena: Arena, pool: Pool<AskedProduce>, answer: ProduceAnswer) {
    this.#arena = arena
    this.#pool = pool
    this.#answer = answer
  }

  onAnswer(words: Int32Array, at: number): void {
    const { answerIndex, call } = this
    const { error, baseOffset, appendTimeMs, logStartOffset } = this.#answer.read(words, at)
    const { block } = call!
    this.route!.appendsAsked--
    this.call = null
    this.route = null
    this.#pool.give(this)
    call!.onAppended(answerIndex, error, baseOffset, appendTimeMs, logStartOffset)
    if (isOfRecords(error)) this.#arena.release(block)
  }
}
