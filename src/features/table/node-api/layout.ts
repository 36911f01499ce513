// Says in which partition a table has each key, and looks that up.
import { ErrorCode } from '../../../base/model/error-codes.ts'
import { hashOfKey, type KeyHash, UNPLACED } from '../../../base/model/key-hashes.ts'
import { keyRuleOf } from '../../../client/admin/key-placement.ts'
import { type Client, RefusedError, throwIfError } from '../../../client/client.ts'
import { InvalidTopicError } from '../../../client/log/errors.ts'
import { metadataOf } from '../../../client/routing/metadata.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'

export interface Layout {
  readonly topicId: string
  readonly partitionCount: number
  readonly hash: KeyHash
  /** The topic has grown from these numbers of partitions, and its keys have moved with their offsets. */
  readonly formerCounts: readonly number[]
  /** A partition that is listed has all records of its keys only when its log has reached that offset. */
  readonly copyEnds: readonly number[]
}

/** A key that its hash would send anywhere belongs in partition 0. */
export function hashedKey({ hash }: Layout, key: Uint8Array): number {
  const hashed = hashOfKey(hash, key, 0, key.length)
  return hashed === UNPLACED ? 0 : hashed
}

/** Makes one attempt. Rejects with a retriable error while the topic grows, or the brokers disagree about it. */
export async function lookUpLayout(
  broker: Client,
  leaders: TopicLeaders,
  chosen: KeyHash | undefined,
): Promise<Layout> {
  const { topic } = leaders
  // A broker has a growth's rule before it shows the new partitions. So in this order it cannot show them without it.
  const [described] = (await metadataOf(broker, [topic])).topics
  throwIfError(described?.errorCode ?? ErrorCode.UnknownTopicOrPartition)
  const { topicId, partitions } = described!
  const partitionCount = partitions.length
  const rule = await keyRuleOf(broker, topic)

  if (rule?.copiesRecords === false)
    throw new InvalidTopicError(
      `${topic} has grown without being compacted, so a key's records are in two partitions. Copy it to a new table, as a consumer group reads it`,
    )
  const isKnown = topicId === leaders.topicId && partitionCount === leaders.partitionCount
  if (!isKnown || (rule !== null && (rule.copyEnds === null || rule.partitionCount !== partitionCount))) {
    leaders.refreshSoon()
    throw new RefusedError(ErrorCode.LeaderNotAvailable, 'the topic is getting more partitions')
  }
  const hash = rule?.hash ?? chosen ?? 'murmur2'
  return { topicId, partitionCount, hash, formerCounts: rule?.formerCounts ?? [], copyEnds: rule?.copyEnds ?? [] }
}
