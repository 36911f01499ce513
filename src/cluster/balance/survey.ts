// Keeps the brokers' load reports, and builds from them and the metadata the `Plan` with which each round begins. Pure.
// The `Planner` owns one survey for as long as its controller is active.
//
// A load report comes with a heartbeat. It has the broker's disks, and the size and traffic of the partitions that it
// leads. To bound its size, it lists only the busiest and the largest of those, and gives the means of all others.
//
// Reports arrive late, and acting on a stale one would correct the same imbalance twice. Waiting a fixed time after
// each move would only be a guess at that delay. Instead each report names the two offsets of the metadata log between
// which it was measured, and two exact rules follow:
//
//   - A partition's traffic is taken from a report only if the broker led it from the first offset on.
//   - A move's bytes are added to the reported disks until a report's second offset is past the end of the move.
import { BALANCE_EXCLUDE } from '../../base/config/balance-definitions.ts'
import { isTrue } from '../../base/config/config-value.ts'
import type { Uuid } from '../../base/model/uuid.ts'
import type { LoadReport, PartitionTraffic } from '../../base/wire/generated/63-broker-heartbeat.ts'
import { avoidanceOf, type BalanceSettings } from '../metadata/balance-state.ts'
import type { BrokerImage } from '../metadata/brokers.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { moveNoteOf } from '../metadata/move-notes.ts'
import { isReassigned, type PartitionImage } from '../metadata/topics.ts'
import { Broker } from './layout.ts'
import { type Move, Plan, type RunningMove, TrackedPartition } from './plan.ts'
import { SettledPartitions } from './settled-partitions.ts'
import type { Steps } from './steps.ts'

/**
 * Rates are exponential moving averages, whose time constant is this share of `millrace.balance.imbalance.ms`, or one
 * minute by default. The share was chosen, not measured. It damps bursts, and still lets the average follow a lasting
 * change almost fully within the time for which an imbalance has to last.
 */
const SMOOTHING_SHARE = 0.2

const NO_CONFIGS: ReadonlyMap<string, string> = new Map()

interface IndexedReport extends LoadReport {
  /** This has the listed partitions, by topic id and partition index. */
  readonly byTopic: ReadonlyMap<Uuid, ReadonlyMap<number, PartitionTraffic>>
}

/** The effect of a move on one disk, which the broker's reports do not show yet. */
interface DiskTransfer {
  readonly brokerId: number
  readonly diskId: Uuid
  /** The number is positive on the target of the move, and negative on its source. */
  readonly bytes: number
  /** The move had ended by this offset of the metadata log. It is infinite while the move runs. */
  endedOffset: number
}

export class Survey {
  /**
   * In the last plan, these brokers were missing from the ISR of an online partition. Replicas being added do not
   * count.
   */
  readonly laggingBrokerIds = new Set<number>()
  readonly #image: MetadataImage
  /** The metadata log was at this offset when this controller began to plan. */
  readonly #firstOffset: number
  readonly #reports = new Map<number, IndexedReport>()
  readonly #partitionsByTopic = new Map<Uuid, TrackedPartition[]>()
  /** The key is made of the partition and the broker. */
  readonly #transfers = new Map<string, DiskTransfer>()

  constructor(image: MetadataImage) {
    this.#image = image
    this.#firstOffset = image.offset
  }

