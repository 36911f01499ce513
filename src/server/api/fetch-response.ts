// Builds a Fetch response from the partitions that were read. An incremental response has only those with changes.

import { ErrorCode } from '../../base/model/error-codes.ts'
import { COUNTER, type Counters } from '../../base/observe/counters.ts'
import type { FetchableTopicResponse, FetchResponse } from '../../base/wire/generated/01-fetch.ts'
import type { BrokersImage } from '../../cluster/metadata/brokers.ts'
import { partitionOf } from '../../cluster/metadata/topics.ts'
import { TXN_COMMITTED } from '../../storage/log/read/commit-limit.ts'
import { type Routes, trafficOf } from '../../storage/shard-storage/routes.ts'
import { setCurrentLeader } from './current-leader.ts'
import type { FetchPart } from './fetch-part.ts'
import type { FetchParts } from './fetch-parts.ts'

const CURRENT_LEADER_FROM = 16

export interface ResponseContext {
  readonly routes: Routes
  readonly brokers: BrokersImage
  readonly counters: Counters
  /**
   * Calls `onAborted` for each aborted transaction that the part's records may belong to, in the order of their
   * markers.
   */
  forEachAborted(part: FetchPart, onAborted: (producerId: number, firstOffset: number) => void): void
}

export function fillResponse(response: FetchResponse, parts: FetchParts, context: ResponseContext): void {
  const { session, isIncremental } = parts
  let topic: FetchableTopicResponse | null = null
  for (let i = 0; i < parts.count; i++) {
    const part = parts.at(i)
    if (isIncremental && !part.isWorthSending) continue
    if (topic === null || topic.topic !== part.topic || topic.topicId !== part.topicId) {
      topic = response.responses.add()
      topic.topic = part.topic
      topic.topicId = part.topicId
    }
    addPartition(topic, part, context)
    if (hasStaleLeader(part)) addCurrentLeader(part, topic, response, context)
  }
  if (session === null) return
  response.sessionId = session.id
  if (isIncremental) session.advance()
}

/** Bytes are counted as they leave and not as they are read, because a fetch that waits reads them again. */
export function countResponse(parts: FetchParts, isReplication: boolean, { counters }: ResponseContext): void {
  let bytes = 0
  for (let i = 0; i < parts.count; i++) {
    const { byteLength, route } = parts.at(i)
    bytes += byteLength
    if (byteLength > 0 && !isReplication) trafficOf(route!.topic).outBytes += byteLength
  }
  counters.add(isReplication ? COUNTER.replicationSentBytes : COUNTER.consumedBytes, bytes)
}

function addPartition(topic: FetchableTopicResponse, part: FetchPart, context: ResponseContext): void {
  const row = topic.partitions.add()
  row.partitionIndex = part.partition
  row.errorCode = part.error
  row.highWatermark = part.highWatermark
  row.lastStableOffset = part.lastStableOffset
  row.logStartOffset = part.logStartOffset
  row.divergingEpoch.epoch = part.divergingEpoch
  row.divergingEpoch.endOffset = part.divergingEndOffset
  row.preferredReadReplica = part.preferredReplica
  row.records = part
  const { abortedTransactions } = row
  if (part.isolation !== TXN_COMMITTED) abortedTransactions.setNull()
  else if (part.hasAborted) {
    context.forEachAborted(part, (producerId, firstOffset) => {
      const aborted = abortedTransactions.add()
      aborted.producerId = producerId
      aborted.firstOffset = firstOffset
    })
  }
  if (part.member === null) return
  part.member.sentHighWatermark = part.highWatermark
  part.member.sentLogStartOffset = part.logStartOffset
  // An error is repeated until it clears, and its clearing is sent too. A follower that truncates its log ignores the
  // rest of the response, so it needs the high watermark again.
  part.member.mustSend = part.error !== ErrorCode.None || part.divergingEpoch >= 0
}

/** Whether the error means that the client's idea of the leader is stale. */
function hasStaleLeader({ call, error }: FetchPart): boolean {
  if (call.apiVersion < CURRENT_LEADER_FROM) return false
  return error === ErrorCode.NotLeaderOrFollower || error === ErrorCode.FencedLeaderEpoch
}

function addCurrentLeader(
  { call, topicId, partition }: FetchPart,
  { partitions }: FetchableTopicResponse,
  { nodeEndpoints }: FetchResponse,
  { routes, brokers }: ResponseContext,
): void {
  const image = partitionOf(routes.topicById(topicId)?.image, partition)
  const row = partitions.at(partitions.count - 1)
  if (image !== undefined) setCurrentLeader(row, nodeEndpoints, image, brokers, call.caller!.listenerName)
}
