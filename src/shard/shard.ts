// Runs a shard: the start of its partitions, the work of a tick, and their end.
//
// Thread: its worker. `work` runs once a tick, between the reading of sockets and their writing.

import type { MetadataBatch } from '../metadata/image.ts'
import type { Uuid } from '../model/uuid.ts'
import type { MovedLog } from '../storage/log-moves.ts'
import type { RecoveryReport } from '../storage/recovery/shard-recovery.ts'
import type { PartitionRoute } from '../storage/routes.ts'
import type { UnknownPartition } from '../storage/unknown-partition.ts'
import { relieve } from './cross-shard/messages/relieve.ts'
import { ShardParts } from './shard-parts.ts'

export class Shard extends ShardParts {
  applyMetadata(batch: MetadataBatch): void {
    this.image.apply(batch)
    this.replicaDeletions.onMetadataApplied()
    this.isrChanges.onMetadataApplied()
    this.fetches.onMetadataApplied()
    this.metadataWaits.onMetadataApplied()
    this.messages.onMetadataApplied()
  }

  /** Opens this shard's logs, complete up to the last durable record. The metadata is applied before. */
  recover(): Promise<RecoveryReport> {
    return this.logs.recover()
  }

  /** Keeps the journaled records of partitions that metadata lacks. After every shard of the log directory has recovered. */
  recoverStrays(partitions: readonly UnknownPartition[]): Promise<void> {
    return this.logs.recoverStrays(partitions)
  }

  /** Writes the first checkpoint of this run. Not before every shard has recovered: they read those of the last run. */
  checkpoint(): Promise<void> {
    return this.logs.checkpoint()
  }

  /** Starts the journal of this run. Not before every shard has its checkpoint: until then the last run's may be needed. */
  async open(): Promise<void> {
    await this.logs.directory.use(async () => {
      this.logs.storage.open()
      this.logs.manager.removeLeaving()
      this.coordinators.open()
      this.logs.upkeep.open(this.options.env.clock.nowMs())
      this.followers?.open(this.logs.manager.ownRoutes())
    })
  }

  /** The log directory has failed: its partitions say so, and all else goes on. */
  loseDirectory(): void {
    this.logs.directory.lose()
  }

  // --- a partition moves to another shard: see moving-partition.ts ---------------------------------------------------

  /** Whether this shard can give or take a partition now. */
  async mayMovePartitions(checkpointMsMax: number): Promise<boolean> {
    return !this.logs.storage.isFull && this.logs.moves.isDiskQuick(checkpointMsMax)
  }

  /** Every shard does this first. Resolves to false if the partition has to stay where it is. `partitionMoved` follows. */
  async holdPartition(topicId: Uuid, partition: number): Promise<boolean> {
    const route = this.#routeOf(topicId, partition)
    if (route === undefined) return false
    const isHeld = this.moving.hold(route)
    this.followers?.onMoving(route)
    return isHeld
  }

  /** Then the shard that has it. Resolves to false if the partition has to stay. */
  async givePartition(to: number, take: (log: MovedLog) => Promise<void>): Promise<boolean> {
    return this.followers?.isChanging !== true && this.logs.moves.give(this.moving.route!, to, take)
  }

  /** The shard that is to have it takes it. */
  takePartition(log: MovedLog): Promise<void> {
    return this.logs.moves.take(this.moving.route!, log)
  }

  /** At last every shard is told where the partition is. */
  partitionMoved(shard: number): void {
    const { route } = this.moving
    if (route === null) return
    if (route.shard !== shard) this.routes.move(route, shard)
    this.moving.arrive()
    this.followers?.onMoved(route)
  }

