// Rebuilds classic groups from the log. Each record holds the whole group except its offsets, and the last record wins.

import type { GroupMetadataValue } from '../../../../base/wire/generated/group-records.ts'
import type { GroupMachineOptions } from '../contract.ts'
import type { ClassicGroup } from './group.ts'
import { CONVERSION, PROVISIONAL, type Rebalances } from './rebalance.ts'

/** Resets everything but the group's offsets. */
export function unloadGroup(group: ClassicGroup): void {
  for (const member of [...group.members.values()]) group.remove(member)
  group.state = 'Empty'
  group.generation = 0
  group.protocolType = null
  group.protocolName = null
  group.leaderId = null
  group.stateSinceMs = -1
  group.isProvisional = false
  group.updateSubscriptions()
}

export function loadGroup(group: ClassicGroup, value: GroupMetadataValue, rebalances: Rebalances): void {
  group.generation = value.generation
  group.protocolType = value.protocolType === '' ? null : value.protocolType
  group.protocolName = value.protocol
  group.stateSinceMs = value.currentStateTimestamp
  group.isProvisional = value.isProvisional && value.members.length > 0
  for (const each of value.members) {
    const member = rebalances.newMember(group, {
      id: each.memberId,
      instanceId: each.groupInstanceId,
      clientId: each.clientId,
      clientHost: each.clientHost,
      rebalanceTimeoutMs: each.rebalanceTimeout < 0 ? each.sessionTimeout : each.rebalanceTimeout,
      sessionTimeoutMs: each.sessionTimeout,
      protocols: [{ name: value.protocol ?? '', metadata: each.subscription }],
    })
    member.assignment = each.assignment
    member.epoch = each.memberEpoch < 0 ? null : each.memberEpoch
    group.add(member)
  }
  if (value.leader !== null && group.members.has(value.leader)) group.leaderId = value.leader
  if (group.members.size > 0) group.state = 'Stable'
  group.updateSubscriptions()
}

/** Starts the members' sessions, and a rebalance if one is due. */
export function startLoadedGroup(group: ClassicGroup, rebalances: Rebalances, { settings }: GroupMachineOptions): void {
  for (const member of group.members.values()) rebalances.renewSession(member)
  if (group.isConverted) rebalances.prepare(group, CONVERSION)
  else if (group.isProvisional) rebalances.prepare(group, PROVISIONAL)
  else if (group.members.size > settings.groupMaxSize)
    rebalances.prepare(group, { kind: 'coordinator', member: null, reason: 'it is larger than group.max.size' })
}
