// The groups of one partition of __consumer_offsets, by id.

import { type CoordinatorMemory, textBytes, VALUE_BYTES } from '../memory.ts'
import { GROUP_BYTES, type Group } from './classic/group.ts'
import type { ForeignKind } from './group-records.ts'

export class Groups {
  readonly #byId = new Map<string, Group>()
  /** The groups that the log has as another kind. Their committed offsets are in a group of the same id. */
  readonly #foreign = new Map<string, ForeignKind>()
  readonly #memory: CoordinatorMemory
  readonly #make: (id: string, memory: CoordinatorMemory) => Group

  constructor(memory: CoordinatorMemory, make: (id: string, memory: CoordinatorMemory) => Group) {
    this.#memory = memory
    this.#make = make
  }

  find(id: string): Group | undefined {
    return this.#byId.get(id)
  }

  /** Finds or creates the group. Returns undefined if it does not exist and there is no memory for it. */
  admit(id: string): Group | undefined {
    return this.#memory.hasRoomFor(GROUP_BYTES + textBytes(id)) ? this.ensure(id) : this.find(id)
  }

  ensure(id: string): Group {
    let group = this.#byId.get(id)
    if (!group) {
      group = this.#make(id, this.#memory.part())
      this.#byId.set(id, group)
    }
    return group
  }

  /** Replays the record that creates a group of another kind, or its tombstone. */
  loadForeign(id: string, kind: ForeignKind | null): void {
    if (this.#foreign.delete(id)) this.#memory.add(-VALUE_BYTES - textBytes(id))
    if (kind === null) return
    this.#foreign.set(id, kind)
    this.#memory.add(VALUE_BYTES + textBytes(id))
  }

  /** Returns undefined for a classic group. As in Kafka, an id is classic again once classic members have joined under it. */
  foreignKindOf(id: string): ForeignKind | undefined {
    return (this.find(id)?.protocolType ?? null) === null ? this.#foreign.get(id) : undefined
  }

  forgetIfBlank(group: Group): void {
    if (group.isBlank) this.delete(group)
  }

  delete(group: Group): void {
    if (this.#byId.get(group.id) !== group) return
    this.#byId.delete(group.id)
    group.memory.end()
  }

  all(): IterableIterator<Group> {
    return this.#byId.values()
  }
}
