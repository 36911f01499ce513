// Decides whether a leader that its followers cannot reach hands the partition over, and to whom. Pure.
//
// The leader decides and not the controller, because only it knows what it has acknowledged with acks=1.
//
// Invariants: a successor has every record that may have been acknowledged. More replicas reach it than the leader, so
//             the leadership cannot go round in circles.
import type { BrokenLinks } from './broken-links.ts'
import type { ReplicaEnd } from './high-watermark.ts'

/**
 * The links of one failure break, and later recover, within a probe's timeout of each other. The choice needs all of
 * them. With default timeouts the followers are still in the ISR after this wait.
 */
const STEADY_MS = 5000
/**
 * A successor from outside the ISR may be its only member at first. So the link gets as long to recover as a follower
 * does by default.
 */
const OUTSIDE_ISR_WAIT_MS = 30_000

export interface LedPartition {
  readonly leader: number
  /** The followers whose brokers are alive. */
  readonly followers: readonly number[]
  readonly inSync: readonly number[]
  /** The followers that could lead, the most preferred first. */
  readonly candidates: readonly ReplicaEnd[]
  readonly inSyncMin: number
  /** No record from this offset on has been acknowledged. */
  readonly acknowledgedEnd: number
}

export type Handover =
  /** `isr` has the successor, and the replicas in sync that reach it. */
  | { readonly type: 'move'; readonly successor: number; readonly isr: readonly number[] }
  /** The best successor may lack this many acknowledged records. */
  | { readonly type: 'loss'; readonly successor: number; readonly lostCount: number }

/** Returns null if the leader is reached well enough, no other replica is reached better, or the wait is not over. */
export function handoverOf(partition: LedPartition, links: BrokenLinks, nowMs: number): Handover | null {
  const { leader, followers, inSync, inSyncMin, acknowledgedEnd } = partition
  const reachCountOf = (id: number) => [leader, ...followers].filter((from) => !links.has(from, id)).length
  if (reachCountOf(leader) >= Math.max(2, inSyncMin)) return null

  const lostCountOf = ({ end }: ReplicaEnd) => Math.max(0, acknowledgedEnd - end)
  const [best] = partition.candidates
    .filter(({ id }) => reachCountOf(id) > reachCountOf(leader))
    .sort((a, b) => lostCountOf(a) - lostCountOf(b) || reachCountOf(b.id) - reachCountOf(a.id))
  if (best === undefined) return null
  const successor = best.id
  if (lostCountOf(best) > 0) return { type: 'loss', successor, lostCount: lostCountOf(best) }

  if (links.steadyMs([leader, ...followers], nowMs) < STEADY_MS) return null
  if (!inSync.includes(successor) && links.steadyMs([leader], nowMs) < OUTSIDE_ISR_WAIT_MS) return null

  const complete = partition.candidates.filter((each) => inSync.includes(each.id) && lostCountOf(each) === 0)
  const members = new Set([successor, leader, ...complete.map(({ id }) => id)])
  return { type: 'move', successor, isr: [...members].filter((id) => !links.has(id, successor)) }
}
