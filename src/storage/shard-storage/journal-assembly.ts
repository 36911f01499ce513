// Assembles the journal of a shard's run, with its files and the parts that clear and resize it.
//
// Owner: the shard.

import { carryBounds, journalFileBytes, journalWriteBytesMax, LIMITS } from '../../base/config/limits.ts'
import { COUNTER } from '../../base/observe/counters.ts'
import type { CheckpointWriter } from '../journal/checkpoint-writer.ts'
import { JournalFiles } from '../journal/files.ts'
import { Journal } from '../journal/journal.ts'
import type { SpareTime } from '../journal/spare-time.ts'
import type { Carrier } from './checkpoint/carrier.ts'
import type { Checkpointer } from './checkpoint/checkpointer.ts'
import { JournalClearer } from './checkpoint/journal-clearer.ts'
import { JournalSizing } from './checkpoint/journal-sizing.ts'
import type { DiskQueues } from './disk/disk-queues.ts'
import type { DiskSpace } from './disk/disk-space.ts'
import type { StorageOptions } from './storage-options.ts'
import type { Commits } from './write/commits.ts'
import type { Drainer } from './write/drainer.ts'
import { JournalProgress } from './write/journal-progress.ts'
import type { OnceThreshold } from './write/once-threshold.ts'

/** The parts of the storage that exist before its journal. */
export interface StorageParts {
  readonly queues: DiskQueues
  readonly drainer: Drainer
  readonly commits: Commits
  readonly carrier: Carrier
  readonly checkpointer: Checkpointer
  readonly checkpointWriter: CheckpointWriter
  readonly threshold: OnceThreshold
  readonly spareTime: SpareTime
  readonly space: DiskSpace
  readonly onFailure: (error: Error) => void
}

export interface JournalParts {
  readonly journal: Journal
  readonly files: JournalFiles
  readonly clearer: JournalClearer
  /** It is null if the journal cannot grow. */
  readonly sizing: JournalSizing | null
}

export function assembleJournal(options: StorageOptions, parts: StorageParts): JournalParts {
  const { shardIndex, env, native, directory, journalBytes, runEpoch, arena, isOnlyMemory } = options
  const { counters, histograms, tick, onWriteDurable, wake } = options
  const { queues, drainer, commits, carrier, checkpointer, checkpointWriter, threshold, spareTime, space, onFailure } =
    parts
  const fileBytes = journalFileBytes(journalBytes)
  const writeBytesMax = journalWriteBytesMax(journalBytes)
  const journal: Journal = new Journal({
    shard: shardIndex,
    runEpoch,
    fileBytes,
    writeBytesMax,
    arena,
    queue: queues.openJournalQueue(writeBytesMax),
    progress: queues.progress[0]!,
    ring: queues.openRing(),
    checksum: native.crc32c,
    checkpointGeneration: () => checkpointWriter.generation,
    oldestSequence: () => drainer.oldestSequence,
    supply: (journal) => commits.supply(journal),
    listener: new JournalProgress({
      journal: () => journal,
      drainer,
      threshold,
      counters,
      histograms,
      tick,
      onWriteDurable,
      onFileFull: () => {
        sizing?.onFileFull()
        clearer.start()
      },
      onFailure,
    }),
    carried: carrier,
    spareTime,
  })
  const onResized = () => {
    counters.set(COUNTER.journalSizeBytes, files.count * fileBytes)
    wake()
  }
  const files: JournalFiles = new JournalFiles({
    disk: env.disk,
    directory,
    shard: shardIndex,
    checksum: native.crc32c,
    runEpoch,
    fileBytes,
    isOnlyMemory,
    directUnitOf: native.directUnitOf,
    onOpened: (file, unitBytes) => {
      journal.addFile(file, unitBytes)
      onResized()
    },
    onFailure,
  })
  const clearer = new JournalClearer({
    drainer,
    carrier,
    checkpointer,
    bounds: carryBounds(journalBytes),
    // A retired file may have a journal write in flight.
    sequenceToDrain: () => Math.min(journal.files.sequenceToDrain, journal.unsyncedSequence),
    wake,
    onFailure,
  })
  const filesMax = Math.floor(options.journalBytesMax / fileBytes)
  const mayGrow = filesMax > LIMITS.journalFiles && !isOnlyMemory
  const onRetiring = () => clearer.start()
  const sizing = mayGrow
    ? new JournalSizing({ journal, files, space, fileBytes, filesMax, onRetiring, onResized })
    : null
  return { journal, files, clearer, sizing }
}
