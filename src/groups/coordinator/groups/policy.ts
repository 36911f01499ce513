// Defines how a feature takes part in the decisions of a group machine: who gets which partitions, and where a group
// begins them. A machine without policies behaves like Apache Kafka. Pure.
import type { Uuid } from '../../../base/model/uuid.ts'
import type { MetadataEvent } from '../contract.ts'
import type { Turn } from '../turn.ts'
import type { ClassicGroup } from './classic/group.ts'
import type { Candidate } from './consumer/assignors.ts'
import type { ConsumerGroup } from './consumer/group.ts'
import type { GroupEffects, GroupMachineOptions } from './contract.ts'
import type { Group } from './group.ts'
import type { Groups } from './groups.ts'
import type { Cause } from './history.ts'
import type { Partitions } from './modern/partitions.ts'
import type { OffsetCommits } from './offset-commits.ts'
import type { CommittedOffset } from './offsets.ts'

/** Each machine makes its own policies, before it loads. */
export type NewGroupPolicy = (host: GroupPolicyHost) => GroupPolicy

/** A policy may use these parts of its machine. It reaches anything else with the effect `call`. */
export interface GroupPolicyHost {
  readonly turn: Turn<GroupEffects>
  readonly groups: Groups
  readonly commits: OffsetCommits
  readonly options: GroupMachineOptions
  /** Has the group's partitions assigned again. A classic group must not be preparing a rebalance already. */
  readonly rebalance: (group: ClassicGroup | ConsumerGroup, cause: Cause) => void
}

/** The assignments of a classic group, by member id. */
export type Assignments = ReadonlyMap<string, Uint8Array>

export interface GroupPolicy {
  /** The machine has replayed its partition. */
  onLoaded(): void
  onMetadata(event: MetadataEvent): void
  /** A client's offsets have been accepted, and are about to be written. */
  beforeCommit(group: Group): void
  /** Returns what an OffsetFetch gets in those of the partitions in which the group has no offset. */
  startsIn(group: Group, topic: string, topicId: Uuid, partitions: readonly number[]): Map<number, CommittedOffset>
  /**
   * Changes what the leader of a classic group has assigned. The members wait for `onAdjusted`, which may come in a
   * later step, but only while the generation is still completing its rebalance.
   */
  adjustAssignments(group: ClassicGroup, given: Assignments, onAdjusted: (assignments: Assignments) => void): void
  /** Changes the targets that the named assignor has computed for the members of a consumer group (KIP-848). */
  adjustTargets(
    group: ConsumerGroup,
    assignor: string,
    members: readonly Candidate[],
    targets: readonly Partitions[],
  ): readonly Partitions[]
  /** Returns whether a Heartbeat closes its connection, which makes the client refresh its metadata. */
  hangsUpOn(group: ClassicGroup, memberId: string): boolean
}

/** Returns one policy that applies all of these in their order. */
export function inSequence(policies: readonly GroupPolicy[]): GroupPolicy {
  return {
    onLoaded() {
      for (const policy of policies) policy.onLoaded()
    },
    onMetadata(event) {
      for (const policy of policies) policy.onMetadata(event)
    },
    beforeCommit(group) {
      for (const policy of policies) policy.beforeCommit(group)
    },
    startsIn: (...which) => new Map(policies.flatMap((policy) => [...policy.startsIn(...which)])),
    adjustAssignments(group, given, onAdjusted) {
      const adjustFrom = (i: number, assignments: Assignments): void => {
        if (i === policies.length) onAdjusted(assignments)
        else policies[i]!.adjustAssignments(group, assignments, (adjusted) => adjustFrom(i + 1, adjusted))
      }
      adjustFrom(0, given)
    },
    adjustTargets: (group, assignor, members, given) =>
      policies.reduce((targets, policy) => policy.adjustTargets(group, assignor, members, targets), given),
    hangsUpOn: (group, memberId) => policies.some((policy) => policy.hangsUpOn(group, memberId)),
  }
}
