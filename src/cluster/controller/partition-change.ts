// Decides a partition's leader, ISR and ELR after a change. Every PartitionChangeRecord is made here. Pure.
//
// Eligible leader replicas (ELR, KIP-966) were in the ISR when it fell below `min.insync.replicas`. Nothing has been
// committed since they left, so they have every committed record. With that feature the ISR may become empty. Without
// it the last member stays in the ISR, and the partition has no leader until that member is back.

import { NO_BROKER } from '../../base/model/ids.ts'
import { LEADER_UNCHANGED, RECOVERING, RECOVERY_STATE_UNCHANGED } from '../../base/model/protocol-values.ts'
import { type Uuid, ZERO_UUID } from '../../base/model/uuid.ts'
import type { PartitionChangeRecord } from '../../base/wire/generated/metadata-records.ts'
import { isSameList, type PartitionImage } from '../metadata/topics.ts'

/** `preferred` tries the first replica. `unclean` falls back to any replica, and may lose acknowledged records. */
export type Election = 'online' | 'preferred' | 'unclean'

/** The requested change. A field that is left out stays as it is. */
export interface RequestedChange {
  readonly isr?: readonly number[]
  readonly replicas?: readonly number[]
  readonly adding?: readonly number[]
  readonly removing?: readonly number[]
  readonly leaderRecoveryState?: number
  /** This broker had an unclean shutdown, so it may lack records that it acknowledged. */
  readonly uncleanBroker?: number
  /** This broker's replica begins anew, because its log directory is gone. */
  readonly emptiedBroker?: number
  readonly placed?: { readonly brokerId: number; readonly directory: Uuid }
  readonly election?: Election
  /** The leader hands over to this member of the ISR. */
  readonly successor?: number
}

/** The rules that the partition's topic and the cluster set. */
export interface Circumstances {
  readonly isElrEnabled: boolean
  readonly inSyncMin: number
  canLead(brokerId: number): boolean
  isDamaged(brokerId: number): boolean
  /** A broker leads only if none with a lower handicap can. */
  handicapOf(brokerId: number): number
  /** A registered broker may return with its replica, however long it has been fenced. */
  isRegistered(brokerId: number): boolean
  /** Returns how many of its target replicas must be in the ISR before the reassignment may complete. */
  inSyncToComplete(assignment: Assignment): number
  /** Returns the log directory for a new replica on this broker. */
  directoryFor(brokerId: number): Uuid
}

export type Assignment = Pick<PartitionImage, 'replicas' | 'addingReplicas' | 'removingReplicas' | 'isr'>

/** Returns a record that changes nothing, for the caller to fill in. */
export function noChange(topicId: Uuid, partitionId: number): PartitionChangeRecord {
  return {
    type: 'PartitionChangeRecord',
    partitionId,
    topicId,
    isr: null,
    leader: LEADER_UNCHANGED,
    replicas: null,
    removingReplicas: null,
    addingReplicas: null,
    leaderRecoveryState: RECOVERY_STATE_UNCHANGED,
    directories: null,
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  }
}

