// The members of one group on a `GrownBench`, in each protocol. A partition is named as `orders-3`.
import { expect } from 'vitest'
import { ErrorCode } from '../../../src/base/model/error-codes.ts'
import { assignmentBytes, readAssignment } from '../../../src/base/wire/consumer-protocol.ts'
import { ASSIGNORS } from '../../../src/groups/coordinator/groups/consumer/assignors.ts'
import { each, type Partitions, partitionsOf } from '../../../src/groups/coordinator/groups/modern/partitions.ts'
import { Consumer, classicSubscription } from '../../groups/coordinator/consumer/members.ts'
import { SETTINGS } from '../../groups/coordinator/harness.ts'
import { type GrownBench, REVIEW_MS } from './grown-bench.ts'

export interface TeamMember {
  id: string
  epoch: number
  readonly topics: string[]
  owned: string[]
}

export abstract class Team {
  readonly members: TeamMember[] = []
  /** It is called whenever a member gets a partition that it has not just had, and so looks for its position. */
  onGained: (name: string) => void = () => undefined
  protected readonly grown: GrownBench
  protected readonly assignor: string

  constructor(grown: GrownBench, assignor: string) {
    this.grown = grown
    this.assignor = assignor
  }

  abstract join(topics?: string[]): void
  abstract leave(member: TeamMember): void
  /** The group's leader hears of more partitions. */
  abstract refresh(): void
  protected abstract beat(): void

  get owned(): string[][] {
    return this.members.map(({ owned }) => owned.toSorted())
  }

  pass(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += REVIEW_MS) {
      this.grown.tick()
      this.beat()
    }
  }

  commit(offsets: Record<number, number>, topic = 'orders'): void {
    const { bench } = this.grown
    const { id, epoch } = this.members[0]!
    const token = bench.commit(offsets, { memberId: id, generationIdOrMemberEpoch: epoch }, 9, { name: topic })
    expect(new Set(bench.commitErrors(token))).toEqual(new Set([ErrorCode.None]))
  }

  /** Fails if another member has not given up a partition that one gets. */
  protected assign(assignments: ReadonlyMap<TeamMember, string[]>): void {
    const taken = new Set(this.members.flatMap(({ owned }) => owned))
    for (const [member, names] of assignments) {
      for (const name of names.filter((each) => !member.owned.includes(each))) {
        expect(taken, `${name} has two owners`).not.toContain(name)
        taken.add(name)
        this.onGained(name)
      }
      member.owned = names
    }
  }
}

/** Its leader assigns by ranges, or else with few moves. It is cooperative if its assignor's name says so. */
export class ClassicTeam extends Team {
  rebalanceCount = 0
  /** The second member rejoins this long after the first. */
  rejoinMs = 0
  /** The leader takes these from their owners in its next assignment. */
  moving: string[] = []

  join(topics = ['orders']): void {
    const { bench } = this.grown
    const { memberId } = bench.response(bench.join({ protocols: { [this.assignor]: classicSubscription(topics) } }))
    this.members.push({ id: memberId, epoch: -1, topics, owned: [] })
    this.refresh()
  }

  leave(member: TeamMember): void {
    this.members.splice(this.members.indexOf(member), 1)
    this.grown.bench.leave([member.id])
  }

  protected beat(): void {
    const errors = this.members.map(({ id, epoch }) => this.grown.bench.heartbeat(id, epoch))
    expect(errors.filter((error) => error !== ErrorCode.RebalanceInProgress && error !== ErrorCode.None)).toEqual([])
    if (errors.includes(ErrorCode.RebalanceInProgress)) this.refresh()
  }

