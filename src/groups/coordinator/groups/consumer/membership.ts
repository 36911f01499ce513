// The membership of consumer groups: what causes a new epoch, and when a group becomes classic again.
import { isSameValue } from '../../../../base/lib/same-value.ts'
import { ErrorCode } from '../../../../base/model/error-codes.ts'
import type { Turn } from '../../turn.ts'
import { Change } from '../change.ts'
import type { ConsumerGroupSettings, GroupMachineOptions } from '../contract.ts'
import type { GroupWrites } from '../group-writes.ts'
import { type Cause, type Historian, rebalanceMember } from '../history.ts'
import { ModernMembership } from '../modern/membership.ts'
import type { GroupPolicy } from '../policy.ts'
import type { Conversions } from './conversions.ts'
import { Edit } from './edit.ts'
import type { ConsumerGroup } from './group.ts'
import { isClassic, type Member, type Subscription } from './member.ts'

export class Membership extends ModernMembership<ConsumerGroup, Edit> {
  readonly #conversions: Conversions
  readonly #policy: GroupPolicy

  constructor(
    turn: Turn,
    writes: GroupWrites,
    conversions: Conversions,
    historian: Historian,
    policy: GroupPolicy,
    options: GroupMachineOptions,
  ) {
    super(turn, writes, historian, options)
    this.#conversions = conversions
    this.#policy = policy
  }

  edit(group: ConsumerGroup, change = new Change()): Edit {
    return new Edit(group, this.options, change, this.#policy)
  }

  /** Raises the group's epoch, so that the next heartbeat computes the targets again. The caller retries a failure. */
  reassign(group: ConsumerGroup, cause: Cause): void {
    const edit = this.edit(group)
    const { heldBytes } = group.home.memory
    edit.causes.push(cause)
    edit.advanceEpoch()
    this.commit(edit, heldBytes)
  }

  /**
   * Gives a member its subscription, and adds it if it is new. A regular expression causes an epoch only once it is
   * resolved.
   */
  subscribe(edit: Edit, id: string, subscription: Subscription): void {
    const { group } = edit
    const old = group.members.get(id)?.subscription
    if (old !== undefined && isSameValue(old, subscription)) return
    const oldAssignor = edit.assignor
    edit.subscribe(id, subscription)
    const regex = subscription.subscribedTopicRegex || null
    const hasNewRegex = regex !== (old?.subscribedTopicRegex || null) && (regex === null || group.resolved.has(regex))
    const hasNewTopics = hasNewRegex || !isSameValue(old?.subscribedTopicNames ?? [], subscription.subscribedTopicNames)
    if (!hasNewTopics && edit.assignor === oldAssignor) return
    const member = rebalanceMember(id, subscription)
    const reason = hasNewTopics ? 'its subscription has changed' : `the group's assignor is now ${edit.assignor}`
    edit.causes.push(
      old === undefined ? { kind: 'join', member, reason: 'it has joined' } : { kind: 'subscription', member, reason },
    )
  }

  protected settingsOf({ id }: ConsumerGroup): ConsumerGroupSettings {
    return this.options.settings.consumerGroup(id)
  }

  protected override sessionTimeoutMsOf(group: ConsumerGroup, { subscription }: Member): number {
    return subscription.classicMemberMetadata?.sessionTimeoutMs ?? this.settingsOf(group).sessionTimeoutMs
  }

  /**
   * A group that has lost its last member of the new protocol becomes classic in the same batch, if its records fit.
   */
  protected override conversionAfter({ group, change, before, causes }: Edit): Change | null {
    const hasLostMember = [...before].some(
      ([id, old]) =>
        old !== undefined && (!group.members.has(id) || (!isClassic(old) && isClassic(group.members.get(id)!))),
    )
    if (!hasLostMember || !this.#conversions.mayDowngrade(group)) return null
    const downgrade = new Change()
    this.#conversions.downgrade(group, downgrade, causes[0] ?? null)
    if (this.writes.validate(group.id, change.records.concat(downgrade.records)) === ErrorCode.None) return downgrade
    downgrade.undo()
    return null
  }
}
