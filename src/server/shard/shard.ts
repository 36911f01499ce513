// Runs a shard: the recovery of its partitions, the work of each tick, and the shutdown.
//
// Thread: the shard's. `work` runs once a tick, after the sockets are read and before they are written. The write path
// (rings, produce requests, storage) is called by name. All other parts are driven through the list `ShardParts.parts`.

import type { Uuid } from '../../base/model/uuid.ts'
import type { MetadataBatch } from '../../cluster/metadata/image.ts'
import type { MovedLog } from '../../storage/shard-storage/log-moves.ts'
import type { RecoveryReport } from '../../storage/shard-storage/recovery/shard-recovery.ts'
import type { UnknownPartition } from '../../storage/shard-storage/unknown-partition.ts'
import { relieve } from './cross-shard/messages/relieve.ts'
import { partitionUsers } from './partition-users.ts'
import type { RelocatingShard } from './relocation/relocating-shard.ts'
import { ShardRelocation } from './relocation/shard-relocation.ts'
import { ShardParts } from './shard-parts.ts'

export class Shard extends ShardParts {
  /** The steps by which a partition goes to another log directory. */
  readonly relocation: RelocatingShard = new ShardRelocation({
    ...this.options,
    ...this.core,
    copyDisk: this.options.env.disk,
    logs: this.logs,
    users: partitionUsers(this, this.moving),
  })

  /**
   * With `hasMore`, further metadata is waiting to be applied. The fetches that wait for metadata then wait on, because
   * each would read all its partitions again after every slice of a failover.
   */
  applyMetadata(batch: MetadataBatch, hasMore = false): void {
    this.image.apply(batch)
    this.parts.onMetadataApplied(hasMore ? this.reading.fetches : null)
  }

  /** Opens this shard's logs and recovers them up to the last durable record. The metadata must be applied first. */
  recover(): Promise<RecoveryReport> {
    return this.logs.recover()
  }

  /**
   * Saves the journaled records of partitions that the metadata lacks. Every shard of the log directory must have
   * recovered.
   */
  recoverStrays(partitions: readonly UnknownPartition[]): Promise<void> {
    return this.logs.recoverStrays(partitions)
  }

  /**
   * Writes the first checkpoint of this run. Every shard must have recovered, because recovery reads the last run's
   * checkpoints.
   */
  checkpoint(): Promise<void> {
    return this.logs.checkpoint()
  }

  /**
   * Opens the journal of this run. Every shard must have written its checkpoint: until then the last run's journal may
   * be needed.
   */
  async open(): Promise<void> {
    await this.logs.directory.use(async () => {
      this.logs.storage.open()
      this.logs.manager.removeLeaving()
      this.coordination.coordinators.open()
      this.coordination.transactions.open()
      this.logs.upkeep.open(this.options.env.clock.nowMs())
      this.replication?.followers?.open(this.logs.manager.localRoutes())
      this.replication?.fences.open(this.logs.manager.localRoutes())
      this.features.notify('open')
    })
  }

  /** Takes the partitions of the failed log directory offline. The shard goes on serving its connections. */
  loseDirectory(): void {
    this.logs.directory.lose()
  }

  // --- a partition moves to another shard: see moving-partition.ts ---------------------------------------------------

  /**
   * Whether this shard can give or take a partition now: its disk has room, and a checkpoint takes no longer than this.
   */
  async mayMovePartitions(checkpointMsMax: number): Promise<boolean> {
    return !this.logs.storage.isFull && this.logs.moves.isDiskQuick(checkpointMsMax)
  }

  /**
   * Step 1, on every shard. Resolves to false if the partition has to stay. `partitionMoved` follows in either case.
   */
  async holdPartition(topicId: Uuid, partition: number): Promise<boolean> {
    const route = this.routes.topicById(topicId)?.partitions[partition]
    if (route === undefined || this.shareGroups.built?.shares.partitions.isInUse(route)) return false
    if (this.features.pins(route)) return false
    const isHeld = this.moving.hold(route)
    this.replication?.followers?.onMoving(route)
    return isHeld
  }

  /** Step 2, on the old owner. Resolves to false if the partition has to stay. */
  async givePartition(to: number, take: (log: MovedLog) => Promise<void>): Promise<boolean> {
    if (this.moving.route!.log !== null) await this.features.whenIdle(this.moving.route!.log)
    return this.replication?.followers?.isChanging !== true && this.logs.moves.give(this.moving.route!, to, take)
  }

