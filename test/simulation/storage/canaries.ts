// Bugs that are injected into the storage on purpose. Each must be found, or the campaign checks the wrong things.

import { DISK_ALIGNED, DISK_SYNC, DISK_UNCACHED } from '../../../src/base/native/contract.ts'
import { HighWatermarkTracker } from '../../../src/cluster/replication/high-watermark.ts'
import { BatchCheck } from '../../../src/storage/journal/batch-check.ts'
import { FileRotation } from '../../../src/storage/journal/file-rotation.ts'
import { JournalFiles } from '../../../src/storage/journal/files.ts'
import { Journal } from '../../../src/storage/journal/journal.ts'
import { CheckpointMarks } from '../../../src/storage/log/checkpoint-marks.ts'
import { ENTRY_INTENT, ENTRY_LOG_START } from '../../../src/storage/log/entry-kinds.ts'
import { PartitionLog } from '../../../src/storage/log/partition-log.ts'
import { restoreProducers, storeProducers } from '../../../src/storage/log/producers/stored-producers.ts'
import { Transactions } from '../../../src/storage/log/producers/transactions.ts'
import { indexTurns } from '../../../src/storage/log/segment/index-turns.ts'
import type { Segment } from '../../../src/storage/log/segment/segment.ts'
import { RowChanges, RowSnapshot } from '../../../src/storage/shard-storage/checkpoint/row-changes.ts'
import { DiskSpace } from '../../../src/storage/shard-storage/disk/disk-space.ts'
import { DiskWriter } from '../../../src/storage/shard-storage/disk/disk-writer.ts'
import { Placement } from '../../../src/storage/shard-storage/placement.ts'
import { Storage } from '../../../src/storage/shard-storage/storage.ts'
import { DirectWrites } from '../../../src/storage/shard-storage/write/direct-writes.ts'
import { Drainer } from '../../../src/storage/shard-storage/write/drainer.ts'
import { EntryCollector } from '../../../src/storage/shard-storage/write/journal-entries.ts'
import { JournalEntryWriter } from '../../../src/storage/shard-storage/write/journal-entry-writer.ts'
import { OnceWrite } from '../../../src/storage/shard-storage/write/once-write.ts'
import { PageCacheUse } from '../../../src/storage/shard-storage/write/page-cache-use.ts'
import { SegmentSyncs } from '../../../src/storage/shard-storage/write/segment-syncs.ts'
import { FakeDisk, FakeFile } from '../../cluster/raft/fake-disk.ts'
import type { Canary } from '../canary.ts'
import { FakeQueue } from '../fake-queue.ts'
import { around, replaceMethod, together } from '../replace-method.ts'
import { History } from './history.ts'

const LOSES_SYNCED = /ends at \d+, but was synced to/
const FOUND_DAMAGED = /is found damaged/
const TAKES_GARBAGE = /\.log: (bad CRC|no whole batch)/
const UNREPORTED = /with corruption that was not reported/
const NOT_DURABLE = /is served, but not durable/
const FORGETS_PRODUCER = /the last batch of producer \d+, at \d+, is not known/

const nothing = () => (): void => undefined
const asyncNothing = () => async (): Promise<void> => undefined

/** Makes fsync do nothing for all other paths. */
const syncOnly = (isSynced: (path: string) => boolean) =>
  replaceMethod(
    FakeFile.prototype,
    'syncNow',
    (original: () => void) =>
      function (this: FakeFile): void {
        if (isSynced(this.path)) original.call(this)
      },
  )

