// How an API off the hot path is described: its codec, the versions served, the thread it runs on, and its handler. The
// table (table.ts) maps keys to these; the connection decodes with `readRequest`, calls `handle`, encodes with `writeResponse`.
//
// A handler answers for each item of a request on its own: a refusal is part of the answer. It throws only when the
// process can't go on. After an await it looks into the image anew.

import type { ApiError, CommandOf, CommandType, ResultOf } from '../controller/commands.ts'
import type { SupportedFeature } from '../controller/features.ts'
import type { ProducerIdPool } from '../controller/producer-id-pool.ts'
import type { FetchIsolation } from '../log/read/commit-limit.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Caller } from '../model/caller.ts'
import type { ErrorCode } from '../model/error-codes.ts'
import type { Uuid } from '../model/uuid.ts'
import type { QuorumDescription } from '../raft/machine/quorum-description.ts'
import type { ChangeVotersRequest, QuorumRequest, QuorumResponse } from '../raft/machine/quorum-messages.ts'
import type { Cluster, ServedQuorumApi } from '../raft/messages/quorum-api.ts'
import type { Authorizer, Operation } from '../security/authorizer.ts'
import type { PartitionRoute, Routes } from '../storage/routes.ts'
import type { Codec, Unthrottled } from '../wire/codec.ts'
import type { Api } from '../wire/generated/apis.ts'
import type { BrokerConfig } from './broker-config.ts'
import type { CoordinatorCalls } from './coordinator-calls.ts'
import type { BareRequest } from './envelope.ts'

