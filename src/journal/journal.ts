// A shard's write-ahead journal: every batch of every partition of the shard, in append order, in groups that one
// write and one sync carry to the disk.
//
// Owner: the shard; GroupWriter has groups written. No timer: while one group is under way the next one gathers.
// Invariants: one group in flight. A file is written again only after everything in it is drained and checkpointed, or
//             carried into a later group (`onFileFull` -> `release`). A batch's bytes stay put until its group is synced.
//
// The journal's files have their full length from the start. So a full disk loses no acknowledged batch: a drain that finds no room ends
// the process, and the next start finds everything here.

import { assert } from '../lib/assert.ts'
import type { Crc32c } from '../lib/crc32c.ts'
import { DiskError, type DiskFile } from '../lib/env.ts'
import { errnoName } from '../lib/errno.ts'
import type { Batch } from '../log/batch.ts'
import { isBatchEntry } from '../log/entry-kinds.ts'
import type { Arena } from '../memory/arena.ts'
import { DISK_QUIET, DISK_WAIT, type DiskQueue, type DiskRing, SLICE_WORDS } from '../native/contract.ts'
import { FileRotation } from './file-rotation.ts'
import {
  GROUP_ENTRY_BYTES,
  GROUP_HEADER_BYTES,
  type GroupHeader,
  paddedLength,
  writeEntry,
  writeGroupHeader,
} from './group.ts'
import { GroupWriter } from './group-writer.ts'
import type { SpareTime } from './spare-time.ts'

const GROUP_ENTRIES_MAX = 8192

export interface JournalOptions {
  /** Also the number of `arena`. */
  shard: number
  runEpoch: number
  /** The length of each file. */
  fileBytes: number
  /** Largest group; also the disk queue's aligned buffer. At most half a file. */
  groupBytesMax: number
  arena: Arena
  queue: DiskQueue
  progress: Int32Array
  /** Null: the queue writes every group. */
  ring: DiskRing | null
  checksum: Crc32c
  /** The generation of the last durable checkpoint. Groups name it, so that a replay notices when it has an older checkpoint. */
  checkpointGeneration: () => number
  /** No group before this one has a batch that no segment has. */
  oldestSequence: () => number
  listener: JournalListener
  carried: CarriedBatches
  /** Not given: no group is waited for. */
  spareTime?: SpareTime
}

/** Batches of earlier groups that go in once more, at the head of a group. */
export interface CarriedBatches {
  readonly isEmpty: boolean
  /** Every group before `sequence` is synced: `addCarried` now, with their entries not more than `bytesMax`. */
  onGroupStarting(journal: Journal, sequence: number, bytesMax: number): void
  /** No file is free for the group: what was added is not written. */
  onNoRoom(): void
  /** Before the `onDurable` of the group's own batches. */
  onGroupDurable(sequence: number): void
}

export interface JournalListener {
  /** A group was handed to the disk. */
  onGroupStarted(): void
  /** The batch would survive this process. */
  onWritten(batch: Batch): void
  /** The batch would survive a power cut. In append order. */
  onDurable(batch: Batch): void
  /** After the `onDurable` of a group's last batch. */
  onGroupDurable(): void
  /** The journal goes on in its next file: see `files` for what is to be drained and released. */
  onFileFull(): void
  onFailure(error: Error): void
}

export class Journal {
  readonly files = new FileRotation()
  readonly #options: JournalOptions
  readonly #writer: GroupWriter
  readonly #slices = new Int32Array((1 + GROUP_ENTRIES_MAX) * SLICE_WORDS)
  /** Where groups' headers and tables are made: a block of the own arena, held for good. */
  readonly #tableStart: number
  readonly #header: GroupHeader
  /** Gathering: batches that no group has taken. */
  #first: Batch | null = null
  #last: Batch | null = null
  /** The group in flight: its own batches, from `#groupFirst` on. It may have none but carried ones. */
  #isInFlight = false
  #groupFirst: Batch | null = null
  #groupCount = 0
  /** The group that is being made: entries, slices (the table's own is the first), bytes. */
  #entries = 0
  #sliceCount = 1
  #bytes = 0
  #isGroupWritten = false
  /** The doorbell was off while the group was in flight. */
  #isMissed = false
  /** By the number of the file. */
  readonly #descriptors: number[] = []
  /** Where the next group goes in the current file. */
  #position = 0
  #syncedSequence: number
  groupsSynced = 0
  bytesWritten = 0

