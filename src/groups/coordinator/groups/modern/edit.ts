// The steps by which a group changes. Each changes the state at once, and adds its record and its undoing to one
// `Change`.
import { isSameValue } from '../../../../base/lib/same-value.ts'
import type { Change } from '../change.ts'
import type { GroupTopics } from '../contract.ts'
import type { Cause } from '../history.ts'
import type { MemberOf, ModernGroup } from './group.ts'
import type { Assignment } from './member.ts'
import { areSame, type Partitions } from './partitions.ts'
import type { GroupFormat } from './records.ts'

export abstract class ModernEdit<Of extends ModernGroup = ModernGroup> {
  readonly group: Of
  readonly change: Change
  /** The causes of a new epoch. */
  readonly causes: Cause[] = []
  /** The map has each changed member as it was before, by id. A new one is undefined. */
  readonly before = new Map<string, MemberOf<Of> | undefined>()
  /** The members that have taken the place of a static one. Their partitions have not moved. */
  readonly successors = new Set<string>()
  protected readonly topics: GroupTopics
  readonly #format: GroupFormat<Of>
  #advancedCauses = 0

  constructor(group: Of, format: GroupFormat<Of>, topics: GroupTopics, change: Change) {
    this.group = group
    this.change = change
    this.topics = topics
    this.#format = format
  }

  /**
   * Returns a target for each member. Where it has a choice, it gives work to the first and takes work from the first.
   */
  protected abstract targetsOf(members: readonly MemberOf<Of>[]): readonly Partitions[]

  member(id: string): MemberOf<Of> {
    return this.group.members.get(id) as MemberOf<Of>
  }

  /** Adds the member if it is new. */
  subscribe(id: string, subscription: MemberOf<Of>['subscription']): void {
    const member = this.set({ ...(this.member(id) ?? this.group.newMember(id)), subscription })
    this.change.write(this.#format.subscriptionRecord(this.group.id, member))
  }

  assign(id: string, current: Assignment): void {
    if (current !== this.member(id).current)
      this.change.write(this.#format.currentRecord(this.group.id, this.set({ ...this.member(id), current })))
  }

  remove(id: string): void {
    this.#put(id, undefined)
    this.change.write(...this.#format.memberTombstones(this.group.id, id))
  }

  /** A static member's successor takes its subscription and its partitions under another id, without a new epoch. */
  succeed(old: MemberOf<Of>, id: string): void {
    const { memberTombstones, subscriptionRecord, targetRecord, currentRecord } = this.#format
    this.#put(old.id, undefined)
    this.change.write(...memberTombstones(this.group.id, old.id))
    const member = this.set({ ...old, id, current: { ...old.current, epoch: 0, previousEpoch: 0 } })
    for (const record of [subscriptionRecord, targetRecord, currentRecord])
      this.change.write(record(this.group.id, member))
    this.successors.add(id)
  }

  /** Raises the group epoch if there is a new cause, or if a subscribed topic has changed. */
  advanceEpoch(): void {
    const { group, change, causes } = this
    const { epochs, isHashStale } = group
    const basis = this.basisOf(isHashStale ? this.topics.hashOf(group.topicNames()) : epochs.metadataHash)
    group.isHashStale = false
    change.onUndo(() => (group.isHashStale ||= isHashStale))
    if (causes.length === this.#advancedCauses) {
      if (isSameValue(basis, epochs)) return
      causes.push(
        basis.metadataHash === epochs.metadataHash
          ? { kind: 'config', member: null, reason: 'a config of the group has changed' }
          : { kind: 'topics', member: null, reason: 'a subscribed topic was created or deleted, or has changed' },
      )
    }
    this.#advancedCauses = causes.length
    this.raiseEpoch(basis)
  }

  raiseEpoch(basis: Partial<Of['epochs']> = {}): void {
    this.#setEpochs({ ...basis, epoch: this.group.epoch + 1 })
    this.change.write(this.#format.epochRecord(this.group))
  }

  /**
   * Computes the targets for the group epoch, at most once an assignment interval. A member learns of its target only
   * at its next heartbeat, so where the assignor has a choice, it takes the members whose heartbeats are due first.
   */
  advanceTarget(assignmentIntervalMs: number, wallMs: number, heartbeatDueMs: (id: string) => number): void {
    const { group, change } = this
    const { epoch, targetEpoch, targetTimestamp } = group.epochs
    // The wall clock may have gone back.
    const isTooSoon =
      targetTimestamp !== 0 && wallMs >= targetTimestamp && wallMs < targetTimestamp + assignmentIntervalMs
    if (targetEpoch >= epoch || isTooSoon) return
    const members = [...group.members.keys()]
      .sort((a, b) => heartbeatDueMs(a) - heartbeatDueMs(b))
      .map((id) => this.member(id))
    const targets = this.targetsOf(members)
    for (const [i, member] of members.entries()) {
      if (!areSame(member.target, targets[i]!))
        change.write(this.#format.targetRecord(group.id, this.set({ ...member, target: targets[i]! })))
    }
    this.#setEpochs({ targetEpoch: epoch, targetTimestamp: wallMs })
    change.write(this.#format.targetEpochRecord(group))
  }

  /** A group without members has its targets at once, and its next member waits for no assignment interval. */
  resetTarget(): void {
    this.#setEpochs({ targetEpoch: this.group.epoch, targetTimestamp: 0 })
    this.change.write(this.#format.targetEpochRecord(this.group))
  }

  /** Returns what the targets depend on beside the members. The epoch's record holds it. */
  protected basisOf(metadataHash: string): Partial<Of['epochs']> {
    return { metadataHash } as Partial<Of['epochs']>
  }

  protected set(member: MemberOf<Of>): MemberOf<Of> {
    this.#put(member.id, member)
    return member
  }

  #put(id: string, member: MemberOf<Of> | undefined): void {
    const { group } = this
    const old = this.member(id)
    if (!this.before.has(id)) this.before.set(id, old)
    group.setMember(id, member)
    this.change.onUndo(() => group.setMember(id, old))
  }

  #setEpochs(changed: Partial<ModernGroup['epochs']>): void {
    const { group } = this
    const old = group.epochs
    group.epochs = { ...old, ...changed }
    this.change.onUndo(() => (group.epochs = old))
  }
}
