// The simulation must find each of these bugs.
import type { CoordinatorRecord } from '../../../src/groups/coordinator/contract.ts'
import { Change } from '../../../src/groups/coordinator/groups/change.ts'
import { Rebalances } from '../../../src/groups/coordinator/groups/classic/rebalance.ts'
import { Conversions } from '../../../src/groups/coordinator/groups/consumer/conversions.ts'
import { Edit } from '../../../src/groups/coordinator/groups/consumer/edit.ts'
import { ConsumerGroup } from '../../../src/groups/coordinator/groups/consumer/group.ts'
import { ConsumerHeartbeats } from '../../../src/groups/coordinator/groups/consumer/heartbeats.ts'
import type { Member } from '../../../src/groups/coordinator/groups/consumer/member.ts'
import { Membership } from '../../../src/groups/coordinator/groups/consumer/membership.ts'
import { Regexes } from '../../../src/groups/coordinator/groups/consumer/regexes.ts'
import { GroupWrites } from '../../../src/groups/coordinator/groups/group-writes.ts'
import { Loading } from '../../../src/groups/coordinator/groups/loading.ts'
import { ModernEdit } from '../../../src/groups/coordinator/groups/modern/edit.ts'
import { ModernGroup } from '../../../src/groups/coordinator/groups/modern/group.ts'
import { LoadedGroups } from '../../../src/groups/coordinator/groups/modern/loading.ts'
import { ModernMembership } from '../../../src/groups/coordinator/groups/modern/membership.ts'
import {
  each,
  has,
  NO_PARTITIONS,
  type Partitions,
  union,
} from '../../../src/groups/coordinator/groups/modern/partitions.ts'
import { ShareEdit } from '../../../src/groups/coordinator/groups/share/edit.ts'
import { ShareGroups } from '../../../src/groups/coordinator/groups/share/share-groups.ts'
import { StateChanges } from '../../../src/groups/coordinator/groups/share/state-changes.ts'
import { StreamsGroup } from '../../../src/groups/coordinator/groups/streams/group.ts'
import { readStreamsRecord } from '../../../src/groups/coordinator/groups/streams/records.ts'
import type { Canary } from '../canary.ts'
import { around, replaceMethod, together } from '../replace-method.ts'

const nothing = () => () => undefined
const writing = (change: (records: readonly CoordinatorRecord[]) => readonly CoordinatorRecord[]) =>
  replaceMethod(
    GroupWrites.prototype,
    'write',
    (original: GroupWrites['write']) =>
      function (this: GroupWrites, groupId: string, records: readonly CoordinatorRecord[]) {
        original.call(this, groupId, change(records))
      },
  )

export const CANARIES: Record<string, Canary> = {
  'a partition is free while its owner revokes it': {
    breaks: /has two owners/,
    install: () =>
      replaceMethod(
        ModernGroup.prototype,
        'ownerOf',
        () =>
          function (this: ModernGroup, topicId: string, partition: number) {
            return [...this.members.values()].find(({ current }) => has(current.assigned, topicId, partition))?.id
          },
      ),
  },
  'a heartbeat without owned partitions confirms a revocation': {
    breaks: /has two owners/,
    install: () =>
      replaceMethod(
        Edit.prototype,
        'reconcile',
        (original: Edit['reconcile']) =>
          function (this: Edit, id: string, owned: Partitions | null) {
            original.call(this, id, owned ?? NO_PARTITIONS)
          },
      ),
  },
  'a response does not wait for the log': {
    breaks: /a response overtakes its records/,
    install: () =>
      replaceMethod(
        GroupWrites.prototype,
        'whenCommitted',
        () => (_: string, settled: (error: number) => void) => settled(0),
      ),
  },
  'tombstones come in another order': {
    breaks: /a member is deleted before its assignments/,
    install: () => writing((records) => (records[0]?.value === null ? [...records].reverse() : records)),
  },
  'a conversion leaves the classic record': {
    breaks: /replaces a classic group that is not deleted/,
    install: () => writing((records) => records.filter(({ key, value }) => key[1] !== 2 || value !== null)),
  },
  "a static member's predecessor stays in the log": {
    breaks: /the log does not hold the state/,
    install: () =>
      writing((records) =>
        records.some(({ key, value }) => key[1] === 5 && value !== null)
          ? records.filter(({ key, value }) => value !== null || key[1] === 2)
          : records,
      ),
  },
  'two threads of a process hold a task': {
    breaks: /a process holds a task twice/,
    install: () => replaceMethod(StreamsGroup.prototype, 'isFreeFor', () => ModernGroup.prototype.isFreeFor),
  },
  'loaded members have no sessions': {
    breaks: /the group does not settle/,
    install: () => replaceMethod(ModernMembership.prototype, 'start', nothing),
  },
  'a regular expression is never resolved': {
    breaks: /the group does not settle/,
    install: () => replaceMethod(Regexes.prototype, 'onHeartbeat', nothing),
  },
  'a successor forgets its target': {
    breaks: /the group does not settle/,
    install: () =>
      replaceMethod(
        ModernEdit.prototype,
        'succeed',
        (original: Edit['succeed']) =>
          function (this: Edit, old: Member, id: string) {
            original.call(this, { ...old, target: NO_PARTITIONS }, id)
          },
      ),
  },
}

