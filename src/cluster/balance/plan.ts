// One round of the planner: the layout, the moves that have led to it, and what stands in the way of others. Pure.
//
// Invariant: a partition has one move at a time, which adds one replica at most. So it can be cancelled without the
// loss of an in-sync copy.

import type { Uuid } from '../../base/model/uuid.ts'
import type { PlannedMove } from '../controller/commands.ts'
import type { BalanceSettings } from '../metadata/balance-state.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { Goal, MoveNote } from '../metadata/move-notes.ts'
import type { PartitionImage } from '../metadata/topics.ts'
import { type Broker, type Disk, Layout, Partition, UNFIT } from './layout.ts'

const NAMED_MAX = 3

/** The planner keeps these from round to round. */
export class TrackedPartition extends Partition {
  readonly topicId: Uuid
  state!: PartitionImage
  isExcluded = false
  /** The leader has these bytes besides `sizeBytes`. The tier has them too, so they neither fill a disk nor move. */
  evictableBytes = 0
  /** It is being reassigned, or has a move in this plan. */
  isMoving = false
  /** Its leader has led it since this metadata offset, at least. */
  ledSinceOffset = 0
  measuredMs = Number.NEGATIVE_INFINITY
  /** When its leadership, and a replica, last moved for its traffic. */
  handedOverMs = Number.NEGATIVE_INFINITY
  copiedMs = Number.NEGATIVE_INFINITY

  constructor(topic: string, topicId: Uuid, partition: number) {
    super(topic, partition)
    this.topicId = topicId
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  override mayBeLedBy(broker: Broker): boolean {
    return broker.takesLeaders && this.state.isr.includes(broker.id)
  }

  directoryOn(id: number): Uuid | undefined {
    return this.state.directories[this.state.replicas.indexOf(id)]
  }

  diskOn({ id, disks }: Broker): Disk | undefined {
    return disks.length === 1 ? disks[0] : disks.find((disk) => disk.id === this.directoryOn(id))
  }
}

export interface Move {
  readonly of: TrackedPartition
  readonly kind: PlannedMove['kind']
  /** It is null for an operator's reassignment. */
  readonly goal: Goal | null
  readonly reason: string
  readonly from: readonly number[]
  readonly to: readonly number[]
  readonly replicas: readonly number[]
  readonly directory: Uuid | null
}

export interface RunningMove extends Move {
  /** It is null for an operator's reassignment. */
  readonly note: MoveNote | null
}

export class Plan extends Layout<TrackedPartition> {
  readonly image: MetadataImage
  readonly settings: BalanceSettings
  readonly nowMs: number
  readonly running: RunningMove[] = []
  /** The most important come first. */
  readonly moves: Move[] = []
  /** Unlike an obstacle, these need nobody to act. */
  readonly notices = new Set<string>()
  readonly #obstacles = new Map<string, { count: number; readonly names: string[] }>()

  constructor(brokers: readonly Broker[], image: MetadataImage, settings: BalanceSettings, nowMs: number) {
    super(brokers)
    this.image = image
    this.settings = settings
    this.nowMs = nowMs
  }

  /**
   * These are the balancer's own moves that are copying. One without a leader may never end, and neither may one that
   * has been copied and waits for another replica. So nothing waits for those.
   */
  get advancing(): RunningMove[] {
    return this.running.filter(
      ({ goal, to, of: { state } }) => goal !== null && state.leader >= 0 && to.some((id) => !state.isr.includes(id)),
    )
  }

  get obstacles(): string[] {
    return Array.from(this.#obstacles, ([text, { count, names }]) =>
      count === 0
        ? text
        : `${text}: ${names.join(', ')}${count > names.length ? ` and ${count - names.length} more` : ''}`,
    )
  }

  block(text: string, partition?: TrackedPartition): void {
    const entry = this.#obstacles.get(text) ?? { count: 0, names: [] }
    this.#obstacles.set(text, entry)
    if (partition !== undefined && entry.count++ < NAMED_MAX) entry.names.push(partition.name)
  }

  reassign(of: TrackedPartition, replicas: readonly Broker[], goal: Goal, reason: string): void {
    const removed = of.replicas.filter((each) => !replicas.includes(each))
    const added = replicas.filter((each) => !of.replicas.includes(each))
    const target = added[0]?.diskFor(of.sizeBytes)
    if (target !== undefined) target.arrivingBytes += of.sizeBytes
    for (const disk of removed.flatMap((each) => of.diskOn(each) ?? [])) disk.leavingBytes += of.sizeBytes
    this.assign(of, replicas)
    this.add({
      of,
      kind: 'replica',
      goal,
      reason,
      from: idsOf(removed),
      to: idsOf(added),
      replicas: idsOf(replicas),
      directory: target?.id ?? null,
    })
  }

  /** The order of the replicas changes too, so that preferred elections agree. */
  handOver(of: TrackedPartition, to: Broker, goal: Goal, reason: string): void {
    this.assign(of, of.ledBy(to))
    this.elect(of, to.id, goal, reason, idsOf(of.replicas))
  }

  elect(of: TrackedPartition, to: number, goal: Goal, reason: string, replicas = of.state.replicas): void {
    this.add({ of, kind: 'leader', goal, reason, from: [of.state.leader], to: [to], replicas, directory: null })
  }

  add(move: Move): void {
    move.of.isMoving = true
    move.of.mayCopy = move.of.mayReorder = false
    this.moves.push(move)
  }
}

/** Ranks the brokers by their replicas, if their disks stay within `shareMax` with this one. */
export function byCountWithin(shareMax: number, { sizeBytes }: Partition): (broker: Broker) => number {
  return (broker) => (broker.hasRoom(sizeBytes, shareMax) ? broker.replicaCount : UNFIT)
}

function idsOf(brokers: readonly Broker[]): number[] {
  return brokers.map(({ id }) => id)
}