/** A row of ApiVersions' answer. */
export interface AdvertisedApi {
  readonly key: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** What a handler knows of the request it answers, whichever thread it runs on. */
export interface RequestContext {
  readonly apiVersion: number
  readonly caller: Caller
  readonly authorizer: Authorizer
  /** This thread's. */
  readonly image: MetadataImage
  readonly nodeId: number
}

export interface ShardContext extends RequestContext {
  readonly routes: Routes
  readonly queries: PartitionQueries
  /** Whether clients are told of the broker. */
  isShown(brokerId: number): boolean
  /** Resolves when metadata has come of which `isKnown` is true, or after a moment. The image may be another then. */
  awaitMetadata(isKnown: () => boolean): Promise<void>
  /**
   * Has the shard that owns the partition delete what is before `offset` (-1: the high watermark), and waits `timeoutMs` at most for
   * other replicas to do so. Never rejects.
   */
  deleteRecords(route: PartitionRoute, offset: number, timeoutMs: number): Promise<DeletionAnswer>
  /** Has the shard that owns the partition end a transaction there. Never rejects. */
  writeMarker(route: PartitionRoute, marker: MarkerRequest): Promise<ErrorCode>
  /** This node is a cluster of its own, so its metadata is never behind another node's. */
  readonly isAlone: boolean
  readonly clusterId: string
  readonly advertisedApis: readonly AdvertisedApi[]
  readonly supportedFeatures: readonly SupportedFeature[]
  /**
   * Creates topics that clients asked for, with the server's defaults. Resolves, never rejects, when those that could be
   * created are in this thread's image; names the others with the error. Null: auto.create.topics.enable is off.
   */
  readonly createTopics: ((names: readonly string[]) => Promise<ReadonlyMap<string, ErrorCode>>) | null
  /** Creates a topic of the cluster's own, whatever auto.create.topics.enable says. Resolves as `createTopics`. */
  createInternalTopic(name: string): Promise<void>
  readonly groups: CoordinatorCalls
  readonly transactions: CoordinatorCalls
  /** A producer id that nobody has. Resolves to -1 if there is none now. Never rejects. */
  takeProducerId(): Promise<number>
}

/** Questions to the shard that owns a partition. Never reject: a failure is an answer with an error. */
export interface PartitionQueries {
  /**
   * `timestamp`: or one of Kafka's marks below zero (-1 latest, -2 earliest, -3 largest timestamp …). Where a partition ends depends
   * on the kind of reader; not given: at the high watermark.
   */
  offsetFor(
    route: PartitionRoute,
    timestamp: number,
    currentLeaderEpoch: number,
    readerKind?: FetchIsolation,
  ): Promise<OffsetAnswer>
  epochEnd(route: PartitionRoute, leaderEpoch: number, currentLeaderEpoch: number): Promise<EpochEndAnswer>
}

export interface OffsetAnswer {
  readonly error: ErrorCode
  /** -1: none. */
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

/** The end of a transaction in one partition. */
export interface MarkerRequest {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  readonly coordinatorEpoch: number
  /** From 2 on each transaction has an epoch of its own. */
  readonly transactionVersion: number
}

export interface DeletionAnswer {
  readonly error: ErrorCode
  /** -1: none. */
  readonly logStartOffset: number
}

export interface EpochEndAnswer {
  readonly error: ErrorCode
  /** -1: unknown. */
  readonly leaderEpoch: number
  readonly endOffset: number
}

export interface ControlContext extends RequestContext {
  readonly clusterId: string
  submit<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type>>
  newUuid(): Uuid
  readonly producerIds: ProducerIdPool
  readonly brokerConfigs: readonly BrokerConfig[]
  /** How topics of the cluster's own are made, by name; a client's request for one that is missing makes it the same. */
  readonly internalTopics: InternalTopics
  /** The metadata log's, of this moment. */
  quorum(): QuorumDescription
  /** Names the quorum: requests that change its voters must be meant for it. */
  readonly quorumName: Cluster
  changeVoters(request: ChangeVotersRequest): Promise<ApiError | null>
  /** Has the metadata log name its voters, which is kraft.version 1. `isTrial`: only says whether it could. */
  nameVoters(isTrial: boolean): Promise<ApiError | null>
  /** The producers of each partition, in order; none for a partition that this node does not have. */
  activeProducers(partitions: readonly PartitionName[]): Promise<readonly (readonly ActiveProducer[])[]>
  describeLogDirs(): Promise<readonly LogDirDescription[]>
  /** Answers a client's request that another broker has handed on. Resolves to the answer's body, or to why there is none. */
  answerForwarded(request: BareRequest): Promise<Uint8Array | ErrorCode>
}

export type ForwardingContext = Pick<ControlContext, 'nodeId' | 'brokerConfigs'>

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

/** An idempotent producer as a partition remembers it. */
export interface ActiveProducer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastSequence: number
  readonly lastTimestamp: number
  /** From the last marker; -1 before the first. */
  readonly coordinatorEpoch: number
  /** Where its open transaction begins; -1 if none is open. */
  readonly currentTxnStartOffset: number
}

export interface LogDirDescription {
  readonly path: string
  /** Then nothing else is known. */
  readonly hasFailed: boolean
  /** Of its disk; -1: unknown. */
  readonly totalBytes: number
  readonly usableBytes: number
  readonly logs: readonly LogSize[]
}

export interface LogSize {
  readonly topic: string
  readonly partition: number
  /** Records that are still in memory count too. */
  readonly bytes: number
}

export interface InternalTopic {
  readonly partitionCount: number
  readonly replicationFactor: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
}

export type InternalTopics = Pick<ReadonlyMap<string, InternalTopic>, 'get'>

/** The permission that the gate checks before an API is served. */
export interface Guarded {
  /** The operation on the cluster that the whole request requires. If there is none, the handler authorizes each resource. */
  readonly clusterOperation?: Operation
}

export interface HandledApi<Request, Response, Context> extends Codec<Request, Response>, Guarded {
  handle(request: Request, context: Context): Unthrottled<Response> | Promise<Unthrottled<Response>>
  /** The response that rejects the whole request. An API with a `clusterOperation` has one. */
  errorResponse?(error: ApiError, request: Request): Unthrottled<Response>
}

export interface ShardApi<Request, Response> extends HandledApi<Request, Response, ShardContext> {
  readonly runsOn: 'shard'
}

export interface ControlApi<Request, Response> extends HandledApi<Request, Response, ControlContext> {
  readonly runsOn: 'control'
  /** Runs on a broker before it forwards the request to the active controller, which may be Apache Kafka's. Null lets it pass. */
  rejectForwarding?(request: Request, context: ForwardingContext): Unthrottled<Response> | null
}

/** An entry of the table. Only the API itself knows its message types. */
// biome-ignore lint/suspicious/noExplicitAny: the codec and the handler of one API fit together by construction.
export type ColdApi = ShardApi<any, any> | ControlApi<any, any>

/** An API that the quorum's driver serves. */
export interface QuorumApi extends Api, Required<Guarded> {
  readonly messages: ServedQuorumApi<QuorumRequest, QuorumResponse>
}

type Guard<Request, Response> = Required<Pick<ShardApi<Request, Response>, 'clusterOperation' | 'errorResponse'>>

export function defineShardApi<Request, Response>(
  codec: Codec<Request, Response>,
  handle: NoInfer<ShardApi<Request, Response>['handle']>,
  guard?: NoInfer<Guard<Request, Response>>,
): ShardApi<Request, Response> {
  return { ...codec, ...guard, runsOn: 'shard', handle }
}

/* @__NO_SIDE_EFFECTS__ */
export function defineControlApi<Request, Response>(
  codec: Codec<Request, Response>,
  handle: NoInfer<ControlApi<Request, Response>['handle']>,
  options?: NoInfer<Guard<Request, Response> | Required<Pick<ControlApi<Request, Response>, 'rejectForwarding'>>>,
): ControlApi<Request, Response> {
  return { ...codec, ...options, runsOn: 'control', handle }
}
