// The coordinators of this shard: one for each partition of __consumer_offsets and of __transaction_state that lives here
// and that this node leads, from metadata to machine and back.
//
// Owner: the shard. A coordinator begins when this node comes to lead its partition, and ends when another one does. If the partition has
// records it reads them first, a piece at a time, and is asked in vain meanwhile (COORDINATOR_LOAD_IN_PROGRESS).

import type { Crc32c } from '../../lib/crc32c.ts'
import { Deadlines } from '../../lib/deadlines.ts'
import type { Clock } from '../../lib/env.ts'
import { Limited } from '../../lib/limited.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { LogRecords } from '../../log/read/log-records.ts'
import type { Pieces } from '../../memory/pieces.ts'
import type { ImageListener } from '../../metadata/listener.ts'
import type { TopicImage } from '../../metadata/topics.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { Log } from '../../observe/log.ts'
import type { BatchScan } from '../../storage/batch-scan.ts'
import type { PartitionRoute, Routes } from '../../storage/routes.ts'
import { RecordBatchBuilder } from '../../wire/record-batch-builder.ts'
import type { AnyCoordinator, CoordinatorHost } from './coordinator.ts'

const LOADED_AT_ONCE = 4
/** Between two looks at the sockets no more than this is replayed. */
const REPLAYED_BYTES_MAX = 256 << 10

/** What is coordinated by the partitions of one topic. */
export interface CoordinatorKind {
  readonly topic: string
  /** Whom a coordinator serves, for the log. */
  readonly served: string
  /** What it does carries the leader epoch of its partition: a new epoch needs a new coordinator. */
  readonly hasEpoch: boolean
  /** Read at once while it is loaded. */
  readonly loadBytesMax: number
  create(route: PartitionRoute, host: CoordinatorHost): AnyCoordinator
  onRemoved(coordinator: AnyCoordinator): void
  /** Once a tick. */
  run?(nowMs: number): void
}

export interface CoordinatorsOptions {
  shardIndex: number
  nodeId: number
  kinds: readonly CoordinatorKind[]
  routes: Routes
  clock: Clock
  crc32c: Crc32c
  scan: BatchScan
  pieces: Pieces
  appendOwn: CoordinatorHost['appendOwn']
  awaitCommitted: CoordinatorHost['awaitCommitted']
  log: Log
  /** Has a tick run soon. */
  wake: () => void
}

interface Coordinating {
  readonly kind: CoordinatorKind
  readonly coordinator: AnyCoordinator
  leaderEpoch: number
}

export class Coordinators implements CoordinatorHost, ImageListener {
  readonly #options: CoordinatorsOptions
  readonly clock: Clock
  readonly builder: RecordBatchBuilder
  readonly pieces: Pieces
  readonly appendOwn: CoordinatorHost['appendOwn']
  readonly awaitCommitted: CoordinatorHost['awaitCommitted']
  readonly #byHandle = new Map<number, Coordinating>()
  readonly #deadlines = new Deadlines<AnyCoordinator>()
  readonly #loads = new Limited(LOADED_AT_ONCE)
  /** Those with appends to be told of. */
  #appended: AnyCoordinator[] = []
  /** The topics that the current batch of metadata has changed. */
  readonly #grownTopicIds = new Set<Uuid>()
  #deletedTopicIds: Uuid[] = []
  #isOpen = false

  constructor(options: CoordinatorsOptions) {
    this.#options = options
    this.clock = options.clock
    this.builder = new RecordBatchBuilder(options.crc32c)
    this.pieces = options.pieces
    this.appendOwn = options.appendOwn
    this.awaitCommitted = options.awaitCommitted
  }

  /** From here on appends are possible. */
  open(): void {
    this.#isOpen = true
    for (const kind of this.#options.kinds) {
      for (const route of this.#options.routes.topicByName(kind.topic)?.partitions ?? []) {
        this.#coordinateIfLed(kind, route)
      }
    }
  }

