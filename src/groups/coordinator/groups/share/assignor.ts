// The assignor `simple`. Among the members with the same topics, every partition gets ⌈members / partitions⌉ members,
// their numbers of partitions differ by one at most, and each keeps as many of its own as that allows. Pure.
import type { Uuid } from '../../../../base/model/uuid.ts'
import { each, type Partition, type Partitions, partitionsOf } from '../modern/partitions.ts'
import { poolsOf } from '../modern/pools.ts'

export const ASSIGNOR_NAME = 'simple'

export interface Sharer {
  readonly topics: readonly Uuid[]
  readonly target: Partitions
}

/** A partition, and how many more members it needs. */
interface Seats {
  readonly partition: Partition
  free: number
}

/** Returns the targets in the order of the members. Only `initialized` partitions are assigned. */
export function assignShares(members: readonly Sharer[], initialized: Partitions): Partitions[] {
  const targets = members.map((): Partition[] => [])
  for (const pool of poolsOf(members)) {
    const partitions = new Map(pool.topics.map((topicId) => [topicId, initialized.get(topicId) ?? new Map()]))
    // The members with the least from other pools take what does not divide evenly.
    const order = pool.members.toSorted((a, b) => targets[a]!.length - targets[b]!.length)
    const shares = divide(
      partitions,
      order.map((i) => members[i]!.target),
    )
    for (const [place, i] of order.entries()) for (const { partition } of shares[place]!) targets[i]!.push(partition)
  }
  return targets.map(partitionsOf)
}

function divide(partitions: Partitions, oldTargets: readonly Partitions[]): Set<Seats>[] {
  const all = [...each(partitions)]
  const sharing = Math.ceil(oldTargets.length / all.length)
  const seats = new Map(all.map((partition) => [partition[0] + partition[1], { partition, free: sharing }]))
  const shares = oldTargets.map(() => new Set<Seats>())
  if (all.length === 0) return shares
  const least = Math.floor((all.length * sharing) / shares.length)
  let extras = (all.length * sharing) % shares.length
  const open = new Set(seats.values())
  /** Fills a share up to `size`, and returns whether it has grown. */
  const take = (share: Set<Seats>, from: Iterable<Seats>, size: number): boolean => {
    const before = share.size
    for (const seat of from) {
      if (share.size >= size) break
      if (seat.free === 0 || share.has(seat)) continue
      share.add(seat)
      if (--seat.free === 0) open.delete(seat)
    }
    return share.size > before
  }
  const old = oldTargets.map((target) => [...each(target)].flatMap(([id, index]) => seats.get(id + index) ?? []))
  for (const [i, share] of shares.entries()) take(share, old[i]!, least)
  for (const [i, share] of shares.entries()) if (extras > 0 && take(share, old[i]!, least + 1)) extras--
  for (const share of shares) take(share, open, least)
  for (const share of shares) take(share, open, least + 1)
  return shares
}
