// Kafka's `range` assignor, with the encoding of its input and output for JoinGroup and SyncGroup. Pure.
//
// In the classic protocol the group's leader assigns the partitions, so `ClassicMember` calls `assignRanges` when it is
// the leader. Each topic is divided by itself. Its subscribers are sorted by member id, and each gets a range of
// consecutive partitions. If the division leaves a remainder, the first subscribers get one partition more.
//
// Unlike Kafka's assignor, this one ignores racks, and does not sort static members by their instance ids.
import { type NamedPartitions, writeConsumerProtocolAssignment } from '../../base/wire/generated/consumer-protocol.ts'
import { Writer } from '../../base/wire/writer.ts'

/** Every client reads version 0 of subscriptions and assignments, and this assignor needs no later field. */
const FORMAT_VERSION = 0
const IS_FLEXIBLE = false
const NO_USER_DATA = Buffer.alloc(0)

export interface Subscription {
  readonly memberId: string
  readonly topics: readonly string[]
}

/**
 * Returns the assignment of every member by its id, even if it is empty. A topic that `partitionsByTopic` lacks is
 * assigned to nobody.
 */
export function assignRanges(
  subscriptions: readonly Subscription[],
  partitionsByTopic: ReadonlyMap<string, readonly number[]>,
): ReadonlyMap<string, NamedPartitions[]> {
  const assignments = new Map<string, NamedPartitions[]>(subscriptions.map(({ memberId }) => [memberId, []]))

  for (const [topic, partitions] of partitionsByTopic) {
    const subscriberIds = subscriptions
      .filter(({ topics }) => topics.includes(topic))
      .map(({ memberId }) => memberId)
      .sort()
    const partitionsPerMember = Math.floor(partitions.length / subscriberIds.length)
    const remainder = partitions.length % subscriberIds.length

    for (const [rank, memberId] of subscriberIds.entries()) {
      const start = rank * partitionsPerMember + Math.min(rank, remainder)
      const length = rank < remainder ? partitionsPerMember + 1 : partitionsPerMember
      const range = partitions.slice(start, start + length)
      if (range.length > 0) assignments.get(memberId)!.push({ topic, partitions: range })
    }
  }
  return assignments
}

/** Returns the protocol metadata that a member sends in JoinGroup. */
export function encodeSubscription(topics: readonly string[]): Uint8Array {
  const writer = new Writer()
  writer.writeInt16(FORMAT_VERSION)
  writer.writeArrayCount(topics.length, IS_FLEXIBLE)
  writer.writeStrings(topics, IS_FLEXIBLE)
  writer.writeBytes(NO_USER_DATA, IS_FLEXIBLE)
  return writer.written()
}

/** Returns one member's assignment as the leader sends it in SyncGroup. */
export function encodeAssignment(assignedPartitions: NamedPartitions[]): Uint8Array {
  const writer = new Writer()
  writer.writeInt16(FORMAT_VERSION)
  writeConsumerProtocolAssignment(writer, FORMAT_VERSION, { assignedPartitions, userData: NO_USER_DATA })
  return writer.written()
}
