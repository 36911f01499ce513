// Initializes and deletes a share group's partitions in the share coordinators. Each takes three steps: the intent is
// committed to the group's log, the share coordinators are called, and what has succeeded is committed. So the next
// coordinator can finish what this one began.
//
// Invariant: a group has one such task at a time. Otherwise a deletion could overtake an initialization of the same
// partition.

import { nextBackoffMs } from '../../../../base/lib/backoff.ts'
import { ErrorCode, errorName } from '../../../../base/model/error-codes.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import { type Settled, Timer, type Turn } from '../../turn.ts'
import type { GroupEffects, GroupMachineOptions } from '../contract.ts'
import type { GroupWrites } from '../group-writes.ts'
import type { Groups } from '../groups.ts'
import {
  count,
  each,
  filter,
  has,
  NO_PARTITIONS,
  type Partition,
  type Partitions,
  partitionsOf,
  some,
} from '../modern/partitions.ts'
import type { ShareEdit } from './edit.ts'
import type { ShareGroup } from './group.ts'
import type { ShareMembership } from './membership.ts'
import {
  areSameStates,
  type StateTopics,
  withDeleting,
  withInitialized,
  withInitializing,
  withoutTopics,
} from './state-topics.ts'

const FIRST_RETRY_MS = 250
/** The first fetch chooses the start, by `share.auto.offset.reset`. */
const NO_START = -1
/**
 * Each call copies and hashes the group id, which may have 32 kB. This many take about a tenth of a second then, and
 * still fill the share coordinators' batches.
 */
const OPEN_CALLS_MAX = 256

/** A task calls `done` once. */
type Task = (done: () => void) => void

interface Agenda {
  /** The first one runs. */
  readonly tasks: Task[]
  readonly retry: Timer
  retryMs: number
  /** The subscribed topics that did not exist, and have no state yet. All their partitions count as added. */
  awaited: ReadonlySet<string>
}

/**
 * `error` is that of the group's own log. Without one, `failed` has the error of each partition that a share
 * coordinator has refused.
 */
export type Outcome = (error: number, failed: Partitions) => void

export interface ShareParts {
  readonly turn: Turn<GroupEffects>
  readonly groups: Groups
  readonly writes: GroupWrites
  readonly membership: ShareMembership
  readonly options: GroupMachineOptions
}

export class StateChanges {
  readonly #parts: ShareParts
  readonly #agendas = new WeakMap<ShareGroup, Agenda>()

  constructor(parts: ShareParts) {
    this.#parts = parts
  }

