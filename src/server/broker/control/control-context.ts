// The part of the context of control-thread handlers that does not depend on the request.
//
// Owner: the control thread.

import { CORDONED, isCordoned, validateCordoned } from '../../../base/config/cordoned-directories.ts'
import { describeSettings } from '../../../base/config/describe.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { Env } from '../../../base/lib/env.ts'
import type { Calls } from '../../../base/lib/thread-calls.ts'
import { NO_DAMAGE } from '../../../base/model/damage.ts'
import { ErrorCode, errorName } from '../../../base/model/error-codes.ts'
import type { ShardTime } from '../../../base/model/private-calls.ts'
import { randomUuid } from '../../../base/model/uuid.ts'
import type { ApiError } from '../../../cluster/controller/commands.ts'
import { type Allocate, isStaleProducerId, ProducerIdPool } from '../../../cluster/controller/producer-id-pool.ts'
import { dynamicSetting } from '../../../cluster/metadata/topic-defaults.ts'
import type { ChangeVotersResponse } from '../../../cluster/raft/machine/quorum-messages.ts'
import { NotLeaderError } from '../../../cluster/raft/proposals.ts'
import type { AuditLog } from '../../../cluster/security/audit-log.ts'
import { type ConnectionList, joinLists } from '../../api/connection-list.ts'
import type { ControlContext, PartitionName } from '../../api/define-api.ts'
import type { Gate } from '../../api/gate.ts'
import type { DataDirectories } from '../directories/data-directories.ts'
import { CONTROL_FEATURES } from '../features.ts'
import { internalTopics } from '../internal-topics.ts'
import type { NodeSecurity } from '../security/node-security.ts'
import type { ControlPlane } from './control-plane.ts'

/** The queries that admin requests send to the shards. */
interface ShardQueries extends Pick<ControlContext, 'activeProducers' | 'damage' | 'acceptLosses' | 'topicTraffic'> {
  readonly all: readonly { feature<Api>(name: string): Calls<Api>; threadTimes(): Map<number, ShardTime> }[]
  readonly fullShards: Iterable<number>
  connections(): Promise<ConnectionList[]>
  logSizes(): Promise<Parameters<DataDirectories['describe']>[1][]>
}

export interface ControlContextOptions
  extends Pick<
    ControlContext,
    'load' | 'queueNotices' | 'balancer' | 'links' | 'clockJumpMs' | 'logLevel' | 'relocations' | 'strays'
  > {
  readonly env: Env
  readonly settings: Settings
  readonly plane: ControlPlane
  readonly directories: DataDirectories
  readonly security: NodeSecurity
  /** Null on a node without shards. */
  readonly shards: ShardQueries | null
  readonly allocateProducerIds: Allocate
  /** These serve requests beside what the features serve on every node. */
  readonly services: ControlContext['features']
}

/** The context that all requests share, and the gate that they pass. */
export type SharedContext = Omit<
  ControlContext,
  'apiVersion' | 'caller' | 'authorizer' | 'serveForwarded' | 'warn' | 'warnOnce'
> & {
  readonly gate: Gate
  readonly audit: AuditLog
  readonly authorizerOf: NodeSecurity['thread']['authorizerOf']
  readonly sessions: NodeSecurity['thread']['sessions']
}

export function controlContext(options: ControlContextOptions): SharedContext {
  const { env, settings, plane, directories, security, shards, allocateProducerIds } = options
  const { gate, audit, authorizerOf, sessions, quotas, tokens: secrets } = security.thread
  const { nodeId, clusterId } = directories.metadata
  return {
    gate,
    audit,
    authorizerOf,
    sessions,
    quotas,
    hasAuthorizer: settings.security.authorizer !== null,
    certificates: security.certificates,
    tokens: secrets && {
      secrets,
      lifetimeMsMax: settings['delegation.token.max.lifetime.ms'],
      renewalMs: settings['delegation.token.expiry.time.ms'],
    },
    wallMs: () => env.clock.wallMs(),
    sleep: (ms) => env.clock.sleep(ms),
    image: plane.image,
    nodeId,
    clusterId,
    submit: plane.submit.bind(plane),
    newUuid: () => randomUuid((count) => env.random.bytes(count)),
    producerIds: new ProducerIdPool(allocateProducerIds, (id) => isStaleProducerId(id, plane.image)),
    brokerConfigs: describeSettings(settings),
    internalTopics: internalTopics(settings, () => plane.image.brokers.count),
    quorum: () => plane.quorum.describe(),
    quorumName: { clusterId, listenerName: settings['controller.listener.names'][0] ?? '' },
    changeVoters: async (request) => errorIn((await plane.quorum.handle(request)) as ChangeVotersResponse),
    nameVoters: async (isTrial) => errorIn(await plane.quorum.nameVoters(isTrial)),
    activeProducers: async (partitions: readonly PartitionName[]) =>
      shards === null ? partitions.map(() => []) : shards.activeProducers(partitions),
    damage: async (isComplete) => (await shards?.damage(isComplete)) ?? NO_DAMAGE,
    acceptLosses: (acceptances) =>
      shards?.acceptLosses(acceptances) ?? Promise.reject(new Error('this node is not a broker')),
    addressProblems: () => plane.quorum.addressProblems(),
    balancer: options.balancer,
    connections: async () => joinLists((await shards?.connections()) ?? []),
    isCordoned: (path) => isCordoned(dynamicSetting(plane.image.configs, settings, CORDONED), path),
    validateCordoned: (text) => validateCordoned(text, settings, plane.image.features.get('metadata.version')),
    links: options.links,
    clockJumpMs: options.clockJumpMs,
    logLevel: options.logLevel,
    load: options.load,
    shardTimes: () => shards?.all.flatMap((shard) => [...shard.threadTimes().values()]) ?? [],
    topicTraffic: async () => (await shards?.topicTraffic()) ?? [],
    relocations: options.relocations,
    strays: options.strays,
    features: [...CONTROL_FEATURES.map((feature) => feature.apiOf(settings)), ...options.services],
    queueNotices: options.queueNotices,
    describeLogDirs: async () => {
      const sizes = shards === null ? [] : await shards.logSizes()
      const described = await directories.describe(plane.image.topics, sizes.flat())
      // The space left on a full disk is reserved for acknowledged records, so no client can use it.
      const full = new Set(Array.from(shards?.fullShards ?? [], (shard) => directories.ofShard(shard).path))
      return described.map((each) => (full.has(each.path) && !each.hasFailed ? { ...each, usableBytes: 0 } : each))
    },
  }
}

/** Throws if another controller is active. */
function errorIn({ error, message }: ChangeVotersResponse): ApiError | null {
  if (error === ErrorCode.NotLeaderOrFollower) throw new NotLeaderError('this node is not the active controller')
  return error === ErrorCode.None ? null : { code: error, message: message ?? errorName(error) }
}
