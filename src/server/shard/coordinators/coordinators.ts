// Creates, loads and closes this shard's coordinators as the metadata changes. There is one for each partition of
// __consumer_offsets, __transaction_state and __share_group_state that this shard owns and this node leads.
//
// Owner: the shard. A new coordinator first replays its partition in slices. Meanwhile requests get
// COORDINATOR_LOAD_IN_PROGRESS.

import pLimit from 'p-limit'
import { Deadlines } from '../../../base/lib/deadlines.ts'
import type { Clock } from '../../../base/lib/env.ts'
import type { Pieces } from '../../../base/memory/pieces.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import { RecordBatchBuilder } from '../../../base/wire/record-batch-builder.ts'
import type { ImageListener } from '../../../cluster/metadata/listener.ts'
import type { TopicImage } from '../../../cluster/metadata/topics.ts'
import type { MachineCopy } from '../../../groups/coordinator/contract.ts'
import type { CoordinatorMemory } from '../../../groups/coordinator/memory.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { LogRecords } from '../../../storage/log/read/log-records.ts'
import type { BatchScan } from '../../../storage/shard-storage/batch-scan.ts'
import { type PartitionRoute, routesOf } from '../../../storage/shard-storage/routes.ts'
import type { ShardCore } from '../shard-core.ts'
import type { AnyCoordinator, CoordinatorHost } from './coordinator.ts'

const LOADED_AT_ONCE = 4
/** Each load replays this much between two polls of the sockets. */
const REPLAYED_BYTES_MAX = 64 << 10

/** A kind of coordinator, with the internal topic that holds its state. */
export interface CoordinatorKind {
  readonly topic: string
  /** The plural noun for what the coordinator serves, for log lines. */
  readonly served: string
  /**
   * Whether the machine's effects carry the partition's leader epoch, so that each new epoch needs a new coordinator.
   */
  readonly hasEpoch: boolean
  /** The size of one read during the load. */
  readonly loadBytesMax: number
  /** The shard's account for this kind. Each coordinator gets a part of it. */
  readonly memory: CoordinatorMemory
  create(route: PartitionRoute, host: CoordinatorHost, memory: CoordinatorMemory): AnyCoordinator
  onRemoved(coordinator: AnyCoordinator): void
  /** Runs once a tick. */
  run?(nowMs: number): void
}

