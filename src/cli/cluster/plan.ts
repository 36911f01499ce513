// Plans a replica assignment: across as many racks as there are, and evenly over the brokers. Pure and deterministic.
//
// A reassigned replica must be copied, so a replica stays unless its broker leaves or has far more than the others. The first replica is
// the preferred leader, so the first replicas are balanced too, which costs no copy.
//
// Invariant: a plan that was carried out leaves nothing to plan. So a command that was stopped resumes where it was.

export interface PlannedBroker {
  readonly id: number
  readonly rack: string | null
  readonly isServing: boolean
}

export interface PlacedPartition {
  readonly topic: string
  readonly partition: number
  /** The target replicas in order, as they will be when a reassignment in progress completes. */
  readonly replicas: readonly number[]
  /** The target replicas that are still catching up. */
  readonly adding: readonly number[]
}

export interface Goal {
  /** Null keeps each partition's replication factor. */
  readonly replicationFactor: number | null
  /** The broker that must lose all its replicas. Only its partitions change then. With null, all partitions are balanced. */
  readonly leaving: number | null
}

export interface Reassignment {
  readonly topic: string
  readonly partition: number
  readonly replicas: readonly number[]
}

/** Returns the partitions that change, in the order of `partitions`. Without enough brokers a partition keeps the replicas that it has. */
export function planReassignments(
  brokers: readonly PlannedBroker[],
  partitions: readonly PlacedPartition[],
  goal: Goal,
): Reassignment[] {
  const plan = new Plan(brokers, partitions, goal)
  const touched = partitions.filter(({ replicas }) => goal.leaving === null || replicas.includes(goal.leaving))
  const targets = touched.map((partition) => plan.complete(partition))
  if (goal.leaving === null) {
    let isEven = false
    while (!isEven) isEven = targets.filter((target) => plan.even(target)).length === 0
  }
  const untouched = partitions.filter((partition) => !touched.includes(partition))
  const ordered = orderByLeader(untouched, touched, targets)
  return touched.flatMap(({ topic, partition, replicas }, i) =>
    isSame(replicas, ordered[i]!) ? [] : [{ topic, partition, replicas: ordered[i]! }],
  )
}

/** Returns the number of brokers that can take a replica. */
export function roomFor(brokers: readonly PlannedBroker[], leaving: number | null): number {
  return brokers.filter(({ id, isServing }) => isServing && id !== leaving).length
}

class Plan {
  readonly #brokers: ReadonlyMap<number, PlannedBroker>
  readonly #open: readonly PlannedBroker[]
  readonly #goal: Goal
  /** The number of replicas by broker, as planned so far. */
  readonly #loads = new Map<number, number>()

  constructor(brokers: readonly PlannedBroker[], partitions: readonly PlacedPartition[], goal: Goal) {
    this.#brokers = new Map(brokers.map((broker) => [broker.id, broker]))
    this.#open = brokers.filter(({ id, isServing }) => isServing && id !== goal.leaving).sort((a, b) => a.id - b.id)
    this.#goal = goal
    for (const { replicas } of partitions) for (const id of replicas) this.#load(id, 1)
  }

  /** Returns the partition's replicas, with those that cannot stay removed and missing ones added. */
  complete({ replicas, adding }: PlacedPartition): number[] {
    const { replicationFactor, leaving } = this.#goal
    const count = replicationFactor ?? replicas.length
    const isLost = (id: number) => adding.includes(id) && !this.#brokers.get(id)?.isServing
    const target = replicas.filter((id) => id !== leaving && !isLost(id))
    for (const id of replicas) if (!target.includes(id)) this.#load(id, -1)
    while (target.length > count) this.#remove(target, this.#mostExpendable(target))
    while (target.length < count) {
      const id = this.#best(target)
      if (id === null) break
      target.push(id)
      this.#load(id, 1)
    }
    if (target.length >= Math.min(count, replicas.length)) return target
    for (const id of target) this.#load(id, -1)
    for (const id of replicas) this.#load(id, 1)
    return [...replicas]
  }

  /** Moves replicas to a rack that has none yet, and from a broker that has more than its share. Returns whether it moved any. */
  even(target: number[]): boolean {
    let hasMoved = false
    // The preferred leader is moved last.
    for (const id of target.toReversed()) {
      const others = target.filter((each) => each !== id)
      const better = this.#best(others, id)
      if (better === null) continue
      const fewer = this.#sharers(others, id) - this.#sharers(others, better)
      if (fewer < 0 || (fewer === 0 && this.#loadOf(id) - this.#loadOf(better) < 2)) continue
      this.#load(id, -1)
      this.#load(better, 1)
      target[target.indexOf(id)] = better
      hasMoved = true
    }
    return hasMoved
  }

  /** Picks the broker for one more replica: in the rack with the fewest of the partition's replicas, the least loaded one. */
  #best(others: readonly number[], except = -1): number | null {
    let best: PlannedBroker | null = null
    for (const broker of this.#open) {
      if (others.includes(broker.id) || broker.id === except) continue
      if (best === null || this.#rank(others, broker.id) < this.#rank(others, best.id)) best = broker
    }
    return best?.id ?? null
  }

  #mostExpendable(target: readonly number[]): number {
    const rankOf = (id: number) => {
      const others = target.filter((each) => each !== id)
      return (this.#brokers.get(id)?.isServing ? 0 : 2 ** 40) + this.#rank(others, id)
    }
    return target.reduce((worst, id) => (rankOf(id) >= rankOf(worst) ? id : worst))
  }

  #rank(others: readonly number[], id: number): number {
    return this.#sharers(others, id) * 2 ** 30 + this.#loadOf(id)
  }

  /** Counts the other replicas that are in the broker's rack. */
  #sharers(others: readonly number[], id: number): number {
    const rack = this.#brokers.get(id)?.rack ?? null
    if (rack === null) return 0
    return others.filter((other) => this.#brokers.get(other)?.rack === rack).length
  }

  #remove(target: number[], id: number): void {
    target.splice(target.indexOf(id), 1)
    this.#load(id, -1)
  }

  #load(id: number, change: number): void {
    this.#loads.set(id, this.#loadOf(id) + change)
  }

  #loadOf(id: number): number {
    return this.#loads.get(id) ?? 0
  }
}

/** Puts each target's preferred leader first: the broker that leads the fewest of the topic, then the fewest overall, then the present one. */
function orderByLeader(
  untouched: readonly PlacedPartition[],
  touched: readonly PlacedPartition[],
  targets: readonly (readonly number[])[],
): (readonly number[])[] {
  const led = new Map<string, number>()
  const countOf = (key: string) => led.get(key) ?? 0
  const lead = (topic: string, id: number) => {
    for (const key of [`${id}`, `${id} ${topic}`]) led.set(key, countOf(key) + 1)
  }
  for (const { topic, replicas } of untouched) if (replicas.length > 0) lead(topic, replicas[0]!)
  return targets.map((target, i) => {
    const { topic, replicas } = touched[i]!
    const rankOf = (id: number) => [countOf(`${id} ${topic}`), countOf(`${id}`), id === replicas[0] ? 0 : 1]
    const [first] = target.toSorted((a, b) => compare(rankOf(a), rankOf(b)))
    if (first === undefined) return target
    lead(topic, first)
    return [first, ...target.filter((id) => id !== first)]
  })
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((each, i) => each !== b[i])
  return at < 0 ? 0 : a[at]! - b[at]!
}

function isSame(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id, i) => id === b[i])
}
