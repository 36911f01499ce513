// The clients of the simulated cluster. They speak the Kafka protocol over the simulated network, retry as Apache
// Kafka's clients do, and record the responses that they get.

import { ErrorCode, errorName } from '../../../src/base/model/error-codes.ts'
import type { Reader } from '../../../src/base/wire/reader.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import type { ClientApi } from '../../../src/client/apis.ts'
import { fetch, offsetCommit, offsetFetch, produce } from '../../../src/client/apis.ts'
import { Frames, requestFrame, responseReader } from '../../../src/client/frames.ts'
import { fetchRequest, produceRequest } from '../../../src/client/record-requests.ts'
import { crc32c } from '../../cluster/raft/crc32c.ts'
import { batchesIn } from '../storage/scan.ts'
import type { End, Wire } from './network.ts'
import type { SimulatedTopic } from './topics.ts'
import type { World } from './world.ts'

const REQUEST_TIMEOUT_MS = 1500
const IN_FLIGHT_MAX = 3
const builder = new RecordBatchBuilder(crc32c)
const text = new TextEncoder()

interface Waiting {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly onResponse: (reader: Reader | null) => void
}

class ClientConnection implements End {
  wire: Wire | null = null
  readonly #frames = new Frames()
  readonly waiting: Waiting[] = []
  readonly #onLost: () => void

  constructor(onLost: () => void) {
    this.#onLost = onLost
  }

  onBytes(bytes: Buffer): void {
    this.#frames.take(bytes, (frame) => {
      const { apiKey, apiVersion, correlationId, onResponse } = this.waiting.shift()!
      onResponse(responseReader(frame, apiKey, apiVersion, correlationId))
    })
  }

  onEnded(): void {
    this.wire = null
    this.#onLost()
    for (const { onResponse } of this.waiting.splice(0)) onResponse(null)
  }
}

/** A client's connections, one to each broker. */
export class Caller {
  readonly #world: World
  readonly #place: number
  readonly #connections = new Map<number, ClientConnection>()
  readonly #onLost: () => void
  #correlationId = 0

  /** `onLost` is called whenever a connection ends. */
  constructor(world: World, place: number, onLost: () => void = () => undefined) {
    this.#world = world
    this.#place = place
    this.#onLost = onLost
  }

  /** Resolves to null if there was no response. */
  async request<Request, Response>(
    broker: number,
    api: ClientApi<Request, Response>,
    request: Request,
  ): Promise<Response | null> {
    const { maxVersion } = api
    const reader = await this.#send(broker, api.key, maxVersion, (writer) => api.write(writer, maxVersion, request))
    return reader === null ? null : api.read(reader, maxVersion)
  }

  #send(
    broker: number,
    apiKey: number,
    apiVersion: number,
    write: Parameters<typeof requestFrame>[4],
  ): Promise<Reader | null> {
    const connection = this.#connectionTo(broker)
    const correlationId = ++this.#correlationId
    return new Promise((resolve) => {
      const waiting = { apiKey, apiVersion, correlationId, onResponse: resolve }
      connection.waiting.push(waiting)
      connection.wire!.send(requestFrame(apiKey, apiVersion, correlationId, `client-${this.#place}`, write))
      this.#world.agenda.after(REQUEST_TIMEOUT_MS, () => {
        if (!connection.waiting.includes(waiting)) return
        connection.wire?.abort()
        connection.onEnded()
      })
    })
  }

  #connectionTo(broker: number): ClientConnection {
    const known = this.#connections.get(broker)
    if (known !== undefined) return known
    const connection = new ClientConnection(() => {
      this.#connections.delete(broker)
      this.#onLost()
    })
    this.#connections.set(broker, connection)
    connection.wire = this.#world.network.connect(this.#place, broker, connection)
    return connection
  }
}

interface SentBatch {
  readonly values: readonly string[]
  readonly baseSequence: number
  readonly bytes: Uint8Array
}

/** Produces to one partition, with up to three batches in flight, and retries those that were not acknowledged. */
export class Producer {
  readonly #world: World
  readonly #topic: SimulatedTopic
  readonly #partition: number
  readonly #caller: Caller
  readonly #acks: number
  readonly #isIdempotent: boolean
  #producerId: number
  #nextSequence = 0
  /** The batches without an acknowledgement, in order. */
  #unacknowledged: SentBatch[] = []
  /** The number of the current attempt. Responses to earlier attempts are ignored. */
  #attempt = 0
  /** The leader that this attempt sends to. */
  #leader = -1
  #isBackingOff = false
  /**
   * A leader has appended a batch of this producer id. Until then it would accept any first sequence, as Apache Kafka
   * does.
   */
  #isKnown = false

  constructor(world: World, topic: SimulatedTopic, partition: number, place: number) {
    this.#world = world
    this.#topic = topic
    this.#partition = partition
    this.#caller = new Caller(world, place)
    this.#acks = topic.isLossy ? world.oneOf([1, -1]) : world.oneOf([1, -1, -1, -1])
    this.#isIdempotent = this.#acks === -1 && world.chance() < 0.75
    this.#producerId = place * 1000
  }

