// The cluster as it will be when all reassignments, begun or planned, are complete. The goals change it one after the
// other. Pure.
//
// A broker's load is the sum over its partitions here, and never its own reported total. So a move counts at once,
// however late the reports are.
import type { Uuid } from '../../base/model/uuid.ts'

/** A long computation yields often, so that its driver can turn to other work. */
export type Steps<Result = void> = Generator<void, Result>

const STEP_ITEMS = 500

export interface Disk {
  readonly id: Uuid
  readonly totalBytes: number
  readonly usedBytes: number
  readonly isCordoned: boolean
  arrivingBytes: number
  leavingBytes: number
}

/** Other files may also fill the reserve, which is no part of the total. */
export function percentOf({ usedBytes, totalBytes }: Disk): number {
  return Math.min(100, Math.round((100 * usedBytes) / totalBytes))
}

export class Broker {
  readonly id: number
  readonly rack: string | null
  readonly isServing: boolean
  /** It has a share of the load: it serves, and is neither drained, leaving nor slow. */
  readonly isOpen: boolean
  /** All its log directories are cordoned. */
  isCordoned = false
  takesReplicas: boolean
  takesLeaders: boolean
  /** It is empty while they are unknown. */
  disks: readonly Disk[] = []
  replicaCount = 0
  leaderCount = 0
  /** The bytes a second that come in and go out, replication included. */
  load = 0
  /** Its replicas or leaders in the topic that is being evened. */
  topicCount = 0

  constructor(id: number, rack: string | null, isServing: boolean, isOpen: boolean) {
    this.id = id
    this.rack = rack
    this.isServing = isServing
    this.isOpen = this.takesReplicas = this.takesLeaders = isOpen
  }

  /** Returns the disk that would be the least full with these bytes. */
  diskFor(bytes: number): Disk | undefined {
    let best: Disk | undefined
    for (const disk of this.disks)
      if (!disk.isCordoned && (best === undefined || shareWith(disk, bytes) < shareWith(best, bytes))) best = disk
    return best
  }

  hasRoom(bytes: number, shareMax: number): boolean {
    const disk = this.diskFor(bytes)
    return disk === undefined || shareWith(disk, bytes) <= shareMax
  }
}

/** Bytes that are about to leave make no room yet. */
function shareWith({ usedBytes, arrivingBytes, totalBytes }: Disk, bytes: number): number {
  return (usedBytes + arrivingBytes + bytes) / totalBytes
}

export class Partition {
  readonly topic: string
  readonly partition: number
  replicas: readonly Broker[] = []
  /** It leads if the first replica is not open, for as long as it is a replica. */
  standIn: Broker | undefined
  sizeBytes = 0
  /** The bytes a second from producers, and to consumers. */
  inRate = 0
  outRate = 0
  /** The goals that only improve a healthy partition may change these. */
  mayCopy = true
  mayReorder = true

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
  }

  get leader(): Broker | undefined {
    const { replicas, standIn } = this
    if (replicas[0]?.isOpen || standIn === undefined) return replicas[0]
    return replicas.includes(standIn) ? standIn : (replicas.find(({ isOpen }) => isOpen) ?? replicas[0])
  }

  /** The leader has this much more load than a follower. */
  get leaderLoad(): number {
    return this.inRate * (this.replicas.length - 1) + this.outRate
  }

  loadOn(broker: Broker): number {
    return this.inRate + (broker === this.leader ? this.leaderLoad : 0)
  }

  mayBeLedBy(broker: Broker): boolean {
    return broker.takesLeaders
  }

  /** Counts the replicas in the broker's rack, other than `except`. */
  inRackOf({ rack }: Broker, except: Broker | null): number {
    let count = 0
    if (rack !== null) for (const each of this.replicas) if (each !== except && each.rack === rack) count++
    return count
  }

  replacing(from: Broker, to: Broker): Broker[] {
    return this.replicas.map((each) => (each === from ? to : each))
  }

  ledBy(leader: Broker): Broker[] {
    return [leader, ...this.replicas.filter((each) => each !== leader)]
  }

  /** Returns the `count` replicas that are best kept when one leaves. */
  keeping(count: number, leaving: Broker | null): Broker[] {
    const kept = this.replicas.filter((each) => each !== leaving)
    const sharing = ({ rack }: Broker) => (rack === null ? 1 : kept.filter((each) => each.rack === rack).length)
    const rankOf = (each: Broker) => (each.isServing ? 0 : 2 ** 50) + sharing(each) * 2 ** 30 + each.replicaCount
    while (kept.length > count)
      kept.splice(kept.indexOf(kept.reduce((worst, each) => (rankOf(each) >= rankOf(worst) ? each : worst))), 1)
    return kept
  }
}

