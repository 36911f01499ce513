// Divides the room for producers between their owners, and an owner's share between its partitions.
//
// Pure. Both steps cut the largest first, down to a common level. So an owner loses nothing while it has less than an
// equal share, and its partitions with few producers lose nothing to one that has many.
import { crc32 } from 'node:zlib'
import { ANONYMOUS } from '../../../base/model/caller.ts'

/** A client without a login has this owner. So has a producer that is known only from replication or from a replay. */
export const NO_OWNER = 0
const OWNER_MAX = 0xffff

/** Each round frees an eighth of the room, so that rounds are rare. */
const KEPT_PART = 7 / 8

/** It lists for each owner how many producers it has in each partition. */
export type ProducerCensus = Map<number, number[]>
/** An owner keeps at most this many producers in each partition. One that is absent keeps all. */
export type ProducerCaps = ReadonlyMap<number, number>

/** An owner is a hash of the user's name. Checkpoints store it, so the function must stay as it is. */
export function ownerOf(principal: string): number {
  return principal === ANONYMOUS ? NO_OWNER : 1 + (crc32(principal) % OWNER_MAX)
}

/** Returns the caps that leave room below `producersMax` again. There are none unless that is exceeded. */
export function capsWithin(censuses: readonly ProducerCensus[], producersMax: number): ProducerCaps {
  const owners = [
    ...Map.groupBy(
      censuses.values().flatMap((census) => census.entries()),
      ([owner]) => owner,
    ),
  ].map(([owner, parts]) => {
    const counts = parts.flatMap(([, ofShard]) => ofShard)
    return { owner, counts, total: sumUpTo(counts, Number.POSITIVE_INFINITY) }
  })
  const totals = owners.map(({ total }) => total)
  if (sumUpTo(totals, Number.POSITIVE_INFINITY) <= producersMax) return new Map()
  const share = levelOf(totals, Math.floor(producersMax * KEPT_PART))
  return new Map(
    owners.filter(({ total }) => total > share).map(({ owner, counts }) => [owner, levelOf(counts, share)]),
  )
}

/** Returns the highest level to which the counts can be cut for a sum of at most `sumMax`, which they exceed. */
function levelOf(counts: readonly number[], sumMax: number): number {
  let low = 0
  let high = sumMax
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (sumUpTo(counts, middle) <= sumMax) low = middle
    else high = middle - 1
  }
  return low
}

function sumUpTo(counts: readonly number[], level: number): number {
  return counts.reduce((sum, count) => sum + Math.min(count, level), 0)
}
