// Accepts the edits of consumer groups, and keeps what lives beside their state: the members' timers, and the pace of their heartbeats.
import { ErrorCode } from '../../../model/error-codes.ts'
import { Timer, type Turn } from '../../turn.ts'
import { Change } from '../change.ts'
import type { GroupMachineOptions } from '../contract.ts'
import type { GroupWrites } from '../group-writes.ts'
import { type Cause, type Historian, rebalanceMember } from '../history.ts'
import type { Conversions } from './conversions.ts'
import { Edit } from './edit.ts'
import type { ConsumerGroup } from './group.ts'
import { isClassic, isReconciled, type Member, MemberState, type Subscription } from './member.ts'
import { QUICK_AFTER_CHANGE_MS } from './pace.ts'
import { Progress } from './progress.ts'

const REMOVAL_RETRY_MS = 1000

/** What the log does not hold of a member. */
interface Presence {
  readonly session: Timer
  /** Runs while the member must revoke partitions, or a classic member must send JoinGroup or SyncGroup. */
  readonly rebalance: Timer
  heartbeatDueMs: number
}

interface Activity {
  readonly presences: Map<string, Presence>
  quickUntilMs: number
  progress: Progress | null
}

export class Membership {
  readonly #turn: Turn
  readonly #writes: GroupWrites
  readonly #conversions: Conversions
  readonly #historian: Historian
  readonly #options: GroupMachineOptions
  readonly #activities = new WeakMap<ConsumerGroup, Activity>()

  constructor(
    turn: Turn,
    writes: GroupWrites,
    conversions: Conversions,
    historian: Historian,
    options: GroupMachineOptions,
  ) {
    this.#turn = turn
    this.#writes = writes
    this.#conversions = conversions
    this.#historian = historian
    this.#options = options
  }

