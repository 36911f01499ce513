// Defines how a broker reports its damaged replicas, to the controller and to operators.
import { isInternalTopic } from './internal-topics.ts'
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

/**
 * A log whose end is lost skips this many offsets, so that it uses none twice. No journal holds so many records, and
 * the offsets stay easy to read.
 */
export const SKIPPED_OFFSETS = 1_000_000_000

/** Returns the union of ordered ranges that do not touch each other, and of one more. */
export function withRange(ranges: readonly OffsetRange[], added: OffsetRange): readonly OffsetRange[] {
  if (added.from >= added.to) return ranges
  const before = ranges.filter(({ to }) => to < added.from)
  const after = ranges.filter(({ from }) => from > added.to)
  const touching = ranges.slice(before.length, ranges.length - after.length)
  const from = Math.min(added.from, touching[0]?.from ?? added.from)
  const to = Math.max(added.to, touching.at(-1)?.to ?? added.to)
  return [...before, { from, to }, ...after]
}

/** Returns ordered ranges without the offsets of `removed`. */
export function withoutRange(ranges: readonly OffsetRange[], removed: OffsetRange): readonly OffsetRange[] {
  if (removed.from >= removed.to) return ranges
  const rests = ranges.flatMap(({ from, to }) => [
    { from, to: Math.min(to, removed.from) },
    { from: Math.max(from, removed.to), to },
  ])
  return rests.filter(({ from, to }) => from < to)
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
  /** The log may lack records from this offset on, beyond its end; null if it does not. It cannot lead then. */
  readonly shortFrom: number | null
  /** Why the last attempt at a repair has failed, if more is to be said than the state does. */
  readonly problem: string | null
  /** The path of its first bad file, and what is wrong with it. */
  readonly fault?: string
  /** Some of its segment files are missing or unusable, and are served again if they come back. */
  readonly hasAbsentFiles?: true
  /** The start could not open it, and has left its files as they are. Only the next start tries again. */
  readonly isOffline?: true
}

/**
 * Puts lost records first. A lost journal concerns a hundred internal partitions, which must not hide the users'
 * topics.
 */
export function byUrgency(a: DamagedReplica, b: DamagedReplica): number {
  const rankOf = ({ state, topic }: DamagedReplica) => (state === 'lost' ? 0 : 2) + Number(isInternalTopic(topic))
  return rankOf(a) - rankOf(b)
}

export interface DamageReport {
  /** The most urgent replicas come first. A long list is truncated, unless the whole was asked for. */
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

/** This is null if the loss is accepted, and else the reason why it is not. */
export type LossRefusal = string | null

export function joinDamageReports(reports: readonly DamageReport[]): DamageReport {
  return {
    replicas: reports.flatMap(({ replicas }) => replicas),
    repairingCount: reports.reduce((sum, { repairingCount }) => sum + repairingCount, 0),
    lostCount: reports.reduce((sum, { lostCount }) => sum + lostCount, 0),
  }
}

/** For example `offsets 100 to 199, and any records from offset 300 on`. */
export function lossInWords(replica: Pick<DamagedReplica, 'holes' | 'missingCount' | 'shortFrom'>): string {
  const { holes, missingCount, shortFrom } = replica
  const skipped = holes.findLast(({ from, to }) => to - from >= SKIPPED_OFFSETS)
  const others = {
    holes: holes.filter((hole) => hole !== skipped),
    missingCount: missingCount - (skipped ? skipped.to - skipped.from : 0),
  }
  const parts = others.missingCount > 0 ? [holesInWords(others)] : []
  if (skipped !== undefined)
    parts.push(`any records that it had from offset ${skipped.from} on (it continues at ${skipped.to})`)
  if (shortFrom !== null) parts.push(`any records that it had from offset ${shortFrom} on`)
  return parts.join(', and ')
}

/** For example `offsets 100 to 199, 250`. */
export function holesInWords({ holes, missingCount }: Pick<DamagedReplica, 'holes' | 'missingCount'>): string {
  const named = holes.slice(0, HOLES_NAMED_MAX)
  const inWords = ({ from, to }: OffsetRange) => (to - from === 1 ? `${from}` : `${from} to ${to - 1}`)
  const restCount = named.reduce((rest, { from, to }) => rest - (to - from), missingCount)
  const rest = restCount > 0 ? ` and ${restCount} more` : ''
  return `${missingCount === 1 ? 'offset' : 'offsets'} ${named.map(inWords).join(', ')}${rest}`
}