/** The classic group that a downgrade makes does not rebalance if a static member's successor has caused it. */
function downgradingQuietly(): () => void {
  const quiet = new WeakSet<object>()
  let edit: Edit
  return together(
    around(Membership.prototype, 'conversionAfter', (original, _, given) => {
      edit = given
      return original(given)
    }),
    around(Conversions.prototype, 'downgrade', (original, _, ...given) => {
      const classic = original(...given)
      if (edit.successors.size === 0) return classic
      quiet.add(classic)
      for (const member of classic.members.values()) member.epoch = null
      return classic
    }),
    around(
      Rebalances.prototype,
      'prepare',
      (original, _, group, cause) => quiet.delete(group) || original(group, cause),
    ),
  )
}

/** Apache Kafka has had these bugs. Each is rebuilt here from its description. */
export const KAFKA_CANARIES: Record<string, Canary> = {
  'KAFKA-16147: a partition that returns to its member while it is being revoked has no owner in the books': {
    breaks: /two members own a partition/,
    install: () => {
      const returned = new WeakMap<object, Set<string>>()
      return together(
        around(ModernGroup.prototype, 'setMember', (original, group, id, member) => {
          const old = group.members.get(id)
          original(id, member)
          for (const [topicId, partition] of each(old?.current.revoking ?? NO_PARTITIONS)) {
            if (member !== undefined && has(member.current.assigned, topicId, partition))
              returned.set(group, (returned.get(group) ?? new Set<string>()).add(`${topicId} ${partition}`))
          }
        }),
        around(ModernGroup.prototype, 'ownerOf', (original, group, topicId, partition) =>
          returned.get(group)?.has(`${topicId} ${partition}`) ? undefined : original(topicId, partition),
        ),
      )
    },
  },
  "KAFKA-17306: the load expects a group's records before those of its members": {
    breaks: /two members own a partition/,
    install: () =>
      around(LoadedGroups.prototype, 'add', (original, groups, record, position) => {
        if (record?.part !== 'current' || groups.get(record.groupId)?.records.has('epoch ')) original(record, position)
      }),
  },
  'KAFKA-18916: a change of a topic that a regular expression matches causes no epoch': {
    breaks: /the group does not settle/,
    install: () =>
      around(ConsumerGroup.prototype, 'topicNames', (_, group) =>
        new Set([...group.members.values()].flatMap(({ subscription }) => subscription.subscribedTopicNames)).values(),
      ),
  },
  'KAFKA-19233: a known member is fenced when it joins again': {
    breaks: /a join is fenced/,
    install: () => {
      const joined = new WeakMap<object, Set<string>>()
      return around(ConsumerHeartbeats.prototype, 'onRequest', (original, self, event) => {
        const { memberId, memberEpoch } = event.request
        const isKnown = memberEpoch === 0 && joined.get(self)?.has(memberId)
        joined.set(self, (joined.get(self) ?? new Set<string>()).add(memberId))
        original(isKnown ? { ...event, request: { ...event.request, memberEpoch: 1e9 } } : event)
      })
    },
  },
  'KAFKA-19449: a member waits for a partition that it has been revoking itself': {
    breaks: /a member waits for nobody/,
    install: () =>
      around(ModernGroup.prototype, 'isFreeFor', (_, group, __, key, partition) => !group.ownerOf(key, partition)),
  },
  'KAFKA-19546: the successor of a static member downgrades the group, and nobody rebalances': {
    breaks: /the group does not settle/,
    install: () => downgradingQuietly(),
  },
  'KAFKA-19720: a classic member keeps the regular expression of its predecessor': {
    breaks: /the group does not settle/,
    install: () =>
      around(Membership.prototype, 'subscribe', (original, _, edit, id, subscription) => {
        const subscribedTopicRegex = edit.group.members.get(id)?.subscription.subscribedTopicRegex ?? ''
        original(
          edit,
          id,
          subscription.classicMemberMetadata ? { ...subscription, subscribedTopicRegex } : subscription,
        )
      }),
  },
  'KAFKA-19891: the removal of a regular expression causes no epoch': {
    breaks: /the group does not settle/,
    hint: 697_316_826,
    install: () =>
      around(Membership.prototype, 'subscribe', (original, _, edit, id, subscription) => {
        const old = edit.group.members.get(id)?.subscription
        original(edit, id, subscription)
        const hasSameNames = `${old?.subscribedTopicNames}` === `${subscription.subscribedTopicNames}`
        if (old?.subscribedTopicRegex && !subscription.subscribedTopicRegex && hasSameNames) edit.causes.pop()
      }),
  },
  'KAFKA-20254: committed offsets that come first in the log keep a streams group from loading': {
    breaks: /has two owners/,
    install: () => {
      const withOffsets = new WeakSet<object>()
      return around(Loading.prototype, 'replay', (original, loading, key, value) => {
        if (key[1] <= 1) withOffsets.add(loading)
        if (!withOffsets.has(loading) || readStreamsRecord(key, value) === undefined) original(key, value)
      })
    },
  },
  'KAFKA-20845: a downgrade is undone in memory, while its records are written': {
    breaks: /replaces a classic group that is not deleted/,
    install: () =>
      around(Membership.prototype, 'conversionAfter', (original, _, edit) => {
        const downgrade: Change | null = original(edit)
        downgrade?.undo()
        return downgrade && Object.assign(new Change(), { records: downgrade.records })
      }),
  },
}

