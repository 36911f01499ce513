// Reads who is to have the partitions of a topic, in a classic group or a consumer group. Pure.
import type { Uuid } from '../../../base/model/uuid.ts'
import { readAssignment } from '../../../base/wire/consumer-protocol.ts'
import { ClassicGroup } from '../../../groups/coordinator/groups/classic/group.ts'
import { ConsumerGroup } from '../../../groups/coordinator/groups/consumer/group.ts'
import type { Group } from '../../../groups/coordinator/groups/group.ts'

export interface Owner {
  readonly clientId: string
  readonly clientHost: string
}

/** Kafka Streams assigns tasks in bytes of its own, and fails if their partitions are missing. */
const STREAMS_PROTOCOL = 'stream'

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
      for (const partition of partitionsIn(member.assignment, topic)) owners.set(partition, member)
  }
  return owners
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

function partitionsIn(assignment: Uint8Array, topic: string): number[] {
  const assigned = readAssignment(assignment)?.assignedPartitions ?? []
  return assigned.filter((each) => each.topic === topic).flatMap(({ partitions }) => partitions)
}
