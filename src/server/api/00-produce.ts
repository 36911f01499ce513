// Produce (key 0), versions 3-13: append record batches to partitions.
//
// Records stay bytes from the socket to the journal: nothing here parses them. Each partition's batch goes to the shard
// that owns the partition, and the response waits for the slowest. acks=0 gets no response (an error closes the
// connection). acks=1 is acknowledged once the batch would survive a crash of the leader's process, acks=-1 once it is
// below the high watermark.
//
//   v8  errors of single records (KIP-467)
//   v9  flexible encoding      v10  current leader in the response (KIP-951)      v13  topic ids (KIP-516)

import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { List } from '../../base/lib/list.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../base/model/acl.ts'
import { IDEMPOTENT_PRODUCE, PLAIN_PRODUCE } from '../../base/model/connection-use.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { RELAY_EPOCH } from '../../base/model/producer-ids.ts'
import { QuotaKey } from '../../base/model/quota.ts'
import {
  type PartitionProduceResponse,
  ProduceRequest,
  ProduceResponse,
  produceApi,
  type TopicProduceData,
  writeProduceResponse,
} from '../../base/wire/generated/00-produce.ts'
import { BATCH_HEADER_BYTES, batchIdempotentEpoch, batchIsTransactional } from '../../base/wire/record-batch.ts'
import { ROWS_KEPT_MAX } from '../../base/wire/rows.ts'
import type { Writer } from '../../base/wire/writer.ts'
import type { BrokersImage } from '../../cluster/metadata/brokers.ts'
import { type PartitionImage, partitionOf } from '../../cluster/metadata/topics.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import type { Authorizer } from '../../cluster/security/authorizer.ts'
import type { PartitionRoute, Routes, TopicRoute } from '../../storage/shard-storage/routes.ts'
import { Call } from './call.ts'
import type { CallPool } from './call-pool.ts'
import { setCurrentLeader } from './current-leader.ts'
import type { Gate } from './gate.ts'
import { addRecordErrors, errorOnWire, isRecordError, isRefusal } from './record-errors.ts'
import type { ProduceScreen, RequestPolicy } from './request-policy.ts'

const TOPIC_IDS_FROM = 13
const RECORD_ERRORS_FROM = 8
const CURRENT_LEADER_FROM = 10
/**
 * The limit for one response. A record takes 7 bytes of a request, and its error would take about 70 bytes of the
 * response.
 */
const RECORD_ERRORS_MAX = 1024

export interface ProduceContext {
  readonly routes: Routes
  readonly brokers: BrokersImage
  /** Whether this broker leads the partition, or may lead it soon. */
  isCandidate(partition: PartitionImage): boolean
  /** No controller has responded for so long that other brokers may lead this one's partitions. */
  isLeaseExpired(): boolean
  /** This shard's arena, which holds the records. */
  readonly arena: { readonly bytes: Uint8Array; readonly view: DataView }
  /** Looks up a topic's configs. It is too slow to call for every batch. */
  settingsOf(topic: string): TopicSettings
  readonly requestPolicies: readonly RequestPolicy[]
  /** There is none until a feature needs one. */
  readonly screens: readonly ProduceScreen[]
  /**
   * Appends the records at `[offset, offset + length)` of this shard's arena to the partition, on whichever shard owns
   * it. Then calls `call.onAppended(rowIndex, …)` once, possibly before this returns.
   */
  append(
    call: ProduceCall,
    rowIndex: number,
    route: PartitionRoute,
    offset: number,
    length: number,
    expectedOffset: number,
  ): void
}

export class ProduceCall extends Call {
  readonly request = new ProduceRequest()
  readonly #response = new ProduceResponse()
  readonly #pool: CallPool<ProduceCall>
  readonly #authorizer: Authorizer
  readonly #quotas: Quotas
  /** The response's partitions in request order. `rowIndex` indexes this list. */
  readonly #rows = new List<PartitionProduceResponse>()
  #context!: ProduceContext
  #pending = 0
  #recordErrors = 0
  #notLedCount = 0
  /** A screen has refused the whole request with this. */
  #screenError: number = ErrorCode.None
  /** The arena block that holds the frame, and so the records. */
  block = 0
  /** The arena offset of the request body, which begins with the transactional id. */
  bodyOffset = 0

