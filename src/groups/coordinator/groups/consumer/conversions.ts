// Turns a classic group into a consumer group while its members run, and back (KIP-848). The committed offsets stay
// with the id.
//
// Invariant: a conversion changes no member's generation, since a client that is fenced loses its partitions and its
// last commit.
import { assignmentBytes, readAssignment, readSubscription } from '../../../../base/wire/consumer-protocol.ts'
import type { NamedPartitions } from '../../../../base/wire/generated/consumer-protocol.ts'
import type { Change } from '../change.ts'
import type { ClassicGroup } from '../classic/group.ts'
import type { GroupMember } from '../classic/member.ts'
import { CONVERSION, type Rebalances } from '../classic/rebalance.ts'
import type { GroupMachineOptions, GroupTopics } from '../contract.ts'
import { groupRecord, groupTombstone } from '../group-records.ts'
import type { Groups } from '../groups.ts'
import type { Cause } from '../history.ts'
import { MemberState } from '../modern/member.ts'
import { filter, NO_PARTITIONS, type Partitions, partitionsOf, since, toList, union } from '../modern/partitions.ts'
import { ConsumerGroup } from './group.ts'
import { type Member, newMember } from './member.ts'
import { distinct, groupRecords, groupTombstones } from './records.ts'

export class Conversions {
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #options: GroupMachineOptions

  constructor(groups: Groups, rebalances: Rebalances, options: GroupMachineOptions) {
    this.#groups = groups
    this.#rebalances = rebalances
    this.#options = options
  }

  /** Returns the reason if the group cannot be converted. */
  upgrade(classic: ClassicGroup, change: Change): ConsumerGroup | string {
    const { settings, topics } = this.#options
    const group = new ConsumerGroup(classic.home)
    this.#groups.replace(classic, group, change)
    change.onAccept(() => this.#rebalances.retire(classic))
    if (classic.protocolType !== null) change.write(groupTombstone(classic.id))
    if (classic.members.size === 0) return group
    const { allowsUpgrade, maxSize } = settings.consumerGroup(classic.id)
    if (!allowsUpgrade) return 'group.consumer.migration.policy allows no upgrade'
    if (!classic.usesConsumerProtocol) return 'its members are not consumers'
    if (classic.members.size > maxSize) return 'it is larger than group.consumer.max.size'
    const claims = new Map<string, Partitions>()
    const add = (member: Member, claimed: Partitions) => {
      const free = filter(claimed, (topicId, partition) => group.ownerOf(topicId, partition) === undefined)
      const assigned = union(member.current.assigned, since(free, member.current.epoch))
      group.setMember(member.id, { ...member, target: assigned, current: { ...member.current, assigned } })
    }
    for (const each of classic.members.values()) {
      const subscription = readSubscription(subscriptionOf(classic, each))
      const assignment =
        each.assignment.length === 0 ? { assignedPartitions: [], userData: null } : readAssignment(each.assignment)
      if (subscription === null || assignment === null) return 'a subscription or an assignment is malformed'
      if (assignment.userData?.length) return "a custom assignor's user data would be lost"
      const { id, instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = each
      const epoch = classic.generationOf(id)
      const blank = newMember(id)
      const member = {
        ...blank,
        subscription: {
          ...blank.subscription,
          instanceId,
          clientId,
          clientHost,
          rebalanceTimeoutMs,
          rackId: subscription.rackId || null,
          subscribedTopicNames: distinct(subscription.topics),
          classicMemberMetadata: { sessionTimeoutMs, supportedProtocols: [...protocols] },
        },
        current: {
          epoch,
          previousEpoch: epoch,
          state: MemberState.Stable,
          assigned: NO_PARTITIONS,
          revoking: NO_PARTITIONS,
        },
      }
      add(member, byId(assignment.assignedPartitions, topics))
      claims.set(id, byId(subscription.ownedPartitions, topics))
    }
    // In the middle of a cooperative rebalance, a member still has partitions that no assignment names.
    for (const [id, claimed] of claims) add(group.members.get(id)!, claimed)
    // A rebalance in progress goes on as a new epoch, because the joining member may cause none.
    const targetEpoch = classic.generation
    const epoch = classic.state === 'Stable' ? targetEpoch : targetEpoch + 1
    group.epochs = { epoch, metadataHash: topics.hashOf(group.topics.keys()), targetEpoch, targetTimestamp: 0 }
    for (const record of groupRecords(group)) change.write(record)
    return group
  }

  mayDowngrade(group: ConsumerGroup): boolean {
    const { settings } = this.#options
    return (
      group.hasOnlyClassicMembers &&
      group.members.size <= settings.groupMaxSize &&
      settings.consumerGroup(group.id).allowsDowngrade
    )
  }

  /**
   * The group has only classic members. They rebalance even if all have their targets: until then none knows that it
   * leads, and so none watches for new partitions.
   */
  downgrade(group: ConsumerGroup, change: Change, cause: Cause | null): ClassicGroup {
    const classic = this.#rebalances.newGroup(group.home)
    this.#groups.replace(group, classic, change)
    for (const record of groupTombstones(group)) change.write(record)
    for (const { id, subscription } of group.members.values()) {
      const { sessionTimeoutMs, supportedProtocols: protocols } = subscription.classicMemberMetadata!
      classic.add(this.#rebalances.newMember(classic, { ...subscription, id, sessionTimeoutMs, protocols }))
    }
    classic.restore(group.protocolType, group.epochs.epoch)
    for (const member of classic.members.values()) {
      const { assigned, epoch } = group.members.get(member.id)!.current
      member.epoch = epoch
      classic.setAssignment(
        member,
        assignmentBytes(byName(assigned, this.#options.topics), subscriptionOf(classic, member)),
      )
    }
    change.write(groupRecord(classic, ({ assignment }) => assignment))
    change.onAccept(() => {
      for (const member of classic.members.values()) this.#rebalances.renewSession(member)
      this.#rebalances.prepare(classic, cause ?? CONVERSION)
    })
    return classic
  }
}

/** A member that has just joined may not have the generation's protocol. */
function subscriptionOf({ protocolName }: ClassicGroup, { protocols }: GroupMember): Uint8Array {
  return (protocols.find(({ name }) => name === protocolName) ?? protocols[0]!).metadata
}

/** Leaves out the topics that do not exist. */
export function byId(named: readonly NamedPartitions[], topics: GroupTopics): Partitions {
  return partitionsOf(
    named.flatMap(({ topic, partitions }) => {
      const topicId = topics.idOf(topic)
      return topicId === undefined ? [] : partitions.map((partition) => [topicId, partition, 0] as const)
    }),
  )
}

/** Leaves out the topics that do not exist. */
export function byName(all: Partitions, topics: GroupTopics): NamedPartitions[] {
  return toList(all).flatMap(({ topicId, partitions }) => {
    const topic = topics.nameOf(topicId)
    return topic === undefined ? [] : [{ topic, partitions }]
  })
}