  constructor(options: JournalOptions) {
    this.#options = options
    this.#writer = new GroupWriter(options.queue, options.progress, options.ring)
    assert(options.groupBytesMax * 2 <= options.fileBytes, 'a journal file holds two groups')
    const tableBytes = GROUP_HEADER_BYTES + GROUP_ENTRIES_MAX * GROUP_ENTRY_BYTES
    this.#tableStart = options.arena.allocate(tableBytes)
    assert(this.#tableStart >= 0, 'the arena is empty when the journal starts')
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

  /** The longest batch that a group can carry. */
  get batchBytesMax(): number {
    return this.#options.groupBytesMax - GROUP_HEADER_BYTES - GROUP_ENTRY_BYTES
  }

  /** Every group before it is synced. */
  get unsyncedSequence(): number {
    return this.#syncedSequence + 1
  }

  get isIdle(): boolean {
    return this.#first === null && !this.#isInFlight
  }

  /** A file more to write: prewritten, all of `fileBytes`, opened past the page cache. Groups wait for the first one. */
  addFile(file: DiskFile): void {
    this.#descriptors.push(file.descriptor)
    this.files.add()
  }

  /** No more groups go to the files behind the first `count`. They may be closed once `files.isRetiring` is false. */
  retireFiles(count: number): void {
    this.#descriptors.length = count
    this.files.retire(count)
  }

  enqueue(batch: Batch): void {
    assert(batch.length <= this.batchBytesMax, 'a batch fits a group')
    batch.next = null
    if (this.#last === null) this.#first = batch
    else this.#last.next = batch
    this.#last = batch
  }

  /** Tells what is written and synced, and starts the next group. Once a tick. */
  pump(): void {
    if (this.#isInFlight) this.#poll()
    while (!this.#isInFlight && (this.#first !== null || !this.#options.carried.isEmpty)) {
      this.#startGroup()
      if (!this.#isInFlight) return
      // The shard has waited for this group.
      if (this.#writer.isWritten) this.#poll()
    }
  }

  /** The doorbell may not ring for the group in flight: call `pump` after a while. */
  get mustLook(): boolean {
    return this.#isMissed && this.#isInFlight
  }

  /** One more batch of the group that is starting: see `CarriedBatches`. */
  addCarried(batch: Batch): void {
    assert(this.#add(batch), 'what is carried fits the group')
  }

  /** Nothing before `sequence` is needed, and the checkpoint says so: files that end before it may be written again. */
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
    if (!this.#isGroupWritten && writer.isWritten) {
      this.#isGroupWritten = true
      let batch = this.#groupFirst
      for (let i = 0; i < this.#groupCount; i++) {
        listener.onWritten(batch!)
        batch = batch!.next
      }
    }
    if (writer.isSynced) this.#finishGroup()
    else this.#tellFailure()
  }

  #tellFailure(): void {
    const { errno } = this.#writer
    if (errno !== 0) this.#options.listener.onFailure(new DiskError('write', 'the journal', errnoName(errno)))
  }

  #finishGroup(): void {
    const { listener, carried, spareTime } = this.#options
    let batch = this.#groupFirst
    spareTime?.onGroupSynced()
    this.#syncedSequence++
    this.groupsSynced++
    this.#isInFlight = false
    carried.onGroupDurable(this.#syncedSequence)
    for (let i = 0; i < this.#groupCount; i++) {
      const next: Batch | null = batch!.next
      batch!.next = null
      if (isBatchEntry(batch!.kind)) listener.onDurable(batch!)
      else batch!.onDurable?.()
      batch = next
    }
    listener.onGroupDurable()
  }

  /** Takes what is carried and as many gathered batches as fit, and submits them as one write and one sync. */
  #startGroup(): void {
    const { arena, shard, checksum, carried, groupBytesMax } = this.#options
    const sequence = this.#syncedSequence + 1
    this.#entries = 0
    this.#sliceCount = 1
    this.#bytes = GROUP_HEADER_BYTES
    if (!carried.isEmpty) {
      // The first batch that waits has its room, so that it waits for one group at most.
      const kept = this.#first === null ? 0 : GROUP_ENTRY_BYTES + this.#first.length
      carried.onGroupStarting(this, sequence, groupBytesMax - GROUP_HEADER_BYTES - kept)
    }
    let batch = this.#first
    let count = 0
    let wantsWritten = false
    let last: Batch | null = null
    while (batch !== null && this.#add(batch)) {
      batch.sequence = sequence
      count++
      if (batch.waiter !== null) wantsWritten = true
      last = batch
      batch = batch.next
    }
    if (this.#entries === 0) return
    if (!this.#findRoom(paddedLength(this.#bytes))) {
      carried.onNoRoom()
      return
    }
    this.#header.sequence = sequence
    this.#header.syncedBefore = this.#syncedSequence
    this.#header.entries = this.#entries
    this.#header.byteLength = this.#bytes
    this.#header.checkpointGeneration = this.#options.checkpointGeneration()
    writeGroupHeader(arena.bytes, arena.words, this.#tableStart, this.#header, checksum)
    this.#slices[0] = shard
    this.#slices[1] = this.#tableStart
    this.#slices[2] = GROUP_HEADER_BYTES + this.#entries * GROUP_ENTRY_BYTES
    this.#isInFlight = true
    this.#groupFirst = this.#first
    this.#groupCount = count
    this.#isGroupWritten = false
    this.#options.listener.onGroupStarted()
    this.files.onGroup(sequence)
    this.#submit(wantsWritten)
    this.#first = batch
    if (batch === null) this.#last = null
    if (last !== null) last.next = batch
    this.#tellFailure()
    this.#position += paddedLength(this.#bytes)
    this.bytesWritten += paddedLength(this.#bytes)
  }

  #submit(wantsWritten: boolean): void {
    const { spareTime } = this.#options
    const descriptor = this.#descriptors[this.files.current]!
    const hasTime = spareTime?.isThere === true && this.#writer.canWait(this.#bytes)
    const followed = hasTime ? this.#followedCount() : 0
    const waits = hasTime && followed === 0
    // A follower's next fetch wakes the shard, and before that the sync lets nobody go on.
    const isQuiet = followed > 0 && followed === this.#groupCount && !wantsWritten && !this.#hasControls()
    const tellsWritten = wantsWritten && !(waits && spareTime.isDiskQuick)
    const manner = waits ? DISK_WAIT : isQuiet ? DISK_QUIET : 0
    spareTime?.onGroupStarted()
    if (waits) spareTime.beginWait()
    this.#writer.submit(descriptor, this.#position, this.#slices, this.#sliceCount, this.#bytes, tellsWritten, manner)
    if (waits) spareTime.endWait(this.#writer.isWritten)
    this.#isMissed = manner !== 0 && !this.#writer.isSynced
  }

  /** How many batches of the group other replicas fetch. They sync them at the same time, and must not wait for us. */
  #followedCount(): number {
    let count = 0
    let batch = this.#groupFirst
    for (let i = 0; i < this.#groupCount; i++) {
      const { partition } = batch!.log
      if (partition.isLeader && !partition.isAlone) count++
      batch = batch!.next
    }
    return count
  }

  /** No follower fetches a control record. */
  #hasControls(): boolean {
    return this.#sliceCount - 1 < this.#entries
  }

  /** False when the group that is being made has no room for the batch. */
  #add(batch: Batch): boolean {
    const bytes = this.#bytes + GROUP_ENTRY_BYTES + batch.length
    if (this.#entries === GROUP_ENTRIES_MAX || bytes > this.#options.groupBytesMax) return false
    const { words } = this.#options.arena
    writeEntry(words, this.#tableStart + GROUP_HEADER_BYTES + this.#entries * GROUP_ENTRY_BYTES, batch)
    this.#entries++
    this.#bytes = bytes
    // A control record has no bytes.
    if (batch.length === 0) return true
    const slice = this.#sliceCount * SLICE_WORDS
    this.#sliceCount++
    this.#slices[slice] = batch.arena
    this.#slices[slice + 1] = batch.offset
    this.#slices[slice + 2] = batch.length
    return true
  }

  /** Makes the current file and `#position` a place for `bytes`; false while no file can follow. */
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
