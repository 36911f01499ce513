// Decides what becomes of a partition when its replicas change: who leads it, who is in sync, and who may lead later. Every record
// that changes a partition is made here. Pure.
//
// Eligible leader replicas (ELR, KIP-966) were in sync when the ISR fell below `min.insync.replicas`. Nothing was acknowledged
// since they left, so they have everything that was. With that feature the ISR may become empty; without it the last member stays
// in it, and the partition has no leader until that member is back.
import { isSameList, type PartitionImage } from '../metadata/topics.ts'
import { NO_BROKER } from '../model/ids.ts'
import { type Uuid, ZERO_UUID } from '../model/uuid.ts'
import type { PartitionChangeRecord } from '../wire/generated/metadata-records.ts'

/** `preferred` goes back to the first replica. `unclean` takes any replica at last: acknowledged records may be lost. */
export type Election = 'online' | 'preferred' | 'unclean'

/** What is to change. Everything that is left out stays as it is. */
export interface Wish {
  readonly isr?: readonly number[]
  readonly replicas?: readonly number[]
  readonly adding?: readonly number[]
  readonly removing?: readonly number[]
  readonly leaderRecoveryState?: number
  /** This broker stopped without having written everything: it may lack records that it acknowledged. */
  readonly uncleanBroker?: number
  readonly placed?: { readonly brokerId: number; readonly directory: Uuid }
  readonly election?: Election
}

/** What the partition's topic and the cluster allow. */
export interface Circumstances {
  readonly isElrEnabled: boolean
  readonly inSyncMin: number
  canLead(brokerId: number): boolean
  /** Where a new replica on this broker lies. */
  directoryFor(brokerId: number): Uuid
}

export const RECOVERED = 0
export const RECOVERING = 1
const LEADER_UNCHANGED = -2
const RECOVERY_STATE_UNCHANGED = -1

type Assignment = Pick<PartitionImage, 'replicas' | 'addingReplicas' | 'removingReplicas' | 'isr'>

/** A record that leaves everything as it is, to put changes into. */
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

/** Null if nothing changes. */
export function changePartition(
  topicId: Uuid,
  partitionId: number,
  before: PartitionImage,
  wish: Wish,
  circumstances: Circumstances,
): PartitionChangeRecord | null {
  const { isElrEnabled, inSyncMin } = circumstances
  const assigned = assignmentAfter(before, wish)
  const eligible = eligibleAfter(before, assigned, wish, circumstances)
  const elected = elect(before, assigned, eligible, wish.election ?? 'online', circumstances)
  const isElected = elected.leader !== before.leader
  const isAlone = isElected && (elected.isUnclean || eligible.includes(elected.leader))

  const isr = isAlone ? [elected.leader] : assigned.isr
  const isIsrKept = isSameList(isr, before.isr) || (isr.length === 0 && !isElrEnabled)
  const isElrOver = !isElrEnabled || (isElected && elected.isUnclean) || isr.length >= inSyncMin
  const elr = isElrOver ? [] : eligible.filter((id) => !isAlone || id !== elected.leader)
  // Whoever was removed must notice that it is no replica any more.
  const isNewTerm = isElected || before.replicas.some((id) => !assigned.replicas.includes(id))
  const recoveryState = recoveryStateAfter(before, wish, isElected && elected.isUnclean)
  const directories = directoriesAfter(before, assigned.replicas, wish, circumstances)
  const record: PartitionChangeRecord = {
    type: 'PartitionChangeRecord',
    partitionId,
    topicId,
    isr: isIsrKept ? null : [...isr],
    leader: isNewTerm ? elected.leader : LEADER_UNCHANGED,
    replicas: changed(before.replicas, assigned.replicas),
    removingReplicas: changed(before.removingReplicas, assigned.removingReplicas),
    addingReplicas: changed(before.addingReplicas, assigned.addingReplicas),
    leaderRecoveryState: recoveryState === before.leaderRecoveryState ? RECOVERY_STATE_UNCHANGED : recoveryState,
    directories: changed(directoriesOf(before), directories),
    eligibleLeaderReplicas: changed(before.eligibleLeaderReplicas, elr),
    lastKnownElr:
      isElrEnabled && isNewTerm ? changed(before.lastKnownElr, lastKnownAfter(before, elected.leader)) : null,
  }
  return changesNothing(record) ? null : record
}

