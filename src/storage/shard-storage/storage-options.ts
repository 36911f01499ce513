// The options of a shard's storage.
import type { Env } from '../../base/lib/env.ts'
import type { PatientDisk } from '../../base/lib/patient-disk.ts'
import type { Arena, ArenaView } from '../../base/memory/arena.ts'
import type { DescriptorHolds } from '../../base/memory/descriptor-holds.ts'
import type { Native } from '../../base/native/contract.ts'
import type { Counters } from '../../base/observe/counters.ts'
import type { Histograms, TickClock } from '../../base/observe/histograms.ts'
import type { Log } from '../../base/observe/log.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { OffsetChange } from './disk/offset-checkpoint.ts'
import type { DiskWork } from './write/once-threshold.ts'

export interface StorageOptions {
  shardIndex: number
  /** The shard's position among those of its log directory, and their number when it begins. */
  position: number
  shards: number
  runEpoch: number
  directory: string
  /** The directory is on a file system in memory. */
  isOnlyMemory: boolean
  journalBytes: number
  /** The size to which the journal may grow under load. */
  journalBytesMax: number
  /** The setting `millrace.write.once.bytes`. */
  onceBytes: number | null
  /** Returns what the other shards of the log directory have written. */
  workOfOthers?: () => DiskWork
  /** The most segment files that are open at a time. */
  segmentFilesMax: number
  /** The memory for the indexes of sealed segments. */
  indexBytesMax: number
  /** Whether the journal may use io_uring. */
  isRingWanted: boolean
  env: Env & { readonly disk: PatientDisk }
  native: Native
  arena: Arena
  arenas: readonly ArenaView[]
  holds: DescriptorHolds
  doorbell: number
  counters: Counters
  histograms: Histograms
  tick: TickClock
  logs: () => Iterable<PartitionLog>
  /** Writes log start offsets to Kafka's `log-start-offset-checkpoint`. */
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  /** Called after each journal write is fsynced. */
  onWriteDurable: () => void
  /** Called when the disk becomes full, and when it has room again. */
  onFull?: (isFull: boolean) => void
  /** Called once, when the log directory has failed. */
  onFailure: (error: Error) => void
  log: Log
  /** Schedules a tick. */
  wake: () => void
}
