// The invariants of groups, checked against the consumers' rebalance callbacks and the responses that they got.
import type { Partition } from './assignors.ts'

/** A claim on a group's partition, as a consumer makes it between its assign and revoke callbacks. */
export interface Owner {
  readonly name: string
  readonly memberId: string
  /**
   * A static member's instance id. A consumer that returns with it is the same owner, and its predecessor is fenced.
   */
  readonly identity: string
  readonly owned: ReadonlySet<Partition>
  /** The position in each partition. It is absent until the committed offset has been fetched. */
  readonly positions: ReadonlyMap<Partition, number>
  /** The generation of its last assignment, or -1. */
  readonly ownedGeneration: number
  /** The highest generation whose JoinGroup response it has seen and that it has not left. */
  readonly joinedGeneration: number
  /**
   * The coordinator incarnation that sent that response. A generation is reused if the coordinator dies before the
   * assignment is written.
   */
  readonly joinedIncarnation: number
  /** The incarnation of its group. A deleted group starts its generations again. */
  readonly incarnation: number
}

export class Truth {
  readonly violations: string[] = []
  moves = 0
  commits = 0
  generations = 0
  readonly #ownerIn = new Map<string, string>()
  readonly #committed = new Map<string, number>()
  /**
   * The members that the leader was told of, with the coordinator's incarnation, by group, group incarnation and
   * generation.
   */
  readonly #members = new Map<string, { readonly ids: Set<string>; readonly coordinatorIncarnation: number }>()
  /** Generations in which a static member took another's place. */
  readonly #inherited = new Set<string>()

  fail(what: string): void {
    this.violations.push(what)
  }

  led(group: string, leader: Owner, generation: number, memberIds: readonly string[]): void {
    this.#members.set(keyOf(group, leader, generation), {
      ids: new Set(memberIds),
      coordinatorIncarnation: leader.joinedIncarnation,
    })
  }

  /** Whether a static member of this owner's generation took another's place. */
  isInherited(group: string, owner: Owner): boolean {
    return this.#inherited.has(keyOf(group, owner, owner.ownedGeneration))
  }

  /**
   * A partition has one owner per generation. No other member that has joined the generation may still hold it, unless
   * it got it in a later one: then this owner was removed before it read its assignment, and its commits are fenced.
   */
  assigned(
    group: string,
    owner: Owner,
    added: readonly Partition[],
    generation: number,
    others: readonly Owner[],
  ): void {
    this.generations = Math.max(this.generations, generation)
    const key = keyOf(group, owner, generation)
    for (const partition of owner.owned) {
      const other = this.#ownerIn.get(`${key} ${partition}`)
      if (other !== undefined && other !== owner.identity)
        this.fail(`${group}: ${partition} of generation ${generation} belongs to ${other} and to ${owner.name}`)
      this.#ownerIn.set(`${key} ${partition}`, owner.identity)
    }
    const members = this.#members.get(key)
    if (members && !members.ids.has(owner.memberId)) this.#inherited.add(key)
    members?.ids.add(owner.memberId)
    for (const partition of added) {
      this.moves++
      for (const other of others)
        if (
          other.identity !== owner.identity &&
          members?.ids.has(other.memberId) &&
          other.joinedIncarnation >= members.coordinatorIncarnation &&
          other.joinedGeneration >= generation &&
          other.ownedGeneration <= generation &&
          other.owned.has(partition)
        )
          this.fail(`${group}: ${other.name} still holds ${partition} when ${owner.name} gets it in ${generation}`)
    }
  }

  /**
   * A static member has kept partitions since `before`, though another member owned them in between. It was silent for
   * a generation, the leader knew only its last claim, and nothing shows that its next claim is stale. Every commit was
   * valid, but this member resumes from its old position.
   */
  kept(group: string, owner: Owner, partitions: readonly Partition[], before: number, generation: number): void {
    for (const partition of partitions)
      for (let between = before + 1; between < generation; between++) {
        const other = this.#ownerIn.get(`${keyOf(group, owner, between)} ${partition}`)
        if (other === undefined || other === owner.identity) continue
        const acked = this.acked(group, partition)
        this.#committed.set(`${group} ${partition}`, Math.min(acked, owner.positions.get(partition) ?? acked))
      }
  }

  committed(group: string, partition: Partition, offset: number): void {
    this.commits++
    const key = `${group} ${partition}`
    const before = this.#committed.get(key) ?? -1
    if (offset < before) this.fail(`${group}: ${partition} is committed at ${offset} after ${before}`)
    this.#committed.set(key, Math.max(before, offset))
  }

  fetched(group: string, partition: Partition, offset: number, ackedBefore: number): void {
    if (offset < ackedBefore) this.fail(`${group}: ${partition} was committed at ${ackedBefore}, found ${offset}`)
  }

  acked(group: string, partition: Partition): number {
    return this.#committed.get(`${group} ${partition}`) ?? -1
  }
}

const keyOf = (group: string, { incarnation }: Owner, generation: number): string =>
  `${group} ${incarnation} ${generation}`
