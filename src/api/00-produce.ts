// Produce (key 0), versions 3-13: append record batches to partitions.
//
// Records stay bytes from socket to journal: nothing here looks into them. Each partition's batch goes to the shard that
// owns the partition, and the answer waits for the slowest. acks 0 is never answered (an error closes the connection), 1
// is answered once the batch survives the leader's process, -1 once it is below the high watermark.
//
//   v8  which records are at fault (KIP-467)
//   v9  flexible encoding      v10  current leader in the answer (KIP-951)      v13  topic ids (KIP-516)

import type { TopicSettings } from '../config/topic-configs.ts'
import { List } from '../lib/list.ts'
import type { BrokersImage } from '../metadata/brokers.ts'
import type { PartitionImage } from '../metadata/topics.ts'
import { ErrorCode } from '../model/error-codes.ts'
import { Operation, ResourceType } from '../security/authorizer.ts'
import type { PartitionRoute, Routes, TopicRoute } from '../storage/routes.ts'
import {
  type PartitionProduceResponse,
  ProduceRequest,
  ProduceResponse,
  type TopicProduceData,
  writeProduceResponse,
} from '../wire/generated/00-produce.ts'
import { ROWS_KEPT_MAX } from '../wire/rows.ts'
import type { Writer } from '../wire/writer.ts'
import { Call } from './call.ts'
import type { CallPool } from './call-pool.ts'
import { nameLeader } from './current-leader.ts'
import type { Gate } from './gate.ts'
import { errorOfRecords, isOfRecords, nameRecords } from './record-errors.ts'

const TOPIC_IDS_FROM = 13
const RECORD_ERRORS_FROM = 8
const CURRENT_LEADER_FROM = 10
/** Of one answer: a record takes seven bytes of a request, and would take some seventy of its answer. */
const RECORD_ERRORS_MAX = 1024

export interface ProduceContext {
  readonly routes: Routes
  readonly brokers: BrokersImage
  /** Whether the partition is led here, or may be soon. */
  isCandidate(partition: PartitionImage): boolean
  /** The own arena, where the records lie. */
  readonly arena: { readonly bytes: Uint8Array; readonly view: DataView }
  /** What is configured of a topic. Not for every batch. */
  settingsOf(topic: string): TopicSettings
  /**
   * Appends the records at `[offset, offset + length)` of the own arena to the partition, wherever it lives; then
   * `call.onAppended(answerIndex, …)`, once, perhaps before this returns.
   */
  append(call: ProduceCall, answerIndex: number, route: PartitionRoute, offset: number, length: number): void
}

export class ProduceCall extends Call {
  readonly request = new ProduceRequest()
  readonly #response = new ProduceResponse()
  readonly #pool: CallPool<ProduceCall>
  readonly #gate: Gate
  /** The answer's partitions in request order: `answerIndex` counts through them. */
  readonly #rows = new List<PartitionProduceResponse>()
  #context!: ProduceContext
  #pending = 0
  #recordErrors = 0
  /** The block of the frame that the records lie in. */
  block = 0
  /** Where the request begins in it, after its header: with the transactional id. */
  bodyOffset = 0

  constructor(pool: CallPool<ProduceCall>, gate: Gate) {
    super()
    this.#pool = pool
    this.#gate = gate
  }

  get acks(): number {
    return this.request.acks
  }

  get timeoutMs(): number {
    return this.request.timeoutMs
  }

  get transactionalId(): string | null {
    return this.request.transactionalId
  }

  start(context: ProduceContext): void {
    const { request } = this
    this.#context = context
    this.isSilent = request.acks === 0
    this.#response.reset()
    this.#rows.clear()
    this.#recordErrors = 0
    // Held until every partition is on its way: an append may be answered before the next is looked at.
    this.#pending = 1
    for (let i = 0; i < request.topicData.count; i++) this.#startTopic(context, request.topicData.at(i))
    this.#onPartitionDone()
  }

  onAppended(
    answerIndex: number,
    error: number,
    baseOffset: number,
    appendTimeMs: number,
    logStartOffset: number,
  ): void {
    const answer = this.#rows.at(answerIndex)
    answer.errorCode = errorOfRecords(error)
    if (isOfRecords(error) && this.apiVersion >= RECORD_ERRORS_FROM) this.#nameRecords(answerIndex, error, appendTimeMs)
    if (error === ErrorCode.NotLeaderOrFollower && this.apiVersion >= CURRENT_LEADER_FROM) this.#nameLeader(answerIndex)
    answer.baseOffset = error === ErrorCode.None ? baseOffset : -1
    answer.logAppendTimeMs = error === ErrorCode.None ? appendTimeMs : -1
    answer.logStartOffset = error === ErrorCode.None ? logStartOffset : -1
    if (this.isSilent && error !== ErrorCode.None) this.mustClose = true
    this.#onPartitionDone()
  }

