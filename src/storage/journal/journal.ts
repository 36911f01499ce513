// A shard's write-ahead journal: every batch of its durable partitions, or a reference to it. They are gathered into
// journal writes, each of which costs one write call and one fsync (group commit).
//
// Owner: the shard. JournalWriter does the I/O. There is no timer: the next write gathers while one is in flight.
// Invariants: one write is in flight at most. A file is reused only after everything in it is drained and checkpointed,
// or carried into a later write (`onFileFull` -> `release`). A batch's bytes do not move until its write is fsynced.
//
// The journal's files are preallocated, so a full disk loses no acknowledged batch: whatever could not be drained is
// still here at the next start.

import { assert } from '../../base/lib/assert.ts'
import type { Crc32c } from '../../base/lib/crc32c.ts'
import { DiskError, type DiskFile } from '../../base/lib/env.ts'
import { errnoName } from '../../base/lib/errno.ts'
import type { Arena } from '../../base/memory/arena.ts'
import { DISK_QUIET, DISK_WAIT, type DiskQueue, type DiskRing, SLICE_WORDS } from '../../base/native/contract.ts'
import type { Batch } from '../log/batch.ts'
import { isBatchEntry } from '../log/entry-kinds.ts'
import { FileRotation } from './file-rotation.ts'
import { JournalWriter } from './journal-writer.ts'
import type { SpareTime } from './spare-time.ts'
import {
  encodeEntry,
  encodeWriteHeader,
  JOURNAL_ENTRY_BYTES,
  paddedLength,
  UNIT_BYTES_MAX,
  WRITE_ALIGNMENT,
  WRITE_HEADER_BYTES,
  type WriteHeader,
} from './write-format.ts'

const WRITE_ENTRIES_MAX = 8192
const TABLE_BYTES = WRITE_HEADER_BYTES + WRITE_ENTRIES_MAX * JOURNAL_ENTRY_BYTES

export interface JournalOptions {
  /** Also the number of `arena`. */
  shard: number
  runEpoch: number
  /** The length of each file. */
  fileBytes: number
  /** The size limit of a write, and the size of the disk queue's aligned buffer. At most half a file. */
  writeBytesMax: number
  arena: Arena
  queue: DiskQueue
  progress: Int32Array
  /** If null, every write goes through the queue. */
  ring: DiskRing | null
  checksum: Crc32c
  /**
   * The generation of the last durable checkpoint. Each write records it, so that replay notices a stale checkpoint.
   */
  checkpointGeneration: () => number
  /** No write before this sequence has an undrained batch. */
  oldestSequence: () => number
  /** Called before each write is built, and may enqueue more for it. */
  supply: (journal: Journal) => void
  listener: JournalListener
  carried: CarriedBatches
  /** Without it the shard never blocks on a write. */
  spareTime?: SpareTime
}

/** Batches of earlier writes that are journaled again, at the head of a new write. */
export interface CarriedBatches {
  readonly isEmpty: boolean
  /** Every write before `sequence` is fsynced. Call `addCarried` now, for at most `bytesMax` including the entries. */
  onWriteStarting(journal: Journal, sequence: number, bytesMax: number): void
  /** No file is free, so the batches that were added are not written. */
  onNoRoom(): void
  /** Called before `onDurable` of the write's new batches. */
  onWriteDurable(sequence: number): void
}

export interface JournalListener {
  /** A write was submitted to the disk. */
  onWriteStarted(): void
  /** The batch would survive a crash of this process. */
  onWritten(batch: Batch): void
  /** The batch would survive a power cut. Called in journal order. */
  onDurable(batch: Batch): void
  /** Called after `onDurable` of a write's last batch. `diskMicros` is how long the disk took; 0 if that is unknown. */
  onWriteDurable(diskMicros: number): void
  /** The journal has moved to its next file. `files` says what must be drained and released. */
  onFileFull(): void
  onFailure(error: Error): void
}

export class Journal {
  readonly files = new FileRotation()
  readonly #options: JournalOptions
  readonly #writer: JournalWriter
  readonly #slices = new Int32Array((2 + WRITE_ENTRIES_MAX) * SLICE_WORDS)
  /** The place where a write's header and table are built, followed by zeros for padding. It is never released. */
  readonly #tableStart: number
  readonly #header: WriteHeader
  /** The batches that wait for the next write. */
  #first: Batch | null = null
  #last: Batch | null = null
  /** The write in flight. Its new batches begin at `#firstInFlight`; it may also consist of carried batches only. */
  #isInFlight = false
  #firstInFlight: Batch | null = null
  #inFlightCount = 0
  /** The write that is being built: its entries, slices (the first is the table) and bytes. */
  #entries = 0
  #sliceCount = 1
  #bytes = 0
  #isWritten = false
  #hasBatchlessEntry = false
  /** Each write is a multiple of this, so that it shares no sector with another. */
  #unitBytes = WRITE_ALIGNMENT
  /** The doorbell may have missed progress of the write in flight. */
  #isMissed = false
  /** The file descriptors, by file number. */
  readonly #descriptors: number[] = []
  /** The position of the next write in the current file. */
  #position = 0
  #syncedSequence: number
  writesSynced = 0
  bytesWritten = 0

