// Transactions under faults, with coordinators, partition leaders, groups and clients. Brokers crash and pause, leaders
// change, messages are delayed or lost, and clients switch transaction versions. The same seed gives the same history.

import { nextTurn } from '../../../src/base/lib/timers.ts'
import { coordinatorPartition } from '../../../src/base/model/coordinator-partition.ts'
import { NO_BROKER, OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../../src/base/model/ids.ts'
import { standIn } from '../../../src/base/native/stand-in/stand-in.ts'
import type { Codec } from '../../../src/base/wire/codec.ts'
import { offsetFetchCodec } from '../../../src/base/wire/generated/09-offset-fetch.ts'
import { RecordBatchBuilder } from '../../../src/base/wire/record-batch-builder.ts'
import { stateRecord } from '../../../src/groups/coordinator/transactions/transaction-records.ts'
import { unusedState, withProducer } from '../../../src/groups/coordinator/transactions/transaction-state.ts'
import { Random } from '../../kit/random.ts'
import { Agenda } from '../agenda.ts'
import type { Message } from '../replication/memory.ts'
import { type ApplicationHost, Process } from './application.ts'
import { Broker, type Surroundings } from './broker.ts'
import { type Climate, climateOf, type Disturbance } from './climate.ts'
import { Network, type NetworkHost, type Serve } from './network.ts'
import { type Fetched, type Produced, WALL_START_MS } from './node.ts'
import { type Leadership, Partition } from './partitions.ts'
import { Reader, type ReaderHost } from './reader.ts'
import { committedValues, type LateRequest, Truth } from './truth.ts'

const STEPS_MAX = 300_000
const BROKERS = 3
const DATA_TOPIC = 'orders'
const INPUT_TOPIC = 'input'
const CLIENT = 0
const CHECK_INTERVAL_MS = 200
/** The time until the controllers fence a dead broker. */
const SESSION_MS = 500
const CALM_THINK_MS = 200
/** How long after its timeout a transaction may be open, at most. */
const OVERTIME_MS = 10_000
const HEALS_WITHIN_MS = 20_000

export class Violation extends Error {
  override name = 'Violation'
}

export interface Outcome {
  elections: number
  crashes: number
  powerCuts: number
  committed: number
  aborted: number
  /** Transactions of version 1 that were mixed with others by late requests. */
  mixed: number
  /** A hash of the whole history. */
  hash: number
}

export class World implements Surroundings, NetworkHost, ApplicationHost, ReaderHost {
  readonly climate: Climate
  readonly random: Random
  readonly brokers: readonly Broker[]
  readonly partitions: readonly Partition[]
  readonly dataPartitions: readonly Partition[]
  readonly network: Network
  readonly truth = new Truth()
  readonly outcome: Outcome = { elections: 0, crashes: 0, powerCuts: 0, committed: 0, aborted: 0, mixed: 0, hash: 0 }
  level: number
  isOver = false
  readonly #seed: number
  readonly #agenda = new Agenda()
  readonly #readers: readonly Reader[]
  readonly #written: readonly Partition[]
  /** The processes of each application, the newest last. */
  readonly #processes: Process[][]
  /** The time for which each transaction has been open while there was no fault. */
  readonly #openMs = new Map<Partition, Map<string, number>>()
  #isHealed = false
  #producerIds = 1000
  #steps = 0
  #failure: Error | null = null

  /** `special` overrides the climate that the seed chooses. */
  constructor(seed: number, special: Partial<Climate> = {}) {
    this.#seed = seed
    this.random = new Random(seed)
    for (let i = 0; i < 8; i++) this.random.below(2)
    this.climate = { ...climateOf(this.random, seed), ...special }
    const { partitionCount, applicationCount, level, powerCuts } = this.climate
    this.level = level
    const counts = { [DATA_TOPIC]: partitionCount, [INPUT_TOPIC]: 1, [OFFSETS_TOPIC]: 2, [TRANSACTIONS_TOPIC]: 2 }
    this.partitions = Object.entries(counts).flatMap(([topic, count]) =>
      Array.from({ length: count }, (_, number) => new Partition(topic, number, powerCuts > 0 && topic === DATA_TOPIC)),
    )
    this.#written = this.partitions.filter(({ topic }) => topic !== INPUT_TOPIC)
    this.dataPartitions = this.partitions.filter(({ topic }) => topic === DATA_TOPIC)
    this.network = new Network(this, this.climate)
    this.brokers = Array.from({ length: BROKERS }, (_, i) => new Broker(this, i + 1))
    this.#readers = this.dataPartitions.map((partition) => new Reader(this, partition))
    this.#processes = Array.from({ length: applicationCount }, () => [])
  }

  get nowMs(): number {
    return this.#agenda.nowMs
  }

  get #now(): string {
    return `seed ${this.#seed}, ${this.nowMs.toFixed(0)} ms`
  }

  async run(): Promise<Outcome> {
    try {
      return await this.#play()
    } catch (error) {
      if (error instanceof Violation) throw error
      // An assertion of the product has failed.
      throw new Violation(`${this.#now}: ${(error as Error).message}`, { cause: error })
    }
  }

  async #play(): Promise<Outcome> {
    if (this.climate.epochBefore >= 0) this.#writeProducers()
    for (const partition of this.partitions) partition.elect(1 + this.random.below(BROKERS), this.random)
    for (const broker of this.brokers) broker.start()
    for (const reader of this.#readers) reader.poll()
    this.network.isCalm = false
    for (const application of this.#processes.keys()) this.#startProcess(application)
    this.#watch()
    this.#disturbLater()
    for (let i = 0; i < this.climate.powerCuts; i++)
      this.after(this.chance() * this.climate.chaosMs, () => this.#cutPower())
    await this.#playUntil(this.climate.chaosMs)
    this.#heal()
    await this.#settle()
    return this.outcome
  }

  check = (holds: boolean, invariant: () => string): void => {
    if (!holds) throw this.#violation(invariant())
  }

  #violation(invariant: string): Violation {
    return new Violation(`${this.#now}: ${invariant}`)
  }

  // --- around brokers and clients -----------------------------------------------------------------------------------

  after = (ms: number, action: () => void): void => this.#agenda.after(ms, action)

  chance = (): number => this.random.below(1 << 20) / (1 << 20)

  isAlive(id: number): boolean {
    return this.brokers[id - 1]?.node != null
  }

  diskMs(): number {
    return this.#isHealed ? 1 : this.chance() * this.climate.diskMsMax
  }

  replicationMs(): number {
    return this.#isHealed ? 1 : this.chance() * this.climate.replicationMsMax
  }

  thinkMs(): number {
    return this.#isHealed ? CALM_THINK_MS : this.chance() * this.climate.thinkMsMax
  }

  takeProducerId(): number {
    return this.#producerIds++
  }

  request<Request, Response>(
    topic: string,
    id: string,
    codec: Codec<Request, Response>,
    version: number,
    request: Request,
    onResponse: (response: Response | null) => void,
  ): void {
    const partitions = this.partitions.filter((each) => each.topic === topic)
    const { leader, isLed } = partitions[coordinatorPartition(id, partitions.length)]!
    // As in Kafka, a coordinator that does not know yet that others have led meanwhile would return stale offsets.
    if (codec === (offsetFetchCodec as unknown) && !isLed) {
      this.after(CHECK_INTERVAL_MS, () => onResponse(null))
      return
    }
    const encoded = {
      apiKey: codec.key,
      apiVersion: version,
      write: (writer: Parameters<typeof codec.writeRequest>[0]) => codec.writeRequest(writer, version, request),
    }
    const read = (response: Message | null) =>
      onResponse(response === null ? null : codec.readResponse(this.network.readerOf(response), version))
    this.network.send(CLIENT, leader, encoded, read)
  }

  onLate(request: unknown): void {
    this.truth.mayMix(request as LateRequest)
  }

  produce({ leader }: Partition, produced: Produced, onResponse: (error: number | null) => void): void {
    const serve: Serve<number> = (respond, isLate) => {
      const broker = this.brokers[leader - 1]
      broker?.enter(() => {
        if (isLate()) this.onLate(produced)
        broker.node!.produce(produced, respond)
      })
    }
    this.network.carry(CLIENT, leader, serve, onResponse)
  }

  fetch(partition: Partition, offset: number, onResponse: (fetched: Fetched | null) => void): void {
    const { leader } = partition
    const serve = (respond: (fetched: Fetched) => void): void => {
      const broker = this.brokers[leader - 1]
      broker?.enter(() => respond(broker.node!.fetch(partition, offset)))
    }
    this.network.carry(CLIENT, leader, serve, onResponse)
  }

  // --- applications -------------------------------------------------------------------------------------------------

  #startProcess(application: number): void {
    if (this.isOver) return
    const process = new Process(this, application)
    this.#processes[application]!.push(process)
    const next = (): void => {
      if (this.#processes[application]!.at(-1) !== process) return
      const isInOrder = this.climate.disturbances.length === 0 && !this.isOver
      if (isInOrder) this.#failure ??= this.#violation('a producer keeps running while there are no faults')
      this.#startLater(application)
    }
    process.run().then(next, (error) => {
      this.#failure ??= error
    })
  }

  #startLater(application: number): void {
    const newest = this.#processes[application]!.at(-1)
    this.after(this.chance() * 500, () => {
      if (this.#processes[application]!.at(-1) === newest) this.#startProcess(application)
    })
  }

  /** Writes the producers' records, which their coordinators load at the start. */
  #writeProducers(): void {
    const { epochBefore: epoch, timeoutMs } = this.climate
    const partitions = this.partitions.filter(({ topic }) => topic === TRANSACTIONS_TOPIC)
    for (const application of this.#processes.keys()) {
      const { id } = new Process(this, application)
      const producerId = this.takeProducerId()
      const state = withProducer(
        unusedState(producerId),
        { producerId, epoch, lastEpoch: -1, timeoutMs },
        WALL_START_MS,
      )
      const { key, value } = stateRecord(id, state, this.level)
      const batch = new RecordBatchBuilder(standIn.crc32c).begin().add({ timestampMs: WALL_START_MS, key, value })
      partitions[coordinatorPartition(id, partitions.length)]!.begin(batch.finish().slice())
    }
  }

  // --- what happens -------------------------------------------------------------------------------------------------

  #disturbLater(): void {
    const { disturbances, calmMsMax } = this.climate
    if (disturbances.length === 0) return
    this.after(this.chance() * calmMsMax, () => {
      if (this.#isHealed) return
      this.#disturb(this.random.oneOf(disturbances))
      this.#disturbLater()
    })
  }

  #disturb(disturbance: Disturbance): void {
    const { random } = this
    const broker = random.oneOf(this.brokers)
    const partition = random.oneOf(this.#written)
    const application = random.below(this.#processes.length)
    const process = this.#processes[application]!.at(-1)!
    switch (disturbance) {
      case 'crash':
        this.#crash(broker)
        break
      case 'pause':
        broker.pause()
        this.after(SESSION_MS, () => broker.isPaused && this.#replaceLeader(broker))
        this.after(this.chance() * 4 * SESSION_MS, () => broker.resume())
        break
      case 'move':
        this.#elect(partition, this.#candidate())
        break
      case 'stall':
        this.#stall(partition, true)
        this.after(this.chance() * 3000, () => this.#stall(partition, false))
        break
      case 'divide':
        this.network.sever(new Set([broker.id]), this.chance() * 2000)
        break
      case 'crash-client':
        process.crash()
        this.#startLater(application)
        break
      case 'pause-client':
        process.pause()
        if (random.chance(2)) this.#startLater(application)
        this.after(this.chance() * 4000, () => process.resume())
        break
      case 'change-level':
        this.level = random.oneOf([0, 1, 2, 2])
        for (const each of this.brokers) {
          each.later(this.#metadataMs(), () => each.node?.metadata.features.set('transaction.version', this.level))
        }
        break
    }
  }

  #stall(partition: Partition, isStalled: boolean): void {
    partition.isStalled = isStalled
    partition.partitionEpoch++
    const leader = this.brokers[partition.leader - 1]
    leader?.later(this.#metadataMs(), () => leader.node?.onIsrChanged(partition))
  }

  /** Anything may happen between two writes. */
  onWritten(broker: Broker, partition: Partition): void {
    if (this.#isHealed || this.chance() >= this.climate.fragility) return
    this.after(this.chance() * 50, () => {
      if (this.#isHealed) return
      if (this.random.chance(3)) this.#crash(broker)
      else if (partition.leader === broker.id) this.#elect(partition, this.#candidate())
    })
  }

  #crash(broker: Broker): void {
    if (broker.node === null) return
    this.outcome.crashes++
    broker.crash()
    this.#startAgain(broker)
  }

  #cutPower(): void {
    if (this.#isHealed) return
    this.outcome.powerCuts++
    for (const broker of this.brokers) broker.losePower()
    for (const partition of this.partitions) partition.losePower(this.random)
    for (const reader of this.#readers) reader.begin()
    for (const broker of this.brokers) this.#startAgain(broker)
  }

  #metadataMs(): number {
    return this.#isHealed ? 1 : this.chance() * this.climate.metadataMsMax
  }

  #candidate(): number {
    const candidates = this.brokers.filter(({ node, isPaused }) => node !== null && !isPaused)
    return candidates.length === 0 ? NO_BROKER : this.random.oneOf(candidates).id
  }

  #startAgain(broker: Broker): void {
    this.after(this.chance() * 2 * SESSION_MS, () => broker.start())
    this.after(this.chance() * SESSION_MS, () => this.#replaceLeader(broker))
  }

  /** Elects new leaders for all partitions that the broker leads. */
  #replaceLeader({ id }: Broker): void {
    for (const partition of this.partitions) if (partition.leader === id) this.#elect(partition, this.#candidate())
  }

  #elect(partition: Partition, leader: number): void {
    partition.elect(leader, this.random)
    this.outcome.elections++
    const leadership: Leadership = { leader, leaderEpoch: partition.leaderEpoch }
    for (const broker of this.brokers) {
      broker.later(this.#metadataMs(), () => broker.learn(partition, leadership))
    }
  }

  // --- the end ------------------------------------------------------------------------------------------------------

  /**
   * Every transaction must end within its timeout plus the time that a coordinator needs to notice. Time with a fault
   * does not count.
   */
  #checkOpen(): void {
    const { timeoutMs } = this.climate
    const isCalm = this.partitions.every(({ isLed, isStalled }) => isLed && !isStalled) && !this.#isDisturbed()
    for (const partition of this.#written) {
      const open = this.brokers[partition.leader - 1]?.node?.openTransactions(partition) ?? []
      const known = this.#openMs.get(partition)
      const openMs = new Map(open.map((name) => [name, (known?.get(name) ?? 0) + (isCalm ? CHECK_INTERVAL_MS : 0)]))
      this.#openMs.set(partition, openMs)
      for (const [name, ms] of openMs) {
        this.check(ms <= timeoutMs + OVERTIME_MS, () => `a transaction ends in time: ${partition.name}, ${name}`)
      }
    }
  }

  #isDisturbed(): boolean {
    return this.network.isSevered || this.brokers.some(({ node, isPaused }) => node === null || isPaused)
  }

  #watch(): void {
    this.#checkOpen()
    for (const partition of this.partitions)
      if (partition.leader === NO_BROKER) this.#elect(partition, this.#candidate())
    this.after(CHECK_INTERVAL_MS, () => this.#watch())
  }

  #heal(): void {
    this.#isHealed = true
    this.network.heal()
    for (const partition of this.partitions) if (partition.isStalled) this.#stall(partition, false)
    for (const broker of this.brokers) {
      if (broker.node === null) {
        broker.start()
        this.#replaceLeader(broker)
      } else broker.resume()
    }
    for (const processes of this.#processes) for (const process of processes) process.resume()
  }

  /** Without faults every application must make progress, and every transaction must end. */
  async #settle(): Promise<void> {
    const applications = [...this.#processes.keys()]
    const before = applications.map((each) => this.#committedOf(each))
    // The first one may have been decided before.
    const haveProgressed = () => applications.every((each) => this.#committedOf(each) > before[each]! + 1)
    await this.#until(haveProgressed, () => 'every application makes progress')
    this.isOver = true
    const areOver = () => this.#processes.flat().every(({ isDead }) => isDead)
    await this.#until(areOver, () => 'every application ends')
    const hasEnded = (partition: Partition) =>
      this.brokers[partition.leader - 1]!.node!.openTransactions(partition).length === 0
    await this.#until(
      () => this.#written.every(hasEnded),
      () => 'every transaction ends',
    )
    await this.#checkReaders()
    this.truth.check(
      this.#readers.flatMap(({ values }) => values),
      await this.#offsets(),
      this.check,
    )
    this.outcome.committed = applications.reduce((sum, each) => sum + this.#committedOf(each), 0)
    this.outcome.aborted = this.truth.attempts.length - this.outcome.committed
    this.outcome.mixed = this.truth.mixed
  }

  async #checkReaders(): Promise<void> {
    const hasRead = ({ partition, offset }: Reader) => offset === partition.committedOffset
    await this.#until(
      () => this.#readers.every(hasRead),
      () => 'readers get to the end',
    )
    for (const { partition, values } of this.#readers) {
      const expected = committedValues(partition)
      const first = expected.findIndex((value, i) => value !== values[i])
      const isSame = first < 0 && values.length === expected.length
      const difference = () => `${values[first]} for ${expected[first]}, ${values.length} of ${expected.length}`
      this.check(isSame, () => `${partition.name}: readers get what is committed, in order: ${difference()}`)
    }
  }

  /** Resolves to the committed offset of each application's group. */
  async #offsets(): Promise<readonly number[]> {
    const offsets = this.#processes.map(() => -1)
    for (const application of this.#processes.keys()) {
      new Process(this, application).committed().then((offset) => {
        offsets[application] = offset
      })
    }
    await this.#until(
      () => !offsets.includes(-1),
      () => 'the group coordinators respond',
    )
    return offsets
  }

  #committedOf(application: number): number {
    return this.truth.attempts.filter((each) => each.application === application && each.end === 'committed').length
  }

  async #until(isTrue: () => boolean, what: () => string): Promise<void> {
    const deadlineMs = this.nowMs + HEALS_WITHIN_MS
    while (!isTrue()) {
      this.check(this.nowMs < deadlineMs, what)
      await this.#playUntil(this.nowMs + CHECK_INTERVAL_MS)
    }
  }

  async #playUntil(ms: number): Promise<void> {
    while (this.#agenda.playNext(ms)) {
      this.outcome.hash = Math.imul(this.outcome.hash ^ (this.nowMs * 1000), 0x01000193) >>> 0
      await nextTurn()
      if (this.#failure !== null) throw this.#failure
      this.check(this.#steps++ < STEPS_MAX, () => 'the cluster settles')
    }
  }
}
