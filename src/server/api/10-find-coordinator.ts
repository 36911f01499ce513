// FindCoordinator (key 10), versions 0-6: the broker that coordinates a group, a transactional id or a share partition.
// Runs on the connection's shard, from its image. The first request creates the internal topic and waits for it.
//
//   v1  key types   v4  several keys   v6  share partitions

import { Operation } from '../../base/model/acl.ts'
import { coordinatorPartition } from '../../base/model/coordinator-partition.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { NO_BROKER, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../../base/model/ids.ts'
import { type Coordinator, findCoordinatorCodec } from '../../base/wire/generated/10-find-coordinator.ts'
import type { ApiError } from '../../cluster/controller/commands.ts'
import { defineShardApi, type ShardContext } from './define-api.ts'
import {
  clusterDenied,
  groupDenied,
  isClusterAllowed,
  isGroupAllowed,
  isTransactionalIdAllowed,
  transactionalIdDenied,
} from './permissions.ts'

const GROUP = 0
const TRANSACTION = 1
const SHARE = 2
/** By key type. */
const topics: ReadonlyMap<number, string> = new Map([
  [GROUP, OFFSETS_TOPIC],
  [TRANSACTION, TRANSACTIONS_TOPIC],
  [SHARE, SHARE_STATE_TOPIC],
])
const SEVERAL_KEYS_VERSION = 4
const SHARE_VERSION = 6
/** The key is `group:topicId:partition`, and the group may contain colons. */
const SHARE_KEY = /^(.+):[\w-]{22}:\d{1,10}$/s
const invalidShareKey: ApiError = {
  code: ErrorCode.InvalidRequest,
  message: 'The key of a share partition is group:topicId:partition, and needs version 6.',
}

export const findCoordinator = defineShardApi(findCoordinatorCodec, async (request, context) => {
  const hasSeveral = context.apiVersion >= SEVERAL_KEYS_VERSION
  const keys = hasSeveral ? request.coordinatorKeys : [request.key]
  const topic = topics.get(request.keyType)
  const isMissing = topic !== undefined && context.image.topics.byName(topic) === undefined
  const isAllowed = keys.some((key) => validate(request.keyType, key, context) === null)
  if (isMissing && isAllowed) await context.createInternalTopic(topic)
  const coordinators = keys.map((key) => coordinatorOf(request.keyType, key, context))
  const { errorCode, errorMessage, nodeId, host, port } = coordinators[0] ?? noCoordinator('', ErrorCode.InvalidRequest)
  if (!hasSeveral) return { errorCode, errorMessage, nodeId, host, port, coordinators: [] }
  return {
    errorCode: ErrorCode.None,
    errorMessage: null,
    nodeId: NO_BROKER,
    host: '',
    port: -1,
    coordinators,
  }
})

function validate(keyType: number, key: string, context: ShardContext): ApiError | null {
  if (keyType === GROUP) return isGroupAllowed(context, Operation.Describe, key) ? null : groupDenied
  if (keyType === SHARE) return validateShareKey(key, context)
  if (keyType !== TRANSACTION) return null
  return isTransactionalIdAllowed(context, Operation.Describe, key) ? null : transactionalIdDenied
}

function validateShareKey(key: string, context: ShardContext): ApiError | null {
  if (context.apiVersion < SHARE_VERSION) return invalidShareKey
  if (!isClusterAllowed(context, Operation.ClusterAction)) return clusterDenied
  return SHARE_KEY.exec(key)?.[1]?.trim() ? null : invalidShareKey
}

function coordinatorOf(keyType: number, key: string, context: ShardContext): Coordinator {
  const { image, caller } = context
  const error = validate(keyType, key, context)
  if (error !== null) return noCoordinator(key, error.code, error.message)
  const topic = topics.get(keyType)
  if (topic === undefined) return noCoordinator(key, ErrorCode.InvalidRequest)
  const partitions = image.topics.internalPartitions(topic)
  const leader = partitions.length === 0 ? NO_BROKER : partitions[coordinatorPartition(key, partitions.length)]!.leader
  const endPoint = image.brokers.isAlive(leader) ? image.brokers.endPoint(leader, caller.listenerName) : undefined
  if (endPoint === undefined) return noCoordinator(key, ErrorCode.CoordinatorNotAvailable)
  const { host, port } = endPoint
  return { key, nodeId: leader, host, port, errorCode: ErrorCode.None, errorMessage: null }
}

function noCoordinator(key: string, errorCode: ErrorCode, errorMessage: string | null = null): Coordinator {
  return { key, nodeId: NO_BROKER, host: '', port: -1, errorCode, errorMessage }
}
