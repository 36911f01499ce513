// How an API other than Produce and Fetch is defined: its codec, the thread that it runs on, its handler, and the
// cluster operation that it requires. table.ts lists these by key. A request is decoded by `readRequest`, passes
// gate.ts to `handle`, and its response is encoded by `writeResponse`.
//
// A handler treats each item of a request on its own, and an item's error is part of the response. It throws only when
// the process cannot continue. After an await it must read the image again.

import type { Operation } from '../../base/model/acl.ts'
import type { Caller } from '../../base/model/caller.ts'
import type { DamageReport, LossAcceptance, LossRefusal } from '../../base/model/damage.ts'
import type { ErrorCode } from '../../base/model/error-codes.ts'
import type { LinkReport } from '../../base/model/health/links.ts'
import type { RankedTraffic, RelocationReport, RelocationState, ShardTime } from '../../base/model/private-calls.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { NodeLoad } from '../../base/observe/load.ts'
import type { LogLevel } from '../../base/observe/log.ts'
import type { Login } from '../../base/sasl/server/login.ts'
import type { Codec, Unthrottled } from '../../base/wire/codec.ts'
import type { BalanceReport } from '../../base/wire/generated/46-list-partition-reassignments.ts'
import type { BrokerHeartbeatRequest } from '../../base/wire/generated/63-broker-heartbeat.ts'
import type { LossForecast } from '../../base/wire/generated/69-consumer-group-describe.ts'
import type { PartitionResult as ShareSummary } from '../../base/wire/generated/87-read-share-group-state-summary.ts'
import type { Api } from '../../base/wire/generated/apis.ts'
import type { Writer } from '../../base/wire/writer.ts'
import type { ApiError, CommandOf, CommandType, ResultOf } from '../../cluster/controller/commands.ts'
import { refusalOf } from '../../cluster/controller/limits/unstorable-error.ts'
import type { ProducerIdPool } from '../../cluster/controller/producer-id-pool.ts'
import type { ImageView, MetadataImage } from '../../cluster/metadata/image.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import type { QuorumDescription } from '../../cluster/raft/machine/quorum-description.ts'
import type { ChangeVotersRequest, QuorumRequest, QuorumResponse } from '../../cluster/raft/machine/quorum-messages.ts'
import type { Cluster, ServedQuorumApi } from '../../cluster/raft/messages/quorum-api.ts'
import type { AuditLog } from '../../cluster/security/audit-log.ts'
import type { Authorizer } from '../../cluster/security/authorizer.ts'
import type { TokenSecrets } from '../../cluster/security/delegation-tokens.ts'
import type { CoordinatorCalls } from '../../groups/coordinator/coordinator-calls.ts'
import type { SharePartitionKey } from '../../groups/coordinator/share/state-apis.ts'
import type { QueueNotice } from '../../groups/share/contract.ts'
import type { ClientTelemetry, Peer } from '../../services/telemetry/client-telemetry.ts'
import type { PartitionRoute, Routes } from '../../storage/shard-storage/routes.ts'
import type { ApiFeature } from './api-feature.ts'
import type { BrokerConfig, StoreCheck } from './broker-config.ts'
import type { ConnectionList } from './connection-list.ts'
import type { BareRequest } from './envelope.ts'
import type { CallOwner } from './owner-calls.ts'
import type { RequestPolicy } from './request-policy.ts'

