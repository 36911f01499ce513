// Kafka's `range` assignor: the members that subscribe to a topic share its partitions in ranges of equal length.
import { type NamedPartitions, writeConsumerProtocolAssignment } from '../../base/wire/generated/consumer-protocol.ts'
import { Writer } from '../../base/wire/writer.ts'

const VERSION = 0
/** Subscriptions and assignments carry no user data. */
const NO_USER_DATA = Buffer.alloc(0)

export interface Subscription {
  readonly memberId: string
  readonly topics: readonly string[]
}

/** Returns the assignment by member. `partitions` is by topic, and a topic that it lacks is assigned to nobody. */
export function assignRanges(
  subscriptions: readonly Subscription[],
  partitions: ReadonlyMap<string, readonly number[]>,
): ReadonlyMap<string, NamedPartitions[]> {
  const assigned = new Map<string, NamedPartitions[]>(subscriptions.map(({ memberId }) => [memberId, []]))
  for (const [topic, all] of partitions) {
    const readers = subscriptions
      .filter(({ topics }) => topics.includes(topic))
      .map(({ memberId }) => memberId)
      .sort()
    const least = Math.floor(all.length / readers.length)
    const longer = all.length % readers.length
    readers.forEach((memberId, i) => {
      const from = i * least + Math.min(i, longer)
      const range = all.slice(from, from + least + (i < longer ? 1 : 0))
      if (range.length > 0) assigned.get(memberId)!.push({ topic, partitions: range })
    })
  }
  return assigned
}

export function subscriptionTo(topics: readonly string[]): Uint8Array {
  const writer = new Writer()
  writer.writeInt16(VERSION)
  writer.writeArrayCount(topics.length, false)
  writer.writeStrings(topics, false)
  writer.writeBytes(NO_USER_DATA, false)
  return writer.written()
}

export function assignmentOf(assignedPartitions: NamedPartitions[]): Uint8Array {
  const writer = new Writer()
  writer.writeInt16(VERSION)
  writeConsumerProtocolAssignment(writer, VERSION, { assignedPartitions, userData: NO_USER_DATA })
  return writer.written()
}