  refresh(): void {
    const { bench } = this.grown
    const { members, assignor } = this
    const before = members.map(({ owned }) => owned)
    const isCooperative = assignor.startsWith('cooperative')
    const tokens = members.map((member, i) => {
      if (i === 1) bench.pass(this.rejoinMs)
      if (!isCooperative) member.owned = []
      const claims = member.owned.filter((name) => name.startsWith('orders')).map(numberOf)
      const protocols = { [assignor]: classicSubscription(member.topics, claims) }
      return bench.join({ member: member.id, protocols, sessionMs: 30_000, rebalanceMs: 60_000 })
    })
    if (bench.response(tokens[0]!) === undefined) bench.pass(SETTINGS.groupInitialRebalanceDelayMs)
    const { generationId } = bench.response(tokens[0]!)

    const isKept = (member: TeamMember, name: string) =>
      !this.moving.includes(name) && members.every((other) => other === member || !other.owned.includes(name))
    const given = this.#targetsAfter(before).map((target, i) => {
      const kept = [...each(target)].filter(([topic, partition]) => isKept(members[i]!, `${topic}-${partition}`))
      const named = Array.from(partitionsOf(kept), ([topic, own]) => ({ topic, partitions: [...own.keys()] }))
      return [members[i]!.id, assignmentBytes(named, classicSubscription([]))] as const
    })
    this.moving = []
    const syncs = members.map(({ id }) =>
      bench.sync(id, generationId, Object.fromEntries(given), { protocolName: assignor }),
    )
    const assignments = syncs.map((token) =>
      readAssignment(bench.response(token).assignment)!.assignedPartitions.flatMap(({ topic, partitions }) =>
        partitions.map((partition) => `${topic}-${partition}`),
      ),
    )
    const hasRevoked = members.some(({ owned }, i) => owned.some((name) => !assignments[i]!.includes(name)))
    for (const member of members) member.epoch = generationId
    this.assign(new Map(members.map((member, i) => [member, assignments[i]!])))
    this.rebalanceCount++
    if (hasRevoked) this.refresh()
  }

  #targetsAfter(before: readonly string[][]): Partitions[] {
    const shapes = new Map(
      Array.from(this.grown.bench.partitionCounts, ([id, partitionCount]) => [id, { id, partitionCount }]),
    )
    const candidates = this.members.map(({ id, topics }, i) => ({
      id,
      instanceId: null,
      topics: topics.map((topic) => shapes.get(topic)!),
      target: partitionsOf(before[i]!.map((name) => [name.split('-')[0]!, numberOf(name), 0])),
    }))
    return ASSIGNORS.get(this.assignor.endsWith('sticky') ? 'uniform' : 'range')!(candidates)
  }
}

/** Its members speak KIP-848. */
export class ConsumerTeam extends Team {
  readonly #consumers = new Map<TeamMember, Consumer>()
  #joinedCount = 0

  join(topics = ['orders']): void {
    const member = { id: `member-${++this.#joinedCount}`, epoch: -1, topics, owned: [] }
    const fields = { subscribedTopicNames: topics, serverAssignor: this.assignor, rebalanceTimeoutMs: 60_000 }
    this.members.push(member)
    this.#consumers.set(member, new Consumer(this.grown.bench, member.id, fields))
    this.refresh()
  }

  leave(member: TeamMember): void {
    this.members.splice(this.members.indexOf(member), 1)
    this.#consumers.get(member)!.beat({ memberEpoch: -1 })
    this.#consumers.delete(member)
  }

  refresh(): void {
    for (let round = 0; round < 3; round++) this.beat()
  }

  protected beat(): void {
    const nameOf = new Map(Array.from(this.grown.bench.topicIds, ([name, id]) => [id, name]))
    for (const [member, consumer] of this.#consumers) {
      expect(consumer.confirm().errorCode).toBe(ErrorCode.None)
      member.epoch = consumer.epoch
      const names = consumer.assignment.flatMap(({ topicId, partitions }) =>
        partitions.map((partition) => `${nameOf.get(topicId)}-${partition}`),
      )
      this.assign(new Map([[member, names]]))
    }
  }
}

export function numberOf(name: string): number {
  return Number(name.split('-')[1])
}

export const TEAMS = {
  'classic range': (grown: GrownBench) => new ClassicTeam(grown, 'range'),
  'classic sticky': (grown: GrownBench) => new ClassicTeam(grown, 'sticky'),
  'classic cooperative': (grown: GrownBench) => new ClassicTeam(grown, 'cooperative-sticky'),
  'consumer range': (grown: GrownBench) => new ConsumerTeam(grown, 'range'),
  'consumer uniform': (grown: GrownBench) => new ConsumerTeam(grown, 'uniform'),
}
export const TEAM_KINDS = Object.keys(TEAMS) as (keyof typeof TEAMS)[]
