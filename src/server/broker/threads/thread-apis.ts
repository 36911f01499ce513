// Everything that the control thread and a shard call on each other over their message port (base/lib/thread-calls.ts).
// Record batches and urgent messages go through the rings instead.
//
// A new report or command is a method of `ShardApi`, implemented in shard-thread.ts. A new service of the control
// thread is a method of `ControlApi`, implemented in shard-launcher.ts. An error that a method throws ends the broker,
// unless its comment says "Rejects".

import type { MessagePort } from 'node:worker_threads'
import type { TopicLimits } from '../../../base/config/groups/dead-letter-topics.ts'
import type { Settings } from '../../../base/config/settings.ts'
import type { DiskError } from '../../../base/lib/env.ts'
import type { NotedDeletion } from '../../../base/model/controller-calls.ts'
import type { DamageMark, DamageReport, LossAcceptance, LossRefusal } from '../../../base/model/damage.ts'
import type { StrandedPartition } from '../../../base/model/health/links.ts'
import type { Traffic } from '../../../base/model/private-calls.ts'
import type { LogLevel } from '../../../base/observe/log.ts'
import type { JwtVerdict } from '../../../base/sasl/server/exchange.ts'
import type { BrokenLink } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import type { ImageCopy } from '../../../cluster/metadata/image.ts'
import type { PackedMetadata } from '../../../cluster/raft/packed-metadata.ts'
import type { IsrChange, IsrChangeResponse } from '../../../cluster/replication/isr-tracker.ts'
import type { ClientMetrics } from '../../../services/telemetry/client-telemetry.ts'
import type { CleaningReport } from '../../../storage/cleaner/clean-log.ts'
import type { CleaningJob } from '../../../storage/cleaner/cleaning-job.ts'
import type { Slot } from '../../../storage/journal/checkpoint.ts'
import type { ProducerCaps, ProducerCensus } from '../../../storage/log/producers/producer-shares.ts'
import type { OffsetChange, PartitionOffset } from '../../../storage/shard-storage/disk/offset-checkpoint.ts'
import type { ShardDirectories } from '../../../storage/shard-storage/disk/shard-directory.ts'
import type { RecoveryReport } from '../../../storage/shard-storage/recovery/shard-recovery.ts'
import type { JournalSurvey, Survey } from '../../../storage/shard-storage/recovery/survey.ts'
import type { RoutesStart } from '../../../storage/shard-storage/routes.ts'
import type { UnknownPartition } from '../../../storage/shard-storage/unknown-partition.ts'
import type { ConnectionList } from '../../api/connection-list.ts'
import type { ActiveProducer, LogSize, PartitionName } from '../../api/define-api.ts'
import type { ControlThreadRequests } from '../../net/cold-requests.ts'
import type { ChangingShard } from '../../shard/changes/changing-shard.ts'
import type { AreRegistered } from '../../shard/produce/schema-validation.ts'
import type { RelocatingShard } from '../../shard/relocation/relocating-shard.ts'
import type { ClosedLogs } from '../../shard/reports/closed-logs.ts'
import type { GroupSizes } from '../../shard/reports/group-sizes.ts'
import type { ScrapedLags } from '../../shard/reports/lag-scrapes.ts'
import type { LedTraffic } from '../../shard/reports/led-traffic.ts'
import type { AllPartitionOffsets } from '../../shard/reports/partition-offsets.ts'
import type { ShardState } from '../../shard/reports/shard-state.ts'
import type { SharedMemory } from '../../shard/shared-memory.ts'
import type { NodeTls } from '../security/certificates.ts'
import type { CallFeature } from './feature-calls.ts'

/** The first message to a shard's thread. `ShardOptions` explains the members that both have. */
export interface ShardData {
  shardIndex: number
  nodeId: number
  hasFollowers: boolean
  /** The shard begins in a running node. */
  isLate: boolean
  clusterId: string
  runEpoch: number
  directory: string
  directories: ShardDirectories
  settings: Settings
  /** The index of a listener is its number. */
  listenerNames: readonly string[]
  tls: NodeTls
  ownDecoyKey: string
  shared: SharedMemory
  logStarts: readonly PartitionOffset[]
  cleanOffsets: readonly PartitionOffset[]
  recoveryPoints: readonly PartitionOffset[]
  lossMs: number
  untornTopics: readonly string[]
}

/** The methods of a shard that the control thread calls. */
export interface ShardApi {
  // The start, in this order. Every shard finishes a step before any shard begins the next: see server/shard/shard.ts.
  surveyCheckpoints(): Promise<readonly Slot[] | null>
  surveyJournals(slots: readonly Slot[]): Promise<readonly JournalSurvey[] | null>
  begin(image: ImageCopy, start: RoutesStart): void
  recover(survey: Survey | null): Promise<RecoveryReport>
  recoverStrays(partitions: readonly UnknownPartition[]): Promise<void>
  checkpoint(): Promise<void>
  /** Resolves to the kernel's id of the thread, or to null if the system has none. */
  open(): Promise<number | null>
  /** A shard that begins in a running node takes this step first, and then only `begin` and `open`. */
  openEmpty(): Promise<void>
  /**
   * Only for the stand-in, whose sockets live on the shard. Returns the bound port. Rejects if the address cannot be
   * bound.
   */
  listen(listener: number, address: string, port: number, backlog: number): Promise<number>
  /** Takes a socket where the ring from the control thread belongs to the engine. */
  accept(descriptor: number, listener: number, addressSlot: number): void

