// The real controller and planner, with brokers that are models: they copy at the throttle's rate, and their reports
// are late and noisy.

import { BROKER_STATE } from '../../../src/base/config/balance-definitions.ts'
import type { LoadReport } from '../../../src/base/wire/generated/63-broker-heartbeat.ts'
import { FreedSpace } from '../../../src/cluster/balance/freed-space.ts'
import type { Move } from '../../../src/cluster/balance/plan.ts'
import { Planner, type Round, type Scope } from '../../../src/cluster/balance/planner.ts'
import { runToEnd } from '../../../src/cluster/balance/steps.ts'
import { featureRanges } from '../../../src/cluster/controller/feature-levels.ts'
import { storedPause } from '../../../src/cluster/metadata/balance-pause.ts'
import type { BalanceSettings } from '../../../src/cluster/metadata/balance-state.ts'
import { holdsLease } from '../../../src/cluster/metadata/leader-leases.ts'
import { isReassigned, type PartitionImage } from '../../../src/cluster/metadata/topics.ts'
import { ClusterPlay } from '../../cluster/controller/cluster-play.ts'
import { uuid } from '../../cluster/metadata/records.ts'
import { Random } from '../../kit/random.ts'

export const MINUTE = 60_000
export const GB = 1e9
const DELETION_MS = MINUTE
const FEATURES = featureRanges()

export class ModelPartition {
  sizeBytes = 0
  /** The size of the ISR when the balancer began its running move, or 0. */
  inSyncAtMove = 0
  inRate = 0
  outRate = 0
  /** By broker, the bytes that it has. */
  readonly copies = new Map<number, number>()
  readonly topicId: string
  readonly partition: number
  readonly #states: readonly PartitionImage[]

  constructor(topicId: string, partition: number, states: readonly PartitionImage[]) {
    this.topicId = topicId
    this.partition = partition
    this.#states = states
  }

  get state(): PartitionImage {
    return this.#states[this.partition]!
  }
}

class ModelBroker {
  isUp = true
  /** It fetches nothing. */
  isStalled = false
  /** Its peers fail to connect to it. */
  isUnreachable = false
  /** It has producers with acks=1, and so takes its lease unless that is recalled. */
  needsLease = false
  isRecalled = false
  totalBytes = 1000 * GB
  otherBytes = 0
  deleted: { readonly bytes: number; readonly freedMs: number }[] = []
  readonly freed = new FreedSpace()
  readonly reports: LoadReport[] = []
  reportedOffset = -1
}

export class ClusterModel {
  settings: BalanceSettings = {
    mode: 'auto',
    paused: null,
    lostMs: 15 * MINUTE,
    imbalanceMs: 5 * MINUTE,
    diskShare: 0.8,
    bytesPerSecond: 50e6,
    slowMs: 100,
    hasAutoLeaderRebalance: true,
  }
  readonly play = new ClusterPlay({ elr: true, sessionTimeoutMs: Infinity, balanceIntervalMs: 5 * MINUTE })
  readonly brokers = new Map<number, ModelBroker>()
  readonly moves: Move[] = []
  partitions: ModelPartition[] = []
  planner = new Planner(this.play.committed, 0)
  report!: Round['report']
  outlook!: Round['outlook']
  /** This gives the scope of each round. */
  nextScope = (): Scope => 'full'
  /** Reports arrive this many steps late, and their rates are off by up to this share. */
  delay = 0
  noise = 0
  /** All traffic is scaled by this. */
  tide = 1
  /** This runs between a round and its command. */
  beforeCommand = (_begun: readonly Move[]) => {}
  readonly #random: Random
  #topicCount = 0

  constructor(racks: readonly (string | null)[] | number, random = new Random(1)) {
    this.#random = random
    for (const rack of typeof racks === 'number' ? Array(racks).fill(null) : racks) this.addBroker(rack)
  }

  addBroker(rack: string | null = null): number {
    const id = this.brokers.size + 1
    this.brokers.set(id, new ModelBroker())
    this.play.register(id, { rack, features: FEATURES })
    this.play.beat(id)
    return id
  }

