// A member of a consumer group.
import type { ConsumerGroupMemberMetadataValue } from '../../../../base/wire/generated/consumer-group-records.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import { BLANK_SUBSCRIPTION, type ModernMember, NO_ASSIGNMENT, PARTITION_BYTES } from '../modern/member.ts'
import { NO_PARTITIONS } from '../modern/partitions.ts'

export type Subscription = Readonly<ConsumerGroupMemberMetadataValue>
export type Member = ModernMember<Subscription>

export function newMember(id: string): Member {
  const topics = { subscribedTopicNames: [], subscribedTopicRegex: '' }
  const subscription = { ...BLANK_SUBSCRIPTION, ...topics, serverAssignor: null, classicMemberMetadata: null }
  return { id, subscription, target: NO_PARTITIONS, current: NO_ASSIGNMENT }
}

export function isClassic({ subscription }: Member): boolean {
  return subscription.classicMemberMetadata !== null
}

export function subscriptionBytes({
  subscribedTopicNames,
  subscribedTopicRegex,
  classicMemberMetadata,
}: Subscription): number {
  let bytes = textBytes(subscribedTopicRegex)
  for (const name of subscribedTopicNames) bytes += PARTITION_BYTES + textBytes(name)
  for (const { name, metadata } of classicMemberMetadata?.supportedProtocols ?? [])
    bytes += VALUE_BYTES + textBytes(name) + metadata.length
  return bytes
}
