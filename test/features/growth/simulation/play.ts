// A topic of the simulated cluster grows twice, while two producers take turns on its keys and groups lag. Every group
// must get each key's acknowledged records in order, and no stray may lie beyond a cut. Of a compacted topic a
// group must get each key's last record, and in the end every key must be in its own partition and in no other.

import { ErrorCode } from '../../../../src/base/model/error-codes.ts'
import { hashOfKey, KEY_HASHES, type KeyHash } from '../../../../src/base/model/key-hashes.ts'
import { offsetCommit } from '../../../../src/client/apis.ts'
import { decide } from '../../../../src/cluster/controller/decide.ts'
import type { Decider } from '../../../../src/cluster/controller/state.ts'
import { reportCuts } from '../../../../src/features/growth/controller/cuts.ts'
import { growTopic } from '../../../../src/features/growth/controller/grow-topic.ts'
import { reportMoves } from '../../../../src/features/growth/controller/key-moves.ts'
import { growthOf } from '../../../../src/features/growth/metadata/growths.ts'
import { type Growth, isUnfinished } from '../../../../src/features/growth/model/growth.ts'
import { isMoving } from '../../../../src/features/growth/model/key-moves.ts'
import type { GrowthControlCalls } from '../../../../src/features/growth/shard/control-calls.ts'
import { KeyOrder } from '../../../kit/key-order.ts'
import type { Replica } from '../../../simulation/cluster/check.ts'
import { Caller } from '../../../simulation/cluster/clients.ts'
import type { SimulatedTopic } from '../../../simulation/cluster/topics.ts'
import type { World } from '../../../simulation/cluster/world.ts'
import { ClassicMember, ConsumerMember, commitOf, SESSION_MS, type SimulatedGroup } from './members.ts'
import { KeyedProducer, type KeyedRecord } from './producer.ts'

const SHARED_KEY_COUNT = 12
const FIRST_CLIENT = 300
/** A group has time to hear of a growth, and to rebalance, while its coordinator has not heard of it. */
const STALE_MS = 2500
const text = new TextEncoder()

/** Histories are short, so groups must notice a lost member quickly. */
export const GROUP_SETTINGS = [
  'group.initial.rebalance.delay.ms=0',
  `group.min.session.timeout.ms=${SESSION_MS}`,
  `group.consumer.min.session.timeout.ms=${SESSION_MS}`,
  `group.consumer.session.timeout.ms=${SESSION_MS}`,
  'group.consumer.min.heartbeat.interval.ms=200',
  'group.consumer.heartbeat.interval.ms=200',
  'group.consumer.assignment.interval.ms=0',
]

export interface GrowthClimate {
  /** The metadata of the groups' coordinator stands still when a growth begins. */
  readonly hasStaleCoordinator: boolean
}

export interface GrowthOutcome {
  /** Growths that began while the faults lasted. */
  growthsUnderFaults: number
  /** Records that were refused for good, because their producer had not heard of a growth. */
  refusedStrays: number
  /** Acknowledged records of keys that have moved, in their old partitions. */
  takenStrays: number
  /** Parents of compacted topics that have dropped keys. */
  droppedParents: number
}

export class GrowthPlay {
  readonly world: World
  readonly topic: SimulatedTopic
  readonly outcome: GrowthOutcome = { growthsUnderFaults: 0, refusedStrays: 0, takenStrays: 0, droppedParents: 0 }
  /** The growths are over, and the producers send nothing new. */
  isQuiet = false
  readonly #hash: KeyHash
  readonly #climate: GrowthClimate
  readonly #producers: KeyedProducer[] = []
  readonly #groups: SimulatedGroup[] = []
  readonly #freeKeys = Array.from({ length: SHARED_KEY_COUNT }, (_, i) => `shared${i}`)
  readonly #sentCounts = new Map<string, number>()
  readonly #acknowledged: (KeyedRecord & { readonly partition: number; readonly offset: number })[] = []
  #nextPlace = FIRST_CLIENT

