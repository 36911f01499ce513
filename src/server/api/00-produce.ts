// Produce (key 0), versions 3-13: append record batches to partitions.
//
// Records stay bytes from the socket to the journal: nothing here parses them. Each partition's batch goes to the shard
// that owns the partition, and the response waits for the slowest. acks=0 gets no response (an error closes the
// connection). acks=1 is acknowledged once the batch would survive a crash of the leader's process, acks=-1 once it is
// below the high watermark.
//
//   v8  errors of single records (KIP-467)
//   v9  flexible encoding      v10  current leader in the response (KIP-951)      v13  topic ids (KIP-516)

import { LIMITS } from '../../base/config/limits.ts'
import type { TopicSettings } from '../../base/config/topic-configs.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../base/model/acl.ts'
import { ANONYMOUS } from '../../base/model/caller.ts'
import { IDEMPOTENT_PRODUCE, PLAIN_PRODUCE } from '../../base/model/connection-use.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { RELAY_EPOCH } from '../../base/model/producer-ids.ts'
import { QuotaKey } from '../../base/model/quota.ts'
import { ZERO_UUID } from '../../base/model/uuid.ts'
import {
  type PartitionProduceData,
  type PartitionProduceResponse,
  ProduceRequest,
  ProduceResponse,
  produceApi,
  type TopicProduceData,
  type TopicProduceResponse,
  writeProduceResponse,
} from '../../base/wire/generated/00-produce.ts'
import { BATCH_HEADER_BYTES, batchIdempotentEpoch, batchIsTransactional } from '../../base/wire/record-batch.ts'
import { ROWS_KEPT_MAX } from '../../base/wire/rows.ts'
import type { Writer } from '../../base/wire/writer.ts'
import type { BrokersImage } from '../../cluster/metadata/brokers.ts'
import { type PartitionImage, partitionOf } from '../../cluster/metadata/topics.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import type { Authorizer } from '../../cluster/security/authorizer.ts'
import { NO_OWNER, ownerOf } from '../../storage/log/producers/producer-shares.ts'
import type { PartitionRoute, Routes, TopicRoute } from '../../storage/shard-storage/routes.ts'
import { Call } from './call.ts'
import type { CallPool } from './call-pool.ts'
import { setCurrentLeader } from './current-leader.ts'
import type { Gate } from './gate.ts'
import {
  errorOnWire,
  FORGOTTEN_PRODUCER,
  FORGOTTEN_PRODUCER_MESSAGE,
  isRecordError,
  isRefusal,
  type RecordError,
  recordErrorMessage,
  recordErrorsOf,
  TOO_MANY_SEGMENTS,
  TOO_MANY_SEGMENTS_MESSAGE,
} from './record-errors.ts'
import type { ProduceScreen, RequestPolicy } from './request-policy.ts'

const TOPIC_IDS_FROM = 13
const RECORD_ERRORS_FROM = 8
const CURRENT_LEADER_FROM = 10
/**
 * The limit for one response. A record takes 7 bytes of a request, and its error would take about 70 bytes of the
 * response.
 */
const RECORD_ERRORS_MAX = 1024

/** The batch is appended only if this holds. */
export interface AppendCondition {
  /** The offset at which the log must end, or -1. */
  readonly expectedOffset: number
  /** These locate the bytes that a feature judges, in the block of the records. The length is -1 without them. */
  readonly conditionOffset: number
  readonly conditionLength: number
}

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
    condition: AppendCondition | null,
  ): void
}

/**
 * The calls of a shard share these, because each needs the request only while it starts, and the response only while it
 * is encoded. With messages of its own, a small request spent a fifth of its time waiting for their memory.
 */
export class ProduceMessages {
  readonly request = new ProduceRequest()
  readonly response = new ProduceResponse()
}

/** One partition of a request, and its result. */
class PartitionRow {
  /** The row is the first of its topic in the request. */
  opensTopic = false
  /** The row only stands for a topic without partitions. */
  isEmpty = false
  name = ''
  topicId = ZERO_UUID
  index = 0
  recordsOffset = 0
  recordsLength = 0
  errorCode = 0
  baseOffset = 0
  appendTimeMs = -1
  logStartOffset = -1
  errorMessage: string | null = null
  recordErrors: readonly RecordError[] | null = null
  namesLeader = false
}