  edit(group: ConsumerGroup, change?: Change): Edit {
    return new Edit(group, this.#options.topics, change)
  }

  /** Starts the timers of a group that was loaded or converted. */
  start(group: ConsumerGroup): void {
    for (const member of group.members.values()) {
      this.renewSession(group, member)
      this.#followRevocation(group, member)
    }
  }

  /** Gives a member its subscription, and adds it if it is new. A regular expression causes an epoch only once it is resolved. */
  subscribe(edit: Edit, id: string, subscription: Subscription): void {
    const { group } = edit
    const old = group.members.get(id)?.subscription
    if (old !== undefined && isSameValue(old, subscription)) return
    edit.subscribe(id, subscription)
    const regex = subscription.subscribedTopicRegex || null
    const hasNewRegex = regex !== (old?.subscribedTopicRegex || null) && (regex === null || group.resolved.has(regex))
    if (!hasNewRegex && isSameValue(old?.subscribedTopicNames ?? [], subscription.subscribedTopicNames)) return
    const member = rebalanceMember(id, subscription)
    edit.causes.push(
      old === undefined
        ? { kind: 'join', member, reason: 'it has joined' }
        : { kind: 'subscription', member, reason: 'its subscription has changed' },
    )
  }

  /** Brings the group's epoch and targets up to date for a member's request. */
  advance(edit: Edit, memberId: string): void {
    const { group } = edit
    const { nowMs, wallMs } = this.#turn
    const { presences } = this.#activityOf(group)
    // A member that is overdue may be gone.
    const dueMs = (id: string) => {
      const ms = id === memberId ? nowMs : (presences.get(id)?.heartbeatDueMs ?? 0)
      return ms >= nowMs ? ms : Number.MAX_SAFE_INTEGER
    }
    edit.advanceEpoch()
    edit.advanceTarget(this.#options.settings.consumerGroup(group.id), wallMs, dueMs)
  }

  /**
   * Accepts the edit and writes its records, or undoes it and returns why. `heldBytes` is the group's memory before the edit. A group
   * that has lost its last member of the new protocol becomes classic in the same batch.
   */
  commit(edit: Edit, heldBytes: number): ErrorCode {
    const { group, change, before } = edit
    const { memory } = group.home
    const hasNewMember = [...before].some(([id, old]) => old === undefined && !edit.successors.has(id))
    const hasRoom = memory.heldBytes <= heldBytes || (hasNewMember ? memory.hasRoomFor(1) : memory.hasRoomToGrow(1))
    const error = hasRoom ? this.#writes.validate(group.id, change.records) : ErrorCode.CoordinatorNotAvailable
    if (error !== ErrorCode.None) {
      change.undo()
      return error
    }
    change.accept()
    const downgrade = this.#downgradeAfter(edit)
    this.#writes.write(group.id, downgrade === null ? change.records : change.records.concat(downgrade.records))
    if (downgrade === null) this.#follow(edit)
    else {
      for (const id of this.#activityOf(group).presences.keys()) this.#forget(group, id)
      downgrade.accept()
    }
    return ErrorCode.None
  }

  remove(group: ConsumerGroup, members: Iterable<Member>, kind: Cause['kind'], reason: string): ErrorCode {
    const edit = this.edit(group)
    const { heldBytes } = group.home.memory
    for (const { id, subscription } of members) {
      edit.remove(id)
      edit.causes.push({ kind, member: rebalanceMember(id, subscription), reason })
    }
    edit.advanceEpoch()
    return this.commit(edit, heldBytes)
  }

  renewSession(group: ConsumerGroup, { id, subscription }: Member): void {
    const timeoutMs =
      subscription.classicMemberMetadata?.sessionTimeoutMs ??
      this.#options.settings.consumerGroup(group.id).sessionTimeoutMs
    this.#turn.schedule(this.#presenceOf(group, id).session, timeoutMs)
  }

  /** Returns the interval until the member's next heartbeat. `isWaiting` says that its regular expression is not resolved yet. */
  nextHeartbeatMs(group: ConsumerGroup, member: Member, isWaiting: boolean): number {
    const { nowMs } = this.#turn
    const { heartbeatIntervalMs } = this.#options.settings.consumerGroup(group.id)
    const isQuick =
      isWaiting || !isReconciled(member, group.epochs.epoch) || nowMs < this.#activityOf(group).quickUntilMs
    const intervalMs = isQuick ? this.#options.pace.quickMs(heartbeatIntervalMs, nowMs) : heartbeatIntervalMs
    this.#presenceOf(group, member.id).heartbeatDueMs = nowMs + intervalMs
    return intervalMs
  }

  /** Starts the rebalance timeout unless it runs already. */
  expectProgress(group: ConsumerGroup, { id, subscription }: Member): void {
    const { rebalance } = this.#presenceOf(group, id)
    if (rebalance.heapIndex < 0) this.#turn.schedule(rebalance, Math.max(0, subscription.rebalanceTimeoutMs))
  }

  onProgress(group: ConsumerGroup, { id }: Member): void {
    this.#turn.cancel(this.#presenceOf(group, id).rebalance)
  }

  /** Returns null if the group stays as it is, also if its records as a classic group do not fit into the batch. */
  #downgradeAfter({ group, change, before, causes }: Edit): Change | null {
    const hasLostMember = [...before].some(
      ([id, old]) =>
        old !== undefined && (!group.members.has(id) || (!isClassic(old) && isClassic(group.members.get(id)!))),
    )
    if (!hasLostMember || !this.#conversions.mayDowngrade(group)) return null
    const downgrade = new Change()
    this.#conversions.downgrade(group, downgrade, causes[0] ?? null)
    if (this.#writes.validate(group.id, change.records.concat(downgrade.records)) === ErrorCode.None) return downgrade
    downgrade.undo()
    return null
  }

  #follow(edit: Edit): void {
    const { group, before, causes } = edit
    if (before.size === 0 && edit.change.records.length === 0) return
    const { nowMs } = this.#turn
    const activity = this.#activityOf(group)
    for (const [id, old] of before) {
      const member = group.members.get(id)
      if (member === undefined) this.#forget(group, id)
      else if (member.current !== old?.current) this.#followRevocation(group, member, old)
    }
    for (const cause of causes) this.#historian.onCause(group, cause)
    if (causes.length > 0) activity.quickUntilMs = nowMs + QUICK_AFTER_CHANGE_MS
    activity.progress ??= new Progress()
    activity.progress.onEdit(edit, nowMs)
    if (!group.isSettled) return
    activity.progress = null
    this.#historian.onSettled(group)
  }

  /** Each revocation has the whole rebalance timeout. */
  #followRevocation(group: ConsumerGroup, member: Member, old?: Member): void {
    if (isClassic(member)) return
    if (old !== undefined) this.onProgress(group, member)
    if (member.current.state === MemberState.Unrevoked && member.current.revoking.size > 0)
      this.expectProgress(group, member)
  }

  #activityOf(group: ConsumerGroup): Activity {
    let activity = this.#activities.get(group)
    if (activity === undefined) {
      activity = { presences: new Map(), quickUntilMs: 0, progress: null }
      this.#activities.set(group, activity)
    }
    return activity
  }

  #presenceOf(group: ConsumerGroup, id: string): Presence {
    const { presences } = this.#activityOf(group)
    let presence = presences.get(id)
    if (presence === undefined) {
      const session = this.#removal(group, id, 'session-timeout', 'it has sent no heartbeat within the session timeout')
      const rebalance = this.#removal(
        group,
        id,
        'max-poll-interval',
        'it has not taken part in the rebalance within max.poll.interval.ms',
      )
      presence = { session, rebalance, heartbeatDueMs: 0 }
      presences.set(id, presence)
    }
    return presence
  }

  #removal(group: ConsumerGroup, id: string, kind: Cause['kind'], reason: string): Timer {
    const timer = new Timer(() => {
      if (this.remove(group, [group.members.get(id)!], kind, reason) !== ErrorCode.None)
        this.#turn.schedule(timer, REMOVAL_RETRY_MS)
    })
    return timer
  }

  #forget(group: ConsumerGroup, id: string): void {
    const { presences } = this.#activityOf(group)
    const presence = presences.get(id)
    presences.delete(id)
    if (presence === undefined) return
    this.#turn.cancel(presence.session)
    this.#turn.cancel(presence.rebalance)
  }
}

/** Compares plain data. */
export function isSameValue(one: unknown, other: unknown): boolean {
  if (one === other) return true
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false
  if (ArrayBuffer.isView(one) || Array.isArray(one)) {
    const items = other as unknown[]
    return (
      (one as unknown[]).length === items.length && (one as unknown[]).every((item, i) => isSameValue(item, items[i]))
    )
  }
  return Object.entries(one).every(([key, value]) => isSameValue(value, (other as Record<string, unknown>)[key]))
}