/** Returns null if nothing changes. */
export function changePartition(
  topicId: Uuid,
  partitionId: number,
  before: PartitionImage,
  change: RequestedChange,
  circumstances: Circumstances,
): PartitionChangeRecord | null {
  const { isElrEnabled, inSyncMin } = circumstances
  const offered = assignmentAfter(before, change, circumstances)
  const eligible = eligibleAfter(before, offered, change, circumstances)
  const elected = elect(before, offered, eligible, change, circumstances)
  // A partial copy that is elected is in sync. That may complete the reassignment, and the replica that has returned
  // empty then leaves at once. Otherwise the next unclean election would prefer it, and lose the new records too.
  const isCopyElected = elected.isUnclean && offered.addingReplicas.includes(elected.leader)
  const assigned = isCopyElected
    ? assignmentAfter(before, { ...change, isr: [elected.leader] }, circumstances)
    : offered
  const isElected = elected.leader !== before.leader
  const isAlone = isElected && (elected.isUnclean || eligible.includes(elected.leader))

  const isr = isAlone ? [elected.leader] : assigned.isr
  const isIsrKept = isSameList(isr, before.isr) || (isr.length === 0 && !isElrEnabled)
  const isElrOver = !isElrEnabled || (isElected && elected.isUnclean) || isr.length >= inSyncMin
  const elr = isElrOver ? [] : eligible.filter((id) => !isAlone || id !== elected.leader)
  // The leader epoch is bumped for a removed replica too, so that it notices the removal.
  const isNewEpoch = isElected || before.replicas.some((id) => !assigned.replicas.includes(id))
  const directories = directoriesAfter(before, assigned.replicas, change, circumstances)
  const record: PartitionChangeRecord = {
    type: 'PartitionChangeRecord',
    partitionId,
    topicId,
    isr: isIsrKept ? null : [...isr],
    leader: isNewEpoch ? elected.leader : LEADER_UNCHANGED,
    replicas: changed(before.replicas, assigned.replicas),
    removingReplicas: changed(before.removingReplicas, assigned.removingReplicas),
    addingReplicas: changed(before.addingReplicas, assigned.addingReplicas),
    leaderRecoveryState: recoveryStateOf(before, change, isElected && elected.isUnclean),
    directories: changed(directoriesOf(before), directories),
    eligibleLeaderReplicas: changed(before.eligibleLeaderReplicas, elr),
    lastKnownElr:
      isElrEnabled && isNewEpoch ? changed(before.lastKnownElr, lastKnownAfter(before, elected.leader)) : null,
  }
  return changesNothing(record) ? null : record
}

/**
 * A reassignment completes when every added replica is in the ISR, and the removed ones leave in the same step. One
 * that lowers the replication factor waits for all remaining replicas, so that the ISR does not shrink needlessly. A
 * move of the balancer also waits until the ISR would be as large as when the move began.
 */
function assignmentAfter(before: PartitionImage, change: RequestedChange, circumstances: Circumstances): Assignment {
  const requested: Assignment = {
    replicas: change.replicas ?? before.replicas,
    addingReplicas: change.adding ?? before.addingReplicas,
    removingReplicas: change.removing ?? before.removingReplicas,
    isr: change.isr ?? before.isr,
  }
  const { replicas, addingReplicas, removingReplicas, isr } = requested
  if (addingReplicas.length + removingReplicas.length === 0) return requested
  const stays = (id: number) => !removingReplicas.includes(id)
  const staying = replicas.filter(stays)
  const inSync = isr.filter(stays)
  const awaited = addingReplicas.length < removingReplicas.length ? [...addingReplicas, ...staying] : addingReplicas
  const inSyncMin = Math.max(1, circumstances.inSyncToComplete(requested))
  const isDone = inSync.length >= inSyncMin && staying.length > 0 && awaited.every((id) => inSync.includes(id))
  return isDone ? { replicas: staying, addingReplicas: [], removingReplicas: [], isr: inSync } : requested
}

/**
 * Returns, by rising id, the replicas that have left the ISR since it fell below its minimum. After the feature is
 * disabled, the existing ones may still be elected once.
 */
function eligibleAfter(
  before: PartitionImage,
  { replicas, isr }: Assignment,
  { uncleanBroker }: RequestedChange,
  { isElrEnabled, inSyncMin }: Circumstances,
): readonly number[] {
  if (isElrEnabled && isr.length >= inSyncMin) return []
  const left = new Set([...before.eligibleLeaderReplicas, ...(isElrEnabled ? before.isr : [])])
  // A replica that was reassigned away has deleted its log.
  const isEligible = (id: number) => replicas.includes(id) && !isr.includes(id) && id !== uncleanBroker
  return [...left].filter(isEligible).sort((a, b) => a - b)
}

