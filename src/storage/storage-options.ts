// The options of a shard's storage.
import type { Env } from '../lib/env.ts'
import type { PatientDisk } from '../lib/patient-disk.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { Arena, ArenaView } from '../memory/arena.ts'
import type { DescriptorHolds } from '../memory/descriptor-holds.ts'
import type { Native } from '../native/contract.ts'
import type { Counters } from '../observe/counters.ts'
import type { Histograms, TickClock } from '../observe/histograms.ts'
import type { Log } from '../observe/log.ts'
import type { OffsetChange } from './disk/offset-checkpoint.ts'

export interface StorageOptions {
  shardIndex: number
  /** How many shards have the same log directory, this one too. */
  shards: number
  runEpoch: number
  directory: string
  /** The directory's files take memory, and no disk. */
  isOnlyMemory: boolean
  journalBytes: number
  /** The journal may grow to this. */
  journalBytesMax: number
  /** Open at a time. */
  segmentFilesMax: number
  /** For the indexes of segments that are written no more. */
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
  /** In Kafka's own checkpoint. */
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  /** The journal has synced what it had of some logs. */
  onWriteDurable: () => void
  /** There is no room for records, or some again. */
  onFull?: (isFull: boolean) => void
  /** The log directory has failed. Once. */
  onFailure: (error: Error) => void
  log: Log
  /** Has a tick run soon. */
  wake: () => void
}