/**
 * A reassignment ends when every new replica is in sync: the old ones leave in the same step. One that leaves fewer replicas than
 * before waits for all that stay, since the ISR would shrink for nothing.
 */
function assignmentAfter(before: PartitionImage, wish: Wish): Assignment {
  const asked: Assignment = {
    replicas: wish.replicas ?? before.replicas,
    addingReplicas: wish.adding ?? before.addingReplicas,
    removingReplicas: wish.removing ?? before.removingReplicas,
    isr: wish.isr ?? before.isr,
  }
  const { replicas, addingReplicas, removingReplicas, isr } = asked
  if (addingReplicas.length + removingReplicas.length === 0) return asked
  const stays = (id: number) => !removingReplicas.includes(id)
  const staying = replicas.filter(stays)
  const inSync = isr.filter(stays)
  const awaited = addingReplicas.length < removingReplicas.length ? [...addingReplicas, ...staying] : addingReplicas
  const isDone = inSync.length > 0 && staying.length > 0 && awaited.every((id) => inSync.includes(id))
  return isDone ? { replicas: staying, addingReplicas: [], removingReplicas: [], isr: inSync } : asked
}

/**
 * Who has left the ISR since it is too small, and has everything that was acknowledged. By rising id. When the feature is switched off,
 * those of before may still lead once.
 */
function eligibleAfter(
  before: PartitionImage,
  { replicas, isr }: Assignment,
  { uncleanBroker }: Wish,
  { isElrEnabled, inSyncMin }: Circumstances,
): readonly number[] {
  if (isElrEnabled && isr.length >= inSyncMin) return []
  const left = new Set([...before.eligibleLeaderReplicas, ...(isElrEnabled ? before.isr : [])])
  // One that was moved away has deleted its log.
  const isEligible = (id: number) => replicas.includes(id) && !isr.includes(id) && id !== uncleanBroker
  return [...left].filter(isEligible).sort((a, b) => a - b)
}

/** The leader stays if it can, but in an election of the preferred one. */
function elect(
  before: PartitionImage,
  { replicas, isr }: Assignment,
  eligible: readonly number[],
  election: Election,
  { isElrEnabled, canLead }: Circumstances,
): { readonly leader: number; readonly isUnclean: boolean } {
  const hasAll = isr.length > 0 ? isr : eligible
  const order = [...(election === 'preferred' ? replicas.slice(0, 1) : []), before.leader, ...replicas]
  const clean = order.find((id) => hasAll.includes(id) && canLead(id))
  if (clean !== undefined) return { leader: clean, isUnclean: false }
  const [lastLeader, ...others] = before.lastKnownElr
  const isKnown = isElrEnabled && hasAll.length === 0 && lastLeader !== undefined && others.length === 0
  // It may have been moved away since.
  if (isKnown && replicas.includes(lastLeader) && canLead(lastLeader)) return { leader: lastLeader, isUnclean: true }
  const any = election === 'unclean' ? replicas.find(canLead) : undefined
  return any === undefined ? { leader: NO_BROKER, isUnclean: false } : { leader: any, isUnclean: true }
}

function recoveryStateAfter(before: PartitionImage, wish: Wish, isUnclean: boolean): number {
  const state = wish.leaderRecoveryState ?? before.leaderRecoveryState
  return isUnclean && state === before.leaderRecoveryState ? RECOVERING : state
}

/** While there is no leader, the last one is remembered. */
function lastKnownAfter(before: PartitionImage, leader: number): readonly number[] {
  if (leader !== NO_BROKER) return []
  return before.lastKnownElr.length === 0 ? [before.leader] : before.lastKnownElr
}

function directoriesAfter(
  before: PartitionImage,
  replicas: readonly number[],
  { placed }: Wish,
  { directoryFor }: Circumstances,
): readonly Uuid[] {
  const known = directoriesOf(before)
  return replicas.map((id) => {
    if (id === placed?.brokerId) return placed.directory
    return known[before.replicas.indexOf(id)] ?? directoryFor(id)
  })
}

/** Older metadata has none. */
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
