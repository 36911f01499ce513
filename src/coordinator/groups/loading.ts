// Rebuilds the groups of a partition from its records, which may come in any order.
import type { GroupMetadataValue } from '../../wire/generated/group-records.ts'
import { Change } from './change.ts'
import { loadGroup, startLoadedGroup, unloadGroup } from './classic/loading.ts'
import type { Rebalances } from './classic/rebalance.ts'
import { LoadedConsumerGroup } from './consumer/loading.ts'
import type { Membership } from './consumer/membership.ts'
import { type ConsumerRecord, groupTombstones, readConsumerRecord } from './consumer/records.ts'
import type { GroupMachineOptions } from './contract.ts'
import { groupTombstone, readGroupRecord } from './group-records.ts'
import type { GroupWrites } from './group-writes.ts'
import type { Groups } from './groups.ts'

export class Loading {
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #consumerGroups = new Map<string, LoadedConsumerGroup>()

  constructor(groups: Groups, rebalances: Rebalances) {
    this.#groups = groups
    this.#rebalances = rebalances
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    const record = readGroupRecord(key, value)
    if (record === undefined) this.#replayConsumer(readConsumerRecord(key, value))
    else if (record.type === 'foreign') this.#groups.loadForeign(record.group, record.kind)
    else if (record.type === 'group') this.#replayClassic(record.group, record.value)
    else (record.value ? this.#groups.ensure(record.group) : this.#groups.find(record.group))?.offsets.load(record)
  }

  /** Builds the consumer groups, and starts every member's session. Of two kinds under one id the later stays, and the other is deleted. */
  finish(membership: Membership, writes: GroupWrites, options: GroupMachineOptions): void {
    for (const [id, loaded] of this.#consumerGroups) {
      this.#groups.ensure(id)
      const classic = this.#groups.findClassic(id)!
      const group = loaded.build(classic.home)
      const change = new Change()
      this.#groups.replace(classic, group, change)
      if (loaded.isSuperseded && classic.protocolType !== null) {
        change.undo()
        writes.write(id, groupTombstones(group))
      } else {
        change.accept()
        if (classic.protocolType !== null) writes.write(id, [groupTombstone(id)])
        membership.start(group)
      }
    }
    this.#consumerGroups.clear()
    for (const group of this.#groups.all()) {
      group.offsets.assignTopicIds(options.topics.idOf)
      const classic = this.#groups.findClassic(group.id)
      if (classic !== undefined) startLoadedGroup(classic, this.#rebalances, options)
      this.#groups.forgetIfBlank(group)
    }
  }

  #replayConsumer(record: ConsumerRecord | undefined): void {
    if (record === undefined) return
    const loaded = this.#consumerGroups.get(record.groupId) ?? new LoadedConsumerGroup()
    loaded.add(record)
    if (loaded.isEmpty) this.#consumerGroups.delete(record.groupId)
    else this.#consumerGroups.set(record.groupId, loaded)
  }

  /** After a tombstone, any offsets that remain belong to a group without members. */
  #replayClassic(id: string, value: GroupMetadataValue | null): void {
    if (value !== null) this.#groups.ensure(id)
    const group = this.#groups.findClassic(id)
    if (group === undefined) return
    unloadGroup(group)
    if (value === null) {
      if (group.offsets.isEmpty) this.#groups.delete(group)
      return
    }
    loadGroup(group, value, this.#rebalances)
    const other = this.#consumerGroups.get(id)
    if (other !== undefined) other.isSuperseded = true
  }
}