  /** Runs the task after the group's earlier ones. The group may have been deleted by then. */
  enqueue(group: ShareGroup, task: Task): void {
    if (this.#agendaOf(group).tasks.push(task) === 1) this.#runNext(group)
  }

  /**
   * Initializes the subscribed and the added partitions that have no state, or else finishes the deletions that have
   * begun.
   */
  tend(group: ShareGroup): void {
    const { turn, groups, membership, options } = this.#parts
    const agenda = this.#agendaOf(group)
    this.#noteAwaited(group, [])
    if (agenda.tasks.length > 0 || agenda.retry.heapIndex >= 0 || groups.find(group.id) !== group) return
    const missing = this.#missingOf(group)
    const { deleting, initializing } = group.stateTopics
    if (missing.size === 0 && deleting.size === 0) return
    this.enqueue(group, (done) => {
      const onOutcome: Outcome = (error, failed) => {
        const hasFailed = error !== ErrorCode.None || failed.size > 0
        const { retryMsMax } = options.settings.shareGroup(group.id)
        const retryMs =
          agenda.retryMs === 0 ? Math.min(FIRST_RETRY_MS, retryMsMax) : nextBackoffMs(agenda.retryMs, retryMsMax)
        agenda.retryMs = hasFailed ? retryMs : 0
        if (hasFailed) {
          const cause = errorName(error || [...each(failed)][0]![2])
          options.log?.(
            `group ${group.id} could not ${missing.size > 0 ? 'initialize' : 'delete'} share partitions: ${cause}`,
          )
          turn.schedule(agenda.retry, agenda.retryMs)
        }
        done()
      }
      if (missing.size === 0) return this.delete(group, deleting, onOutcome)
      const edit = membership.edit(group)
      // An earlier attempt may still arrive, and would reset a partition in use. A higher state epoch fences it.
      if (some(missing, (topicId, partition) => has(initializing, topicId, partition))) edit.raiseEpoch()
      this.initialize(edit, missing, onOutcome)
    })
  }

  /** `starts` has the start offset of each partition. The state epoch is the group epoch. */
  initialize(edit: ShareEdit, starts: Partitions, onOutcome: Outcome): void {
    const { turn, options } = this.#parts
    const { group } = edit
    const stateEpoch = group.epoch
    this.#change(edit, starts, onOutcome, {
      intent: withInitializing(
        group.stateTopics,
        starts,
        (topicId) => options.topics.nameOf(topicId)!,
        (topicId) => this.#firstAddedOf(group, topicId),
      ),
      call: (ticket, [topicId, partition, startOffset]) =>
        turn.effects.initializeShareState(ticket, { groupId: group.id, topicId, partition }, stateEpoch, startOffset),
      result: (failed) =>
        withInitialized(
          group.stateTopics,
          filter(starts, (topicId, partition) => !has(failed, topicId, partition)),
        ),
    })
  }

  /**
   * Deletes the state of all partitions of these topics. The share coordinators delete that of a deleted topic by
   * themselves.
   */
  delete(group: ShareGroup, topicIds: ReadonlySet<Uuid>, onOutcome: Outcome): void {
    const { turn, membership, options } = this.#parts
    const names = [...topicIds].flatMap((topicId) => options.topics.nameOf(topicId) ?? [])
    this.#change(membership.edit(group), partitionsOf(this.#partitionsOf(names)), onOutcome, {
      intent: withDeleting(group.stateTopics, topicIds),
      call: (ticket, [topicId, partition]) =>
        turn.effects.deleteShareState(ticket, { groupId: group.id, topicId, partition }),
      result: (failed) => withoutTopics(group.stateTopics, new Set([...topicIds].filter((id) => !failed.has(id)))),
    })
  }

  /**
   * Drops topics that no longer exist. If the record cannot be written now, the next check for expired offsets drops
   * them.
   */
  forgetTopics(group: ShareGroup, isGone: (topicId: Uuid) => boolean): void {
    const gone = new Set([...group.stateTopics.names.keys()].filter(isGone))
    if (gone.size === 0) return
    this.#noteAwaited(
      group,
      Array.from(gone, (topicId) => group.stateTopics.names.get(topicId)!),
    )
    this.#commit(this.#parts.membership.edit(group), withoutTopics(group.stateTopics, gone), () => {})
  }

  #change(
    edit: ShareEdit,
    partitions: Partitions,
    onOutcome: Outcome,
    steps: {
      intent: StateTopics
      call(ticket: number, partition: Partition): void
      result(failed: Partitions): StateTopics
    },
  ): void {
    const { turn, membership } = this.#parts
    const failures: Partition[] = []
    let left = count(partitions)
    const finish = () => {
      const failed = partitionsOf(failures)
      this.#commit(membership.edit(edit.group), steps.result(failed), (error) => onOutcome(error, failed))
    }
    const uncalled = each(partitions)
    const callNext = () => {
      const { done, value: partition } = uncalled.next()
      if (done) return
      const onResult = (result: number) => {
        if (result !== ErrorCode.None) failures.push([partition[0], partition[1], result])
        if (--left === 0) finish()
        else callNext()
      }
      steps.call(turn.expectResult(onResult), partition)
    }
    this.#commit(edit, steps.intent, (error) => {
      if (error !== ErrorCode.None) return onOutcome(error, NO_PARTITIONS)
      if (left === 0) return finish()
      for (let calls = Math.min(left, OPEN_CALLS_MAX); calls > 0; calls--) callNext()
    })
  }

  #commit(edit: ShareEdit, state: StateTopics, settled: Settled): void {
    const { writes, membership } = this.#parts
    const { heldBytes } = edit.group.home.memory
    if (!areSameStates(state, edit.group.stateTopics)) edit.setStateTopics(state)
    const error = membership.commit(edit, heldBytes)
    if (error !== ErrorCode.None) settled(error)
    else writes.whenCommitted(edit.group.id, settled)
  }

  /** An added partition begins at its first record. It gets its state even without a member, so that its lag shows. */
  #missingOf(group: ShareGroup): Partitions {
    const { topics } = this.#parts.options
    const { initialized } = group.stateTopics
    const grown = [...initialized].flatMap(([topicId, { size }]) => {
      const name = topics.nameOf(topicId)
      return name !== undefined && size < topics.shapeOf(name)!.partitionCount ? name : []
    })
    const missing = this.#partitionsOf([...new Set([...group.incompleteTopics, ...grown])]).flatMap(
      ([topicId, partition]): Partition[] => {
        if (has(initialized, topicId, partition)) return []
        if (partition >= this.#firstAddedOf(group, topicId)) return [[topicId, partition, 0]]
        return group.isSubscribedTo(topics.nameOf(topicId)!) ? [[topicId, partition, NO_START]] : []
      },
    )
    return partitionsOf(missing)
  }

  #firstAddedOf(group: ShareGroup, topicId: Uuid): number {
    const { topics } = this.#parts.options
    const name = topics.nameOf(topicId)!
    const known = group.stateTopics.firstAdded.get(topicId)
    return known ?? (this.#agendaOf(group).awaited.has(name) ? 0 : topics.shapeOf(name)!.partitionCount)
  }

  /** A deleted topic may have a successor of its name already. */
  #noteAwaited(group: ShareGroup, deleted: readonly string[]): void {
    const agenda = this.#agendaOf(group)
    const isAwaited = (name: string) => {
      const topicId = this.#parts.options.topics.idOf(name)
      if (topicId === undefined) return true
      return !group.stateTopics.names.has(topicId) && (agenda.awaited.has(name) || deleted.includes(name))
    }
    agenda.awaited = new Set([...group.topicNames()].filter(isAwaited))
  }

  #partitionsOf(names: readonly string[]): Partition[] {
    return names.flatMap((name) => {
      const { id, partitionCount } = this.#parts.options.topics.shapeOf(name)!
      return Array.from({ length: partitionCount }, (_, partition): Partition => [id, partition, NO_START])
    })
  }

  #runNext(group: ShareGroup): void {
    const { tasks } = this.#agendaOf(group)
    tasks[0]!(() => {
      tasks.shift()
      if (tasks.length > 0) this.#runNext(group)
      else this.tend(group)
    })
  }

  #agendaOf(group: ShareGroup): Agenda {
    if (!this.#agendas.has(group))
      this.#agendas.set(group, { tasks: [], retry: new Timer(() => this.tend(group)), retryMs: 0, awaited: new Set() })
    return this.#agendas.get(group)!
  }
}