  #routeOf(topicId: Uuid, partition: number): PartitionRoute | undefined {
    return this.routes.topicById(topicId)?.partitions[partition]
  }

  /** Before the frames that came are begun: what they wait for counts from now. */
  beginTick(nowMs: number): void {
    this.isTicking = true
    this.tick.read(nowMs)
    this.logs.storage.spareTime.awake(nowMs)
    const wallMs = this.options.env.clock.wallMs()
    this.produces.beginTick(nowMs, wallMs)
    this.logs.rolls.wallMs = wallMs
    this.fetches.nowMs = nowMs
    this.isrChanges.nowMs = nowMs
  }

  /** The tick's work, after the frames that came are begun and before what is to be sent leaves. */
  work(): void {
    const { nowMs } = this.fetches
    this.peers.poll()
    this.produces.run()
    this.logs.storage.work(nowMs)
    if (this.options.hasOnlyPeers && !this.peers.hasMessages()) this.logs.storage.spareTime.giveBack()
    // Other threads go on with what the disk has done, while this one does the rest.
    this.peers.publish()
    this.coordinators.run(nowMs)
    this.logs.upkeep.run(nowMs, this.logs.rolls.wallMs)
    this.commits.run(nowMs)
    this.moving.run(nowMs)
    this.metadataWaits.run(nowMs)
    this.followers?.run(nowMs)
    this.transactions.run(nowMs)
    this.questions.run(nowMs)
    this.replicaDeletions.run(nowMs)
    this.fetches.run()
    this.isrChanges.run(nowMs)
    this.peers.publish()
    this.isTicking = false
  }

  /** All that is to be sent has left. */
  endTick(): void {
    this.logs.storage.spareTime.fallAsleep()
  }

  /** When `work` must run at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return Math.min(
      this.fetches.nextDeadlineMs(),
      this.commits.nextDeadlineMs(),
      this.moving.nextDeadlineMs(),
      this.metadataWaits.nextDeadlineMs(),
      this.replicaDeletions.nextDeadlineMs(),
      this.produces.nextDeadlineMs(),
      this.coordinators.nextDeadlineMs(),
      this.followers?.nextDeadlineMs() ?? Number.POSITIVE_INFINITY,
      this.transactions.nextDeadlineMs(),
      this.questions.nextDeadlineMs(),
      this.logs.storage.nextDeadlineMs(),
      this.logs.upkeep.nextDeadlineMs(),
      this.isrChanges.nextDeadlineMs(),
    )
  }

  /** Whether another tick must come at once. */
  get hasMore(): boolean {
    return (
      this.produces.hasQueued ||
      this.coordinators.hasAppended ||
      this.logs.upkeep.hasMore ||
      this.peers.hasMessages() ||
      this.peers.hasUnsent() ||
      this.fetches.hasResuming
    )
  }

  /**
   * Memory runs short: whatever waits for a good moment to be drained is drained now, also what other shards have
   * appended from here.
   */
  relieveMemory(): void {
    this.logs.storage.drainer.startAll()
    const { shardIndex, shared } = this.options
    for (let peer = 0; peer < shared.shards; peer++) if (peer !== shardIndex) this.peers.tell(peer, relieve)
  }

  /** Another shard is short of memory, of which we may hold some. */
  relieve(): void {
    this.logs.storage.drainer.startAll()
    this.options.onRelieve()
  }

  /** Before the shard is waited for to be quiet: what finds no room on the disk fails now, and the stop with it. */
  beginClose(): void {
    this.followers?.close()
    this.transactions.close()
    this.questions.close()
    this.logs.storage.endPatience()
  }

  /**
   * Everything acknowledged goes into segments; then nothing is left to replay. Of very many logs those with little stay in
   * the journal: resolves to how many. After `beginClose`, once it is quiet.
   */
  async close(): Promise<number> {
    this.produces.close()
    this.coordinators.close()
    await this.followers?.close()
    return this.logs.close()
  }

  /** Nothing more is done: after a failure, when the process lives on. */
  async abandon(): Promise<void> {
    this.produces.close()
    this.coordinators.close()
    // Not awaited, as in `LocalLogs.abandon`.
    this.followers?.close()
    this.transactions.close()
    this.questions.close()
    await this.logs.abandon()
  }

  /** True when no append waits for the disk, or for the tick that takes it there: a clean stop checkpoints then. */
  get isQuiet(): boolean {
    return this.logs.storage.isIdle && this.produces.isIdle
  }
}