export class ProduceCall extends Call {
  /** It is valid until `start` returns. */
  readonly request: ProduceRequest
  readonly #response: ProduceResponse
  readonly #pool: CallPool<ProduceCall>
  readonly #authorizer: Authorizer
  readonly #quotas: Quotas
  /** The partitions in request order. `rowIndex` indexes this list, whose objects are reused. */
  readonly #rows: PartitionRow[] = [new PartitionRow()]
  #rowCount = 0
  /** The number of those that are not empty. */
  #partitionCount = 0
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
  acks = 0
  timeoutMs = 0
  transactionalId: string | null = null
  /** It is the owner of `#principal`, and is computed again only when the call serves another user. */
  producerOwner = NO_OWNER
  #principal = ANONYMOUS

  constructor(pool: CallPool<ProduceCall>, gate: Gate, messages = new ProduceMessages()) {
    super()
    this.request = messages.request
    this.#response = messages.response
    this.#pool = pool
    this.#authorizer = gate.authorizerOf(produceApi.key)
    this.#quotas = gate.quotas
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
    this.acks = request.acks
    this.timeoutMs = request.timeoutMs
    this.transactionalId = request.transactionalId
    if (this.caller!.principal !== this.#principal) {
      this.#principal = this.caller!.principal
      this.producerOwner = ownerOf(this.#principal)
    }
    this.#rowCount = 0
    this.#partitionCount = 0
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
    const row = this.#rows[rowIndex]!
    row.errorCode = errorOnWire(error)
    row.namesLeader = error === ErrorCode.NotLeaderOrFollower
    if (row.namesLeader) this.#notLedCount++
    if (isRecordError(error) && this.apiVersion >= RECORD_ERRORS_FROM) this.#addRecordErrors(row, error, appendTimeMs)
    if (error !== ErrorCode.None) this.#explain(row, error)
    row.baseOffset = error === ErrorCode.None || error === ErrorCode.OffsetOutOfRange ? baseOffset : -1
    row.appendTimeMs = error === ErrorCode.None ? appendTimeMs : -1
    row.logStartOffset = error === ErrorCode.None ? logStartOffset : -1
    if (this.isSilent && error !== ErrorCode.None) this.mustClose = true
    this.#onPartitionDone()
  }

  override encode(writer: Writer): void {
    const response = this.#response
    response.reset()
    let topic!: TopicProduceResponse
    for (let i = 0; i < this.#rowCount; i++) {
      const row = this.#rows[i]!
      if (row.opensTopic) {
        topic = response.responses.add()
        topic.name = row.name
        topic.topicId = row.topicId
      }
      if (!row.isEmpty) this.#fillPartition(topic.partitionResponses.add(), row)
    }
    response.throttleTimeMs = this.#quotas.throttleTimeMs(this.caller!, this.apiKey)
    writeProduceResponse(writer, this.apiVersion, response)
  }

  override finish(): void {
    if (this.#rowCount > ROWS_KEPT_MAX) this.#rows.length = ROWS_KEPT_MAX
    if (this.#recordErrors > 0) for (const row of this.#rows) row.recordErrors = null
    this.clearCall()
    this.#pool.give(this)
  }

  #startTopic(context: ProduceContext, data: TopicProduceData, isIdAllowed: boolean): void {
    const byId = this.apiVersion >= TOPIC_IDS_FROM
    const topic = byId ? context.routes.topicById(data.topicId) : context.routes.topicByName(data.name)
    if (topic !== undefined) this.owner!.use.addTopic(topic.image.topicId)
    if (data.partitionData.count === 0) this.#addRow(data, true).isEmpty = true
    const epoch = this.#firstEpochOf(data)
    this.owner!.use.kinds |= epoch < 0 ? PLAIN_PRODUCE : IDEMPOTENT_PRODUCE
    const authorizationError = isIdAllowed
      ? this.#authorize(data.name, topic, epoch === RELAY_EPOCH)
      : ErrorCode.TransactionalIdAuthorizationFailed
    for (let i = 0; i < data.partitionData.count; i++) {
      const { index, recordsOffset, recordsLength } = data.partitionData.at(i)
      const condition = conditionOf(data.partitionData.at(i))
      const rowIndex = this.#rowCount
      const row = this.#addRow(data, i === 0)
      row.index = index
      row.recordsOffset = recordsOffset
      row.recordsLength = recordsLength
      this.#partitionCount++
      this.#pending++
      let error: number = authorizationError
      if (error === ErrorCode.None) error = this.#validate(context, topic, index, recordsLength)
      if (error === ErrorCode.None && condition !== null) error = this.#validateCondition(topic!, condition)
      if (error === ErrorCode.None) {
        const route = topic!.partitions[index]!
        this.visits(route.shard)
        context.append(this, rowIndex, route, recordsOffset, recordsLength, condition)
      } else this.onAppended(rowIndex, error, -1, -1, -1)
    }
  }

  #addRow({ name, topicId }: TopicProduceData, opensTopic: boolean): PartitionRow {
    if (this.#rowCount === this.#rows.length) this.#rows.push(new PartitionRow())
    const row = this.#rows[this.#rowCount++]!
    row.opensTopic = opensTopic
    row.isEmpty = false
    row.name = name
    row.topicId = topicId
    row.errorMessage = null
    row.recordErrors = null
    return row
  }

  #fillPartition(partition: PartitionProduceResponse, row: PartitionRow): void {
    partition.index = row.index
    partition.errorCode = row.errorCode
    partition.baseOffset = row.baseOffset
    partition.logAppendTimeMs = row.appendTimeMs
    partition.logStartOffset = row.logStartOffset
    if (row.errorCode === ErrorCode.None) return
    partition.errorMessage = row.errorMessage
    for (const error of row.recordErrors ?? []) Object.assign(partition.recordErrors.add(), error)
    const image = row.namesLeader ? partitionOf(this.#topicOf(row)?.image, row.index) : undefined
    if (image !== undefined && this.apiVersion >= CURRENT_LEADER_FROM)
      setCurrentLeader(partition, this.#response.nodeEndpoints, image, this.#context.brokers, this.caller!.listenerName)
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
    const { acks } = this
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

  /** A feature's verdict may tell what the log has, so it needs the right to read. */
  #validateCondition({ image }: TopicRoute, { expectedOffset, conditionLength }: AppendCondition): number {
    if (conditionLength < 0) return ErrorCode.None
    if (conditionLength > LIMITS.conditionBytesMax || expectedOffset !== -1) return ErrorCode.InvalidRequest
    const mayRead = this.#authorizer.allows(this.caller!, Operation.Read, ResourceType.Topic, image.name)
    return mayRead ? ErrorCode.None : ErrorCode.TopicAuthorizationFailed
  }

  #addRecordErrors(row: PartitionRow, error: number, validatedAtMs: number): void {
    const { recordsOffset, recordsLength } = row
    const batch = { ...this.#context.arena, at: recordsOffset, end: recordsOffset + recordsLength }
    const settings = this.#context.settingsOf(this.#topicOf(row)?.image.name ?? row.name)
    const countMax = RECORD_ERRORS_MAX - this.#recordErrors
    row.errorMessage = recordErrorMessage(error)
    row.recordErrors = recordErrorsOf(error, batch, { settings, validatedAtMs }, countMax)
    this.#recordErrors += row.recordErrors.length
  }

  respondAfter(wait: Promise<void>): void {
    this.#pending++
    void wait.then(() => this.#onPartitionDone())
  }

  #explain(row: PartitionRow, error: number): void {
    if (error === FORGOTTEN_PRODUCER) row.errorMessage = FORGOTTEN_PRODUCER_MESSAGE
    if (error !== ErrorCode.PolicyViolation && !isRefusal(error)) return
    if (error === TOO_MANY_SEGMENTS) row.errorMessage = TOO_MANY_SEGMENTS_MESSAGE
    const clientSoftware = this.owner?.clientSoftware ?? ''
    const batch = {
      topic: this.#topicOf(row)?.image.name ?? row.name,
      partition: row.index,
      caller: this.caller!,
      clientSoftware,
    }
    for (const policy of this.#context.requestPolicies) {
      const explanation = policy.explain?.(error, batch)
      if (!explanation) continue
      row.errorMessage = explanation.message
      if (!explanation.namesLeader || this.apiVersion < CURRENT_LEADER_FROM) continue
      row.errorCode = ErrorCode.NotLeaderOrFollower
      row.namesLeader = true
    }
  }

  #topicOf({ name, topicId }: PartitionRow): TopicRoute | undefined {
    const { routes } = this.#context
    return this.apiVersion >= TOPIC_IDS_FROM ? routes.topicById(topicId) : routes.topicByName(name)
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
    return this.#notLedCount === this.#partitionCount && this.owner!.inFlight === 1 && this.#context.isLeaseExpired()
  }
}

/** The request's rows are reused, and a batch may wait for longer. */
function conditionOf(data: PartitionProduceData): AppendCondition | null {
  const { expectedOffset, conditionOffset, conditionLength } = data
  return expectedOffset === -1 && conditionLength < 0 ? null : { expectedOffset, conditionOffset, conditionLength }
}