  onReport(brokerId: number, report: LoadReport): void {
    // Such a report may lack a move that ended under the last controller, and this one has no transfer to correct it.
    if (report.toOffset < this.#firstOffset) return

    const byTopic = new Map<Uuid, Map<number, PartitionTraffic>>()
    for (const traffic of report.partitions) {
      const byPartition = byTopic.get(traffic.topicId) ?? new Map<number, PartitionTraffic>()
      byPartition.set(traffic.partition, traffic)
      byTopic.set(traffic.topicId, byPartition)
    }
    this.#reports.set(brokerId, { ...report, byTopic })
  }

  hasReportOf(brokerId: number): boolean {
    return this.#reports.has(brokerId)
  }

  /** Returns the last report of each broker that sends them. */
  get reports(): ReadonlyMap<number, LoadReport> {
    return this.#reports
  }

  forgetReport(brokerId: number): void {
    this.#reports.delete(brokerId)
  }

  /**
   * Returns a plan without new moves, whose layout is the cluster as the running reassignments will leave it. With
   * `isTroubled`, the plan is one for an urgent round: it leaves out the settled partitions, and so their load too.
   */
  *buildPlan(settings: BalanceSettings, nowMs: number, isTroubled: ((broker: Broker) => boolean) | null): Steps<Plan> {
    const image = this.#image
    this.#forgetRemovedBrokersAndTopics()
    this.laggingBrokerIds.clear()

    // Heartbeats arrive between the steps, so the plan is built from a copy of the reports.
    const reports = new Map(this.#reports)
    const brokers = Array.from(image.brokers.all(), (broker) => brokerOf(image, broker, reports.get(broker.id)))
    const plan = new Plan(brokers, image, settings, nowMs)
    const settled = isTroubled && new SettledPartitions(brokers.flatMap((each) => (isTroubled(each) ? [] : each.id)))

    // The image shares one object among partitions in the same state, so these can share their list of replicas too.
    const replicasByState = new Map<PartitionImage, readonly Broker[]>()
    for (const { name, topicId, partitions } of image.topics.all()) {
      const trackedPartitions: TrackedPartition[] = this.#partitionsByTopic.get(topicId) ?? new Array(partitions.length)
      this.#partitionsByTopic.set(topicId, trackedPartitions)
      const planned: TrackedPartition[] = []
      const isExcluded = isTrue(image.configs.ofTopic(name) ?? NO_CONFIGS, BALANCE_EXCLUDE)

      for (let index = 0; index < partitions.length; index++) {
        if (plan.endsStep()) yield
        const state = partitions[index]!
        if (settled?.tryToCount(state)) continue

        let replicas = replicasByState.get(state)
        if (replicas === undefined) {
          this.#recordLaggingBrokers(state)
          replicas = targetReplicasOf(plan, state)
          replicasByState.set(state, replicas)
        }

        trackedPartitions[index] ??= new TrackedPartition(name, topicId, index)
        const partition = trackedPartitions[index]!
        partition.isExcluded = isExcluded
        partition.replicas = replicas
        this.#addPartition(plan, partition, state, reports.get(state.leader))
        planned.push(partition)
      }
      plan.topics.push(planned)
    }

    if (settled !== null) plan.settledCounts = settled.counts
    for (const [id, { replicaCount, leaderCount }] of plan.settledCounts) {
      plan.broker(id).replicaCount += replicaCount
      plan.broker(id).leaderCount += leaderCount
    }
    this.#applyTransfers(plan, reports)
    return plan
  }

  /**
   * Remembers the bytes that a reassignment shifts between disks. A move can begin and end between two rounds, and is
   * then never seen running. So schedule.ts calls this for each reassignment that it begins.
   */
  recordTransfers(plan: Plan, { partition, sourceIds, targetIds, directory }: Move): void {
    for (const brokerId of [...sourceIds, ...targetIds]) {
      const isTarget = targetIds.includes(brokerId)
      const plannedDiskId = isTarget ? directory : null
      const diskId = plannedDiskId ?? partition.diskOn(plan.broker(brokerId))?.id
      if (diskId === undefined) continue

      this.#transfers.set(`${partition.name} ${brokerId}`, {
        brokerId,
        diskId,
        bytes: isTarget ? partition.sizeBytes : -partition.sizeBytes,
        endedOffset: Number.POSITIVE_INFINITY,
      })
    }
  }

