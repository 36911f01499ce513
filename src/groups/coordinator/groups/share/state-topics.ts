// The partitions for which a share group has state in the share coordinators, or may have. It is a value, and one
// record in the log.
//
// Invariants: a partition is listed before its state is created, and its topic stays listed until the state is deleted.
//             So no state is forgotten. Only initialized partitions are assigned.
import type { Uuid } from '../../../../base/model/uuid.ts'
import { textBytes, VALUE_BYTES } from '../../memory.ts'
import { PARTITION_BYTES } from '../modern/member.ts'
import { areSame, count, filter, has, NO_PARTITIONS, type Partitions, union } from '../modern/partitions.ts'

export interface StateTopics {
  readonly initializing: Partitions
  readonly initialized: Partitions
  readonly deleting: ReadonlySet<Uuid>
  /** The name of each listed topic. */
  readonly names: ReadonlyMap<Uuid, string>
  /** A topic's partitions from this one on were created after the group had begun with the topic. */
  readonly firstAdded: ReadonlyMap<Uuid, number>
}

export const NO_STATE: StateTopics = {
  initializing: NO_PARTITIONS,
  initialized: NO_PARTITIONS,
  deleting: new Set(),
  names: new Map(),
  firstAdded: new Map(),
}

/** An initialization overwrites whatever an unfinished deletion has left, so it ends that deletion. */
export function withInitializing(
  state: StateTopics,
  partitions: Partitions,
  nameOf: (topicId: Uuid) => string,
  firstAddedOf: (topicId: Uuid) => number,
): StateTopics {
  const added = filter(partitions, (topicId, partition) => !has(state.initialized, topicId, partition))
  return {
    ...state,
    initializing: union(state.initializing, added),
    deleting: new Set([...state.deleting].filter((topicId) => !added.has(topicId))),
    names: new Map([...state.names, ...Array.from(added.keys(), (topicId) => [topicId, nameOf(topicId)] as const)]),
    firstAdded: new Map([...state.firstAdded, ...Array.from(added.keys(), (id) => [id, firstAddedOf(id)] as const)]),
  }
}

/** A topic that was deleted meanwhile stays out. */
export function withInitialized(state: StateTopics, partitions: Partitions): StateTopics {
  const isDone = (topicId: Uuid, partition: number) => has(partitions, topicId, partition)
  return {
    ...state,
    initializing: filter(state.initializing, (topicId, partition) => !isDone(topicId, partition)),
    initialized: union(state.initialized, filter(state.initializing, isDone)),
  }
}

export function withDeleting(state: StateTopics, topicIds: ReadonlySet<Uuid>): StateTopics {
  const deleting = new Set([...state.deleting, ...topicIds])
  return { ...withoutTopics(state, topicIds), deleting, names: state.names }
}

export function withoutTopics(state: StateTopics, topicIds: ReadonlySet<Uuid>): StateTopics {
  const stays = (topicId: Uuid) => !topicIds.has(topicId)
  return {
    initializing: filter(state.initializing, stays),
    initialized: filter(state.initialized, stays),
    deleting: new Set([...state.deleting].filter(stays)),
    names: new Map([...state.names].filter(([topicId]) => stays(topicId))),
    firstAdded: new Map([...state.firstAdded].filter(([topicId]) => stays(topicId))),
  }
}

/** Returns the partition after all of the topic that are listed. */
export function listedEnd(
  { initializing, initialized }: Pick<StateTopics, 'initializing' | 'initialized'>,
  topicId: Uuid,
): number {
  let end = 0
  for (const listed of [initializing, initialized])
    for (const partition of listed.get(topicId)?.keys() ?? []) end = Math.max(end, partition + 1)
  return end
}

export function areSameStates(one: StateTopics, other: StateTopics): boolean {
  return (
    areSame(one.initializing, other.initializing) &&
    areSame(one.initialized, other.initialized) &&
    one.deleting.size === other.deleting.size &&
    [...one.deleting].every((topicId) => other.deleting.has(topicId))
  )
}

export function stateBytes({ initializing, initialized, names }: StateTopics): number {
  let bytes = (count(initializing) + count(initialized)) * PARTITION_BYTES
  for (const name of names.values()) bytes += 2 * VALUE_BYTES + textBytes(name)
  return bytes
}