  /** Without `replicasOf` the controller places three replicas. */
  addTopic(
    count: number,
    replicasOf: ((partition: number) => number[]) | null,
    load: (partition: number) => Partial<ModelPartition> = () => ({}),
    configs = {},
  ) {
    const topicId = uuid(++this.#topicCount)
    const assignments =
      replicasOf === null
        ? []
        : Array.from({ length: count }, (_, partition) => ({ partition, replicas: replicasOf(partition) }))
    const [partitionCount, replicationFactor] = replicasOf === null ? [count, 3] : [-1, -1]
    const topic = {
      name: `t${this.#topicCount}`,
      topicId,
      partitionCount,
      replicationFactor,
      assignments,
      configs: Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` })),
    }
    this.play.do('create-topics', { topics: [topic], validateOnly: false })
    const states = this.play.committed.topics.byId(topicId)?.partitions ?? []
    const added = states.map((_, i) => Object.assign(new ModelPartition(topicId, i, states), load(i)))
    for (const each of added) for (const id of each.state.replicas) each.copies.set(id, each.sizeBytes)
    this.partitions.push(...added)
    return added
  }

  deleteTopic(topicId: string): void {
    this.play.do('delete-topics', { topics: [{ name: null, topicId }] })
    this.partitions = this.partitions.filter((each) => each.topicId !== topicId)
  }

  reassign({ topicId, partition }: ModelPartition, replicas: number[] | null): void {
    const { name } = this.play.committed.topics.byId(topicId)!
    this.partitions.find((each) => each.topicId === topicId && each.partition === partition)!.inSyncAtMove = 0
    this.play.do('alter-reassignments', {
      topics: [{ name, partitions: [{ partition, replicas }] }],
      allowReplicationFactorChange: true,
    })
  }

  setUp(brokerId: number, isUp: boolean): void {
    this.brokers.get(brokerId)!.isUp = isUp
    this.brokers.get(brokerId)!.reports.length = 0
    if (isUp) this.play.beat(brokerId)
    else this.play.do('broker-died', { brokerId, brokerEpoch: this.play.epochOf(brokerId) })
  }

  setState(id: number, value: string | null, name = BROKER_STATE): void {
    const changes = [{ name, operation: value === null ? 'delete' : 'set', value: value ?? '' } as const]
    this.play.do('alter-broker-configs', { brokers: [{ name: `${id}`, changes }], isWhole: false, validateOnly: false })
  }

  failOver(): void {
    this.play.failOver()
    this.planner = new Planner(this.play.committed, this.play.nowMs)
  }

  /** Returns the moves that have begun meanwhile. */
  run(ms: number, stepMs = 20_000): Move[] {
    const first = this.moves.length
    for (let doneMs = 0; doneMs < ms; doneMs += stepMs) this.#step(stepMs)
    return this.moves.slice(first)
  }

  partitionOf({ partition: moved }: Move): ModelPartition {
    return this.partitions.find((each) => each.topicId === moved.topicId && each.partition === moved.partition)!
  }

  replicaCounts(): number[] {
    return this.#sums(({ state }, id) => Number(state.replicas.includes(id)))
  }

  leaderCounts(): number[] {
    return this.#sums(({ state }, id) => Number(state.leader === id))
  }

  loads(): number[] {
    return this.#sums(({ state: { replicas, leader }, inRate, outRate }, id) =>
      leader === id ? inRate * replicas.length + outRate : replicas.includes(id) ? inRate : 0,
    )
  }

  diskShares(): number[] {
    return this.#logBytes().map(
      (bytes, i) => (bytes + this.brokers.get(i + 1)!.otherBytes) / this.brokers.get(i + 1)!.totalBytes,
    )
  }

  #logBytes(): number[] {
    return this.#sums(({ copies }, id) => copies.get(id) ?? 0)
  }

  #sums(amountOf: (partition: ModelPartition, id: number) => number): number[] {
    return Array.from(this.brokers.keys(), (id) => this.partitions.reduce((sum, each) => sum + amountOf(each, id), 0))
  }

  #step(ms: number): void {
    const { play } = this
    play.pass(ms)
    this.#replicate(ms)
    const logBytes = this.#logBytes()
    for (const [id, broker] of this.brokers) {
      if (!broker.isUp) continue
      this.#claimLease(id, broker)
      this.#report(id, broker, logBytes[id - 1]!)
    }
    const settings = { ...this.settings, paused: storedPause(play.committed) }
    const steps = this.planner.round(settings, play.nowMs, play.nowMs, this.nextScope())
    const { command, begun, report, outlook } = runToEnd(steps)
    this.beforeCommand(begun)
    const results = this.#checked(begun.length > 0 ? this.partitions : [], () => play.do('apply-moves', command).result)
    const applied = begun.filter((_, i) => results[i])
    for (const move of applied) {
      const { kind, targetIds, partition: seen } = move
      const inSyncCount = seen.state.isr.filter((id) => !targetIds.includes(id)).length
      if (kind !== 'leader') this.partitionOf(move).inSyncAtMove = kind === 'replica' ? inSyncCount : 0
    }
    this.moves.push(...applied)
    this.report = report
    this.outlook = outlook
  }

  /** This judges the balancer's commands, and the completions of reassignments. */
  #checked<Result>(partitions: readonly ModelPartition[], change: () => Result, isByLeader = false): Result {
    const states = partitions.map(({ state }) => state)
    const result = change()
    for (const [i, partition] of partitions.entries()) {
      const after = partition.state
      const before = states[i]!
      if (after === before || this.lowersFactor) continue
      const factorOf = ({ replicas, removingReplicas }: PartitionImage) => replicas.length - removingReplicas.length
      if (!isByLeader && after.leader !== before.leader && holdsLease(this.play.committed, before.leader))
        throw new Error('a leadership was taken from a broker with a lease')
      if (after.isr.length < Math.min(before.isr.length, factorOf(before)))
        throw new Error(`a move has lowered the in-sync copies from ${before.isr} to ${after.isr}`)
      if (isReassigned(before) && !isReassigned(after)) {
        if (isByLeader && after.isr.length < partition.inSyncAtMove)
          throw new Error(`a move that began with ${partition.inSyncAtMove} in-sync copies has ended with ${after.isr}`)
        partition.inSyncAtMove = 0
      }
      if (factorOf(after) !== factorOf(before)) throw new Error('a move has changed the replication factor')
      if (after.leaderRecoveryState > before.leaderRecoveryState) throw new Error('a move has elected uncleanly')
    }
    return result
  }

  /** An operator has asked for another replication factor. */
  lowersFactor = false

  #replicate(ms: number): void {
    const { play, brokers } = this
    const budgets = new Map(Array.from(brokers.keys(), (id) => [id, (this.settings.bytesPerSecond * ms) / 1000]))
    for (const each of this.partitions) {
      const { copies, sizeBytes } = each
      for (const id of each.state.replicas) {
        const { isr, leader, replicas } = each.state
        if (
          isr.includes(id) ||
          leader < 0 ||
          !replicas.includes(id) ||
          !brokers.get(id)!.isUp ||
          brokers.get(id)!.isStalled
        )
          continue
        const bytes = Math.min(sizeBytes - (copies.get(id) ?? 0), budgets.get(id)!)
        budgets.set(id, budgets.get(id)! - bytes)
        copies.set(id, (copies.get(id) ?? 0) + bytes)
        if (copies.get(id)! >= sizeBytes) this.#checked([each], () => this.#join(each, id), true)
      }
      for (const [id, bytes] of copies) {
        if (each.state.replicas.includes(id)) continue
        copies.delete(id)
        brokers.get(id)!.deleted.push({ bytes, freedMs: play.nowMs + DELETION_MS })
      }
    }
  }

  #join({ topicId, partition: partitionIndex, state }: ModelPartition, id: number): void {
    const { leader, leaderEpoch, partitionEpoch, isr } = state
    const newIsrWithEpochs = [...isr, id].map((brokerId) => ({ brokerId, brokerEpoch: -1 }))
    const partitions = [
      { partitionIndex, leaderEpoch, partitionEpoch, newIsr: [], newIsrWithEpochs, leaderRecoveryState: 0 },
    ]
    this.play.do('alter-partition', {
      brokerId: leader,
      brokerEpoch: this.play.epochOf(leader),
      topics: [{ topicId, partitions }],
    })
  }

  #claimLease(brokerId: number, broker: ModelBroker): void {
    const { play } = this
    const isHeld = broker.needsLease && !broker.isRecalled
    const hadLease = holdsLease(play.committed, brokerId)
    if (!broker.needsLease && !hadLease) return

    const leaseClaims = [{ sequence: play.nowMs, isHeld, isWanted: isHeld && !hadLease }]
    const { result } = play.do('heartbeat', { ...play.heartbeatOf(brokerId), leaseClaims })
    broker.isRecalled = result.error === null && result.leaseResponses![0]!.isRecalled
  }

  #report(brokerId: number, broker: ModelBroker, logBytes: number): void {
    const { nowMs, committed } = this.play
    const noisy = (rate: number) => rate * this.tide * (1 + (this.noise * (this.#random.below(201) - 100)) / 100)
    broker.deleted = broker.deleted.filter(({ freedMs }) => freedMs > nowMs)
    const usedBytes = broker.deleted.reduce((sum, { bytes }) => sum + bytes, logBytes + broker.otherBytes)
    const peers = [...this.brokers].filter(([id, { isUp }]) => id !== brokerId && isUp)
    broker.reports.push({
      reachedBrokers: peers.flatMap(([id, { isUnreachable }]) => (isUnreachable ? [] : id)),
      unreachedBrokers: peers.flatMap(([id, { isUnreachable }]) => (isUnreachable ? id : [])),
      copies: this.partitions
        .filter(({ state }) => state.addingReplicas.includes(brokerId))
        .map(({ topicId, partition, copies }) => ({ topicId, partition, copiedBytes: copies.get(brokerId) ?? 0 })),
      fromOffset: broker.reportedOffset,
      toOffset: committed.offset,
      sizeBytes: 0,
      inRate: 0,
      outRate: 0,
      disks: [
        {
          id: uuid(5000 + brokerId),
          totalBytes: broker.totalBytes,
          usedBytes: broker.freed.measure(usedBytes, logBytes, nowMs),
        },
      ],
      partitions: this.partitions
        .filter(({ state }) => state.leader === brokerId)
        .map(({ topicId, partition, sizeBytes, inRate, outRate }) => ({
          topicId,
          partition,
          sizeBytes,
          inRate: noisy(inRate),
          outRate: noisy(outRate),
        })),
    })
    broker.reportedOffset = committed.offset
    this.planner.onHeartbeat(
      {
        brokerId,
        slowBroker: -1,
        loads: broker.reports.splice(0, broker.reports.length - this.delay).slice(-1),
      },
      nowMs,
    )
  }
}
