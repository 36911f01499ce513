// Computes the target of every member. Pure.
import { Deadlines, type Timed } from '../../../../base/lib/deadlines.ts'
import type { Uuid } from '../../../../base/model/uuid.ts'
import type { TopicShape } from '../contract.ts'
import { each, type Partition, type Partitions, partitionsOf } from '../modern/partitions.ts'
import { type Pool, poolsOf } from '../modern/pools.ts'

export interface Candidate {
  readonly id: string
  readonly instanceId: string | null
  /** The member's existing topics. Members with equal subscriptions share one array. */
  readonly topics: readonly TopicShape[]
  readonly target: Partitions
}

/** Returns the targets in the order of the members. Where it has a choice, it changes those that come first. */
export type Assignor = (members: readonly Candidate[]) => Partitions[]

export const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', uniform],
  ['range', range],
])

/** Unequal subscriptions may need several rounds. A group that needs more is left nearly even. */
const ROUNDS_MAX = 16

/** Gives each member one range of every topic, so that equal partition numbers of equal topics go together. */
function range(members: readonly Candidate[]): Partitions[] {
  const targets = members.map((): Partition[] => [])
  // Static members keep their places across restarts.
  const keys = members.map(({ id, instanceId }) => (instanceId === null ? `1${id}` : `0${instanceId}`))
  for (const pool of poolsOf(members)) {
    const order = [...pool.members].sort((a, b) => (keys[a]! < keys[b]! ? -1 : 1))
    for (const { id, partitionCount } of pool.topics) {
      for (let place = 0, partition = 0; partition < partitionCount; place++) {
        const end = partition + Math.ceil((partitionCount - partition) / (order.length - place))
        for (; partition < end; partition++) targets[order[place]!]!.push([id, partition, 0])
      }
    }
  }
  return targets.map(partitionsOf)
}

/** Evens out the numbers of partitions with the fewest moves. */
export function uniform(members: readonly Candidate[]): Partitions[] {
  const loads = members.map(() => 0)
  // Topics with few subscribers leave the least choice.
  const pools = poolsOf(members).sort((a, b) => a.members.length - b.members.length)
  const shares = pools.map((pool) => new Shares(pool, loads))
  const byTopic = new Map(
    pools.flatMap(({ topics }, i) => topics.map((topic) => [topic.id, { topic, shares: shares[i]! }] as const)),
  )
  for (const [member, { target }] of members.entries()) {
    for (const partition of each(target)) {
      const found = byTopic.get(partition[0])
      if (found !== undefined && partition[1] < found.topic.partitionCount) found.shares.keep(member, partition)
    }
  }
  for (const pool of shares) pool.handOutRest()
  for (let round = 0; round < ROUNDS_MAX && shares.filter((pool) => pool.balance()).length > 0; round++);
  const targets = members.map((): Partition[] => [])
  for (const pool of shares)
    for (const [member, partitions] of pool.held) for (const partition of partitions) targets[member]!.push(partition)
  return targets.map(partitionsOf)
}

/** A member's place in a heap. */
interface Ranked extends Timed {
  readonly member: number
}

/** This says who has which partitions of one pool. `loads` counts each member's partitions in all pools. */
class Shares {
  readonly held: ReadonlyMap<number, Partition[]>
  readonly #pool: Pool<TopicShape>
  readonly #loads: number[]
  readonly #taken: ReadonlyMap<Uuid, Set<number>>

  constructor(pool: Pool<TopicShape>, loads: number[]) {
    this.#pool = pool
    this.#loads = loads
    this.held = new Map(pool.members.map((member) => [member, []]))
    this.#taken = new Map(pool.topics.map(({ id }) => [id, new Set()]))
  }

  keep(member: number, partition: Partition): void {
    const taken = this.#taken.get(partition[0])!
    if (!this.held.has(member) || taken.has(partition[1])) return
    taken.add(partition[1])
    this.#give(member, partition)
  }

  handOutRest(): void {
    const lightest = this.#heap(this.#pool.members, 1)
    for (const { id, partitionCount } of this.#pool.topics) {
      for (let partition = 0; partition < partitionCount; partition++) {
        if (this.#taken.get(id)!.has(partition)) continue
        const member = lightest.pop()!
        this.#give(member, [id, partition, 0])
        lightest.push(member)
      }
    }
  }

  /** Moves partitions from the heaviest members to the lightest. Returns whether any has moved. */
  balance(): boolean {
    const lightest = this.#heap(this.#pool.members, 1)
    const heaviest = this.#heap(
      this.#pool.members.filter((member) => this.held.get(member)!.length > 0),
      -1,
    )
    for (let hasMoved = false; ; hasMoved = true) {
      const from = heaviest.pop()
      const to = lightest.pop()!
      if (from === undefined || this.#loads[from]! - this.#loads[to]! < 2) return hasMoved
      // A member gives away partitions from all over its list, so that it keeps a part of each topic.
      const partitions = this.held.get(from)!
      const at = (this.#loads[from]! * 7919 + to) % partitions.length
      this.#give(to, partitions[at]!)
      partitions[at] = partitions.at(-1)!
      partitions.pop()
      this.#loads[from]!--
      lightest.push(to)
      if (partitions.length > 0) heaviest.push(from)
    }
  }

  #give(member: number, partition: Partition): void {
    this.held.get(member)!.push(partition)
    this.#loads[member]!++
  }

  /** Orders members by their loads when they are pushed, and then by their indexes. */
  #heap(members: readonly number[], sign: 1 | -1) {
    const heap = new Deadlines<Ranked>()
    const push = (member: number) =>
      heap.add({ member, deadlineMs: sign * this.#loads[member]! * this.#loads.length + member, heapIndex: -1 })
    for (const member of members) push(member)
    return { push, pop: () => heap.popDue(Number.POSITIVE_INFINITY)?.member }
  }
}