  override encode(writer: Writer): void {
    this.#response.throttleTimeMs = this.#gate.throttleTimeMs(this.caller!, this.apiKey)
    writeProduceResponse(writer, this.apiVersion, this.#response)
  }

  override finish(): void {
    this.#rows.clearAndKeep(ROWS_KEPT_MAX)
    this.clearCall()
    this.#pool.give(this)
  }

  #startTopic(context: ProduceContext, data: TopicProduceData): void {
    const byId = this.apiVersion >= TOPIC_IDS_FROM
    const topic = byId ? context.routes.topicById(data.topicId) : context.routes.topicByName(data.name)
    const answer = this.#response.responses.add()
    answer.name = data.name
    answer.topicId = data.topicId
    const denial = this.#denial(data.name, topic)
    for (let i = 0; i < data.partitionData.count; i++) {
      const { index, recordsOffset, recordsLength } = data.partitionData.at(i)
      const partition = answer.partitionResponses.add()
      partition.index = index
      const answerIndex = this.#rows.count
      this.#rows.push(partition)
      this.#pending++
      const error = denial === ErrorCode.None ? this.#refusal(context, topic, index, recordsLength) : denial
      if (error === ErrorCode.None) {
        const route = topic!.partitions[index]!
        this.visits(route.shard)
        context.append(this, answerIndex, route, recordsOffset, recordsLength)
      } else this.onAppended(answerIndex, error, -1, -1, -1)
    }
  }

  /** Why the caller may not write to the topic, or ErrorCode.None. */
  #denial(name: string, topic: TopicRoute | undefined): ErrorCode {
    const { transactionalId } = this.request
    const caller = this.caller!
    const isOwnId =
      transactionalId === null ||
      this.#gate.authorizer.allows(caller, Operation.Write, ResourceType.TransactionalId, transactionalId)
    if (!isOwnId) return ErrorCode.TransactionalIdAuthorizationFailed
    // An id that no topic has is no secret, and there is no name to ask about.
    if (topic === undefined && this.apiVersion >= TOPIC_IDS_FROM) return ErrorCode.None
    const isAllowed = this.#gate.authorizer.allows(
      caller,
      Operation.Write,
      ResourceType.Topic,
      topic?.image.name ?? name,
    )
    return isAllowed ? ErrorCode.None : ErrorCode.TopicAuthorizationFailed
  }

  #refusal(context: ProduceContext, topic: TopicRoute | undefined, partition: number, recordsLength: number): number {
    const { acks } = this.request
    if (acks < -1 || acks > 1) return ErrorCode.InvalidRequiredAcks
    if (topic === undefined) {
      return this.apiVersion >= TOPIC_IDS_FROM ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition
    }
    const image = topic.image.partitions[partition]
    if (image === undefined) return ErrorCode.UnknownTopicOrPartition
    if (topic.isInternal) return ErrorCode.InvalidTopicException
    if (!context.isCandidate(image)) return ErrorCode.NotLeaderOrFollower
    if (recordsLength <= 0) return ErrorCode.InvalidRecord
    return ErrorCode.None
  }

  #nameRecords(answerIndex: number, error: number, judgedAtMs: number): void {
    const { name, route, data } = this.#askedAt(answerIndex)
    const { recordsOffset, recordsLength } = data
    const batch = { ...this.#context.arena, at: recordsOffset, end: recordsOffset + recordsLength }
    const settings = this.#context.settingsOf(route?.image.name ?? name)
    const countMax = RECORD_ERRORS_MAX - this.#recordErrors
    const answer = this.#rows.at(answerIndex)
    nameRecords(answer, error, batch, { settings, judgedAtMs }, countMax)
    this.#recordErrors += answer.recordErrors.count
  }

  #nameLeader(answerIndex: number): void {
    const { route, data } = this.#askedAt(answerIndex)
    const partition = route?.image.partitions[data.index]
    if (partition === undefined) return
    const { nodeEndpoints } = this.#response
    nameLeader(this.#rows.at(answerIndex), nodeEndpoints, partition, this.#context.brokers, this.caller!.listenerName)
  }

  /** What the request has in the place of an answer. */
  #askedAt(answerIndex: number) {
    const { topicData } = this.request
    let topic = 0
    let partition = answerIndex
    while (partition >= topicData.at(topic).partitionData.count) partition -= topicData.at(topic++).partitionData.count
    const { name, topicId, partitionData } = topicData.at(topic)
    const { routes } = this.#context
    const route = this.apiVersion >= TOPIC_IDS_FROM ? routes.topicById(topicId) : routes.topicByName(name)
    return { name, route, data: partitionData.at(partition) }
  }

  #onPartitionDone(): void {
    if (--this.#pending === 0) this.ready()
  }
}
