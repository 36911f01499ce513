// What the control thread and a shard say to each other through their message port: all that is not a record batch and
// not urgent. In order, each way.
import type { MessagePort } from 'node:worker_threads'
import type { ActiveProducer, LogSize, PartitionName } from '../api/define-api.ts'
import type { ListenerKind, ServedListener } from '../api/table.ts'
import type { CleaningReport } from '../cleaner/clean-log.ts'
import type { CleaningJob } from '../cleaner/cleaning-job.ts'
import type { Settings } from '../config/settings.ts'
import type { RefusedMarker } from '../coordinator/transactions/contract.ts'
import type { DiskError } from '../lib/env.ts'
import type { ImageCopy } from '../metadata/image.ts'
import type { Caller } from '../model/caller.ts'
import type { Uuid } from '../model/uuid.ts'
import type { PackedMetadata } from '../raft/packed-metadata.ts'
import type { IsrAnswer, IsrChange } from '../replication/isr-tracker.ts'
import type { GroupLags } from '../shard/reports/group-lags.ts'
import type { PartitionLoad } from '../shard/reports/partition-loads.ts'
import type { AllPartitionOffsets } from '../shard/reports/partition-offsets.ts'
import type { SharedMemory } from '../shard/shared-memory.ts'
import type { HeldPartition } from '../shard/transactions/hanging-transactions.ts'
import type { OffsetChange, PartitionOffset } from '../storage/disk/offset-checkpoint.ts'
import type { ShardDirectories } from '../storage/disk/shard-directory.ts'
import type { MovedLog } from '../storage/log-moves.ts'
import type { RecoveryReport } from '../storage/recovery/shard-recovery.ts'
import type { UnknownPartition } from '../storage/unknown-partition.ts'
import type { CleaningState } from '../upkeep/cleaning.ts'
import type { HeldState } from '../upkeep/retention-holds.ts'

/** What a shard's thread is started with. */
export interface ShardData {
  shardIndex: number
  nodeId: number
  /** See `ShardOptions`. */
  hasFollowers: boolean
  beginsTogether: boolean
  clusterId: string
  runEpoch: number
  /** The shard's log directory. */
  directory: string
  directories: ShardDirectories
  settings: Settings
  /** By number. */
  listeners: readonly ServedListener[]
  shared: SharedMemory
  image: ImageCopy
  /** Where partitions begin since records were deleted. */
  logStarts: readonly PartitionOffset[]
  /** Up to where compaction has been. */
  cleanOffsets: readonly PartitionOffset[]
  /** How far another broker had synced the logs that it left; none if there was no other. */
  recoveryPoints: readonly PartitionOffset[]
  /** See `LastRun`. */
  lossMs: number
  /** The wall clock when it was last trusted, before this start; null if it never was. */
  trustedTimeMs: number | null
}

/** What a shard says of this moment. */
export interface ShardState {
  /** By listener number; none for those without a connection. */
  connections: number[]
  requestsInFlight: number
  arenaHeldBytes: number
  groupHeldBytes: number
  /** The clock is doubted (see log/wall-clock-guard.ts). */
  isRetentionHeld: boolean
  heldForGroups: HeldState
  /** Clients can't append (see log/disk-space.ts). */
  isDiskFull: boolean
  cleaning: CleaningState
  /** Transactions that cannot end in a partition. Not all, if there are many. */
  refusedMarkers: readonly RefusedMarker[]
  /** Where readers of committed records wait for long. Not all, if there are many. */
  heldPartitions: readonly HeldPartition[]
}

/** What a shard says at a clean stop. */
export interface ClosedLogs {
  /** Where the logs end that have ever had a record. Empty if logs are left: Apache Kafka cannot be the next one here then. */
  readonly ends: readonly PartitionOffset[]
  /** Of how many there are records in the journal that no segment has. */
  readonly logsLeft: number
}

