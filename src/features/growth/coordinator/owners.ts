// Reads who is to have the partitions of a topic, in a classic group or a consumer group. Pure.
import type { Uuid } from '../../../base/model/uuid.ts'
import { readAssignment, readSubscription } from '../../../base/wire/consumer-protocol.ts'
import type { NamedPartitions } from '../../../base/wire/generated/consumer-protocol.ts'
import { ClassicGroup } from '../../../groups/coordinator/groups/classic/group.ts'
import type { GroupMember } from '../../../groups/coordinator/groups/classic/member.ts'
import { ConsumerGroup } from '../../../groups/coordinator/groups/consumer/group.ts'
import type { Group } from '../../../groups/coordinator/groups/group.ts'
import { fromList, NO_PARTITIONS, type Partitions } from '../../../groups/coordinator/groups/modern/partitions.ts'

export interface Owner {
  readonly clientId: string
  readonly clientHost: string
}

/** Kafka Streams assigns tasks in bytes of its own, and fails if their partitions are missing. */
const STREAMS_PROTOCOL = 'stream'

interface ClassicAssignor {
  readonly isByRanges: boolean
  /** The members give up all their partitions before they rejoin. */
  readonly isEager: boolean
}

const EVEN: ClassicAssignor = { isByRanges: false, isEager: true }
/** The assignors that come with the client libraries, by their names in the protocol. */
const CLASSIC_ASSIGNORS: ReadonlyMap<string | null, ClassicAssignor> = new Map([
  ['range', { isByRanges: true, isEager: true }],
  ['roundrobin', EVEN],
  ['RoundRobinAssigner', EVEN],
  ['sticky', EVEN],
  ['cooperative-sticky', { isByRanges: false, isEager: false }],
])

/** Returns undefined for an application's own assignor, and for a group that is not classic. */
export function assignorOf(group: Group): ClassicAssignor | undefined {
  return group instanceof ClassicGroup ? CLASSIC_ASSIGNORS.get(group.protocolName) : undefined
}

/** Returns whether the coordinator can keep partitions from the group's members. */
export function canBeHeld(group: Group | undefined): group is ClassicGroup | ConsumerGroup {
  if (group instanceof ClassicGroup) return group.usesConsumerProtocol && group.protocolName !== STREAMS_PROTOCOL
  return group instanceof ConsumerGroup
}

export function ownersOf(group: Group, topic: string, topicId: Uuid): Map<number, Owner> {
  const owners = new Map<number, Owner>()
  if (group instanceof ConsumerGroup) {
    for (const { target, subscription } of group.members.values())
      for (const partition of target.get(topicId)?.keys() ?? []) owners.set(partition, subscription)
  } else if (group instanceof ClassicGroup) {
    for (const member of group.members.values())
      for (const partition of partitionsIn(lastAssignmentOf(group, member), topic)) owners.set(partition, member)
  }
  return owners
}

/**
 * Returns the partitions that members are reading, and so keep their positions in. Only a classic group that is about
 * to get its assignment is known to have given up the others.
 */
export function keptIn(group: Group, topic: string, topicId: Uuid): (partition: number) => boolean {
  if (group instanceof ConsumerGroup) return (partition) => group.ownerOf(topicId, partition) !== undefined
  const kept = new Set(
    group instanceof ClassicGroup && group.state === 'CompletingRebalance'
      ? [...group.members.values()].flatMap((member) => [...(claimsOf(group, member).get(topic)?.keys() ?? [])])
      : ownersOf(group, topic, topicId).keys(),
  )
  return (partition) => kept.has(partition)
}

/** Returns whether the group is getting an assignment, and none of its members has had one before. */
export function isStarting(group: Group): boolean {
  if (group instanceof ClassicGroup)
    return [...group.members.values()].every((member) => lastAssignmentOf(group, member) === undefined)
  const members = group instanceof ConsumerGroup ? [...group.members.values()] : []
  return members.every(({ current }) => current.epoch === 0 && current.assigned.size === 0)
}

/**
 * Names the present assignment of each partition that a member has. The name changes whenever a member may have to
 * find its position anew: a classic member in each generation, and a static member when it restarts.
 */
export function assignmentsOf(group: Group, topic: string, topicId: Uuid): Map<number, string> {
  const assignments = new Map<number, string>()
  if (group instanceof ConsumerGroup) {
    for (const { id, current } of group.members.values())
      for (const [partition, epoch] of current.assigned.get(topicId) ?? []) assignments.set(partition, `${epoch} ${id}`)
  } else if (group instanceof ClassicGroup) {
    for (const member of group.members.values())
      for (const partition of partitionsIn(member.assignment, topic))
        assignments.set(partition, `${group.epoch} ${member.id}`)
  }
  return assignments
}

/** During a rebalance this is the assignment from before it. It is undefined for a member that has had none. */
export function lastAssignmentOf(group: ClassicGroup, member: GroupMember): Uint8Array | undefined {
  return group.state === 'Stable' ? member.assignment : group.assignmentsBefore.get(member.instanceId ?? member.id)
}

/** Returns the partitions that the member has kept while it has joined, by topic name. */
export function claimsOf(group: ClassicGroup, member: GroupMember): Partitions {
  if (assignorOf(group)?.isEager) return NO_PARTITIONS
  return byName(readSubscription(member.metadataFor(group.protocolName))?.ownedPartitions)
}

/** Returns the partitions of a classic member's assignment, by topic name. */
export function namedIn(assignment: Uint8Array | undefined): Partitions {
  return byName(assignment && readAssignment(assignment)?.assignedPartitions)
}

function byName(named: readonly NamedPartitions[] = []): Partitions {
  return fromList(named.map(({ topic, partitions }) => ({ topicId: topic, partitions })))
}

function partitionsIn(assignment: Uint8Array | undefined, topic: string): number[] {
  return [...(namedIn(assignment).get(topic)?.keys() ?? [])]
}