/** An entry of the ApiVersions response. */
export interface AdvertisedApi {
  readonly key: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** The context of a handler on any thread. */
export interface RequestContext {
  readonly apiVersion: number
  readonly caller: Caller
  readonly authorizer: Authorizer
  /** This thread's metadata image. */
  readonly image: ImageView
  readonly nodeId: number
}

/** Appends bytes that were kept for it to a response. */
export type WriteBytes = (writer: Writer) => void

export interface ShardContext extends RequestContext {
  /** The SASL state of the connection. It is null on a listener without SASL. */
  readonly login: Login | null
  readonly routes: Routes
  readonly callOwner: CallOwner
  readonly requestPolicies: readonly RequestPolicy[]
  /** The client has asked for this topic's partitions, and is told them: see `ConnectionUse`. */
  onTopicNamed(topicId: Uuid, wantsHangUp: boolean): void
  /** Closes the connection in place of the response. */
  hangUp(): void
  /** Whether Metadata responses list the broker. */
  isShown(brokerId: number): boolean
  /** Resolves when new metadata makes `isKnown` true, or after a short timeout. The image may have changed by then. */
  awaitMetadata(isKnown: () => boolean): Promise<void>
  /**
   * Runs the steps of a long response, and lets the shard tick between them. `stepCount` is an estimate. Resolves after
   * the last step, or earlier if the connection has closed.
   */
  runSteps(steps: Iterator<void>, stepCount: number): Promise<void>
  /** Keeps a copy of a step's bytes until the response has been sent. */
  keepBytes(bytes: Uint8Array): WriteBytes
  /** Writes a transaction marker on the shard that owns the partition. Never rejects. */
  writeMarker(route: PartitionRoute, marker: MarkerRequest): Promise<ErrorCode>
  /** This is a single node, so its metadata is never behind another node's. */
  readonly isAlone: boolean
  readonly clusterId: string
  readonly advertisedApis: readonly AdvertisedApi[]
  kraftVersion(): number
  /**
   * Creates topics with the broker's defaults. Resolves, with the errors of the others, when those that could be
   * created are in this thread's image. Never rejects. Null if auto.create.topics.enable is off.
   */
  readonly createTopics: ((names: readonly string[]) => Promise<ReadonlyMap<string, ErrorCode>>) | null
  /** Creates an internal topic, regardless of auto.create.topics.enable. Resolves like `createTopics`. */
  createInternalTopic(name: string): Promise<void>
  /** Resolves to the forecast for each committed offset, in order. Never rejects. */
  lagsAt(positions: readonly (LossForecast & { group: string })[]): Promise<readonly { secondsToLoss: number }[]>
  /** Asks the leaders for the high watermarks, and resolves to them in order. Never rejects. */
  endOffsets(partitions: readonly PartitionName[]): Promise<readonly ({ offset: number } | { unknown: string })[]>
  /** Reads the start of a share partition from its share coordinator. Never rejects. */
  shareSummary(key: SharePartitionKey): Promise<ShareSummary>
  readonly telemetry: Pick<ClientTelemetry, 'subscription' | 'push'>
  /** Returns what a telemetry subscription can select the connection by. */
  peer(): Peer
  /** Has the control thread serve a request as if the caller had sent it. Resolves to null if it cannot. */
  sendAsCaller<Request, Response>(codec: Codec<Request, Response>, request: Request): Promise<Response | null>
  readonly groups: CoordinatorCalls
  readonly transactions: CoordinatorCalls
  readonly shareCoordinators: CoordinatorCalls
  /** Resolves to an unused producer id, or to -1 if none is available now. Never rejects. */
  takeProducerId(): Promise<number>
}

/** The commit or abort marker for one partition. */
export interface MarkerRequest {
  readonly producerId: number
  readonly producerEpoch: number
  readonly isCommit: boolean
  readonly coordinatorEpoch: number
  /** From transaction version 2 on, each transaction has its own producer epoch (KIP-890). */
  readonly transactionVersion: number
}

export interface ControlContext extends RequestContext {
  readonly image: MetadataImage
  readonly clusterId: string
  submit<Type extends CommandType>(type: Type, command: CommandOf<Type>): Promise<ResultOf<Type>>
  newUuid(): Uuid
  wallMs(): number
  sleep(ms: number): Promise<void>
  /** It is false without authorizer.class.name, and `authorizer` allows everything then. */
  readonly hasAuthorizer: boolean
  readonly audit: Pick<AuditLog, 'changed' | 'denied' | 'tokensChanged'>
  readonly quotas: Quotas
  /** It is null without delegation.token.secret.key. */
  readonly tokens: {
    readonly secrets: TokenSecrets
    readonly lifetimeMsMax: number
    readonly renewalMs: number
  } | null
  readonly producerIds: ProducerIdPool
  readonly brokerConfigs: readonly BrokerConfig[]
  readonly certificates: StoreCheck
  /** The configs of the internal topics, by name. They also apply when a client's request creates one. */
  readonly internalTopics: InternalTopics
  /** The current state of the metadata quorum. */
  quorum(): QuorumDescription
  /** Identifies the quorum. A request to change its voters must match. */
  readonly quorumName: Cluster
  changeVoters(request: ChangeVotersRequest): Promise<ApiError | null>
  /** Upgrades to kraft.version 1, in which the metadata log lists its voters. With `isTrial` it only validates. */
  nameVoters(isTrial: boolean): Promise<ApiError | null>
  /** Resolves to the producers of each partition, in order. A partition that this node does not host has none. */
  activeProducers(partitions: readonly PartitionName[]): Promise<readonly (readonly ActiveProducer[])[]>
  damage(isComplete?: boolean): Promise<DamageReport>
  /** Resolves to one result for each acceptance, in order. */
  acceptLosses(acceptances: readonly LossAcceptance[]): Promise<LossRefusal[]>
  /** Resolves to a line for each voter that this leader does not reach at its address. */
  addressProblems(): Promise<string[]>
  /** It is null unless this node is a controller of a cluster. */
  balancer(): {
    /** Returns whether the balancer has a load report of that broker. */
    onHeartbeat(heartbeat: BrokerHeartbeatRequest): boolean
    report(): Promise<BalanceReport | null>
    recallLeases(brokerIds: readonly number[], timeoutMs: number): Promise<void>
  } | null
  connections(): Promise<ConnectionList>
  links(): Promise<LinkReport>
  /** See `VerdictReport`. */
  clockJumpMs(): number
  isCordoned(path: string): boolean
  /** Returns why this node could not honour the value of `cordoned.log.dirs`, or null. */
  validateCordoned(text: string): string | null
  describeLogDirs(): Promise<readonly LogDirDescription[]>
  /** It is missing on a node without shards. */
  readonly relocations?:
    | {
        request(partition: PartitionName, path: string): ErrorCode
        whenStored(): Promise<void>
        futures(): readonly RelocationState[]
        report(): RelocationReport
      }
    | undefined
  /** It is null on a node without shards. */
  load(): NodeLoad | null
  /** Resolves to the totals since the node's start. A topic without traffic is left out. */
  topicTraffic(): Promise<readonly RankedTraffic[]>
  shardTimes(): readonly ShardTime[]
  readonly features: readonly ApiFeature<ControlContext>[]
  queueNotices(): Promise<readonly QueueNotice[]>
  /** It is missing on a node that is only a controller. */
  readonly strays?: { warnings(): Promise<string[]> } | undefined
  readonly logLevel: { readonly current: LogLevel; set(level: LogLevel): void }
  /**
   * Sends the controller's part of a request that `isServedHere`, and resolves to the response body. It is missing
   * where this node decides that part itself.
   */
  readonly forwardRest?: ((rest: Omit<BareRequest, 'caller'>) => Promise<Uint8Array>) | undefined
  /** Logs a warning, within the limit on lines that clients cause. */
  warn(message: string): void
  /** Logs the same warning only once an hour, for a request that its sender retries without end. */
  warnOnce(message: string): void
  /**
   * Serves a client's request that another broker has forwarded. Resolves to the response body, or to the error of the
   * envelope.
   */
  serveForwarded(request: BareRequest): Promise<Uint8Array | ErrorCode>
}

/** A lone node makes its own calls to its controller without a request, and so their handlers get only this. */
export type OwnContext = Pick<ControlContext, 'submit' | 'wallMs' | 'newUuid'>

export type ForwardingContext = Omit<ControlContext, 'submit' | 'serveForwarded'>

export interface PartitionName {
  readonly topic: string
  readonly partition: number
}

/** One entry of a partition's producer state. */
export interface ActiveProducer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly lastSequence: number
  readonly lastTimestamp: number
  /** The coordinator epoch of the last marker; -1 before the first. */
  readonly coordinatorEpoch: number
  /** The first offset of the open transaction; -1 if none is open. */
  readonly currentTxnStartOffset: number
}