export interface CoordinatorsOptions
  extends Pick<ShardCore, 'shardIndex' | 'nodeId' | 'clock' | 'log' | 'routes' | 'crc32c' | 'wake'> {
  kinds: readonly CoordinatorKind[]
  scan: Pick<BatchScan, 'batches'>
  /** Has the log's segments checked for damage. */
  suspect: (log: PartitionLog) => void
  pieces: Pieces
  appendInternal: CoordinatorHost['appendInternal']
  awaitCommitted: CoordinatorHost['awaitCommitted']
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
  readonly appendInternal: CoordinatorHost['appendInternal']
  readonly awaitCommitted: CoordinatorHost['awaitCommitted']
  readonly #byHandle = new Map<number, Coordinating>()
  readonly #deadlines = new Deadlines<AnyCoordinator>()
  readonly #loads = pLimit(LOADED_AT_ONCE)
  /** The coordinators with outcomes of appends to pass to their machines. */
  #appended: AnyCoordinator[] = []
  /** The topics and the typed state that the current batch of metadata has changed. */
  readonly #grownTopicIds = new Set<Uuid>()
  #deletedTopicIds: Uuid[] = []
  #hiddenConfigNames: string[] = []
  #isOpen = false

  constructor(options: CoordinatorsOptions) {
    this.#options = options
    this.clock = options.clock
    this.builder = new RecordBatchBuilder(options.crc32c)
    this.pieces = options.pieces
    this.appendInternal = options.appendInternal
    this.awaitCommitted = options.awaitCommitted
  }

  /** Starts the coordinators. The shard must be able to append. */
  open(): void {
    this.#isOpen = true
    for (const kind of this.#options.kinds) {
      for (const route of routesOf(this.#options.routes.topicByName(kind.topic))) {
        this.#coordinateIfLed(kind, route)
      }
    }
  }

  /** Closes every coordinator when the shard stops. */
  close(): void {
    this.#isOpen = false
    for (const handle of this.#byHandle.keys()) this.#remove(handle)
  }

  /** Returns undefined if this shard does not own the partition, or another node leads it. */
  byHandle(handle: number): AnyCoordinator | undefined {
    return this.#byHandle.get(handle)?.coordinator
  }

  topicGrown({ topicId }: TopicImage): void {
    if (this.#isOpen) this.#grownTopicIds.add(topicId)
  }

  hiddenConfigChanged(name: string): void {
    if (this.#isOpen) this.#hiddenConfigNames.push(name)
  }

  partitionAdded(topic: TopicImage, partition: number): void {
    this.partitionChanged(topic, partition)
  }

  partitionChanged({ name, topicId }: TopicImage, partition: number, copy: MachineCopy | null = null): void {
    if (!this.#isOpen) return
    const kind = this.#options.kinds.find(({ topic }) => topic === name)
    const route = kind && this.#options.routes.topicById(topicId)?.partitions[partition]
    if (route !== undefined) this.#coordinateIfLed(kind!, route, copy)
  }

  /** Closes the idle coordinator of a partition that moves. Its next shard passes the result to `partitionChanged`. */
  takeAlong({ handle }: PartitionRoute): MachineCopy | null {
    const copy = this.byHandle(handle)?.copy()
    if (copy !== undefined) this.#remove(handle)
    return copy ?? null
  }

  /** A coordinator that could not read its partition tries again when that is repaired. */
  onDamageChanged({ damage, identity }: PartitionLog): void {
    const route = this.#options.routes.topicById(identity.topicId)?.partitions[identity.partition]
    const known = route && this.#byHandle.get(route.handle)
    if (damage !== null || known?.coordinator.hasFailed !== true) return
    this.#remove(route!.handle)
    this.#coordinateIfLed(known.kind, route!)
  }

  topicDeleted({ name, topicId }: TopicImage): void {
    this.#grownTopicIds.delete(topicId)
    this.#deletedTopicIds.push(topicId)
    if (!this.#options.kinds.some(({ topic }) => topic === name)) return
    for (const [handle, { coordinator }] of this.#byHandle) {
      if (coordinator.route.topic.image.topicId === topicId) this.#remove(handle)
    }
  }

  /** One event covers the whole batch, so that a machine writes once for all topics that are deleted together. */
  batchApplied(): void {
    const deletedTopicIds = this.#deletedTopicIds
    const hiddenConfigNames = this.#hiddenConfigNames
    if (deletedTopicIds.length + this.#grownTopicIds.size + hiddenConfigNames.length === 0) return
    const event = {
      type: 'metadata',
      grownTopicIds: [...this.#grownTopicIds],
      deletedTopicIds,
      hiddenConfigNames,
    } as const
    this.#grownTopicIds.clear()
    this.#deletedTopicIds = []
    this.#hiddenConfigNames = []
    for (const { coordinator } of this.#byHandle.values()) coordinator.onMetadata(event)
  }

  nextDeadlineMs(): number {
    return this.#deadlines.nextMs()
  }

  get hasMore(): boolean {
    return this.#appended.length > 0
  }

  /** Runs once a tick, after the journal has reported what is durable. */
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

  /**
   * A group coordinator survives into the next leader epoch. If epochs were skipped, another leader may have written,
   * so it reloads.
   */
  #coordinateIfLed(kind: CoordinatorKind, route: PartitionRoute, copy: MachineCopy | null = null): void {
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
    const coordinator = kind.create(route, this, kind.memory.part())
    this.#byHandle.set(handle, { kind, coordinator, leaderEpoch })
    if (copy !== null) coordinator.resume(copy)
    else if (log === null || log.endOffset === 0) coordinator.open()
    else this.#load(kind, coordinator, log)
  }

  #remove(handle: number): void {
    const { kind, coordinator } = this.#byHandle.get(handle)!
    this.#byHandle.delete(handle)
    this.#deadlines.remove(coordinator)
    coordinator.close()
    kind.onRemoved(coordinator)
  }

  /** A coordinator must not serve before the load, or it would tell its groups that they have no committed offsets. */
  async #load(kind: CoordinatorKind, coordinator: AnyCoordinator, partition: PartitionLog): Promise<void> {
    // A truncation to the last leader's end may be pending, and some records may not be on disk yet.
    await partition.whenStable()
    await partition.durable(partition.endOffset)
    await this.#loads(() => this.#read(kind, coordinator, partition))
  }

  async #read(kind: CoordinatorKind, coordinator: AnyCoordinator, partition: PartitionLog): Promise<void> {
    // Another node may lead by now.
    if (coordinator.isClosed) return
    const { scan, crc32c, suspect, log } = this.#options
    const bytesMax = Math.min(kind.loadBytesMax, REPLAYED_BYTES_MAX)
    const records = new LogRecords(crc32c, partition.logStartOffset, coordinator)
    try {
      requireWhole(partition)
      for await (const run of scan.batches(partition, bytesMax)) {
        if (coordinator.isClosed) return
        records.add(run)
      }
      requireWhole(partition)
      coordinator.open(partition.highWatermark >= partition.endOffset)
    } catch (error) {
      if (coordinator.isClosed) return
      coordinator.fail()
      const which = `${partition.identity.topic}-${partition.identity.partition}`
      log.error({ err: error }, `${which} cannot be read: the ${kind.served} of this partition are not served`)
      if (partition.damage === null) suspect(partition)
    }
  }
}

/** A group whose last commit is missing would resume at an older offset, or skip to the end. */
function requireWhole({ damage }: PartitionLog): void {
  if (damage !== null && !damage.isEmpty) throw new Error('it is damaged, and is read again after its repair')
}