/** The simulation of share groups must find each of these. */
export const SHARE_CANARIES: Record<string, Canary> = {
  'KAFKA-20910: altering offsets does not raise the state epoch': {
    breaks: /an initialization undoes a later one/,
    install: () =>
      around(StateChanges.prototype, 'initialize', (original, _, edit, starts, onOutcome) => {
        const { group, change } = edit
        if (group.mustStayEmpty && group.stateTopics.names.size > 0) {
          group.epochs = { ...group.epochs, epoch: group.epoch - 1 }
          change.records.pop()
        }
        original(edit, starts, onOutcome)
      }),
  },
  'partitions are assigned while they are being initialized': {
    breaks: /is assigned without state/,
    install: () =>
      around(ShareEdit.prototype, 'setStateTopics', (original, _, state) =>
        original({ ...state, initialized: union(state.initialized, state.initializing) }),
      ),
  },
  'a load forgets which partitions are initialized': {
    breaks: /a partition in use loses its start/,
    install: () =>
      around(ShareGroups.prototype, 'start', (original, _, group) => {
        group.stateTopics = { ...group.stateTopics, initialized: NO_PARTITIONS }
        original(group)
      }),
  },
  'a share group is deleted without its state': {
    breaks: /state outlives its group/,
    install: () => around(ShareGroups.prototype, 'deleteState', (_, __, ___, settled) => settled(0)),
  },
  'partitions that are initialized after the last join are never assigned': {
    breaks: /the group does not settle/,
    install: () =>
      around(ShareEdit.prototype, 'advanceTarget', (original, { group }, ...given) => {
        group.hasNewPartitions = false
        original(...given)
      }),
  },
}