export class Layout<Each extends Partition = Partition> {
  readonly open: readonly Broker[]
  readonly topics: (readonly Each[])[] = []
  readonly #brokers: Map<number, Broker>
  #itemCount = 0

  constructor(brokers: readonly Broker[]) {
    this.#brokers = new Map(brokers.map((broker) => [broker.id, broker]))
    this.open = brokers.filter(({ isOpen }) => isOpen).sort((a, b) => a.id - b.id)
  }

  get brokers(): Broker[] {
    return [...this.#brokers.values()]
  }

  /** A partition may name a broker that is no longer registered. */
  readonly broker = (id: number): Broker =>
    this.#brokers.get(id) ?? this.#brokers.set(id, new Broker(id, null, false, false)).get(id)!

  /** A loop calls this for each item, and yields if it returns true. */
  endsStep(): boolean {
    return ++this.#itemCount % STEP_ITEMS === 0
  }

  *each(visit: (partition: Each) => void, lists = this.topics): Steps {
    for (const partitions of lists) {
      for (const partition of partitions) {
        visit(partition)
        if (this.endsStep()) yield
      }
    }
  }

  count({ replicas, leader, inRate, leaderLoad }: Each, sign: 1 | -1): void {
    for (const broker of replicas) {
      broker.replicaCount += sign
      broker.load += sign * inRate
    }
    if (leader === undefined) return
    leader.leaderCount += sign
    leader.load += sign * leaderLoad
  }

  assign(partition: Each, replicas: readonly Broker[]): void {
    this.count(partition, -1)
    partition.replicas = replicas
    this.count(partition, 1)
  }

  /**
   * Picks the broker for a replica, in the rack with the fewest of the others. `rankOf` decides there, and is Infinity
   * for an unfit one.
   */
  targetFor(partition: Each, from: Broker | null, rankOf: (broker: Broker) => number): Broker | null {
    let best: Broker | null = null
    let bestSharing = Number.POSITIVE_INFINITY
    let bestRank = 0
    for (const broker of this.open) {
      if (!broker.takesReplicas || partition.replicas.includes(broker)) continue
      const rank = rankOf(broker)
      if (rank === UNFIT) continue
      const sharing = partition.inRackOf(broker, from)
      if (sharing > bestSharing || (sharing === bestSharing && rank >= bestRank)) continue
      best = broker
      bestSharing = sharing
      bestRank = rank
    }
    return best
  }

  /** Works like `targetFor`, and never puts more replicas into one rack. */
  equalTargetFor(partition: Each, from: Broker, rankOf: (broker: Broker) => number): Broker | null {
    const to = this.targetFor(partition, from, rankOf)
    return to !== null && partition.inRackOf(to, from) <= partition.inRackOf(from, from) ? to : null
  }

  /** Returns a move that takes a replica out of a rack that has several, or null. The preferred leader moves last. */
  rackMoveOf(partition: Each, rankOf: (broker: Broker) => number): [from: Broker, to: Broker] | null {
    for (let i = partition.replicas.length - 1; i >= 0; i--) {
      const from = partition.replicas[i]!
      const sharing = partition.inRackOf(from, from)
      const to = sharing === 0 ? null : this.targetFor(partition, from, rankOf)
      if (to !== null && partition.inRackOf(to, from) < sharing) return [from, to]
    }
    return null
  }

  /** Returns lists of the partitions with a weight of 1 or more, the heaviest first. A sort could not yield. */
  *heaviestFirst(weightOf: (partition: Each) => number): Steps<Each[][]> {
    const classes: Each[][] = []
    yield* this.each((partition) => {
      const weight = weightOf(partition)
      if (!(weight >= 1)) return
      const index = Math.floor(4 * Math.log2(weight))
      classes[index] ??= []
      classes[index].push(partition)
    })
    return classes.filter(Boolean).reverse()
  }
}

export const UNFIT = Number.POSITIVE_INFINITY

export function runToEnd<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const { done, value } = steps.next()
    if (done) return value
  }
}
