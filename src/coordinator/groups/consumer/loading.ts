// Rebuilds consumer groups from the log. Compaction leaves their records in any order, so each key's last value is kept, and the groups
// are built at the end.
import type { GroupHome } from '../group.ts'
import { ConsumerGroup, type Epochs, type ResolvedRegex } from './group.ts'
import { type Member, newMember } from './member.ts'
import type { ConsumerRecord } from './records.ts'

export class LoadedConsumerGroup {
  /** The log has a classic group's record after the last record of this group. */
  isSuperseded = false
  /** By part and name. */
  readonly #records = new Map<string, ConsumerRecord>()

  get isEmpty(): boolean {
    return this.#records.size === 0
  }

  add(record: ConsumerRecord): void {
    const key = `${record.part} ${record.name}`
    if (record.value === null) this.#records.delete(key)
    else {
      this.#records.set(key, record)
      this.isSuperseded = false
    }
  }

  build(home: GroupHome): ConsumerGroup {
    const group = new ConsumerGroup(home)
    const members = new Map<string, Member>()
    for (const { part, name, value } of this.#records.values()) {
      if (part === 'regex') group.setResolved(name, value as ResolvedRegex)
      else if (part === 'epoch' || part === 'targetEpoch')
        group.epochs = { ...group.epochs, ...(value as Partial<Epochs>) }
      else members.set(name, { ...(members.get(name) ?? newMember(name)), ...(value as Partial<Member>) })
    }
    for (const member of members.values()) group.setMember(member.id, member)
    return group
  }
}
