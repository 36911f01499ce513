// The groups of one partition of __consumer_offsets, by id. An id has one kind at a time, and begins as a classic
// group.

import { type CoordinatorMemory, textBytes } from '../memory.ts'
import type { Change } from './change.ts'
import { ClassicGroup } from './classic/group.ts'
import { ConsumerGroup } from './consumer/group.ts'
import { GROUP_BYTES, type Group, GroupHome, type SharedTopics } from './group.ts'
import { ShareGroup } from './share/group.ts'
import { StreamsGroup } from './streams/group.ts'

export class Groups {
  readonly topics: SharedTopics = { version: 0, offsets: new Map() }
  /** These act on a change of topics at once: share groups, and consumer groups that have had a pattern. */
  readonly watchingTopics = new Set<Group>()
  readonly #byId = new Map<string, Group>()
  readonly #memory: CoordinatorMemory
  readonly #make: (home: GroupHome) => ClassicGroup

  constructor(memory: CoordinatorMemory, make: (home: GroupHome) => ClassicGroup) {
    this.#memory = memory
    this.#make = make
  }

  find(id: string): Group | undefined {
    return this.#byId.get(id)
  }

  has(id: string): boolean {
    return this.#byId.has(id)
  }

  findClassic(id: string): ClassicGroup | undefined {
    const group = this.find(id)
    return group instanceof ClassicGroup ? group : undefined
  }

  findConsumer(id: string): ConsumerGroup | undefined {
    const group = this.find(id)
    return group instanceof ConsumerGroup ? group : undefined
  }

  findStreams(id: string): StreamsGroup | undefined {
    const group = this.find(id)
    return group instanceof StreamsGroup ? group : undefined
  }

  findShare(id: string): ShareGroup | undefined {
    const group = this.find(id)
    return group instanceof ShareGroup ? group : undefined
  }

  /** Finds or creates the group. Returns undefined if it does not exist and there is no memory for it. */
  admit(id: string): Group | undefined {
    return this.#memory.hasRoomFor(GROUP_BYTES + textBytes(id)) ? this.ensure(id) : this.find(id)
  }

  ensure(id: string): Group {
    let group = this.#byId.get(id)
    if (!group) {
      group = this.#make(new GroupHome(id, this.#memory.part(), this.topics))
      this.#byId.set(id, group)
    }
    return group
  }

  /** Gives an id another kind. The new group has the home of the old one. */
  replace(old: Group, group: Group, change: Change): void {
    this.#byId.set(group.id, group)
    if (group instanceof ShareGroup) this.watchingTopics.add(group)
    change.onUndo(() => {
      this.#byId.set(old.id, old)
      this.#end(group)
    })
    change.onAccept(() => this.#end(old))
  }

  /** The id may have another kind by now. */
  forgetIfBlank({ id, home }: Group): void {
    const group = this.find(id)
    if (group?.home === home && group.isBlank) this.delete(group)
  }

  delete(group: Group): void {
    if (this.#byId.get(group.id) !== group) return
    this.#byId.delete(group.id)
    this.#end(group)
    group.home.memory.end()
  }

  all(): IterableIterator<Group> {
    return this.#byId.values()
  }

  #end(group: Group): void {
    this.watchingTopics.delete(group)
    group.memory.end()
  }
}