  #forgetRemovedBrokersAndTopics(): void {
    const { brokers, topics } = this.#image
    for (const id of this.#reports.keys()) {
      if (brokers.get(id) === undefined) this.forgetReport(id)
    }
    for (const topicId of this.#partitionsByTopic.keys()) {
      if (topics.byId(topicId) === undefined) this.#partitionsByTopic.delete(topicId)
    }
  }

  #recordLaggingBrokers({ replicas, addingReplicas, isr, leader }: PartitionImage): void {
    // Without a leader nobody can catch up.
    if (leader < 0) return

    for (const id of replicas) {
      if (!isr.includes(id) && !addingReplicas.includes(id)) this.laggingBrokerIds.add(id)
    }
  }

  /** Refreshes the partition from the metadata and its leader's report, and adds it to the totals of its brokers. */
  #addPartition(
    plan: Plan,
    partition: TrackedPartition,
    state: PartitionImage,
    leaderReport: IndexedReport | undefined,
  ): void {
    const isOnline = state.leader >= 0

    // A partition that is seen for the first time has no state yet.
    const hasNewLeaderEpoch = partition.state?.leaderEpoch !== state.leaderEpoch
    if (hasNewLeaderEpoch) partition.ledSinceOffset = this.#image.offset
    partition.state = state
    partition.currentLeader = isOnline ? plan.broker(state.leader) : undefined
    partition.isMoving = isReassigned(state)

    if (leaderReport !== undefined) applyReport(partition, leaderReport, plan)
    if (!isOnline) {
      // Nobody reports an offline partition, so its last traffic would otherwise count for good.
      partition.inRate = 0
      partition.outRate = 0
    }

    // A partition whose traffic is about to be reported stays, because it could be a busy one that only looks idle.
    const awaitsMeasurement = leaderReport !== undefined && partition.measuredMs === Number.NEGATIVE_INFINITY
    partition.mayReorder = !awaitsMeasurement && !partition.isMoving && !partition.isExcluded && isOnline
    partition.mayCopy = partition.mayReorder && state.isr.length === state.replicas.length

    plan.addToTotals(partition, 1)
    if (partition.isMoving) plan.runningMoves.push(runningMoveOf(this.#image, partition))
  }

  /**
   * Sets `arrivingBytes` and `leavingBytes` of the plan's disks. A replica that is being copied counts in full,
   * although the report includes the part that has arrived. That errs on the side of a fuller disk.
   */
  #applyTransfers(plan: Plan, reports: ReadonlyMap<number, LoadReport>): void {
    // Every transfer is first taken to have ended by now. Those of the running moves are then recorded afresh.
    for (const transfer of this.#transfers.values()) {
      transfer.endedOffset = Math.min(transfer.endedOffset, this.#image.offset)
    }
    for (const move of plan.runningMoves) this.recordTransfers(plan, move)

    for (const [key, { brokerId, diskId, bytes, endedOffset }] of this.#transfers) {
      const disk = plan.broker(brokerId).disks.find(({ id }) => id === diskId)
      const report = reports.get(brokerId)
      const isInReport = report !== undefined && report.toOffset >= endedOffset

      if (disk === undefined || isInReport) this.#transfers.delete(key)
      else if (bytes > 0) disk.arrivingBytes += bytes
      else disk.leavingBytes -= bytes
    }
  }
}

function brokerOf(image: MetadataImage, registration: BrokerImage, report: LoadReport | undefined): Broker {
  const { id, rack, fenced, inControlledShutdown, logDirs, cordonedLogDirs } = registration
  const isServing = !fenced && !inControlledShutdown
  const isOpen = isServing && avoidanceOf(image, id) === null
  const broker = new Broker(id, rack, isServing, isOpen)

  const isCordoned = (directory: Uuid) => cordonedLogDirs?.includes(directory) === true
  const onlineDisks = (report?.disks ?? []).filter((disk) => disk.totalBytes > 0 && logDirs.includes(disk.id))
  broker.disks = onlineDisks.map((disk) => ({
    ...disk,
    isCordoned: isCordoned(disk.id),
    arrivingBytes: 0,
    leavingBytes: 0,
  }))

  broker.isCordoned = logDirs.every(isCordoned)
  if (broker.isCordoned) broker.takesReplicas = false
  return broker
}

/** Returns the replicas that the partition will have when its reassignment, if it has one, has completed. */
function targetReplicasOf(plan: Plan, { replicas, removingReplicas }: PartitionImage): Broker[] {
  // The lookup adds an unregistered broker to the plan, so that it keeps its row in the report while it is being
  // replaced.
  for (const id of removingReplicas) plan.broker(id)

  return replicas.filter((id) => !removingReplicas.includes(id)).map(plan.broker)
}

/** Updates the size and the rates of the partition from the report of its leader. */
function applyReport(partition: TrackedPartition, report: IndexedReport, { nowMs, settings }: Plan): void {
  // The report's own fields are the means of the partitions that it does not list.
  const listed = report.byTopic.get(partition.topicId)?.get(partition.partition)
  const { sizeBytes, evictableBytes = 0, inRate, outRate } = listed ?? report
  const wasLedThroughout = report.fromOffset >= partition.ledSinceOffset

  // A listed size is right however briefly the broker has led. A mean that may not include the partition is used only
  // if no size is known.
  if (wasLedThroughout || listed !== undefined || partition.sizeBytes === 0) {
    partition.sizeBytes = sizeBytes - evictableBytes
    partition.evictableBytes = evictableBytes
  }
  if (!wasLedThroughout) return

  // The weight grows with the time since the last update, because rounds are irregular. It is 1 for the first update.
  const elapsedMs = nowMs - partition.measuredMs
  const weight = 1 - Math.exp(-elapsedMs / (settings.imbalanceMs * SMOOTHING_SHARE))
  partition.inRate += (inRate - partition.inRate) * weight
  partition.outRate += (outRate - partition.outRate) * weight
  partition.measuredMs = nowMs
}

function runningMoveOf(image: MetadataImage, partition: TrackedPartition): RunningMove {
  const { topicId, state } = partition
  const note = moveNoteOf(image, topicId, partition.partition, state)
  return {
    partition,
    kind: 'replica',
    note,
    goal: note?.goal ?? null,
    reason: note?.reason ?? 'an operator has requested it',
    sourceIds: state.removingReplicas,
    targetIds: state.addingReplicas,
    replicas: partition.replicas.map(({ id }) => id),
    directory: null,
  }
}
