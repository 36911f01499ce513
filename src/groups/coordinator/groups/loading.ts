// Rebuilds the groups of a partition from its records, which may come in any order.
import type { GroupMetadataValue } from '../../../base/wire/generated/group-records.ts'
import type { CoordinatorRecord } from '../contract.ts'
import { Change } from './change.ts'
import { loadGroup, startLoadedGroup, unloadGroup } from './classic/loading.ts'
import type { Rebalances } from './classic/rebalance.ts'
import { ConsumerGroup } from './consumer/group.ts'
import type { Membership } from './consumer/membership.ts'
import { type ConsumerRecord, readConsumerRecord } from './consumer/records.ts'
import type { GroupMachineOptions, GroupTopics } from './contract.ts'
import type { Group, GroupHome } from './group.ts'
import { readGroupRecord } from './group-records.ts'
import type { GroupWrites } from './group-writes.ts'
import type { Groups } from './groups.ts'
import { type LoadedGroup, LoadedGroups, restore } from './modern/loading.ts'
import { ShareGroup } from './share/group.ts'
import { readShareRecord, type ShareRecord } from './share/records.ts'
import type { ShareGroups } from './share/share-groups.ts'
import { StreamsGroup } from './streams/group.ts'
import type { StreamsMembership } from './streams/membership.ts'
import { readStreamsRecord, type StreamsRecord } from './streams/records.ts'
import { tombstonesOf } from './tombstones.ts'

export interface Memberships {
  readonly consumer: Membership
  readonly streams: StreamsMembership
  readonly share: ShareGroups
}

export class Loading {
  readonly #groups: Groups
  readonly #rebalances: Rebalances
  readonly #consumerGroups = new LoadedGroups<ConsumerRecord>()
  readonly #streamsGroups = new LoadedGroups<StreamsRecord>()
  readonly #shareGroups = new LoadedGroups<ShareRecord>()
  readonly #modernKinds = [this.#consumerGroups, this.#streamsGroups, this.#shareGroups]
  /** The positions of classic records that follow those of another kind, by group id. */
  readonly #classicPositions = new Map<string, number>()
  #position = 0

  constructor(groups: Groups, rebalances: Rebalances) {
    this.#groups = groups
    this.#rebalances = rebalances
  }

  replay(key: Uint8Array, value: Uint8Array | null): void {
    const record = readGroupRecord(key, value)
    this.#position++
    if (record === undefined) {
      this.#consumerGroups.add(readConsumerRecord(key, value), this.#position)
      this.#streamsGroups.add(readStreamsRecord(key, value), this.#position)
      this.#shareGroups.add(readShareRecord(key, value), this.#position)
    } else if (record.type === 'group') this.#replayClassic(record.group, record.value)
    else (record.value ? this.#groups.ensure(record.group) : this.#groups.find(record.group))?.offsets.load(record)
  }

  /** Builds the consumer, streams and share groups, and starts every member's session. */
  finish({ consumer, streams, share }: Memberships, writes: GroupWrites, options: GroupMachineOptions): void {
    for (const id of new Set(this.#modernKinds.flatMap((loaded) => [...loaded.keys()]))) {
      const group = this.#keepLatestKind(id, writes, options.topics)
      if (group instanceof ConsumerGroup) consumer.start(group)
      else if (group instanceof StreamsGroup) streams.start(group)
      else if (group instanceof ShareGroup) share.start(group)
    }
    for (const loaded of [...this.#modernKinds, this.#classicPositions]) loaded.clear()
    for (const group of this.#groups.all()) {
      group.offsets.assignTopicIds(options.topics.idOf)
      const classic = this.#groups.findClassic(group.id)
      if (classic !== undefined) startLoadedGroup(classic, this.#rebalances, options)
      this.#groups.forgetIfBlank(group)
    }
  }

  /** The latest kind under an id stays, and the others are deleted. */
  #keepLatestKind(id: string, writes: GroupWrites, topics: GroupTopics): Group {
    const classic = this.#groups.ensure(id)
    const consumer = this.#consumerGroups.get(id)
    const streams = this.#streamsGroups.get(id)
    const share = this.#shareGroups.get(id)
    const kinds = [
      { group: classic, position: (classic.protocolType !== null && this.#classicPositions.get(id)) || 0 },
      ...(consumer ? [{ group: consumerGroupOf(classic.home, consumer), position: consumer.position }] : []),
      ...(streams ? [{ group: streamsGroupOf(classic.home, streams), position: streams.position }] : []),
      ...(share ? [{ group: shareGroupOf(classic.home, share, topics), position: share.position }] : []),
    ].sort((a, b) => a.position - b.position)
    const latest = kinds.pop()!.group
    if (latest !== classic) this.#groups.replace(classic, latest, new Change())
    for (const { group } of kinds) {
      writes.write(id, tombstonesOf(group))
      group.memory.end()
    }
    return latest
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
    if (this.#modernKinds.some((loaded) => loaded.has(id))) this.#classicPositions.set(id, this.#position)
  }
}

/** Decodes a record of any kind of group, and throws as `Loading.replay` would. */
export function readBack({ key, value }: CoordinatorRecord): void {
  if (readGroupRecord(key, value) !== undefined) return
  for (const read of [readConsumerRecord, readStreamsRecord, readShareRecord]) read(key, value)
}

function consumerGroupOf(home: GroupHome, { records }: LoadedGroup<ConsumerRecord>): ConsumerGroup {
  const group = new ConsumerGroup(home)
  const all = [...records.values()]
  for (const record of all) if (record.part === 'regex') group.setResolved(record.name, record.value!)
  return restore(
    group,
    all.filter((record) => record.part !== 'regex'),
  )
}

function streamsGroupOf(home: GroupHome, { records }: LoadedGroup<StreamsRecord>): StreamsGroup {
  const group = new StreamsGroup(home)
  const all = [...records.values()]
  for (const record of all) if (record.part === 'topology') group.setTopology(record.value)
  return restore(
    group,
    all.filter((record) => record.part !== 'topology'),
  )
}

function shareGroupOf(home: GroupHome, { records }: LoadedGroup<ShareRecord>, topics: GroupTopics): ShareGroup {
  const group = new ShareGroup(home, topics)
  const all = [...records.values()]
  for (const record of all) if (record.part === 'stateTopics') group.stateTopics = record.value!
  return restore(
    group,
    all.filter((record) => record.part !== 'stateTopics'),
  )
}