/** The leader stays if it can, except in a preferred election. */
function elect(
  before: PartitionImage,
  assigned: Assignment,
  eligible: readonly number[],
  change: RequestedChange,
  circumstances: Circumstances,
): { readonly leader: number; readonly isUnclean: boolean } {
  const { replicas, isr } = assigned
  const { election = 'online' } = change
  const { isElrEnabled, canLead, handicapOf, isDamaged } = circumstances

  // A damaged replica may be left alone in the ISR, which it has joined so that producers could go on.
  const isIsrSpent = isr.length === 0 || (eligible.length > 0 && isr.every(isDamaged))
  const hasAll = isIsrSpent ? eligible : isr
  const order = [...(election === 'preferred' ? replicas.slice(0, 1) : []), before.leader, ...replicas]
  const able = order.filter((id) => hasAll.includes(id) && canLead(id))
  const clean = able.find((id) => id === change.successor) ?? able.sort((a, b) => handicapOf(a) - handicapOf(b))[0]
  if (clean !== undefined) return { leader: clean, isUnclean: false }

  const [lastLeader, ...others] = before.lastKnownElr
  const isKnown = isElrEnabled && hasAll.length === 0 && lastLeader !== undefined && others.length === 0
  // The last known leader may have been reassigned away since.
  if (isKnown && replicas.includes(lastLeader) && canLead(lastLeader)) return { leader: lastLeader, isUnclean: true }

  const any = election === 'unclean' ? uncleanCandidates(assigned, change, circumstances).find(canLead) : undefined
  return any === undefined ? { leader: NO_BROKER, isUnclean: false } : { leader: any, isUnclean: true }
}

/**
 * A replica that a reassignment is still adding may have any small part of the log. As the leader it would make the
 * others truncate theirs, so it is a candidate only when none of the earlier replicas can return with its records.
 */
function uncleanCandidates(
  { replicas, addingReplicas }: Assignment,
  { emptiedBroker }: RequestedChange,
  { isRegistered }: Circumstances,
): readonly number[] {
  const earlier = replicas.filter((id) => !addingReplicas.includes(id))
  const mayOneReturn = earlier.some((id) => id !== emptiedBroker && isRegistered(id))
  return mayOneReturn ? earlier : addingReplicas
}

/**
 * Every node knows an unclean election by this field, and reports it. So unlike Kafka's record, ours has the state even
 * if the partition is still recovering from an earlier one.
 */
function recoveryStateOf(before: PartitionImage, change: RequestedChange, isUnclean: boolean): number {
  const state = change.leaderRecoveryState ?? before.leaderRecoveryState
  if (state !== before.leaderRecoveryState) return state
  return isUnclean ? RECOVERING : RECOVERY_STATE_UNCHANGED
}

/** While a partition has no leader, it remembers the last one. */
function lastKnownAfter(before: PartitionImage, leader: number): readonly number[] {
  if (leader !== NO_BROKER) return []
  return before.lastKnownElr.length === 0 ? [before.leader] : before.lastKnownElr
}

function directoriesAfter(
  before: PartitionImage,
  replicas: readonly number[],
  { placed }: RequestedChange,
  { directoryFor }: Circumstances,
): readonly Uuid[] {
  const known = directoriesOf(before)
  return replicas.map((id) => {
    if (id === placed?.brokerId) return placed.directory
    return known[before.replicas.indexOf(id)] ?? directoryFor(id)
  })
}

/** Older metadata has no directories. */
function directoriesOf({ replicas, directories }: PartitionImage): readonly Uuid[] {
  return directories.length > 0 ? directories : replicas.map(() => ZERO_UUID)
}

function changed<Item>(before: readonly Item[], after: readonly Item[]): Item[] | null {
  return isSameList(before, after) ? null : [...after]
}

function changesNothing(record: PartitionChangeRecord): boolean {
  return (
    record.leader === LEADER_UNCHANGED &&
    record.leaderRecoveryState === RECOVERY_STATE_UNCHANGED &&
    record.isr === null &&
    record.replicas === null &&
    record.removingReplicas === null &&
    record.addingReplicas === null &&
    record.directories === null &&
    record.eligibleLeaderReplicas === null &&
    record.lastKnownElr === null
  )
}
