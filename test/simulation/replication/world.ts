// Brokers that replicate partitions under faults, with the controller that says who leads. Brokers crash, pause and
// lose what was not fsynced. The network loses, delays and separates. The same seed gives the same history.

import { nextTurn } from '../../../src/base/lib/timers.ts'
import { ELR_FEATURE } from '../../../src/base/model/ids.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { METADATA_VERSION } from '../../../src/cluster/controller/feature-levels.ts'
import type { MetadataBatch } from '../../../src/cluster/metadata/image.ts'
import type { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { ClientHistory } from '../../kit/client-history.ts'
import { Random } from '../../kit/random.ts'
import { Agenda } from '../agenda.ts'
import { Broker, CLUSTER_ID, SESSION_MS, type Surroundings } from './broker.ts'
import { type ClientsHost, Consumer, Producer } from './clients.ts'
import { type Climate, climateOf, type Disturbance } from './climate.ts'
import { Controllers, type ControllersHost } from './controllers.ts'
import { CONTROLLERS, Network } from './network.ts'
import type { StoredBatch } from './stored-log.ts'
import { type Check, Truth } from './truth.ts'

const STEPS_MAX = 400_000
const STARTS_WITHIN_MS = 3000
const HEALS_WITHIN_MS = 15_000
const LOOK_MS = 200
const ALL = -1

export class Violation extends Error {
  override name = 'Violation'
}

export interface Outcome {
  elections: number
  isrChanges: number
  truncations: number
  crashes: number
  /** Partitions that lost committed records, as they may. */
  losses: number
  acknowledged: number
  committed: number
  /** A digest of everything that happened. */
  hash: number
}

export class World implements Surroundings, ClientsHost, ControllersHost {
  readonly climate: Climate
  readonly brokers: readonly Broker[]
  readonly controllers: Controllers
  readonly network: Network
  readonly truth: Truth
  readonly history = new ClientHistory()
  readonly contents: (readonly string[])[] = []
  readonly outcome: Outcome = {
    elections: 0,
    isrChanges: 0,
    truncations: 0,
    crashes: 0,
    losses: 0,
    acknowledged: 0,
    committed: 0,
    hash: 0,
  }
  readonly #seed: number
  readonly #random: Random
  readonly #agenda = new Agenda()
  readonly #producers: Producer[] = []
  #isHealed = false
  #isOver = false
  #hasPromises = false
  #steps = 0
  #failure: Error | null = null

  /** `special` overrides the climate that the seed gives. */
  constructor(seed: number, special: Partial<Climate> = {}) {
    this.#seed = seed
    this.#random = new Random(seed)
    for (let i = 0; i < 8; i++) this.#random.below(2)
    this.climate = { ...climateOf(this.#random), ...special }
    const { brokerCount } = this.climate
    this.controllers = new Controllers(this, {
      partitionCountDefault: 1,
      replicationFactorDefault: 1,
      deleteTopicEnable: true,
      partitionsPerCommandMax: 100,
      cluster: {
        clusterId: CLUSTER_ID,
        nodeId: 100,
        sessionTimeoutMs: SESSION_MS,
        balanceIntervalMs: 3000,
        uncleanElectionIntervalMs: 1000,
        inSyncMinDefault: 1,
        isUncleanElectionDefault: false,
      },
    })
    this.network = new Network(this, this.climate)
    this.brokers = Array.from({ length: brokerCount }, (_, i) => new Broker(this, i + 1))
    const check: Check = (holds, invariant) => this.check(holds, invariant)
    this.truth = new Truth(this.brokers, this.controllers.image, check, (broker) => this.#onVulnerable(broker))
  }

  get nowMs(): number {
    return this.#agenda.nowMs
  }

  get batchesAtOnce(): number {
    return this.climate.batchesAtOnce
  }

  get #now(): string {
    return `seed ${this.#seed}, ${this.nowMs.toFixed(0)} ms`
  }

  async run(): Promise<Outcome> {
    try {
      return await this.#play()
    } catch (error) {
      if (error instanceof Violation) throw error
      // The product itself has found that something is broken.
      throw new Violation(`${this.#now}: ${(error as Error).message}`, { cause: error })
    }
  }

  async #play(): Promise<Outcome> {
    const { climate, outcome, truth } = this
    this.controllers.elect(0, this.#firstRecords())
    for (const broker of this.brokers) broker.start()
    await this.#until(
      () => [...this.controllers.image.brokers.all()].filter(({ fenced }) => !fenced).length === climate.brokerCount,
      STARTS_WITHIN_MS,
      () => 'all brokers serve',
    )
    this.#createTopics()
    await this.#until(
      () => truth.partitions.length > 0,
      STARTS_WITHIN_MS,
      () => 'topics are made',
    )
    this.network.isCalm = false
    this.after(climate.silentMs, () => this.#beginClients())
    this.#look()
    this.#disturbLater()
    await this.#playUntil(this.nowMs + climate.chaosMs)
    this.#heal()
    await this.#rest()
    for (const partition of truth.partitions) truth.checkAtRest(partition)
    this.#checkHistory()
    const isUndisturbed = climate.disturbances.length + climate.loss + climate.lateness + climate.fragility === 0
    this.check(!isUndisturbed || truth.isrChanges === 0, () => 'an undisturbed cluster keeps its ISRs')
    outcome.elections = truth.elections
    outcome.isrChanges = truth.isrChanges
    outcome.losses = truth.losses
    outcome.committed = truth.partitions.reduce((sum, { committed }) => sum + committed.length, 0)
    outcome.acknowledged = this.history.acknowledgedCount
    return outcome
  }

  /** Ends the history, even where an error would be swallowed. */
  check(holds: boolean, invariant: () => string): void {
    if (holds) return
    const violation = new Violation(`${this.#now}: ${invariant()}`)
    this.onFailure(violation)
    throw violation
  }

  // ---- Around brokers, clients and controllers

  after = (ms: number, action: () => void): void => {
    this.#agenda.after(ms, action)
  }

  chance = (): number => this.#random.below(1 << 20) / (1 << 20)

  diskMs(): number {
    return this.#isHealed ? 1 : this.chance() * this.climate.diskMsMax
  }

  metadataMs(): number {
    return this.network.isCalm ? 1 : this.chance() * this.climate.metadataMsMax
  }

  settle(): void {
    this.#hasPromises = true
  }

  onLogOpened(broker: Broker, log: PartitionLog): void {
    this.truth.watch(broker, log)
  }

  onPowerCut(key: string, batches: readonly StoredBatch[]): void {
    this.truth.onPowerCut(key, batches)
  }

  onTruncated(): void {
    this.outcome.truncations++
  }

  onWarning(_broker: Broker, _fields: object, _message: string): void {}

  onFailure(error: Error): void {
    this.#failure ??= error
  }

  onCommitting(batch: MetadataBatch): void {
    this.truth.onCommitting(batch)
  }

  onCommitted(batch: MetadataBatch): void {
    this.#count(batch.offset)
    this.truth.onCommitted(batch)
    for (const broker of this.brokers) broker.fetchMetadata()
  }

  // ---- The beginning

  #firstRecords(): readonly AnyMetadataRecord[] {
    const level = (name: string, featureLevel: number) => ({ type: 'FeatureLevelRecord', name, featureLevel }) as const
    return [level('metadata.version', METADATA_VERSION), ...(this.climate.hasElr ? [level(ELR_FEATURE, 1)] : [])]
  }

  #createTopics(): void {
    const topics = this.climate.topics.map(({ partitionCount, replicationFactor, ...plan }, i) => ({
      name: `t${i}`,
      topicId: uuid(i + 1),
      partitionCount,
      replicationFactor,
      assignments: [],
      configs: [
        { name: 'min.insync.replicas', value: `${plan.inSyncMin}` },
        { name: 'millrace.durability', value: plan.isDurable ? 'durable' : 'os' },
        { name: 'unclean.leader.election.enable', value: `${plan.isUncleanAllowed}` },
      ],
    }))
    this.controllers.submit('create-topics', { topics, validateOnly: false }, (results) => {
      for (const [i, created] of results.entries()) {
        this.check(created.error === null, () => `a topic is made: ${created.error?.message}`)
        const plan = this.climate.topics[i]!
        for (let number = 0; number < plan.partitionCount; number++) {
          this.truth.add(uuid(i + 1), `${created.name}-${number}`, number, plan)
        }
      }
    })
  }

  #beginClients(): void {
    const { producerCount, produceMsMax } = this.climate
    for (const partition of this.truth.partitions) {
      for (let i = 0; i < producerCount; i++) {
        const isIdempotent = i === 0 || this.#random.chance(2)
        const acks = i === 0 || this.#random.chance(2) ? ALL : 1
        const producer = new Producer(this, partition, this.#producers.length + 1, isIdempotent, acks)
        this.#producers.push(producer)
        const send = () => {
          if (!this.#isOver) producer.send(() => this.after(this.chance() * produceMsMax, send))
        }
        this.after(this.chance() * produceMsMax, send)
      }
      new Consumer(this, partition, 'reader').poll()
    }
  }

  // ---- What happens

  #look(): void {
    this.truth.checkLeaders()
    this.after(LOOK_MS, () => this.#look())
  }

  #disturbLater(): void {
    const { disturbances, calmMsMax } = this.climate
    if (disturbances.length === 0) return
    this.after(this.chance() * calmMsMax, () => {
      if (this.#isHealed) return
      this.#disturb(this.#random.oneOf(disturbances))
      this.#disturbLater()
    })
  }

  #disturb(disturbance: Disturbance): void {
    const broker = this.#random.oneOf(this.brokers)
    const partition = this.#random.oneOf(this.truth.partitions)
    switch (disturbance) {
      case 'power-cut':
      case 'kill':
        this.#crash(broker, disturbance === 'power-cut')
        // All of them at once, now and then.
        if (this.#random.chance(6)) for (const each of this.brokers) this.#crash(each, disturbance === 'power-cut')
        break
      case 'restart':
        broker.stop()
        this.after(this.chance() * 2000, () => this.#startWhenDown(broker))
        break
      case 'pause':
        broker.pause()
        this.after(this.chance() * 3000, () => broker.resume())
        break
      case 'divide': {
        const side = new Set(this.brokers.filter(() => this.#random.chance(2)).map(({ id }) => id))
        if (this.#random.chance(4)) side.add(CONTROLLERS)
        this.network.sever(side, this.#random.chance(3), this.chance() * 3000)
        break
      }
      case 'new-controller':
        this.controllers.elect(this.chance() * 1000)
        break
      case 'reassign':
        this.#reassign(partition.name, partition.number)
        break
      case 'elect-preferred':
        this.controllers.submit('elect-leaders', { election: 'preferred', partitions: null }, () => undefined)
        break
      case 'delete-records':
        this.#deleteRecords()
        break
    }
  }

  #onVulnerable(broker: Broker): void {
    if (this.#isHealed || this.chance() >= this.climate.fragility) return
    this.after(this.chance() * 100, () => this.#isHealed || this.#crash(broker, this.#random.chance(2), 200))
  }

  #crash(broker: Broker, isPowerCut: boolean, downMsMax = 2500): void {
    if (!broker.isUp) return
    this.outcome.crashes++
    broker.crash(isPowerCut)
    this.after(this.chance() * downMsMax, () => broker.start())
    // Mostly its machine refuses connections soon, so that it need not be waited for.
    const registered = this.controllers.image.brokers.get(broker.id)
    if (registered === undefined || (isPowerCut && this.#random.chance(2))) return
    const { id: brokerId, epoch: brokerEpoch } = registered
    const tell = () => this.controllers.submit('broker-died', { brokerId, brokerEpoch }, () => undefined)
    this.after(this.chance() * 100, tell)
  }

  /** A controlled shutdown takes its time. */
  #startWhenDown(broker: Broker): void {
    if (broker.isUp) this.after(100, () => this.#startWhenDown(broker))
    else broker.start()
  }

  #reassign(name: string, partition: number): void {
    const count = 1 + this.#random.below(this.climate.brokerCount)
    const replicas = this.brokers
      .map(({ id }) => id)
      .sort(() => this.chance() - 0.5)
      .slice(0, count)
    const topic = name.slice(0, name.lastIndexOf('-'))
    const topics = [{ name: topic, partitions: [{ partition, replicas: this.#random.chance(4) ? null : replicas }] }]
    this.controllers.submit('alter-reassignments', { topics, allowReplicationFactorChange: true }, () => undefined)
  }

  /** A client has the leader delete what is committed. */
  #deleteRecords(): void {
    const partition = this.#random.oneOf(this.truth.partitions)
    const broker = this.brokers[this.truth.stateOf(partition).leader - 1]
    broker?.enter(() => {
      const log = broker.shard?.logOf(partition.topicId, partition.number) ?? null
      if (log === null || !log.partition.isLeader || log.isTruncating) return
      const offset = Math.floor(this.chance() * (log.highWatermark + 1))
      partition.deletedBefore = Math.max(partition.deletedBefore, offset)
      partition.onceDeletedBefore = Math.max(partition.onceDeletedBefore, offset)
      broker.shard!.storage.advanceStart(log, offset)
    })
  }

  // ---- The end

  #heal(): void {
    this.#isHealed = true
    this.network.heal()
    for (const broker of this.brokers) {
      if (broker.isUp) broker.resume()
      else broker.start()
    }
  }

  /**
   * Without faults every partition has a leader soon, all replicas are in sync, and producers with acks=all are
   * acknowledged.
   */
  async #rest(): Promise<void> {
    const { truth } = this
    const deadlineMs = this.nowMs + HEALS_WITHIN_MS
    const before = this.#producers.map(({ acknowledged }) => acknowledged)
    const isAcknowledged = () =>
      this.#producers.every(({ acknowledged, isAwaited }, i) => !isAwaited || acknowledged > before[i]!)
    const isWhole = () => truth.partitions.every((each) => truth.isWhole(each))
    await this.#until(
      () => isWhole() && isAcknowledged(),
      deadlineMs - this.nowMs,
      () => {
        return `partitions are healthy, and producers acknowledged: ${truth.partitions.map((each) => `${each.name} ${truth.unrest(each)}`)}, ${isAcknowledged()}`
      },
    )
    this.#isOver = true
    const unrest = () => truth.partitions.flatMap((each) => truth.unrest(each) ?? [])
    await this.#until(
      () => unrest().length === 0,
      HEALS_WITHIN_MS,
      () => `replicas are equal in the end: a partition ${unrest()}`,
    )
  }

  #checkHistory(): void {
    const finals = new Map<string, [number, string][]>()
    for (const partition of this.truth.partitions) {
      const { key, losses } = partition
      const records: [number, string][] = []
      for (const batch of this.truth.allBatches(partition)) this.#eachRecord(batch, (...record) => records.push(record))
      finals.set(key, records)
      for (const batch of losses.batches) this.#eachRecord(batch, (...record) => this.history.lost(key, ...record))
    }
    const isAllowed = (line: string) =>
      this.truth.partitions.some(({ key, deletedBefore }) => {
        // A replica that never had a deleted record does not know its producer.
        const at = /(?<= is there twice, at )\d+|(?<= at )\d+(?= was sent after )/.exec(line)
        return line.startsWith(key) && at !== null && Number(at[0]) < deletedBefore
      })
    const anomalies = this.history.anomalies(finals).filter((line) => !isAllowed(line))
    this.check(
      anomalies.length === 0,
      () => `clients find what they were promised: ${anomalies.slice(0, 3).join('; ')}`,
    )
  }

  #eachRecord({ baseOffset, content }: StoredBatch, tell: (offset: number, value: string) => void): void {
    for (const [i, value] of this.contents[content]!.entries()) tell(baseOffset + i, value)
  }

  async #until(isTrue: () => boolean, withinMs: number, what: () => string): Promise<void> {
    const deadlineMs = this.nowMs + withinMs
    while (!isTrue()) {
      this.check(this.nowMs < deadlineMs, what)
      await this.#playUntil(this.nowMs + LOOK_MS)
    }
  }

  async #playUntil(ms: number): Promise<void> {
    while (this.#agenda.playNext(ms)) {
      this.#count(this.nowMs * 1000)
      if (this.#hasPromises) {
        this.#hasPromises = false
        await nextTurn()
        if (this.#failure !== null) throw this.#failure
      }
      this.check(this.#steps++ < STEPS_MAX, () => 'the cluster comes to rest')
    }
  }

  #count(happened: number): void {
    this.outcome.hash = (Math.imul(this.outcome.hash ^ happened, 0x01000193) + (happened >>> 5)) >>> 0
  }
}
