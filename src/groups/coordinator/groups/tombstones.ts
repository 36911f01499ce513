// Lists the tombstones that remove a group of any kind from the log, without its committed offsets.
import type { CoordinatorRecord } from '../contract.ts'
import { ConsumerGroup } from './consumer/group.ts'
import { groupTombstones as consumerTombstones } from './consumer/records.ts'
import type { Group } from './group.ts'
import { groupTombstone } from './group-records.ts'
import { ShareGroup } from './share/group.ts'
import { groupTombstones as shareTombstones } from './share/records.ts'
import { StreamsGroup } from './streams/group.ts'
import { groupTombstones as streamsTombstones } from './streams/records.ts'

export function tombstonesOf(group: Group): CoordinatorRecord[] {
  if (group instanceof ConsumerGroup) return consumerTombstones(group)
  if (group instanceof StreamsGroup) return streamsTombstones(group)
  if (group instanceof ShareGroup) return shareTombstones(group)
  return group.protocolType === null ? [] : [groupTombstone(group.id)]
}