  /** Step 3, on the new owner, while `givePartition` waits. */
  async takePartition(log: MovedLog): Promise<void> {
    const route = this.moving.route!
    await this.logs.moves.take(route, log)
    if (route.log !== null) this.features.onArrived(route.log)
  }

  /** Step 4, on every shard: `shard` owns the partition from now on. */
  partitionMoved(shard: number): void {
    const { route } = this.moving
    if (route === null) return
    if (route.shard !== shard) this.routes.move(route, shard)
    this.moving.arrive()
    this.replication?.followers?.onMoved(route)
  }

  // --- a tick --------------------------------------------------------------------------------------------------------

  /** Called before the requests of this tick are decoded. Their timeouts count from `nowMs`. */
  beginTick(nowMs: number): void {
    this.isTicking = true
    this.core.tick.read(nowMs)
    this.logs.storage.spareTime.awake(nowMs)
    const wallMs = this.options.env.clock.wallMs()
    this.produces.beginTick(nowMs, wallMs)
    this.logs.rolls.wallMs = wallMs
    this.reading.fetches.nowMs = nowMs
    if (this.replication !== null) this.replication.isrChanges.nowMs = nowMs
  }

  /** Does the tick's work, after its requests are decoded and before its responses are sent. */
  work(): void {
    const { logs } = this
    const { channels } = this.core
    const { nowMs } = this.reading.fetches
    channels.poll()
    this.produces.run()
    logs.storage.work(nowMs)
    if (this.options.hasOnlyRings && !channels.hasMessages()) logs.storage.spareTime.refundWait()
    // Other threads can act on the completed writes while this one runs its other parts.
    channels.publish()
    this.parts.run(nowMs, logs.rolls.wallMs)
    channels.publish()
    this.isTicking = false
  }

  /** Called after the responses of this tick are sent. */
  endTick(): void {
    this.logs.storage.spareTime.fallAsleep()
  }

  /** The latest time at which `work` must run, or Infinity. */
  nextDeadlineMs(): number {
    return Math.min(this.produces.nextDeadlineMs(), this.logs.storage.nextDeadlineMs(), this.parts.nextDeadlineMs())
  }

  /** Whether the next tick must follow at once. */
  get hasMore(): boolean {
    return (
      this.produces.hasQueued ||
      this.core.channels.hasMessages() ||
      this.core.channels.hasUnsent() ||
      this.parts.hasMore
    )
  }

  /**
   * Frees arena memory: drains every tail now, and has the other shards do so too, since their tails may lie in this
   * arena.
   */
  relieveMemory(): void {
    this.logs.storage.drainer.startAll()
    const { shardIndex, shared } = this.options
    for (let shard = 0; shard < shared.shards; shard++)
      if (shard !== shardIndex) this.core.channels.send(shard, relieve)
  }

  /** Another shard is short of memory, and this one may hold some of its blocks. */
  relieve(): void {
    this.logs.storage.drainer.startAll()
    this.options.onRelieve()
  }

  // --- shutdown ------------------------------------------------------------------------------------------------------

  /**
   * The first step of a shutdown. From now on a write to a full disk fails instead of waiting, and fails the shutdown.
   */
  beginClose(): void {
    this.parts.beginClose()
    this.logs.storage.endPatience()
  }

  /**
   * True when no append waits for the disk, or for the tick that writes it. A clean shutdown waits for this before
   * `close`.
   */
  get isQuiet(): boolean {
    return this.logs.storage.isIdle && this.produces.isIdle
  }

  /**
   * Drains all acknowledged records into segments, so that the next start replays nothing. If there are very many logs,
   * those with few records stay in the journal. Resolves to their number.
   */
  async close(): Promise<number> {
    this.produces.close()
    await this.parts.close()
    return this.logs.close()
  }

  /** Releases everything and finishes nothing. Used after a failure, when the process lives on. */
  async abandon(): Promise<void> {
    this.produces.close()
    this.parts.beginClose()
    // This is not awaited: work in flight may wait for responses that never come.
    void this.parts.close()
    await this.logs.storage.abandon()
  }
}