export const CANARIES: Readonly<Record<string, Canary>> = {
  'acknowledged-before-fsync': {
    breaks: LOSES_SYNCED,
    hint: 16,
    install: () =>
      around(FakeQueue.prototype, 'filesToSync', (original, _queue, group) =>
        (group[0].flags & DISK_ALIGNED) !== 0 ? [] : original(group),
      ),
  },
  'checkpoint-before-segment-fsync': {
    breaks: NOT_DURABLE,
    install: () => replaceMethod(Drainer.prototype, 'syncAll', asyncNothing),
  },
  'flush-without-fsync': {
    breaks: LOSES_SYNCED,
    hint: 39,
    install: () => replaceMethod(SegmentSyncs.prototype, 'sync', asyncNothing),
  },
  'reference-before-earlier-segments-are-synced': {
    breaks: FOUND_DAMAGED,
    install: () => replaceMethod(SegmentSyncs.prototype, 'syncTo', asyncNothing),
  },
  'reference-before-fsync': {
    breaks: FOUND_DAMAGED,
    install: () =>
      replaceMethod(
        DiskWriter.prototype,
        'submit',
        (original: DiskWriter['submit']) =>
          function (this: DiskWriter, ...args: Parameters<DiskWriter['submit']>): boolean {
            const [descriptor, position, slices, sliceCount, flags, task] = args
            const isWrite = sliceCount > 0
            return original.call(
              this,
              descriptor,
              position,
              slices,
              sliceCount,
              isWrite ? flags & ~DISK_SYNC : flags,
              task,
            )
          },
      ),
  },
  'committed-before-its-intent': {
    breaks: LOSES_SYNCED,
    hint: 639_543_544,
    install: () =>
      around(OnceWrite.prototype, 'onSegmentsSynced', (original, write) => {
        write.onIntentDurable()
        original()
      }),
  },
  'committed-by-its-intent-alone': {
    breaks: LOSES_SYNCED,
    install: () =>
      around(OnceWrite.prototype, 'onIntentDurable', (original, write) => {
        write.onSegmentsSynced()
        original()
      }),
  },
  'intent-ignored': {
    breaks: LOSES_SYNCED,
    install: () =>
      around(EntryCollector.prototype, 'note', (original, _collector, entry, isInRows) => {
        if (entry.kind !== ENTRY_INTENT) original(entry, isInRows)
      }),
  },
  'intent-trusted-across-a-checkpoint': {
    breaks: LOSES_SYNCED,
    hint: 639_543_582,
    install: () => replaceMethod(RowChanges.prototype, 'snapshotCount', () => () => 0),
  },
  'written-once-before-its-row': {
    breaks: /is found damaged|but was synced to/,
    install: () => replaceMethod(CheckpointMarks.prototype, 'isRowCurrent', () => () => true),
  },
  'page-cache-trusted-after-failed-fsync': {
    breaks: NOT_DURABLE,
    hint: 136,
    install: () => replaceMethod(FakeFile.prototype, 'evict', nothing),
  },
  'torn-journal-write-replayed': {
    breaks: TAKES_GARBAGE,
    hint: 582_492_733,
    install: () => replaceMethod(BatchCheck.prototype, 'isIntact', () => () => true),
  },
  // With sectors that reach the disk in order, an intact last batch would prove the ones before it.
  'sectors-taken-for-ordered': {
    breaks: TAKES_GARBAGE,
    hint: 639_543_571,
    install: () => {
      let writeEnd = 0
      return together(
        around(BatchCheck.prototype, 'beginWrite', (original, _check, end) => {
          writeEnd = end
          original(end)
        }),
        around(BatchCheck.prototype, 'isIntact', (original, _check, offset, entry) => {
          return offset + entry.length < writeEnd || original(offset, entry)
        }),
      )
    },
  },
  'journal-never-sealed': {
    breaks: UNREPORTED,
    hint: 582_492_743,
    install: () => replaceMethod(JournalFiles.prototype, 'seal', asyncNothing),
  },
  'manifest-never-written': {
    breaks: UNREPORTED,
    hint: 582_492_741,
    install: () =>
      around(FakeFile.prototype, 'writeNow', (original, file, bytes, position) => {
        if (!file.path.endsWith('.manifest')) original(bytes, position)
      }),
  },
  'direct-before-its-row': {
    breaks: /is not at \d+, but undefined/,
    hint: 639_543_522,
    install: () => replaceMethod(CheckpointMarks.prototype, 'hasWalkedRow', () => () => true),
  },
  'round-fsyncs-only-its-last-file': {
    breaks: FOUND_DAMAGED,
    hint: 26,
    install: () =>
      replaceMethod(
        FakeQueue.prototype,
        'filesToSync',
        (original: FakeQueue['filesToSync']) =>
          function (this: FakeQueue, ...[group]: Parameters<FakeQueue['filesToSync']>): number[] {
            return original.call(this, group[0]!.bytes.length > 0 ? group.slice(-1) : group)
          },
      ),
  },
  'uncached-write-taken-for-synced': {
    breaks: NOT_DURABLE,
    install: () => {
      const uncached = new WeakSet<Segment>()
      const undoWrite = replaceMethod(
        PageCacheUse.prototype,
        'flagsOf',
        (original: PageCacheUse['flagsOf']) =>
          function (this: PageCacheUse, log: PartitionLog, ...rest: [number, boolean, boolean]): number {
            const flags = original.call(this, log, ...rest)
            if (flags & DISK_UNCACHED) uncached.add(log.tail!.at(0).segment)
            return flags
          },
      )
      const undoSync = replaceMethod(
        Drainer.prototype,
        'onWritten',
        (original: Drainer['onWritten']) =>
          function (this: Drainer, segment: Segment): void {
            if (!uncached.delete(segment)) original.call(this, segment)
          },
      )
      return () => {
        undoWrite()
        undoSync()
      }
    },
  },
  'batches-left-for-readers-taken-for-new': {
    breaks: /is found damaged|ends at \d+, but was synced to/,
    hint: 639_543_519,
    install: () =>
      replaceMethod(
        Drainer.prototype,
        'start',
        (original: Drainer['start']) =>
          async function (this: Drainer, ...[log, endOffset]: Parameters<Drainer['start']>): Promise<void> {
            await original.call(this, log, endOffset)
            if (!log.isDirect && !log.isClosed) this.onJournaled(log)
          },
      ),
  },
  'grown-journal-file-without-durable-name': {
    breaks: FOUND_DAMAGED,
    install: () =>
      replaceMethod(
        FakeDisk.prototype,
        'syncDirectory',
        (original: FakeDisk['syncDirectory']) =>
          async function (this: FakeDisk, path: string): Promise<void> {
            const live = this.names
            const durable = this.durableNames
            const isForGrown = [...live.keys()].some((name) => /journal-[4-7]$/.test(name) && !durable.has(name))
            if (path !== 'data' || !isForGrown) await original.call(this, path)
          },
      ),
  },
  'journal-shrinks-before-its-checkpoint': {
    breaks: /is found damaged|before any crash: write the journal/,
    hint: 68,
    install: () => {
      // A checkpoint that is asked for at the same time would usually be quicker than the removal.
      const hasShrunk = new WeakSet<FileRotation>()
      return together(
        replaceMethod(FileRotation.prototype, 'isRetiring', () => () => false),
        around(FileRotation.prototype, 'retire', (original, files, count) => {
          hasShrunk.add(files)
          original(count)
        }),
        around(FileRotation.prototype, 'onWrite', (original, files, sequence) => {
          hasShrunk.delete(files)
          original(sequence)
        }),
        around(FileRotation.prototype, 'sequenceToFree', (original, files) => (hasShrunk.has(files) ? 0 : original())),
      )
    },
  },
  'moved-log-left-in-the-old-journal': {
    breaks: LOSES_SYNCED,
    hint: 639_544_079,
    install: () => replaceMethod(Storage.prototype, 'passJournal', asyncNothing),
  },
  'directory-not-synced': {
    breaks: NOT_DURABLE,
    install: () =>
      replaceMethod(
        FakeDisk.prototype,
        'syncDirectory',
        (original: (path: string) => Promise<void>) =>
          async function (this: FakeDisk, path: string): Promise<void> {
            if (!/-\d+$/.test(path)) await original.call(this, path)
          },
      ),
  },
  'stale-journal-writes-replayed': {
    breaks: LOSES_SYNCED,
    hint: 25,
    install: () => replaceMethod(History.prototype, 'epochOnDisk', () => () => 1),
  },
  'journal-file-freed-early': {
    breaks: FOUND_DAMAGED,
    install: () =>
      replaceMethod(
        Journal.prototype,
        'release',
        (original: (sequence: number) => void) =>
          function (this: Journal): void {
            original.call(this, Number.POSITIVE_INFINITY)
          },
      ),
  },
  'changed-row-not-written': {
    breaks: LOSES_SYNCED,
    hint: 52,
    install: () => replaceMethod(RowChanges.prototype, 'changing', nothing),
  },
  'producers-forgotten': {
    breaks: FORGETS_PRODUCER,
    install: () =>
      replaceMethod(
        RowSnapshot.prototype,
        'next',
        (original: RowSnapshot['next']) =>
          function (this: RowSnapshot) {
            const row = original.call(this)
            delete row?.producers
            return row
          },
      ),
  },
  'log-start-not-journaled': {
    breaks: /what was deleted to \d+ is back/,
    install: () =>
      replaceMethod(
        JournalEntryWriter.prototype,
        'write',
        (original: JournalEntryWriter['write']) =>
          async function (this: JournalEntryWriter, ...args: Parameters<JournalEntryWriter['write']>) {
            const [, kind, , apply] = args
            if (kind !== ENTRY_LOG_START) return original.apply(this, args)
            apply()
          },
      ),
  },
  'recovery-truncates-without-fsync': {
    breaks: NOT_DURABLE,
    install: () =>
      replaceMethod(
        FakeFile.prototype,
        'sync',
        (original: () => Promise<void>) =>
          async function (this: FakeFile): Promise<void> {
            if (!this.path.endsWith('.log')) await original.call(this)
          },
      ),
  },
  'cleaned-segment-not-synced': {
    breaks: TAKES_GARBAGE,
    hint: 582_492_729,
    install: () => syncOnly((path) => !path.endsWith('.cleaned')),
  },
  'full-disk-ends-the-node': {
    breaks: /before any crash: .*ENOSPC/,
    install: () => replaceMethod(DiskSpace.prototype, 'setPatient', nothing),
  },
  'truncation-within-a-batch': {
    breaks: /is truncated to \d+, not \d+/,
    install: () =>
      replaceMethod(
        PartitionLog.prototype,
        'truncateTo',
        (original: PartitionLog['truncateTo']) =>
          function (this: PartitionLog, ...[offset, segment, producers]: Parameters<PartitionLog['truncateTo']>) {
            return original.call(this, Math.min(offset + 1, this.endOffset), segment, producers)
          },
      ),
  },
  'truncation-forgets-producers': {
    breaks: FORGETS_PRODUCER,
    install: () =>
      replaceMethod(
        PartitionLog.prototype,
        'truncateTo',
        (original: PartitionLog['truncateTo']) =>
          function (this: PartitionLog, ...[offset, segment]: Parameters<PartitionLog['truncateTo']>) {
            return original.call(this, offset, segment, null)
          },
      ),
  },
  'truncation-remembers-five-batches': {
    breaks: FORGETS_PRODUCER,
    install: () =>
      replaceMethod(
        PartitionLog.prototype,
        'truncateTo',
        (original: PartitionLog['truncateTo']) =>
          function (this: PartitionLog, ...[offset, segment]: Parameters<PartitionLog['truncateTo']>) {
            const left = this.producers && restoreProducers(storeProducers(this.producers, offset))
            return original.call(this, offset, segment, left)
          },
      ),
  },
  'truncated-marker-still-ends-its-transaction': {
    breaks: /was aborted, and/,
    hint: 30,
    install: () => replaceMethod(Transactions.prototype, 'truncateFrom', nothing),
  },
  'epoch-without-records-not-noted': {
    breaks: /epoch \d+ has begun, and -?\d+ is known/,
    install: () => replaceMethod(PartitionLog.prototype, 'beginEpoch', () => () => false),
  },
  'follower-believes-its-end-is-committed': {
    breaks: /committed up to \d+, but the leader said/,
    install: () =>
      replaceMethod(
        HighWatermarkTracker.prototype,
        'begin',
        (original: HighWatermarkTracker['begin']) =>
          function (
            this: HighWatermarkTracker,
            ...[, others, inSyncMin]: Parameters<HighWatermarkTracker['begin']>
          ): void {
            original.call(this, Number.POSITIVE_INFINITY, others, inSyncMin)
          },
      ),
  },
  'snapshots-outlive-a-truncation': {
    breaks: FORGETS_PRODUCER,
    hint: 51,
    install: () =>
      replaceMethod(
        FakeDisk.prototype,
        'remove',
        (original: FakeDisk['remove']) =>
          async function (this: FakeDisk, path: string): Promise<void> {
            if (!path.endsWith('.snapshot')) await original.call(this, path)
          },
      ),
  },
  'gap-written-before-its-row': {
    breaks: FOUND_DAMAGED,
    hint: 18,
    install: () =>
      replaceMethod(
        DirectWrites.prototype,
        'onSparse',
        () =>
          function (this: DirectWrites, log: PartitionLog): void {
            log.checkpoint.onRowDurable(true)
          },
      ),
  },
  'index-files-without-turns': {
    breaks: /index: another task is writing this file/,
    hint: 582_492_732,
    install: () => {
      indexTurns.run = (_segment, task) => task()
      return () => void Reflect.deleteProperty(indexTurns, 'run')
    },
  },
  'topic-recreated-elsewhere': {
    breaks: /another task is writing this file/,
    hint: 241,
    install: () => replaceMethod(Placement.prototype, 'vacate', () => () => false),
  },
}
