// Computes how consumer lag changes between two samples. Pure.
import { type GroupDescription, type GroupOffset, progressOf } from '../../../client/admin/groups.ts'
import { nameOf } from '../../../client/partitions.ts'

export interface Sample {
  readonly atMs: number
  readonly groups: readonly GroupDescription[]
}

export interface Lag {
  readonly group: string
  readonly topic: string
  readonly partition: number
  /** It is null if there is no committed offset, or the end offset is unknown. */
  readonly lag: number | null
  /** The partition's end offset is unknown. */
  readonly isUnknown: boolean
  /** The records per second that were produced, and that the group committed. They are null at the first sample. */
  readonly inPerSecond: number | null
  readonly outPerSecond: number | null
  /** The time until the group catches up at these rates: infinite if it never does, and null if it is unknown. */
  readonly catchUpSeconds: number | null
  readonly client: string | null
}

/** Unknown lags come first, then the largest. */
export function lagsOf(now: Sample, before: Sample | null): Lag[] {
  const earlier = new Map<string, GroupOffset>()
  for (const { group, offsets } of before?.groups ?? []) {
    for (const offset of offsets) earlier.set(keyOf(group, offset), offset)
  }
  const seconds = before === null ? 0 : (now.atMs - before.atMs) / 1000
  const lags = now.groups.flatMap(({ group, offsets }) =>
    offsets.map((offset) => lagOf(group, offset, earlier.get(keyOf(group, offset)), seconds)),
  )
  return lags.sort((a, b) => Number(b.isUnknown) - Number(a.isUnknown) || (b.lag ?? -1) - (a.lag ?? -1))
}

function lagOf(group: string, offset: GroupOffset, before: GroupOffset | undefined, seconds: number): Lag {
  const { topic, partition, lag, member } = offset
  const inPerSecond = rateOf(offset.logEndOffset, before?.logEndOffset, seconds)
  const outPerSecond = rateOf(progressOf(offset), before && progressOf(before), seconds)
  return {
    group,
    topic,
    partition,
    lag,
    isUnknown: offset.logEndOffset === null,
    inPerSecond,
    outPerSecond,
    catchUpSeconds: catchUpSecondsOf(lag, inPerSecond, outPerSecond),
    client: member?.clientId ?? null,
  }
}

function rateOf(now: number | null, before: number | null | undefined, seconds: number): number | null {
  if (now === null || before === null || before === undefined || seconds <= 0) return null
  return Math.max(0, now - before) / seconds
}

function catchUpSecondsOf(lag: number | null, inPerSecond: number | null, outPerSecond: number | null): number | null {
  if (lag === 0) return 0
  if (lag === null || inPerSecond === null || outPerSecond === null) return null
  return outPerSecond > inPerSecond ? lag / (outPerSecond - inPerSecond) : Number.POSITIVE_INFINITY
}

function keyOf(group: string, offset: GroupOffset): string {
  return `${nameOf(offset)} ${group}`
}
