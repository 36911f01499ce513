// The options that a shard is started with. server/broker/threads/shard-thread.ts assembles them.

import type { TopicLimits } from '../../base/config/groups/dead-letter-topics.ts'
import type { Arena, ArenaView } from '../../base/memory/arena.ts'
import type { ConnectionUse } from '../../base/model/connection-use.ts'
import type { NotedDeletion } from '../../base/model/controller-calls.ts'
import type { DamageMark } from '../../base/model/damage.ts'
import type { Native } from '../../base/native/contract.ts'
import type { Quotas } from '../../cluster/quota/quotas.ts'
import type { IsrChange } from '../../cluster/replication/isr-tracker.ts'
import type { Authorizer } from '../../cluster/security/authorizer.ts'
import type { OffsetChange, PartitionOffset } from '../../storage/shard-storage/disk/offset-checkpoint.ts'
import type { ShardDirectories } from '../../storage/shard-storage/disk/shard-directory.ts'
import type { UpkeepSetup } from '../../storage/upkeep/upkeep.ts'
import type { Call, CallOwner } from '../api/call.ts'
import type { Background } from './background.ts'
import type { BrokerLinks } from './inter-broker/broker-links.ts'
import type { AreRegistered } from './produce/schema-validation.ts'
import type { SharedMemory } from './shared-memory.ts'

/** The options that `ShardCore` is made of. */
export interface CoreOptions extends Pick<UpkeepSetup, 'settings' | 'env' | 'log'> {
  shardIndex: number
  nodeId: number
  /**
   * Other brokers replicate from this one, so the high watermark waits for the ISR. If omitted, any other replicas in
   * the metadata belong to a cluster that no longer exists, and are not waited for.
   */
  hasFollowers?: boolean
  /** The connections to other brokers. If omitted, the shard follows no partition. */
  links?: BrokerLinks
  /** If omitted, the node has one log directory. */
  directories?: ShardDirectories
  native: Native
  shared: SharedMemory
  arena: Arena
  /** The arenas of all shards by number, including this shard's. */
  arenas: readonly ArenaView[]
  /** Schedules a tick of a thread, which may be this one. */
  wake: (thread: number) => void
}

export interface ShardOptions extends CoreOptions, Omit<UpkeepSetup, 'native'> {
  /**
   * The shard has a thread to itself and no listeners, so nearly all work arrives through the rings. False if omitted.
   */
  hasOnlyRings?: boolean
  /** Decides which topics a regular expression of a consumer group may match. If omitted, all. */
  authorizer?: Authorizer
  /** Dead letters count against these. */
  quotas?: Quotas
  /** The number of starts of this data directory. */
  runEpoch: number
  directory: string
  /** The directory is on a file system in memory. */
  isOnlyMemory: boolean
  /** The log directory has failed, and the shard goes on without it. */
  onDirectoryLost?: (error: Error) => void
  /** The log directory has run out of space for records, or has space again. */
  onDisk?: (isFull: boolean) => void
  /** The log start offsets that deletions have raised, as of the start. */
  logStarts: readonly PartitionOffset[]
  /** Stores new log start offsets of this shard's partitions, and resolves when they are durable. */
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  /**
   * The recovery points of another broker, such as Apache Kafka, that ran on this directory before. Empty if there was
   * none.
   */
  recoveryPoints: readonly PartitionOffset[]
  /** See `LastRun`. */
  lossMs: number
  /** See `ShardRecoveryOptions`. */
  untornTopics: readonly string[]
  /** The offsets up to which the logs are compacted, as of the start. */
  cleanOffsets: readonly PartitionOffset[]
  /** The reactor's doorbell, which the disk queues ring. */
  doorbell: number
  background: Background
  /** Requests ISR changes from the controller; the responses go to `IsrChanges`. If omitted, the ISR never changes. */
  alterIsr?: (changes: readonly IsrChange[]) => void
  /** Has the controller mark replicas as damaged, or remove their marks. If omitted, no replica is fenced. */
  markDamaged?: (marks: readonly DamageMark[]) => void
  onSlowBroker?: (brokerId: number) => void
  /** That follower takes long to get this shard's records. */
  onLateFollower?: (brokerId: number) => void
  /** A fetch from that leader has failed. `error` is null when the failures have ended. */
  onFetchFailure?: (leaderId: number, error: string | null) => void
  /** Takes a producer id from the control thread's pool, or resolves to -1 if none is available now. Never rejects. */
  takeProducerId?: () => Promise<number>
  /** Has all shards forget the producers beyond the node's limit. Never rejects. If omitted, there is no such limit. */
  limitProducers?: () => Promise<void>
  /** Resolves once the topic is in the image, or could not be created. Never rejects. If omitted, none is created. */
  createInternalTopic?: (name: string) => Promise<unknown>
  /** Creates a topic that takes dead letters, and resolves to the error. If omitted, none is created. */
  createDeadLetterTopic?: (name: string, source: TopicLimits) => Promise<number>
  /** Has the controller make the secret for the seals of dead letters. If omitted, none is sealed. */
  ensureSecret?: () => Promise<void>
  /** Has the controller store a deletion that a replica has missed, and resolves to whether it has. Never rejects. */
  noteDeletion?: (deletion: NotedDeletion) => Promise<boolean>
  /** Asks the node's schema registry. If omitted, topics with schema validation reject every batch. */
  areRegistered?: AreRegistered
  /** Returns the methods that a feature's service serves on the control thread. If omitted, there is no such thread. */
  controlOf?: (feature: string) => object | undefined
  /** Called when the broker cannot go on. */
  onFatal: (error: Error) => void
  /** Called when another shard is short of memory. */
  onRelieve: () => void
  /**
   * Receives a connection that the control thread has accepted for this shard or, if `isKnown`, that another shard
   * passes on.
   */
  onAccepted: (descriptor: number, listener: number, addressSlot: number, isKnown: boolean, use: ConnectionUse) => void
  /** If omitted, the shard has no connections. */
  clients?: Clients
  /** See `GroupServices`. If omitted, the shard's metadata is always current. */
  confirmMetadata?: () => Promise<boolean>
}

/** The connections that a shard serves. */
export interface Clients {
  open(): Iterable<ClientConnection>
  close(connection: ClientConnection): void
  /** The watcher sees each Produce and Fetch before it starts, until the returned function is called. */
  watch(watcher: (connection: ClientConnection, call: Call) => void): () => void
}

export interface ClientConnection extends CallOwner {
  readonly clientSoftware: string
  readonly inFlight: number
  /** It has nothing in flight. */
  readonly isQuiet: boolean
  readonly isClosed: boolean
  readonly isClosing: boolean
  /** Yields its requests that have no response yet. */
  calls(): Iterable<Call>
}
