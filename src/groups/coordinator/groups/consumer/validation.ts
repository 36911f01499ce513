// Validates a ConsumerGroupHeartbeat request by itself, without its group. Pure.
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import { STATIC_LEAVING_EPOCH } from '../../../../base/model/protocol-values.ts'
import type { ConsumerGroupHeartbeatRequest } from '../../../../base/wire/generated/68-consumer-group-heartbeat.ts'
import type { ConsumerGroupSettings } from '../contract.ts'

/** From this version on, the client makes its member id (KIP-1082). */
const OWN_MEMBER_ID_FROM = 1

export function validateHeartbeat(
  request: ConsumerGroupHeartbeatRequest,
  apiVersion: number,
  { assignors }: ConsumerGroupSettings,
): { readonly code: ErrorCode; readonly message: string } | null {
  const message = problemOf(request, apiVersion)
  if (message !== null) return { code: ErrorCode.InvalidRequest, message }
  if (request.serverAssignor === null || assignors.includes(request.serverAssignor)) return null
  return {
    code: ErrorCode.UnsupportedAssignor,
    message: `The assignor is not supported. Supported assignors: ${assignors.join(', ')}.`,
  }
}

function problemOf(request: ConsumerGroupHeartbeatRequest, apiVersion: number): string | null {
  const { groupId, memberId, memberEpoch, instanceId, rackId, topicPartitions } = request
  const isBlank = (text: string | null) => text?.trim() === ''
  const mayLackId = apiVersion < OWN_MEMBER_ID_FROM && (memberEpoch === 0 || memberEpoch === STATIC_LEAVING_EPOCH)
  if (isBlank(memberId) && !mayLackId) return "MemberId can't be empty."
  if (isBlank(groupId)) return "GroupId can't be empty."
  if (isBlank(instanceId)) return "InstanceId can't be empty."
  if (isBlank(rackId)) return "RackId can't be empty."
  if (memberEpoch < STATIC_LEAVING_EPOCH) return 'MemberEpoch is invalid.'
  if (memberEpoch === STATIC_LEAVING_EPOCH && instanceId === null) return "InstanceId can't be null."
  if (memberEpoch !== 0) return null
  if (request.rebalanceTimeoutMs === -1) return 'A join needs RebalanceTimeoutMs.'
  if (topicPartitions?.length !== 0) return 'A join needs an empty list of TopicPartitions.'
  return (request.subscribedTopicNames ?? request.subscribedTopicRegex) === null
    ? 'A join needs SubscribedTopicNames or SubscribedTopicRegex.'
    : null
}
