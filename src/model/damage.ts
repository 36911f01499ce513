// Defines how a broker reports its damaged replicas, to the controller and to operators.
import type { Uuid } from './uuid.ts'

const HOLES_NAMED_MAX = 5

/** A shard asks that the controller marks one of its replicas as damaged, or removes that mark. */
export interface DamageMark {
  readonly topicId: Uuid
  readonly partition: number
  readonly isDamaged: boolean
}

/** The offsets from `from` up to, but without, `to`. */
export interface OffsetRange {
  readonly from: number
  readonly to: number
}

export interface DamagedReplica {
  readonly topic: string
  readonly partition: number
  /** `lost` means that the last attempt has found no replica with the missing records. */
  readonly state: 'repairing' | 'lost'
  readonly isLeader: boolean
  /** The missing offsets. A long list is truncated. */
  readonly holes: readonly OffsetRange[]
  /** The number of offsets in all holes. */
  readonly missingCount: number
  /** Why the last attempt at a repair has failed, if an error was the cause. */
  readonly problem: string | null
}

export interface DamageReport {
  /** The replicas that have lost records come first. A long list is truncated. */
  readonly replicas: readonly DamagedReplica[]
  readonly repairingCount: number
  readonly lostCount: number
}

export const NO_DAMAGE: DamageReport = { replicas: [], repairingCount: 0, lostCount: 0 }

/** An operator gives up the missing records of a partition. The count shows that they have seen the current ones. */
export interface LossAcceptance {
  readonly topic: string
  readonly partition: number
  readonly missingCount: number
}

export function joinDamageReports(reports: readonly DamageReport[]): DamageReport {
  return {
    replicas: reports.flatMap(({ replicas }) => replicas),
    repairingCount: reports.reduce((sum, { repairingCount }) => sum + repairingCount, 0),
    lostCount: reports.reduce((sum, { lostCount }) => sum + lostCount, 0),
  }
}

/** For example `offsets 100 to 199, 250`. */
export function holesInWords({ holes, missingCount }: Pick<DamagedReplica, 'holes' | 'missingCount'>): string {
  const named = holes.slice(0, HOLES_NAMED_MAX)
  const inWords = ({ from, to }: OffsetRange) => (to - from === 1 ? `${from}` : `${from} to ${to - 1}`)
  const restCount = named.reduce((rest, { from, to }) => rest - (to - from), missingCount)
  const rest = restCount > 0 ? ` and ${restCount} more` : ''
  return `${missingCount === 1 ? 'offset' : 'offsets'} ${named.map(inWords).join(', ')}${rest}`
}
