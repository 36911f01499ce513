// Runs a shard: the recovery of its partitions, the work of each tick, and the shutdown.
//
// Thread: the shard's. `work` runs once a tick, after the sockets are read and before they are written. The write path
// (rings, produce requests, storage) is called by name. All other parts are driven through the list `ShardParts.parts`.

import { COUNTER } from '../../base/observe/counters.ts'
import type { ImageCopy, MetadataBatch } from '../../cluster/metadata/image.ts'
import type { RecoveryReport } from '../../storage/shard-storage/recovery/shard-recovery.ts'
import type { Survey } from '../../storage/shard-storage/recovery/survey.ts'
import type { RoutesStart } from '../../storage/shard-storage/routes.ts'
import type { UnknownPartition } from '../../storage/shard-storage/unknown-partition.ts'
import type { ChangingShard } from './changes/changing-shard.ts'
import { ShardChanges } from './changes/shard-changes.ts'
import { relieve } from './cross-shard/messages/relieve.ts'
import { PartitionUsers } from './partition-users.ts'
import type { RelocatingShard } from './relocation/relocating-shard.ts'
import { ShardRelocation } from './relocation/shard-relocation.ts'
import { drainsMaxOf } from './reports/closed-logs.ts'
import { ShardParts } from './shard-parts.ts'

export class Shard extends ShardParts {
  readonly #users = new PartitionUsers(this, this.moving)
  /** The steps by which partitions move, and by which shards begin and end. */
  readonly changes: ChangingShard = new ShardChanges(this, this.#users)
  /** The steps by which a partition is copied to another log directory. */
  readonly relocation: RelocatingShard = new ShardRelocation({
    ...this.core,
    copyDisk: this.options.env.disk,
    logs: this.logs,
  })

  /** See `PartitionUsers`. */
  betweenMoves<Result>(measure: () => Result | Promise<Result>): Promise<Result> {
    return this.#users.betweenMoves(measure)
  }

  /** Takes the first metadata image. */
  begin(image: ImageCopy, start: RoutesStart): void {
    this.routes.begin(start, () => this.image.begin(image))
  }

  /**
   * With `hasMore`, further metadata is waiting to be applied. The fetches that wait for metadata then wait on, because
   * each would read all its partitions again after every slice of a failover.
   */
  applyMetadata(batch: MetadataBatch, hasMore = false): void {
    this.image.apply(batch)
    this.parts.onMetadataApplied(hasMore ? this.reading.fetches : null)
  }

  /** Opens this shard's logs and recovers them up to the last durable record. The metadata must be applied first. */
  recover(survey: Survey | null = null): Promise<RecoveryReport> {
    return this.logs.recover(survey)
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
      if (!this.logs.storage.isOpen) this.logs.storage.open()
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

  // --- a tick --------------------------------------------------------------------------------------------------------

  /** Called before the requests of this tick are decoded. Their timeouts count from `nowMs`. */
  beginTick(nowMs: number): void {
    this.isTicking = true
    this.core.tick.read(nowMs)
    this.logs.storage.spareTime.awake(nowMs)
    const wallMs = this.options.env.clock.wallMs()
    const stampMs = this.core.time.stampMs(nowMs, wallMs)
    this.produces.beginTick(nowMs, wallMs, stampMs)
    this.logs.rolls.wallMs = stampMs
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
    this.parts.run(nowMs)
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
    for (const shard of this.routes.shards.running)
      if (shard !== this.options.shardIndex) this.core.channels.send(shard, relieve)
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
   * Drains all acknowledged records into segments, so that the next start replays nothing. If more than `drainsMax`
   * logs need that, those with few records stay in the journal. Resolves to their number.
   */
  async close(drainsMax = drainsMaxOf(this.options.settings)): Promise<number> {
    this.produces.close()
    await this.parts.close()
    return this.logs.close(drainsMax)
  }

  /** Takes the place of a shutdown for a shard that ends while its node goes on. Nothing uses it any more. */
  async retire(): Promise<void> {
    const { directory, storage } = this.logs
    this.beginClose()
    this.produces.close()
    await this.parts.close()
    await directory.use(() => directory.unlessLost(storage.retire(), undefined))
    for (const gauge of [COUNTER.fetchSessions, COUNTER.journalSizeBytes, COUNTER.fill]) this.counters.set(gauge, 0)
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
