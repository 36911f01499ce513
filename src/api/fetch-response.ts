// Puts together what a fetch is answered: the partitions that were read or, in a session that goes on, those of which there is news.
import { TXN_COMMITTED } from '../log/read/commit-limit.ts'
import { ErrorCode } from '../model/error-codes.ts'
import type { FetchableTopicResponse, FetchResponse } from '../wire/generated/01-fetch.ts'
import type { FetchContext } from './01-fetch.ts'
import { nameLeader } from './current-leader.ts'
import type { FetchPart } from './fetch-part.ts'
import type { FetchParts } from './fetch-parts.ts'

const CURRENT_LEADER_FROM = 16

export function fillResponse(response: FetchResponse, parts: FetchParts, context: FetchContext): void {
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
    if (isOfLeader(part)) nameLeaderOf(part, topic, response, context)
  }
  if (session === null) return
  response.sessionId = session.id
  if (isIncremental) session.advance()
}

function addPartition(topic: FetchableTopicResponse, part: FetchPart, context: FetchContext): void {
  const answer = topic.partitions.add()
  answer.partitionIndex = part.partition
  answer.errorCode = part.error
  answer.highWatermark = part.highWatermark
  answer.lastStableOffset = part.lastStableOffset
  answer.logStartOffset = part.logStartOffset
  answer.divergingEpoch.epoch = part.divergingEpoch
  answer.divergingEpoch.endOffset = part.divergingEndOffset
  answer.preferredReadReplica = part.preferredReplica
  answer.records = part
  const { abortedTransactions } = answer
  if (part.readerKind !== TXN_COMMITTED) abortedTransactions.setNull()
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
  // An error is told until it is gone; and that it is gone is told too.
  // A follower that cuts its log takes nothing else of the answer: it has to hear again how far the partition is committed.
  part.member.mustSend = part.error !== ErrorCode.None || part.divergingEpoch >= 0
}

/** The client knows another leader than this node does, or than there is now. */
function isOfLeader({ call, error }: FetchPart): boolean {
  if (call.apiVersion < CURRENT_LEADER_FROM) return false
  return error === ErrorCode.NotLeaderOrFollower || error === ErrorCode.FencedLeaderEpoch
}

function nameLeaderOf(
  { call, topicId, partition }: FetchPart,
  { partitions }: FetchableTopicResponse,
  { nodeEndpoints }: FetchResponse,
  { routes, brokers }: FetchContext,
): void {
  const image = routes.topicById(topicId)?.image.partitions[partition]
  const answer = partitions.at(partitions.count - 1)
  if (image !== undefined) nameLeader(answer, nodeEndpoints, image, brokers, call.caller!.listenerName)
}
