// Takes the held partitions out of what the leader of a classic group has assigned, and spreads the others. Pure.
//
// Invariants: a member gets only topics that it subscribes to. In a cooperative group it gets no partition that another
//             member still owns: that one gives it up and rejoins, and the next generation has it.

import { assignmentBytes, readSubscription, withPartitions } from '../../../base/wire/consumer-protocol.ts'
import type { ClassicGroup } from '../../../groups/coordinator/groups/classic/group.ts'
import {
  each,
  filter,
  has,
  type Partitions,
  partitionsOf,
  toList,
} from '../../../groups/coordinator/groups/modern/partitions.ts'
import type { Assignments } from '../../../groups/coordinator/groups/policy.ts'
import { assignorOf, claimsOf, lastAssignmentOf, namedIn } from './owners.ts'
import { spread } from './spread.ts'

/** `known` has the partitions that the leader knows of, and `readable` those of them that are not held. */
export function withReadable(
  group: ClassicGroup,
  given: Assignments,
  known: Partitions,
  readable: Partitions,
): Assignments {
  const members = [...group.members.values()]
  const left = members.map(({ id }) =>
    filter(namedIn(given.get(id)), (topic, partition) => has(readable, topic, partition)),
  )
  const targets = spreadIn(group, left, known, readable) ?? left
  return new Map(
    members.map((member, i) => {
      const assigned = toList(targets[i]!).map(({ topicId, partitions }) => ({ topic: topicId, partitions }))
      const bytes = given.get(member.id)
      const changed = bytes && withPartitions(bytes, assigned)
      return [member.id, changed ?? assignmentBytes(assigned, member.metadataFor(group.protocolName))]
    }),
  )
}

/** Returns null for an application's own assignor, which may have its reasons for where it puts each partition. */
function spreadIn(
  group: ClassicGroup,
  left: readonly Partitions[],
  known: Partitions,
  readable: Partitions,
): readonly Partitions[] | null {
  const assignor = assignorOf(group)
  const members = [...group.members.values()]
  const subscriptions = members.map((member) => readSubscription(member.metadataFor(group.protocolName)))
  if (assignor === undefined || subscriptions.includes(null)) return null

  const shapes = new Map(Array.from(known, ([id, { size }]) => [id, { id, partitionCount: size }]))
  const candidates = members.map((member, i) => ({
    id: member.id,
    instanceId: member.instanceId,
    topics: [...new Set(subscriptions[i]!.topics)].flatMap((topic) => shapes.get(topic) ?? []),
    target: namedIn(lastAssignmentOf(group, member)),
  }))
  const targets = spread(candidates, left, readable, assignor.isByRanges)
  if (assignor.isEager) return targets

  const claims = members.map((member) => claimsOf(group, member))
  const claimed = partitionsOf(claims.flatMap((claim) => [...each(claim)]))
  return targets.map((target, i) =>
    filter(target, (topic, partition) => has(claims[i]!, topic, partition) || !has(claimed, topic, partition)),
  )
}