  // Events.
  /** Resolves when the slice is applied. The shard ticks between long ones. */
  applyMetadata(slice: PackedMetadata): Promise<void>
  /** Delivers the controller's responses to `ControlApi.alterIsr`. */
  onIsrAltered(responses: readonly IsrChangeResponse[]): void
  /** The node has new certificates, for the connections that open from now on. */
  renewCertificates(tls: NodeTls): void
  /** These are all signing keys of bearer tokens that their providers have withdrawn. */
  withdrawKeys(keyIds: readonly string[]): void
  setLogLevel(level: LogLevel): void
  /** Another thread found that the shard's log directory has failed. */
  loseDirectory(): void
  onBrokenLinks(links: readonly BrokenLink[]): void

  // Reports.
  /** A result also proves that the thread is not stuck. */
  state(): ShardState
  groupLags(): Promise<ScrapedLags>
  groupSizes(): Promise<GroupSizes>
  clientMetrics(): ClientMetrics
  partitionOffsets(): Promise<AllPartitionOffsets>
  topicSizes(): Promise<ReadonlyMap<string, number>>
  /** It has the traffic since the last call, so each result must reach `NodeTraffic` exactly once. */
  takeTraffic(): readonly Traffic[]
  connections(): ConnectionList
  /** It has the traffic since the last call. */
  ledTraffic(): Promise<LedTraffic>
  /** Resolves to why the broker of that id and cluster does not respond at its inter-broker address, or to null. */
  probe(brokerId: number, clusterId: string): Promise<string | null>
  strandedPartitions(): readonly StrandedPartition[]
  /** Whether the in-sync followers have every record that this shard has acknowledged. */
  isAllReplicated(): boolean
  /** For DescribeLogDirs. */
  logSizes(): readonly LogSize[]
  damage(isComplete: boolean): DamageReport
  /** See `LocalLogs`. */
  acceptLosses(acceptances: readonly LossAcceptance[]): Promise<(LossRefusal | undefined)[]>
  /** For DescribeProducers: one list for each partition, empty if another shard owns it. */
  activeProducers(partitions: readonly PartitionName[]): readonly (readonly ActiveProducer[])[]
  /** See `ProducerLimit` for these two. */
  countProducers(): Promise<ProducerCensus>
  forgetProducers(caps: ProducerCaps): Promise<void>
  /** It sees all metadata that the control thread had when it called. */
  callFeature: CallFeature

  /** Deals the connections to these shards. */
  shareConnections(shards: readonly number[]): void
  /** Takes a step of `ChangingShard`. */
  change(step: keyof ChangingShard, args: readonly unknown[]): Promise<unknown>
  /** Takes a step of `RelocatingShard`. */
  relocate(step: keyof RelocatingShard, args: readonly unknown[]): Promise<unknown>

  // The shutdown, in this order, and again step by step on all shards.
  /** Closes the client connections, and gives decided transactions a moment to write their markers on any shard. */
  settle(): Promise<void>
  /** Makes the appends in flight durable. Resolves to the number of logs with records that no segment has. */
  beginClose(): Promise<number>
  /** Drains those, or only the large ones if there are more. The shard wakes no other thread afterwards. */
  close(drainsMax: number): Promise<ClosedLogs>
  /** Takes the place of those three steps for a shard that ends in a running node. */
  retire(): Promise<void>
  /** Closes the port, which ends a worker thread. */
  end(): void
  /**
   * Releases everything and finishes nothing. It replaces `Worker.terminate` for a shard that runs on the control
   * thread.
   */
  abandon(): void
}

/** The methods of the control thread that a shard calls. */
export interface ControlApi extends ControlThreadRequests {
  /** Resolves to -1 if no producer id is available now. */
  takeProducerId(): Promise<number>
  createDeadLetterTopic(name: string, source: TopicLimits): Promise<number>
  ensureSecret(): Promise<void>
  noteDeletion(deletion: NotedDeletion): Promise<boolean>
  /** Only the shards of a node with a schema registry call it. */
  areRegistered: AreRegistered
  /** Rejects if the feature's method does. */
  callFeature: CallFeature
  verifyJwt(listenerName: string, token: string): Promise<JwtVerdict>
  /** Both resolve when the checkpoint file is durable, or its log directory has failed. */
  storeLogStarts(changes: readonly OffsetChange[]): Promise<void>
  storeCleanOffsets(changes: readonly OffsetChange[]): Promise<void>
  /**
   * Runs a compaction pass on a cleaner thread, which gets `port`. Resolves to null if it was cancelled. Rejects if it
   * failed.
   */
  cleanLog(job: CleaningJob, port: MessagePort): Promise<CleaningReport | null>
  /** Requests ISR changes for partitions that the shard leads. `ShardApi.onIsrAltered` follows. */
  alterIsr(changes: readonly IsrChange[]): void
  /** See `Membership`. */
  markDamaged(marks: readonly DamageMark[]): void
  /** Resolves to whether every shard is proven to have all metadata that was committed before the call. */
  confirmMetadata(): Promise<boolean>
  /** See `ProducerLimit.enforce`. */
  limitProducers(): Promise<void>

  /** The shard has applied the metadata up to and including `offset`. */
  onApplied(offset: number): void
  /** The first shard says that `ShardScaler.freeVacated` has work to do. */
  onVacated(): void
  /** The shard's log directory has run out of space for records, or has space again. */
  onDisk(isFull: boolean): void
  /**
   * That broker's replicas, or this one's own, are far slower than the others of the partitions that the shard leads.
   */
  onSlowBroker(brokerId: number): void
  /** See `ShardOptions` for these two. */
  onLateFollower(brokerId: number): void
  onFetchFailure(leaderId: number, error: string | null): void
  /** The shard's log directory has failed, and the shard goes on without it. */
  onDirectoryLost(error: Error): void
  /** The broker cannot go on. `disk` carries the members of a `DiskError`, which a structured clone drops. */
  onFatal(error: Error, disk: Pick<DiskError, 'operation' | 'path' | 'code'> | null): void
}