export interface LogDirDescription {
  readonly path: string
  /** If the directory has failed, nothing else is known about it. */
  readonly hasFailed: boolean
  /** The size of the file system; -1 if unknown. */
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
  /**
   * The operation on the cluster that the whole request requires. If there is none, the handler authorizes each
   * resource.
   */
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
  /** Returns whether a broker serves this request itself, although it forwards others of the API. */
  isServedHere?(request: Request, context: ForwardingContext): boolean
  /**
   * Runs on a broker before it forwards the request to the active controller, which may be Apache Kafka's. Null lets it
   * pass.
   */
  rejectForwarding?(
    request: Request,
    context: ForwardingContext,
  ): Unthrottled<Response> | null | Promise<Unthrottled<Response> | null>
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
  options?: NoInfer<
    (Guard<Request, Response> | { clusterOperation?: never }) &
      Pick<ControlApi<Request, Response>, 'isServedHere' | 'rejectForwarding'>
  >,
): ControlApi<Request, Response> {
  const api: ControlApi<Request, Response> = { ...codec, ...options, runsOn: 'control', handle }
  const { errorResponse } = api
  if (errorResponse === undefined) return api
  // The controller may refuse any command as a whole: see cluster/controller/limits/read-back.ts.
  const handleOrRefuse: typeof handle = async (request, context) => {
    try {
      return await handle(request, context)
    } catch (error) {
      return errorResponse(refusalOf(error), request)
    }
  }
  return { ...api, handle: handleOrRefuse }
}
