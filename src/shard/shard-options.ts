// The options that a shard is started with. Its thread puts them together: see broker/threads/shard-thread.ts.

import type { Arena, ArenaView } from '../memory/arena.ts'
import type { Native } from '../native/contract.ts'
import type { IsrChange } from '../replication/isr-tracker.ts'
import type { OffsetChange, PartitionOffset } from '../storage/disk/offset-checkpoint.ts'
import type { ShardDirectories } from '../storage/disk/shard-directory.ts'
import type { UpkeepSetup } from '../upkeep/upkeep.ts'
import type { Background } from './background.ts'
import type { BrokerLinks } from './inter-broker/broker-links.ts'
import type { SharedMemory } from './shared-memory.ts'

export interface ShardOptions extends UpkeepSetup {
  shardIndex: number
  nodeId: number
  /**
   * Other brokers fetch from this one, so the high watermark waits for those in sync. Not given: metadata that names others is of a
   * cluster that is no more, and nobody is waited for.
   */
  hasFollowers?: boolean
  /** A light load is expected, so the first partitions begin on one shard: see `Routes.beginTogether`. */
  beginsTogether?: boolean
  /** The shard has a thread to itself, and no sockets: only other threads come, by their rings. Not given: others may come. */
  hasOnlyPeers?: boolean
  /** Connections to the brokers that this one follows. Not given: it follows none. */
  links?: BrokerLinks
  /** Counts the starts of this data directory. */
  runEpoch: number
  directory: string
  /** Its files take memory, and no disk. */
  isOnlyMemory: boolean
  /** Not given: there is one log directory. */
  directories?: ShardDirectories
  /** The log directory has failed, and the shard goes on without it. */
  onDirectoryLost?: (error: Error) => void
  /** The log directory has no room for records, or has some again. */
  onDisk?: (isFull: boolean) => void
  native: Native
  shared: SharedMemory
  arena: Arena
  /** Where partitions begin since records were deleted, as of the start. */
  logStarts: readonly PartitionOffset[]
  /** The same for partitions of this shard, from now on; durable when it resolves. */
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  /** How far another broker had synced the logs that it left. */
  recoveryPoints: readonly PartitionOffset[]
  /** See `LastRun`. */
  lossMs: number
  /** Up to where compaction has been, as of the start. */
  cleanOffsets: readonly PartitionOffset[]
  /** Every shard's by number, the own one in its place. */
  arenas: readonly ArenaView[]
  /** The reactor's, which the disk queues ring. */
  doorbell: number
  background: Background
  /** Asks the controller for other replicas in sync; then `Shard.isrChanges.onAnswers`. Not given: they stay as they are. */
  alterIsr?: (changes: readonly IsrChange[]) => void
  /** Takes a producer id from the control thread's pool. Resolves to -1 if there is none now. Never rejects. Not given: there are none. */
  takeProducerId?: () => Promise<number>
  /** Has a thread tick soon: another one, or this. */
  wake: (thread: number) => void
  /** The broker can't go on. */
  onFatal: (error: Error) => void
  /** Memory of another shard is short. */
  onRelieve: () => void
  /** A connection that the control thread accepted for this shard; or, if it `isKnown`, that another one gives it. */
  onAccepted: (descriptor: number, listener: number, addressSlot: number, isKnown: boolean) => void
}
