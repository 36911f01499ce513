// Builds the layout of a round from the metadata and the brokers' load reports. Pure.
//
// Each report names the metadata offsets between which it was measured. So its age never has to be guessed: it has a
// partition's traffic if the broker led that throughout, and it has a move's bytes if the move had ended.
import { BALANCE_EXCLUDE } from '../../base/config/balance-definitions.ts'
import { isTrue } from '../../base/config/tier/topic-tiering.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { LoadReport, PartitionTraffic } from '../../base/wire/generated/63-broker-heartbeat.ts'
import { avoidanceOf, type BalanceSettings } from '../metadata/balance-state.ts'
import type { BrokerImage } from '../metadata/brokers.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { moveNoteOf } from '../metadata/move-notes.ts'
import { isReassigned, type PartitionImage } from '../metadata/topics.ts'
import { Broker, type Steps } from './layout.ts'
import { type Move, Plan, type RunningMove, TrackedPartition } from './plan.ts'

/** Rates are averaged over this share of `millrace.balance.imbalance.ms`. */
const SMOOTHING_SHARE = 0.2
const NO_CONFIGS: ReadonlyMap<string, string> = new Map()

interface Report extends LoadReport {
  readonly byTopic: ReadonlyMap<Uuid, ReadonlyMap<number, PartitionTraffic>>
}

/** The bytes that a move adds to a disk, or with a minus takes from it. */
interface Transfer {
  readonly brokerId: number
  readonly diskId: Uuid
  readonly bytes: number
  endedOffset: number
}

export class Survey {
  /** These brokers are missing from an ISR. */
  readonly lagging = new Set<number>()
  readonly #image: MetadataImage
  readonly #firstOffset: number
  readonly #reports = new Map<number, Report>()
  readonly #topics = new Map<Uuid, TrackedPartition[]>()
  readonly #transfers = new Map<string, Transfer>()

  constructor(image: MetadataImage) {
    this.#image = image
    this.#firstOffset = image.offset
  }