  constructor(options: JournalOptions) {
    this.#options = options
    this.#writer = new JournalWriter(options.queue, options.progress, options.ring)
    assert(options.writeBytesMax * 2 <= options.fileBytes, 'a journal file holds two writes')
    this.#tableStart = options.arena.allocate(TABLE_BYTES + UNIT_BYTES_MAX)
    assert(this.#tableStart >= 0, 'the arena is empty when the journal starts')
    options.arena.standingHolds++
    this.#syncedSequence = 0
    this.#header = {
      sequence: 0,
      syncedBefore: 0,
      runEpoch: options.runEpoch,
      shard: options.shard,
      entries: 0,
      byteLength: 0,
      checkpointGeneration: 0,
    }
  }

  /** The size of the largest batch that fits a write. */
  get batchBytesMax(): number {
    return this.#options.writeBytesMax - WRITE_HEADER_BYTES - JOURNAL_ENTRY_BYTES
  }

  /** Every write before this sequence is fsynced. */
  get unsyncedSequence(): number {
    return this.#syncedSequence + 1
  }

  get isIdle(): boolean {
    return this.#first === null && !this.#isInFlight
  }

  /**
   * Adds a file that is preallocated to `fileBytes`, and opened for direct I/O in `unitBytes`. All files have the same
   * unit. Writes wait until there is one.
   */
  addFile(file: DiskFile, unitBytes = WRITE_ALIGNMENT): void {
    const zerosStart = this.#tableStart + TABLE_BYTES
    if (unitBytes > this.#unitBytes) this.#options.arena.bytes.fill(0, zerosStart, zerosStart + unitBytes)
    this.#unitBytes = unitBytes
    this.#descriptors.push(file.descriptor)
    this.files.add()
  }

  /** Stops writing to all but the first `count` files. The others may be closed once `files.isRetiring` is false. */
  retireFiles(count: number): void {
    this.#descriptors.length = count
    this.files.retire(count)
  }

  enqueue(batch: Batch): void {
    assert(batch.length <= this.batchBytesMax, 'a batch fits a journal write')
    this.enqueueAll(batch, batch)
  }

  /** Enqueues batches that are linked by their `next`. Each must fit a write. */
  enqueueAll(first: Batch, last: Batch): void {
    last.next = null
    if (this.#last === null) this.#first = first
    else this.#last.next = first
    this.#last = last
  }

  /** Reports what is written and fsynced, and starts the next write. Called once a tick. */
  pump(): void {
    if (this.#isInFlight) this.#poll()
    while (!this.#isInFlight) {
      this.#options.supply(this)
      if (this.#first === null && this.#options.carried.isEmpty) return
      this.#startWrite()
      if (!this.#isInFlight) return
      // The shard has blocked on this write.
      if (this.#writer.isWritten) this.#poll()
    }
  }

  /** The doorbell may not ring for the write in flight, so the caller must call `pump` again after a while. */
  get mustPoll(): boolean {
    return this.#isMissed && this.#isInFlight
  }

  /** Adds a batch to the write that is starting: see `CarriedBatches`. */
  addCarried(batch: Batch): void {
    assert(this.#add(batch), 'carried batches fit the journal write')
  }

  /** A durable checkpoint needs nothing before `sequence`, so files that end before it may be reused. */
  release(sequence: number): void {
    this.files.release(sequence)
    this.pump()
  }

  close(): void {
    this.#writer.close()
  }

  #poll(): void {
    const { listener } = this.#options
    const writer = this.#writer
    writer.poll()
    if (!this.#isWritten && writer.isWritten) {
      this.#isWritten = true
      let batch = this.#firstInFlight
      for (let i = 0; i < this.#inFlightCount; i++) {
        listener.onWritten(batch!)
        batch = batch!.next
      }
    }
    if (writer.isSynced) this.#finishWrite()
    else this.#reportFailure()
  }

  #reportFailure(): void {
    const { errno } = this.#writer
    if (errno !== 0) this.#options.listener.onFailure(new DiskError('write', 'the journal', errnoName(errno)))
  }

  #finishWrite(): void {
    const { listener, carried, spareTime } = this.#options
    let batch = this.#firstInFlight
    spareTime?.onWriteSynced()
    this.#syncedSequence++
    this.writesSynced++
    this.#isInFlight = false
    carried.onWriteDurable(this.#syncedSequence)
    for (let i = 0; i < this.#inFlightCount; i++) {
      const next: Batch | null = batch!.next
      batch!.next = null
      if (isBatchEntry(batch!.kind)) listener.onDurable(batch!)
      else batch!.onDurable?.()
      batch = next
    }
    listener.onWriteDurable(this.#writer.micros)
  }

  /** Takes the carried batches and as many waiting ones as fit, and submits them as one write and one fsync. */
  #startWrite(): void {
    const { arena, shard, checksum, carried, writeBytesMax } = this.#options
    const sequence = this.#syncedSequence + 1
    this.#entries = 0
    this.#sliceCount = 1
    this.#bytes = WRITE_HEADER_BYTES
    this.#hasBatchlessEntry = false
    if (!carried.isEmpty) {
      // Room is reserved for the first waiting batch, so that carried batches cannot starve it.
      const kept = this.#first === null ? 0 : JOURNAL_ENTRY_BYTES + this.#first.length
      carried.onWriteStarting(this, sequence, writeBytesMax - WRITE_HEADER_BYTES - kept)
    }
    let batch = this.#first
    let count = 0
    let wantsWritten = false
    let last: Batch | null = null
    while (batch !== null && this.#add(batch)) {
      batch.sequence = sequence
      count++
      if (batch.isWriteAwaited) wantsWritten = true
      last = batch
      batch = batch.next
    }
    if (this.#entries === 0) return
    if (this.#unitBytes > WRITE_ALIGNMENT) this.#padToUnit()
    if (!this.#findRoom(paddedLength(this.#bytes))) {
      carried.onNoRoom()
      return
    }
    this.#header.sequence = sequence
    this.#header.syncedBefore = this.#syncedSequence
    this.#header.entries = this.#entries
    this.#header.byteLength = this.#bytes
    this.#header.checkpointGeneration = this.#options.checkpointGeneration()
    encodeWriteHeader(arena.bytes, arena.words, this.#tableStart, this.#header, checksum)
    this.#slices[0] = shard
    this.#slices[1] = this.#tableStart
    this.#slices[2] = WRITE_HEADER_BYTES + this.#entries * JOURNAL_ENTRY_BYTES
    this.#isInFlight = true
    this.#firstInFlight = this.#first
    this.#inFlightCount = count
    this.#isWritten = false
    this.#options.listener.onWriteStarted()
    this.files.onWrite(sequence)
    this.#submit(wantsWritten)
    this.#first = batch
    if (batch === null) this.#last = null
    if (last !== null) last.next = batch
    this.#reportFailure()
    this.#position += paddedLength(this.#bytes)
    this.bytesWritten += paddedLength(this.#bytes)
  }

  #submit(wantsWritten: boolean): void {
    const { spareTime } = this.#options
    const descriptor = this.#descriptors[this.files.current]!
    const hasTime = spareTime?.isAvailable === true && this.#writer.canWait(this.#bytes)
    const followed = hasTime ? this.#followedCount() : 0
    const waits = hasTime && followed === 0
    // A follower's next fetch wakes the shard, and until then the fsync completes no request. No follower fetches an
    // entry without a batch.
    const isQuiet = followed > 0 && followed === this.#inFlightCount && !wantsWritten && !this.#hasBatchlessEntry
    const notifiesWritten = wantsWritten && !(waits && spareTime.isDiskQuick)
    const mode = waits ? DISK_WAIT : isQuiet ? DISK_QUIET : 0
    spareTime?.onWriteStarted()
    if (waits) spareTime.beginWait()
    this.#writer.submit(descriptor, this.#position, this.#slices, this.#sliceCount, this.#bytes, notifiesWritten, mode)
    if (waits) spareTime.endWait(this.#writer.isWritten)
    this.#isMissed = mode !== 0 && !this.#writer.isSynced
  }

  /**
   * Counts the batches of the write that followers fetch. Followers fsync them in parallel, and must not wait for the
   * leader's fsync.
   */
  #followedCount(): number {
    let count = 0
    let batch = this.#firstInFlight
    for (let i = 0; i < this.#inFlightCount; i++) {
      const { partition } = batch!.log
      if (partition.isLeader && !partition.isAlone) count++
      batch = batch!.next
    }
    return count
  }

  /** Returns false if the write that is being built has no room for the batch. */
  #add(batch: Batch): boolean {
    const bytes = this.#bytes + JOURNAL_ENTRY_BYTES + batch.length
    if (this.#entries === WRITE_ENTRIES_MAX || bytes > this.#options.writeBytesMax) return false
    const { words } = this.#options.arena
    encodeEntry(words, this.#tableStart + WRITE_HEADER_BYTES + this.#entries * JOURNAL_ENTRY_BYTES, batch)
    this.#entries++
    this.#bytes = bytes
    if (batch.length === 0) this.#hasBatchlessEntry = true
    else this.#addSlice(batch.arena, batch.offset, batch.length)
    return true
  }

  #padToUnit(): void {
    const padding = -this.#bytes & (this.#unitBytes - 1)
    this.#addSlice(this.#options.shard, this.#tableStart + TABLE_BYTES, padding)
    this.#bytes += padding
  }

  #addSlice(arena: number, offset: number, length: number): void {
    const slice = this.#sliceCount++ * SLICE_WORDS
    this.#slices[slice] = arena
    this.#slices[slice + 1] = offset
    this.#slices[slice + 2] = length
  }

  /**
   * Makes sure that `bytes` fit at `#position` of the current file. Returns false while the next file is not available.
   */
  #findRoom(bytes: number): boolean {
    const { fileBytes, oldestSequence, listener } = this.#options
    const hasFile = this.files.current >= 0
    if (hasFile && this.#position + bytes <= fileBytes) return true
    if (!this.files.advance(oldestSequence())) return false
    this.#position = 0
    if (hasFile) listener.onFileFull()
    return true
  }
}
