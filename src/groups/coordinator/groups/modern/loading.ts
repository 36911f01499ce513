// Collects the records of one kind of group during a load. Compaction leaves them in any order, so each key's last
// value is kept, and the groups are built at the end.
import type { ModernGroup } from './group.ts'
import type { ModernMember } from './member.ts'
import type { ModernRecord, ReadRecord } from './records.ts'

export interface LoadedGroup<Read> {
  /** The records by part and name. */
  readonly records: Map<string, Read>
  /** The position of the last record that is no tombstone. */
  position: number
}

export class LoadedGroups<Read extends ReadRecord<string, unknown>> extends Map<string, LoadedGroup<Read>> {
  add(record: Read | undefined, position: number): void {
    if (record === undefined) return
    const loaded = this.get(record.groupId) ?? { records: new Map<string, Read>(), position }
    const key = `${record.part} ${record.name}`
    if (record.value === null) loaded.records.delete(key)
    else {
      loaded.records.set(key, record)
      loaded.position = position
    }
    if (loaded.records.size === 0) this.delete(record.groupId)
    else this.set(record.groupId, loaded)
  }
}

/** Gives a new group its epochs and its members. */
export function restore<Of extends ModernGroup>(group: Of, records: Iterable<ModernRecord<Of>>): Of {
  const members = new Map<string, ModernMember>()
  for (const { part, name, value } of records) {
    if (part === 'epoch' || part === 'targetEpoch') group.epochs = { ...group.epochs, ...value }
    else members.set(name, { ...(members.get(name) ?? group.newMember(name)), ...value })
  }
  for (const member of members.values()) group.setMember(member.id, member)
  return group
}
