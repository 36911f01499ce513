// The steps by which a share group changes, beyond those in modern/edit.ts.
import type { Change } from '../change.ts'
import type { GroupTopics } from '../contract.ts'
import { ModernEdit } from '../modern/edit.ts'
import { areSame, count, each, filter, has, type Partitions, partitionsOf, some } from '../modern/partitions.ts'
import { assignShares } from './assignor.ts'
import type { Member, ShareGroup } from './group.ts'
import * as records from './records.ts'
import type { StateTopics } from './state-topics.ts'

export class ShareEdit extends ModernEdit<ShareGroup> {
  constructor(group: ShareGroup, topics: GroupTopics, change: Change) {
    super(group, records, topics, change)
  }

  setStateTopics(state: StateTopics): void {
    const { group, change } = this
    const old = group.stateTopics
    group.stateTopics = state
    group.hasNewPartitions ||= count(state.initialized) > count(old.initialized)
    change.onUndo(() => (group.stateTopics = old))
    change.write(records.stateTopicsRecord(group))
  }

  /** Partitions that nobody has yet cause an epoch, and do not wait for the assignment interval. */
  override advanceTarget(assignmentIntervalMs: number, wallMs: number, heartbeatDueMs: (id: string) => number): void {
    const { group } = this
    const isUrgent = group.hasNewPartitions && this.#hasUnassigned()
    if (group.hasNewPartitions) this.change.onUndo(() => (group.hasNewPartitions = true))
    group.hasNewPartitions = false
    if (isUrgent && group.epochs.targetEpoch >= group.epoch) {
      if (group.home.history.open === null)
        this.causes.push({ kind: 'topics', member: null, reason: 'new partitions are initialized' })
      this.raiseEpoch()
    }
    super.advanceTarget(isUrgent ? 0 : assignmentIntervalMs, wallMs, heartbeatDueMs)
  }

  /** Gives a member its target at once. */
  reconcile(id: string): void {
    const { subscription, target, current } = this.member(id)
    const { targetEpoch } = this.group.epochs
    if (current.epoch === targetEpoch && this.causes.length === 0) return
    const subscribed = new Set(subscription.subscribedTopicNames.map((name) => this.topics.idOf(name)))
    const assigned = filter(target, (topicId) => subscribed.has(topicId))
    if (current.epoch !== targetEpoch)
      this.assign(id, { ...current, epoch: targetEpoch, previousEpoch: current.epoch, assigned })
    else if (!areSame(assigned, current.assigned)) this.assign(id, { ...current, assigned })
  }

  protected targetsOf(members: readonly Member[]): readonly Partitions[] {
    const sharers = members.map(({ subscription, target }) => ({
      topics: subscription.subscribedTopicNames.flatMap((name) => this.topics.idOf(name) ?? []),
      target,
    }))
    return assignShares(sharers, this.group.stateTopics.initialized)
  }

  #hasUnassigned(): boolean {
    const { group, topics } = this
    const assigned = partitionsOf([...group.members.values()].flatMap(({ target }) => [...each(target)]))
    return some(
      group.stateTopics.initialized,
      (topicId, partition) => !has(assigned, topicId, partition) && this.#isSubscribed(topics.nameOf(topicId)),
    )
  }

  #isSubscribed(name: string | undefined): boolean {
    return name !== undefined && this.group.isSubscribedTo(name)
  }
}