  constructor(world: World, topic: SimulatedTopic, climate: Partial<GrowthClimate>) {
    this.world = world
    this.topic = topic
    this.#hash = world.oneOf(KEY_HASHES)
    this.#climate = { hasStaleCoordinator: world.chance() < 0.2, ...climate }
  }

  /** Returns what a broker's control thread serves to its shard. `submit` reaches the active controller. */
  controlOf(feature: string, submit: (decider: Decider<unknown>) => Promise<unknown>): GrowthControlCalls | undefined {
    if (feature !== 'growth') return undefined
    return {
      steadyParents: async () => [],
      reportCuts: async (reports) => void (await submit((state) => reportCuts(state, { reports }))),
      reportMoves: async (reports) =>
        void (await submit((state) => reportMoves(state, { reports, wallMs: this.world.wallMs }))),
    }
  }

  begin(): void {
    for (let i = 0; i < 2; i++) this.#producers.push(new KeyedProducer(this, this.#nextPlace++))
    for (const producer of this.#producers) this.watch(producer.run())
    this.watch(this.#direct())
  }

  /** Returns what has yet to happen, or null. */
  get awaited(): string | null {
    if (!this.isQuiet) return `the growths finish: ${JSON.stringify(this.#growth)}`
    if (!this.#producers.every(({ isIdle }) => isIdle)) return 'every keyed producer has its responses'
    if (isMoving(this.#growth!)) return `the keys move: ${JSON.stringify(this.#growth)}`
    const names = this.#lasting.map(({ key, number }) => `${key} ${number}`)
    const behind = this.#groups.find(({ order }) => order.missing(names).length > 0)
    return behind === undefined ? null : `${behind.id} reads ${behind.order.missing(names).slice(0, 3)}`
  }

  /** Throws unless each acknowledged record that a growth has left behind lies before that growth's cut. */
  check(replicas: readonly Replica[]): void {
    for (const { key, number, partition, offset } of this.#acknowledged) {
      for (const { from, to, cuts, moves } of this.#growth!.steps) {
        if (partition >= from || this.partitionOf(key, to) === partition) continue
        this.outcome.takenStrays++
        const cut = moves?.[partition]?.formerCut ?? cuts[partition]!
        if (offset >= cut)
          throw new Error(`${key} ${number} is a stray at ${partition}@${offset}, beyond the cut ${cut}`)
      }
    }
    for (const { id, order } of this.#groups)
      if (order.doubled.length > 0) throw new Error(`${id}: ${order.doubled[0]}`)
    if (this.topic.isCompacted) this.#checkMoved(replicas.filter(({ log }) => log.identity.topic === this.topic.name))
  }

  /** The acknowledged records that compaction must not remove. */
  get #lasting(): KeyedRecord[] {
    if (!this.topic.isCompacted) return this.#acknowledged
    const byNumber = this.#acknowledged.toSorted((a, b) => a.number - b.number)
    return [...new Map(byNumber.map((record) => [record.key, record])).values()]
  }

  #checkMoved(replicas: readonly Replica[]): void {
    const { steps } = this.#growth!
    const partitionOf = (key: string) => this.partitionOf(key, steps.at(-1)!.to)
    for (const { broker, log, batches } of replicas) {
      const { partition } = log.identity
      const values = batches.flatMap((batch) => batch.values)
      const where = `partition ${partition} at broker ${broker}`
      const misplaced = values.find((value) => partitionOf(value.split(' ')[0]!) !== partition)
      if (misplaced !== undefined) throw new Error(`${where} still has ${misplaced}, whose key has moved`)

      for (const { key, number } of this.#lasting.filter((record) => partitionOf(record.key) === partition)) {
        const last = values.findLast((value) => value.startsWith(`${key} `))
        if (last !== `${key} ${number}`) throw new Error(`${where} has lost ${key} ${number}, and ends with ${last}`)
      }
    }
    this.outcome.droppedParents = steps.flatMap(({ moves = [] }) => moves).filter(({ formerCut }) => formerCut).length
  }

  // ---- For the clients

  /** Ends the history if the client fails. */
  watch(client: Promise<void>): void {
    client.catch((error) => this.world.fail(error))
  }

  partitionOf(key: string, partitionCount: number): number {
    return hashOfKey(this.#hash, text.encode(key), 0, key.length) % partitionCount
  }

  /** The broker may be behind. It is 0 if that broker is down. */
  partitionCountAtAnyBroker(): number {
    const topics = this.world.oneOf(this.world.brokers).node?.shards[0]?.image.topics
    return topics?.partitionCountOf(topics.byName(this.topic.name)) ?? 0
  }

  takeSharedKey(): string | null {
    return this.#freeKeys.shift() ?? null
  }

  returnKey(key: string): void {
    if (key.startsWith('shared')) this.#freeKeys.push(key)
  }

  nextOf(key: string): KeyedRecord {
    const number = this.#sentCounts.get(key) ?? 0
    this.#sentCounts.set(key, number + 1)
    return { key, number }
  }

  /** `offset` is null for a record that was refused. */
  onDecided(record: KeyedRecord, partition: number, offset: number | null): void {
    this.returnKey(record.key)
    if (offset === null) this.outcome.refusedStrays++
    else {
      this.#acknowledged.push({ ...record, partition, offset })
      this.world.history.acknowledged(this.topic.nameOf(partition), `${record.key} ${record.number}`, offset)
    }
  }

  // ---- The operator

  get #growth(): Growth | null {
    return growthOf(this.world.controllers.image, this.topic.id)
  }

  async #direct(): Promise<void> {
    const { world } = this
    const kinds = world.chance() < 0.5 ? [ClassicMember, ConsumerMember] : [ConsumerMember, ClassicMember]
    await this.#commitFirstOffsets('early')
    this.#startGroup('early', kinds[0]!)

    let from = this.topic.partitionCount
    for (const times of [world.oneOf([2, 3]), 2]) {
      await world.sleep(world.chance() * 1000)
      await this.#grow(from, from * times)
      from *= times
      if (this.#groups.length === 1) this.#startGroup('late', kinds[1]!)
    }
    await world.sleep(500)
    this.isQuiet = true
  }

  async #grow(from: number, to: number): Promise<void> {
    const { world, topic } = this
    const command = {
      topic: topic.name,
      from,
      to,
      hash: this.#hash,
      awaitsReconnects: this.#hash === 'crc32',
      validateOnly: false,
    }
    const coordinator = world.brokers[world.leaderOf('__consumer_offsets', 0) - 1]
    if (this.#climate.hasStaleCoordinator && coordinator !== undefined)
      coordinator.staleUntilMs = world.agenda.nowMs + STALE_MS
    while ((await decide(world.controllers, growTopic, { ...command, wallMs: world.wallMs }))?.error !== null)
      await world.sleep(100)
    if (!world.isHealed) this.outcome.growthsUnderFaults++
    while (this.#growth?.steps.at(-1)?.to !== to || isUnfinished(this.#growth)) await world.sleep(50)
  }

  #startGroup(id: string, Kind: typeof ClassicMember | typeof ConsumerMember): void {
    const { world } = this
    const group = { id, order: new KeyOrder(), isEarly: id === 'early', pollRecordsMax: world.oneOf([1, 2, 100]) }
    this.#groups.push(group)
    for (let count = world.oneOf([1, 2]); count > 0; count--) this.watch(new Kind(this, group, this.#nextPlace++).run())
  }

  async #commitFirstOffsets(groupId: string): Promise<void> {
    const { world, topic } = this
    const caller = new Caller(world, this.#nextPlace++)
    const partitions = Array.from({ length: topic.partitionCount }, (_, partition) => commitOf(partition, 0))
    const topics = [{ name: topic.name, topicId: topic.id, partitions }]
    const identity = { groupId, generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null }
    for (;;) {
      const coordinator = world.leaderOf('__consumer_offsets', 0)
      const request = { ...identity, retentionTimeMs: -1, topics }
      const response = coordinator < 0 ? null : await caller.request(coordinator, offsetCommit, request)
      if (response?.topics[0]?.partitions.every(({ errorCode }) => errorCode === ErrorCode.None)) return
      await world.sleep(50)
    }
  }
}