export type ToShard =
  | { type: 'metadata'; batch: PackedMetadata }
  /** Every shard has recovered, and metadata does not have these: what journals have of them is to be kept. */
  | { type: 'recover-strays'; partitions: readonly UnknownPartition[] }
  /** Every shard has recovered: the checkpoints may be written. */
  | { type: 'checkpoint' }
  /** Every shard has its checkpoint: the journals may be written again. */
  | { type: 'open' }
  /** For metrics, and to see that the thread is not stuck. */
  | { type: 'ask-state' }
  /** For metrics. */
  | { type: 'ask-group-lags'; countMax: number }
  | { type: 'ask-partition-offsets'; countMax: number }
  /** For DescribeLogDirs. */
  | { type: 'ask-log-sizes' }
  /** Finds partitions that may have to move: those that are written at present. */
  | { type: 'ask-partition-loads'; countMax: number }
  /** For DescribeProducers. */
  | { type: 'ask-producers'; id: number; partitions: readonly PartitionName[] }
  /** The stand-in's sockets live on the shard: listen there. */
  | { type: 'listen'; listener: number; address: string; port: number; backlog: number }
  /** The body of an answer; `refusal`: what was sent is no request. */
  | { type: 'answered'; id: number; body: Uint8Array; refusal: string | null }
  | { type: 'offsets-stored'; id: number }
  /** What became of a pass of compaction; null: it was to end before it was done. */
  | { type: 'log-cleaned'; id: number; report: CleaningReport | null; error: Error | null }
  /** -1: none can be had now. */
  | { type: 'producer-id'; id: number; producerId: number }
  | { type: 'topics-created'; id: number; errors: ReadonlyMap<string, number> }
  /** What the controller says to changes that the shard has asked for. */
  | { type: 'isr-altered'; answers: readonly IsrAnswer[] }
  /** A partition is to move to another shard of its log directory: see broker/threads/partition-mover.ts. */
  | { type: 'ask-may-move'; checkpointMsMax: number }
  | { type: 'hold-partition'; topicId: Uuid; partition: number }
  | { type: 'give-partition'; shard: number }
  | { type: 'take-partition'; log: MovedLog }
  /** The other shard has taken it. */
  | { type: 'leave-partition' }
  /** It is with that shard now, whether or not it has moved. */
  | { type: 'partition-moved'; shard: number }
  /** Its connections are shared out among all shards, though their partitions stay. */
  | { type: 'share-connections' }
  /** The shard's log directory has failed, as another one found. */
  | { type: 'lose-directory' }
  /** Nothing more is read from clients. Transactions whose end is certain end in their partitions, on whatever shard, if that takes no time. */
  | { type: 'settle' }
  /** What was begun is done, then the thread is silent. */
  | { type: 'close' }
  /** Every shard is silent. */
  | { type: 'end' }
  /** Nothing is finished: for a shard whose thread can't be ended, since it is the control thread. */
  | { type: 'abandon' }

export type ToControl =
  | { type: 'recovered'; report: RecoveryReport }
  | { type: 'strays-recovered' }
  | { type: 'checkpointed' }
  /** `threadId`: the thread's number in the kernel; null if the system tells none. */
  | { type: 'opened'; threadId: number | null }
  | { type: 'settled' }
  /** The shard's image has everything up to and including `offset`. */
  | { type: 'applied'; offset: number }
  | { type: 'state'; state: ShardState }
  | { type: 'group-lags'; lags: GroupLags }
  | { type: 'partition-offsets'; offsets: AllPartitionOffsets }
  | { type: 'log-sizes'; sizes: readonly LogSize[] }
  | { type: 'partition-loads'; loads: readonly PartitionLoad[] }
  | { type: 'producers'; id: number; producers: readonly (readonly ActiveProducer[])[] }
  | { type: 'listening'; listener: number; port: number }
  | { type: 'listen-failed'; listener: number; message: string }
  /** A request for the control thread, its body's bytes. */
  | {
      type: 'request'
      id: number
      listener: ListenerKind
      apiKey: number
      apiVersion: number
      caller: Caller
      body: Uint8Array
    }
  /** Answered when it is durable. */
  | { type: 'store-log-starts'; id: number; changes: readonly OffsetChange[] }
  | { type: 'store-clean-offsets'; id: number; changes: readonly OffsetChange[] }
  /** The port is for the thread that does it (see cleaning-port.ts). */
  | { type: 'clean-log'; id: number; job: CleaningJob; port: MessagePort }
  /** The shard trusts the wall clock, which says so. */
  | { type: 'time-trusted'; wallMs: number }
  /** False: it would take so long that clients notice. */
  | { type: 'may-move'; mayMove: boolean }
  /** False: the partition has to stay where it is. */
  | { type: 'partition-held'; isHeld: boolean }
  /** As the log rests; null: it has to stay. */
  | { type: 'partition-given'; log: MovedLog | null }
  | { type: 'partition-taken' }
  | { type: 'partition-left' }
  /** The shard needs a producer id. */
  | { type: 'take-producer-id'; id: number }
  | { type: 'create-topics'; id: number; names: readonly string[]; caller: Caller }
  /** Other replicas are to be in sync, of partitions that the shard leads. */
  | { type: 'alter-isr'; changes: readonly IsrChange[] }
  /** The shard's log directory has no room for records, or has some again. */
  | { type: 'disk'; isFull: boolean }
  /** The shard's log directory has failed, and the shard goes on without it. */
  | { type: 'directory-lost'; error: Error }
  | ({ type: 'closed' } & ClosedLogs)
  /** `disk`: what a DiskError says beside its words, which an error loses on the way. */
  | { type: 'fatal'; error: Error; disk: Pick<DiskError, 'operation' | 'path' | 'code'> | null }