  /** No acknowledged record may be lost, and none may be duplicated. */
  get #isStrict(): boolean {
    return this.#isIdempotent && this.#acks === -1 && !this.#topic.mayLose
  }

  run(): void {
    const { agenda } = this.#world
    const isDone = this.#world.isHealed && this.#unacknowledged.length === 0
    if (isDone) return
    const inFlightMax = this.#isKnown ? IN_FLIGHT_MAX : 1
    if (!this.#isBackingOff && !this.#world.isHealed && this.#unacknowledged.length < inFlightMax) this.#add()
    agenda.after(this.#world.chance() * this.#world.setup.pauseMs, () => this.run())
  }

  get isIdle(): boolean {
    return this.#unacknowledged.length === 0
  }

  #add(): void {
    const { history, setup } = this.#world
    const count = 1 + (this.#world.random() % 3)
    const values = Array.from({ length: count }, () => this.#topic.newValue(this.#partition))
    const producer = this.#isIdempotent ? `${this.#producerId}` : null
    for (const value of values) history.sending(producer, this.#topic.nameOf(this.#partition), value)
    const padding = this.#world.random() % setup.valueBytesMax
    builder.begin(
      this.#isIdempotent
        ? { producerId: this.#producerId, producerEpoch: 0, baseSequence: this.#nextSequence }
        : { producerId: -1, producerEpoch: -1, baseSequence: -1 },
    )
    for (const value of values) {
      builder.add({
        timestampMs: this.#world.wallMs,
        key: text.encode(this.#topic.keyOf(value)),
        value: text.encode(`${value}:${'v'.repeat(padding)}`),
      })
    }
    const batch = { values, baseSequence: this.#nextSequence, bytes: builder.finish().slice() }
    this.#nextSequence += count
    this.#unacknowledged.push(batch)
    this.#send(batch)
  }

  #send(batch: SentBatch): void {
    const attempt = this.#attempt
    const leader = this.#world.leaderOf(this.#topic.name, this.#partition)
    if (batch === this.#unacknowledged[0]) this.#leader = leader
    // A leader that does not know this producer would accept a later batch first.
    if (leader < 0 || leader !== this.#leader) {
      this.#backOff()
      return
    }
    const request = produceRequest(this.#topic.name, [[this.#partition, batch.bytes]], this.#acks)
    request.timeoutMs = 1000
    this.#caller.request(leader, produce, request).then((response) => {
      if (attempt !== this.#attempt) return
      if (response === null) return this.#backOff()
      const { errorCode, baseOffset } = response.responses.at(0).partitionResponses.at(0)
      this.#onResponse(leader, batch, errorCode, baseOffset)
    })
  }

  #onResponse(leader: number, batch: SentBatch, error: number, baseOffset: number): void {
    this.#world.note(error === ErrorCode.None ? baseOffset : -error)
    const isKnown = error === ErrorCode.DuplicateSequenceNumber
    if (error === ErrorCode.None || isKnown) {
      this.#unacknowledged = this.#unacknowledged.filter((each) => each !== batch)
      this.#isKnown = true
      if (this.#acks === 1) return
      const { history } = this.#world
      const partition = this.#topic.nameOf(this.#partition)
      for (const [i, value] of batch.values.entries()) {
        history.acknowledged(partition, value, isKnown || baseOffset < 0 ? -1 : baseOffset + i)
        this.#topic.onAcknowledged(this.#partition, value)
      }
      return
    }
    const isForgotten = error === ErrorCode.OutOfOrderSequenceNumber || error === ErrorCode.UnknownProducerId
    if (isForgotten && batch === this.#unacknowledged[0]) {
      // A damaged replica that has to lead knows nothing of the batches that it lacks. Any other leader must know them.
      const victim = this.#world.damages?.victim
      const isDamaged = victim?.id === leader && Boolean(victim.logOf(this.#topic.name, this.#partition)?.damage)
      if (this.#isStrict && !isDamaged) {
        const where = `${this.#topic.nameOf(this.#partition)}, sequence ${batch.baseSequence}`
        this.#world.fail(new Error(`a producer that lost nothing gets ${errorName(error)}: ${where}`))
      }
      this.#startOver()
    }
    this.#backOff()
  }

  /** Starts over with a new producer id. The unacknowledged batches may or may not be in the log. */
  #startOver(): void {
    this.#unacknowledged = []
    this.#producerId++
    this.#isKnown = false
    this.#nextSequence = 0
  }

  /** Backs off, and then retries every unacknowledged batch. */
  #backOff(): void {
    this.#attempt++
    if (this.#isBackingOff) return
    this.#isBackingOff = true
    this.#world.agenda.after(20 + this.#world.chance() * 80, () => {
      this.#isBackingOff = false
      for (const batch of this.#unacknowledged) if (!this.#isBackingOff) this.#send(batch)
    })
  }
}

/** Consumes a partition from its start, following its leader. */
export class Consumer {
  readonly #world: World
  readonly #topic: SimulatedTopic
  readonly #partition: number
  readonly #caller: Caller
  readonly #name: string
  position = 0

  constructor(world: World, topic: SimulatedTopic, partition: number, place: number) {
    this.#world = world
    this.#topic = topic
    this.#partition = partition
    this.#caller = new Caller(world, place)
    this.#name = `reader-${place}`
    world.history.began(this.#name, topic.nameOf(partition))
  }

  run(): void {
    this.#poll().then(() => {
      if (!this.#world.isOver) this.#world.agenda.after(this.#world.chance() * 50, () => this.run())
    })
  }

  async #poll(): Promise<void> {
    const { name } = this.#topic
    const leader = this.#world.leaderOf(name, this.#partition)
    // A broker sends its files unread, so a consumer of a damaged one would have to check what no CRC covers.
    if (leader < 0 || leader === this.#world.damages?.victim.id) return
    const fetchOffset = this.position
    const request = fetchRequest(name, [[this.#partition, fetchOffset]], { maxWaitMs: 100 })
    const fetched = await this.#caller.request(leader, fetch, request)
    if (fetched === null) return
    const { errorCode, recordsOffset, recordsLength } = fetched.response.responses.at(0).partitions.at(0)
    if (errorCode === ErrorCode.OffsetOutOfRange) this.#onOutOfRange(leader)
    if (errorCode !== ErrorCode.None || recordsLength <= 0) return
    this.#take(fetched.bytes.slice(recordsOffset, recordsOffset + recordsLength))
  }

  #take(bytes: Uint8Array): void {
    const { history } = this.#world
    const partition = this.#topic.nameOf(this.#partition)
    for (const { values, offsets, lastOffset } of batchesIn(bytes, partition)) {
      for (const [i, offset] of offsets.entries()) {
        if (offset >= this.position) history.polled(this.#name, partition, offset, values[i]!)
      }
      this.position = Math.max(this.position, lastOffset + 1)
    }
  }

  #onOutOfRange(leader: number): void {
    const log = this.#world.brokers[leader - 1]!.logOf(this.#topic.name, this.#partition)
    const partition = this.#topic.nameOf(this.#partition)
    if (log?.partition.isLeader && this.position > log.endOffset && !this.#topic.mayLose) {
      const where = `${partition}, ${this.position} of ${log.endOffset} at broker ${leader}`
      this.#world.fail(new Error(`a consumer has read beyond the end: ${where}`))
    }
    this.position = log?.logStartOffset ?? 0
    this.#world.history.began(this.#name, partition)
  }
}

/**
 * Commits rising offsets for its own group, and now and then fetches the committed offset, which must never go back.
 */
export class Committer {
  readonly #world: World
  readonly #caller: Caller
  readonly #groupId: string
  #next = 1
  #acknowledged = 0

  constructor(world: World, place: number) {
    this.#world = world
    this.#caller = new Caller(world, place)
    this.#groupId = `group-${place}`
  }

  run(): void {
    const step = this.#world.random() % 4 === 0 ? this.check() : this.#commit()
    step.then(() => {
      if (!this.#world.isHealed) this.#world.agenda.after(this.#world.chance() * 100, () => this.run())
    })
  }

  /** Resolves to false if no coordinator responded. */
  async check(): Promise<boolean> {
    const { topics } = this.#world
    const coordinator = this.#world.leaderOf('__consumer_offsets', 0)
    if (coordinator < 0) return false
    const least = this.#acknowledged
    const requested = [{ name: topics[0]!.name, topicId: topics[0]!.id, partitionIndexes: [0] }]
    const group = { groupId: this.#groupId, memberId: null, memberEpoch: -1, topics: requested }
    const request = { groupId: '', topics: [], groups: [group], requireStable: false }
    const response = await this.#caller.request(coordinator, offsetFetch, request)
    const result = response?.groups[0]
    if (result === undefined || result.errorCode !== ErrorCode.None) return false
    const { committedOffset, errorCode } = result.topics[0]!.partitions[0]!
    if (errorCode !== ErrorCode.None) return false
    if (committedOffset < least && (least > 0 || committedOffset !== -1)) {
      this.#world.fail(new Error(`${this.#groupId} committed ${least}, and gets ${committedOffset}`))
    }
    return true
  }

  async #commit(): Promise<void> {
    const coordinator = this.#world.leaderOf('__consumer_offsets', 0)
    if (coordinator < 0) return
    const { name, id } = this.#world.topics[0]!
    const committedOffset = this.#next
    const partition = { partitionIndex: 0, committedOffset, committedLeaderEpoch: -1, committedMetadata: '' }
    const response = await this.#caller.request(coordinator, offsetCommit, {
      groupId: this.#groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ name, topicId: id, partitions: [partition] }],
    })
    if (response === null || response.topics[0]!.partitions[0]!.errorCode !== ErrorCode.None) return
    this.#acknowledged = committedOffset
    this.#next++
  }
}