  /** An older report may lack a move that has ended under the last controller. */
  onReport(brokerId: number, report: LoadReport): void {
    if (report.toOffset < this.#firstOffset) return
    const byTopic = new Map<Uuid, Map<number, PartitionTraffic>>()
    for (const each of report.partitions)
      byTopic.set(each.topicId, (byTopic.get(each.topicId) ?? new Map()).set(each.partition, each))
    this.#reports.set(brokerId, { ...report, byTopic })
  }

  hasReportOf(brokerId: number): boolean {
    return this.#reports.has(brokerId)
  }

  /** The last report of each broker that sends them. */
  get reports(): ReadonlyMap<number, LoadReport> {
    return this.#reports
  }

  forget(brokerId: number): void {
    this.#reports.delete(brokerId)
  }

  *plan(settings: BalanceSettings, nowMs: number): Steps<Plan> {
    const image = this.#image
    for (const id of this.#reports.keys()) if (image.brokers.get(id) === undefined) this.forget(id)
    const reports = new Map(this.#reports)
    const plan = new Plan(
      Array.from(image.brokers.all(), (each) => brokerOf(image, each, reports.get(each.id))),
      image,
      settings,
      nowMs,
    )
    this.lagging.clear()
    for (const topicId of this.#topics.keys())
      if (image.topics.byId(topicId) === undefined) this.#topics.delete(topicId)
    // Partitions in the same state share their list of replicas.
    const lists = new Map<PartitionImage, readonly Broker[]>()
    for (const { name, topicId, partitions } of image.topics.all()) {
      const tracked = this.#topics.get(topicId) ?? []
      const isExcluded = isTrue(image.configs.ofTopic(name) ?? NO_CONFIGS, BALANCE_EXCLUDE)
      for (const [index, state] of partitions.entries()) {
        if (!lists.has(state)) lists.set(state, this.#replicasOf(plan, state))
        tracked[index] ??= new TrackedPartition(name, topicId, index)
        tracked[index].isExcluded = isExcluded
        tracked[index].replicas = lists.get(state)!
        this.#track(plan, tracked[index], state, reports.get(state.leader))
        if (plan.endsStep()) yield
      }
      this.#topics.set(topicId, tracked)
      plan.topics.push(tracked)
    }
    this.#countTransfers(plan, reports)
    return plan
  }

  /** A move may begin and end between two rounds, so the planner names those that it begins. */
  onMoving(plan: Plan, { of, from, to, directory }: Move): void {
    for (const brokerId of [...from, ...to]) {
      const isAdded = to.includes(brokerId)
      const diskId = (isAdded ? directory : null) ?? of.diskOn(plan.broker(brokerId))?.id
      const bytes = isAdded ? of.sizeBytes : -of.sizeBytes
      if (diskId !== undefined)
        this.#transfers.set(`${of.name} ${brokerId}`, {
          brokerId,
          diskId,
          bytes,
          endedOffset: Number.POSITIVE_INFINITY,
        })
    }
  }

  /** A replica that is being copied counts whole, although a part of it is on the disk already. */
  #countTransfers(plan: Plan, reports: ReadonlyMap<number, LoadReport>): void {
    for (const each of this.#transfers.values()) each.endedOffset = Math.min(each.endedOffset, this.#image.offset)
    for (const move of plan.running) this.onMoving(plan, move)
    for (const [key, { brokerId, diskId, bytes, endedOffset }] of this.#transfers) {
      const disk = plan.broker(brokerId).disks.find(({ id }) => id === diskId)
      if (disk === undefined || reports.get(brokerId)!.toOffset >= endedOffset) this.#transfers.delete(key)
      else if (bytes > 0) disk.arrivingBytes += bytes
      else disk.leavingBytes -= bytes
    }
  }

  #replicasOf(plan: Plan, { replicas, removingReplicas, addingReplicas, isr, leader }: PartitionImage): Broker[] {
    // Even a broker that is being replaced gets its row in the report.
    for (const id of removingReplicas) plan.broker(id)
    if (leader >= 0)
      for (const id of replicas) if (!isr.includes(id) && !addingReplicas.includes(id)) this.lagging.add(id)
    return replicas.filter((id) => !removingReplicas.includes(id)).map(plan.broker)
  }

  #track(plan: Plan, partition: TrackedPartition, state: PartitionImage, report: Report | undefined): void {
    if (partition.state?.leaderEpoch !== state.leaderEpoch) partition.ledSinceOffset = this.#image.offset
    partition.state = state
    partition.standIn = state.leader < 0 ? undefined : plan.broker(state.leader)
    partition.isMoving = isReassigned(state)
    if (report !== undefined) measure(partition, report, plan)
    // Nobody reports an offline partition, whose last traffic would otherwise count for good.
    if (state.leader < 0) partition.inRate = partition.outRate = 0
    const isKnown = report === undefined || partition.measuredMs > Number.NEGATIVE_INFINITY
    partition.mayReorder = isKnown && !partition.isMoving && !partition.isExcluded && state.leader >= 0
    partition.mayCopy = partition.mayReorder && state.isr.length === state.replicas.length
    plan.count(partition, 1)
    if (partition.isMoving) plan.running.push(runningMoveOf(this.#image, partition))
  }
}

function brokerOf(image: MetadataImage, registered: BrokerImage, report: Report | undefined): Broker {
  const { id, rack, fenced, inControlledShutdown, logDirs, cordonedLogDirs } = registered
  const isServing = !fenced && !inControlledShutdown
  const broker = new Broker(id, rack, isServing, isServing && avoidanceOf(image, id) === null)
  broker.disks = (report?.disks ?? [])
    .filter((disk) => disk.totalBytes > 0 && logDirs.includes(disk.id))
    .map((disk) => ({
      ...disk,
      isCordoned: cordonedLogDirs?.includes(disk.id) === true,
      arrivingBytes: 0,
      leavingBytes: 0,
    }))
  broker.isCordoned = logDirs.every((each) => cordonedLogDirs?.includes(each))
  broker.takesReplicas &&= !broker.isCordoned
  return broker
}

function measure(partition: TrackedPartition, report: Report, { nowMs, settings }: Plan): void {
  const listed = report.byTopic.get(partition.topicId)?.get(partition.partition)
  const { sizeBytes, evictableBytes = 0, inRate, outRate } = listed ?? report
  const isWhole = report.fromOffset >= partition.ledSinceOffset
  if (isWhole || listed !== undefined || partition.sizeBytes === 0) {
    partition.sizeBytes = sizeBytes - evictableBytes
    partition.evictableBytes = evictableBytes
  }
  if (!isWhole) return
  const weight = 1 - Math.exp((partition.measuredMs - nowMs) / (settings.imbalanceMs * SMOOTHING_SHARE))
  partition.inRate += (inRate - partition.inRate) * weight
  partition.outRate += (outRate - partition.outRate) * weight
  partition.measuredMs = nowMs
}

function runningMoveOf(image: MetadataImage, partition: TrackedPartition): RunningMove {
  const { topicId, state } = partition
  const note = moveNoteOf(image, topicId, partition.partition, state)
  return {
    of: partition,
    kind: 'replica',
    note,
    goal: note?.goal ?? null,
    reason: note?.reason ?? 'an operator has requested it',
    from: state.removingReplicas,
    to: state.addingReplicas,
    replicas: partition.replicas.map(({ id }) => id),
    directory: null,
  }
}