  constructor(pool: CallPool<ProduceCall>, gate: Gate) {
    super()
    this.#pool = pool
    this.#authorizer = gate.authorizerOf(produceApi.key)
    this.#quotas = gate.quotas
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

  get connectionId(): number {
    return this.owner!.id
  }

  get isIdempotent(): boolean {
    const { topicData } = this.request
    return topicData.count > 0 && this.#firstEpochOf(topicData.at(0)) >= 0
  }

  start(context: ProduceContext): void {
    const { request } = this
    this.#context = context
    this.isSilent = request.acks === 0
    this.#response.reset()
    this.#rows.clear()
    this.#recordErrors = 0
    this.#notLedCount = 0
    // The extra count is held until every append has started, because one may complete before the next starts.
    this.#pending = 1
    if (this.#quotas.isActive) this.#quotas.charge(this.caller!, QuotaKey.Produce, this.frameBytes)
    const isIdAllowed = this.#isTransactionalIdAllowed()
    this.#screenError = ErrorCode.None
    for (let i = 0; i < context.screens.length; i++) this.#screenError ||= context.screens[i]!(this)
    for (let i = 0; i < request.topicData.count; i++) this.#startTopic(context, request.topicData.at(i), isIdAllowed)
    this.#onPartitionDone()
  }

  onAppended(rowIndex: number, error: number, baseOffset: number, appendTimeMs: number, logStartOffset: number): void {
    const row = this.#rows.at(rowIndex)
    row.errorCode = errorOnWire(error)
    if (isRecordError(error) && this.apiVersion >= RECORD_ERRORS_FROM)
      this.#addRecordErrors(rowIndex, error, appendTimeMs)
    if (error !== ErrorCode.None) this.#explain(rowIndex, error)
    if (error === ErrorCode.NotLeaderOrFollower) this.#notLedCount++
    if (error === ErrorCode.NotLeaderOrFollower && this.apiVersion >= CURRENT_LEADER_FROM)
      this.#setCurrentLeader(rowIndex)
    row.baseOffset = error === ErrorCode.None || error === ErrorCode.OffsetOutOfRange ? baseOffset : -1
    row.logAppendTimeMs = error === ErrorCode.None ? appendTimeMs : -1
    row.logStartOffset = error === ErrorCode.None ? logStartOffset : -1
    if (this.isSilent && error !== ErrorCode.None) this.mustClose = true
    this.#onPartitionDone()
  }

  override encode(writer: Writer): void {
    this.#response.throttleTimeMs = this.#quotas.throttleTimeMs(this.caller!, this.apiKey)
    writeProduceResponse(writer, this.apiVersion, this.#response)
  }

  override finish(): void {
    this.#rows.clearAndKeep(ROWS_KEPT_MAX)
    this.clearCall()
    this.#pool.give(this)
  }

  #startTopic(context: ProduceContext, data: TopicProduceData, isIdAllowed: boolean): void {
    const byId = this.apiVersion >= TOPIC_IDS_FROM
    const topic = byId ? context.routes.topicById(data.topicId) : context.routes.topicByName(data.name)
    if (topic !== undefined) this.owner!.use.addTopic(topic.image.topicId)
    const row = this.#response.responses.add()
    row.name = data.name
    row.topicId = data.topicId
    const epoch = this.#firstEpochOf(data)
    this.owner!.use.kinds |= epoch < 0 ? PLAIN_PRODUCE : IDEMPOTENT_PRODUCE
    const authorizationError = isIdAllowed
      ? this.#authorize(data.name, topic, epoch === RELAY_EPOCH)
      : ErrorCode.TransactionalIdAuthorizationFailed
    for (let i = 0; i < data.partitionData.count; i++) {
      const { index, recordsOffset, recordsLength, expectedOffset } = data.partitionData.at(i)
      const partition = row.partitionResponses.add()
      partition.index = index
      const rowIndex = this.#rows.count
      this.#rows.push(partition)
      this.#pending++
      const error =
        authorizationError === ErrorCode.None
          ? this.#validate(context, topic, index, recordsLength)
          : authorizationError
      if (error === ErrorCode.None) {
        const route = topic!.partitions[index]!
        this.visits(route.shard)
        context.append(this, rowIndex, route, recordsOffset, recordsLength, expectedOffset)
      } else this.onAppended(rowIndex, error, -1, -1, -1)
    }
  }

  /**
   * Only a transactional batch needs the right to its id. Without an id, such a batch is rejected when it is appended.
   */
  #isTransactionalIdAllowed(): boolean {
    const { transactionalId, topicData } = this.request
    if (transactionalId === null) return true
    for (let i = 0; i < topicData.count; i++) {
      const { partitionData } = topicData.at(i)
      for (let j = 0; j < partitionData.count; j++) {
        const { recordsOffset, recordsLength } = partitionData.at(j)
        if (recordsLength < BATCH_HEADER_BYTES || !batchIsTransactional(this.#context.arena.view, recordsOffset))
          continue
        return this.#authorizer.allows(this.caller!, Operation.Write, ResourceType.TransactionalId, transactionalId)
      }
    }
    return true
  }

  /** Returns the producer epoch of the topic's first batch. It is negative without idempotence, or without a batch. */
  #firstEpochOf({ partitionData }: TopicProduceData): number {
    if (partitionData.count === 0 || partitionData.at(0).recordsLength < BATCH_HEADER_BYTES) return -1
    return batchIdempotentEpoch(this.#context.arena.view, partitionData.at(0).recordsOffset)
  }

  /** Returns the authorization error for the topic, or ErrorCode.None. */
  #authorize(name: string, topic: TopicRoute | undefined, isRelayed: boolean): ErrorCode {
    // The broker that relays the records has checked their producer's right.
    if (isRelayed && this.#authorizer.allows(this.caller!, Operation.ClusterAction, ResourceType.Cluster, CLUSTER_NAME))
      return ErrorCode.None
    // An unknown topic id is no secret, and there is no name to authorize.
    if (topic === undefined && this.apiVersion >= TOPIC_IDS_FROM) return ErrorCode.None
    const isAllowed = this.#authorizer.allows(
      this.caller!,
      Operation.Write,
      ResourceType.Topic,
      topic?.image.name ?? name,
    )
    return isAllowed ? ErrorCode.None : ErrorCode.TopicAuthorizationFailed
  }

  #validate(context: ProduceContext, topic: TopicRoute | undefined, partition: number, recordsLength: number): number {
    const { acks } = this.request
    if (acks < -1 || acks > 1) return ErrorCode.InvalidRequiredAcks
    if (topic === undefined) {
      return this.apiVersion >= TOPIC_IDS_FROM ? ErrorCode.UnknownTopicId : ErrorCode.UnknownTopicOrPartition
    }
    const image = partitionOf(topic.image, partition)
    if (image === undefined) return ErrorCode.UnknownTopicOrPartition
    if (topic.isInternal) return ErrorCode.InvalidTopicException
    if (!context.isCandidate(image)) return ErrorCode.NotLeaderOrFollower
    if (recordsLength <= 0) return ErrorCode.InvalidRecord
    return this.#screenError
  }

  #addRecordErrors(rowIndex: number, error: number, validatedAtMs: number): void {
    const { name, route, data } = this.#requestedAt(rowIndex)
    const { recordsOffset, recordsLength } = data
    const batch = { ...this.#context.arena, at: recordsOffset, end: recordsOffset + recordsLength }
    const settings = this.#context.settingsOf(route?.image.name ?? name)
    const countMax = RECORD_ERRORS_MAX - this.#recordErrors
    const row = this.#rows.at(rowIndex)
    addRecordErrors(row, error, batch, { settings, validatedAtMs }, countMax)
    this.#recordErrors += row.recordErrors.count
  }

  respondAfter(wait: Promise<void>): void {
    this.#pending++
    void wait.then(() => this.#onPartitionDone())
  }

  #explain(rowIndex: number, error: number): void {
    if (error !== ErrorCode.PolicyViolation && !isRefusal(error)) return
    const { name, route, data } = this.#requestedAt(rowIndex)
    const clientSoftware = this.owner?.clientSoftware ?? ''
    const batch = { topic: route?.image.name ?? name, partition: data.index, caller: this.caller!, clientSoftware }
    const row = this.#rows.at(rowIndex)
    for (const policy of this.#context.requestPolicies) {
      const explanation = policy.explain?.(error, batch)
      if (!explanation) continue
      row.errorMessage = explanation.message
      if (!explanation.namesLeader || this.apiVersion < CURRENT_LEADER_FROM) continue
      row.errorCode = ErrorCode.NotLeaderOrFollower
      this.#setCurrentLeader(rowIndex)
    }
  }

  #setCurrentLeader(rowIndex: number): void {
    const { route, data } = this.#requestedAt(rowIndex)
    const partition = partitionOf(route?.image, data.index)
    if (partition === undefined) return
    const { nodeEndpoints } = this.#response
    setCurrentLeader(
      this.#rows.at(rowIndex),
      nodeEndpoints,
      partition,
      this.#context.brokers,
      this.caller!.listenerName,
    )
  }

  /** Finds the topic and partition of the request that a response row belongs to. */
  #requestedAt(rowIndex: number) {
    const { topicData } = this.request
    let topic = 0
    let partition = rowIndex
    while (partition >= topicData.at(topic).partitionData.count) partition -= topicData.at(topic++).partitionData.count
    const { name, topicId, partitionData } = topicData.at(topic)
    const { routes } = this.#context
    const route = this.apiVersion >= TOPIC_IDS_FROM ? routes.topicById(topicId) : routes.topicByName(name)
    return { name, route, data: partitionData.at(partition) }
  }

  #onPartitionDone(): void {
    if (--this.#pending > 0) return
    if (this.#notLedCount > 0 && this.#mustSendElsewhere()) this.mustClose = true
    this.ready()
  }

  /**
   * Clients ask a broker that they are connected to for metadata, and this one would name itself as the leader again.
   * After a hang-up they ask another. It waits for a moment at which it takes no acknowledgement with it.
   */
  #mustSendElsewhere(): boolean {
    return this.#notLedCount === this.#rows.count && this.owner!.inFlight === 1 && this.#context.isLeaseExpired()
  }
}