  /** The shard ends: nothing is coordinated any more. */
  close(): void {
    this.#isOpen = false
    for (const handle of this.#byHandle.keys()) this.#remove(handle)
  }

  /** Undefined if the partition is not here, or another node leads it. */
  byHandle(handle: number): AnyCoordinator | undefined {
    return this.#byHandle.get(handle)?.coordinator
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    if (this.#isOpen) this.#grownTopicIds.add(topic.topicId)
    this.partitionChanged(topic, partition)
  }

  partitionChanged({ name, topicId }: TopicImage, partition: number): void {
    if (!this.#isOpen) return
    const kind = this.#options.kinds.find(({ topic }) => topic === name)
    const route = kind && this.#options.routes.topicById(topicId)?.partitions[partition]
    if (route !== undefined) this.#coordinateIfLed(kind!, route)
  }

  topicDeleted({ name, topicId }: TopicImage): void {
    this.#grownTopicIds.delete(topicId)
    this.#deletedTopicIds.push(topicId)
    if (!this.#options.kinds.some(({ topic }) => topic === name)) return
    for (const [handle, { coordinator }] of this.#byHandle) {
      if (coordinator.route.topic.image.topicId === topicId) this.#remove(handle)
    }
  }

  /** One event covers the whole batch, so that a machine scans its state once for all topics that are deleted together. */
  batchApplied(): void {
    const deletedTopicIds = this.#deletedTopicIds
    if (deletedTopicIds.length === 0 && this.#grownTopicIds.size === 0) return
    const event = { type: 'metadata', grownTopicIds: [...this.#grownTopicIds], deletedTopicIds } as const
    this.#grownTopicIds.clear()
    this.#deletedTopicIds = []
    for (const { coordinator } of this.#byHandle.values()) coordinator.onMetadata(event)
  }

  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  get hasMore(): boolean {
    return this.#appended.length > 0
  }

  /** Once a tick, after the journal has said what is durable. */
  run(nowMs: number): void {
    const { kinds } = this.#options
    for (let i = 0; i < kinds.length; i++) kinds[i]!.run?.(nowMs)
    if (this.#deadlines.nextMs() <= nowMs) this.#runDue(nowMs)
    if (this.#appended.length === 0) return
    const appended = this.#appended
    this.#appended = []
    for (const coordinator of appended) coordinator.run()
  }

  #runDue(nowMs: number): void {
    const due: AnyCoordinator[] = []
    for (let next = this.#deadlines.popDue(nowMs); next !== undefined; next = this.#deadlines.popDue(nowMs)) {
      due.push(next)
    }
    for (const coordinator of due) {
      coordinator.onTime()
      this.onStepped(coordinator)
    }
  }

  onStepped(coordinator: AnyCoordinator): void {
    this.#deadlines.remove(coordinator)
    if (coordinator.takeDeadline() !== Number.POSITIVE_INFINITY) this.#deadlines.add(coordinator)
    this.#options.wake()
  }

  onAppendsDone(coordinator: AnyCoordinator): void {
    this.#appended.push(coordinator)
    this.#options.wake()
  }

  /** A coordinator of groups goes on in the next epoch. After a leap of epochs others may have written what it does not know. */
  #coordinateIfLed(kind: CoordinatorKind, route: PartitionRoute): void {
    const { shardIndex, nodeId } = this.#options
    const { handle, topic, partition, shard, placement, log } = route
    const { leader, leaderEpoch } = topic.image.partitions[partition]!
    const isLed = shard === shardIndex && placement === 'here' && leader === nodeId
    const known = this.#byHandle.get(handle)
    const epochsPassed = known === undefined ? 0 : leaderEpoch - known.leaderEpoch
    if (isLed && known !== undefined && epochsPassed <= (kind.hasEpoch ? 0 : 1)) {
      known.leaderEpoch = leaderEpoch
      return
    }
    if (known !== undefined) this.#remove(handle)
    if (!isLed) return
    const coordinator = kind.create(route, this)
    this.#byHandle.set(handle, { kind, coordinator, leaderEpoch })
    if (log === null || log.endOffset === 0) coordinator.open()
    else this.#load(kind, coordinator, log)
  }

  #remove(handle: number): void {
    const { kind, coordinator } = this.#byHandle.get(handle)!
    this.#byHandle.delete(handle)
    this.#deadlines.remove(coordinator)
    coordinator.close()
    kind.onRemoved(coordinator)
  }

  /** One that began without its records would tell its groups that they have committed nothing. */
  async #load(kind: CoordinatorKind, coordinator: AnyCoordinator, partition: PartitionLog): Promise<void> {
    // Records that the last leader does not have may be about to go, and others on their way to the disk.
    await partition.whole()
    await partition.durable(partition.endOffset)
    await this.#loads.run(() => this.#read(kind, coordinator, partition))
  }

  async #read(kind: CoordinatorKind, coordinator: AnyCoordinator, partition: PartitionLog): Promise<void> {
    // Another node may lead by now.
    if (coordinator.isClosed) return
    const { scan, crc32c, log } = this.#options
    const bytesMax = Math.min(kind.loadBytesMax, REPLAYED_BYTES_MAX)
    const records = new LogRecords(crc32c, partition.logStartOffset, coordinator)
    try {
      for await (const run of scan.runs(partition, bytesMax)) {
        if (coordinator.isClosed) return
        records.add(run)
      }
      coordinator.open(partition.highWatermark >= partition.endOffset)
    } catch (error) {
      if (coordinator.isClosed) return
      coordinator.fail()
      const which = `${partition.identity.topic}-${partition.identity.partition}`
      log.error({ err: error }, `${which} cannot be read: the ${kind.served} of this partition are not served`)
    }
  }
}
