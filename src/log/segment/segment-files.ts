// The open files of one shard's segments: opened lazily, at most `slots` at a time, closed least recently used first,
// and only when no answer under way reads from them and no write or sync is under way (see memory/descriptor-holds.ts).
//
// Owner: the shard.
import type { Disk, DiskFile } from '../../lib/env.ts'
import { Limited } from '../../lib/limited.ts'
import type { DescriptorHolds } from '../../memory/descriptor-holds.ts'
import { type Segment, segmentPath } from './segment.ts'

/** So few that no file is closed again before its opener has used it, and of few slots a quarter. */
const OPENED_AT_ONCE = 64
const SLOT_RETRY_MS = 5
const SLOT_WAIT_MS_MAX = 60_000

/** The log goes last: without it nobody would know of the rest. */
export async function removeSegmentFiles(disk: Disk, directory: string, baseOffset: number): Promise<void> {
  for (const extension of ['index', 'timeindex', 'txnindex', 'snapshot', 'checksums', 'log']) {
    await disk.remove(segmentPath(directory, baseOffset, extension))
  }
}

/** Removes the files of all segments, durably: later ones may have the same names. `names`: what is in the directory. */
export async function removeAllSegments(disk: Disk, directory: string, names: readonly string[]): Promise<void> {
  const numbers = names.filter((name) => /^\d{20}\.(log|snapshot)$/.test(name)).map((name) => Number(name.slice(0, 20)))
  for (const number of new Set(numbers)) await removeSegmentFiles(disk, directory, number)
  if (numbers.length > 0) await disk.syncDirectory(directory)
}

interface Slot {
  file: DiskFile
  segment: Segment
  usedAt: number
  /** The file has just been opened, and the caller may not hold it yet. */
  isNew: boolean
  /** Its segment is gone: closed as soon as nobody holds it. */
  isDoomed: boolean
}

export interface SegmentFilesOptions {
  disk: Disk
  /** Makes sure of the segment's directory before its file is made. */
  prepare: (segment: Segment) => Promise<void>
  holds: DescriptorHolds
  firstHolder: number
  slots: number
  sleep: (ms: number) => Promise<void>
  /** Bytes of a file may be lost, whoever it was closed for. */
  onSyncFailed: (error: Error) => void
}

export class SegmentFiles {
  readonly #options: SegmentFilesOptions
  readonly #slots: (Slot | null)[]
  readonly #opening = new Map<Segment, Promise<DiskFile | null>>()
  readonly #opens: Limited
  /** For answers, which will hold them. */
  #openingToRead = 0
  #emptyCount: number
  #uses = 0
  #doomed = 0

  constructor(options: SegmentFilesOptions) {
    this.#options = options
    this.#slots = new Array(options.slots).fill(null)
    this.#emptyCount = options.slots
    this.#opens = new Limited(Math.min(OPENED_AT_ONCE, Math.ceil(options.slots / 4)))
  }

  /** The segment's file if it is open: good until the next await, or longer under a hold of `holderOf(segment)`. */
  fileOf(segment: Segment): DiskFile | null {
    if (segment.slot < 0) return null
    const slot = this.#slots[segment.slot]!
    slot.usedAt = ++this.#uses
    return slot.file
  }

  holderOf(segment: Segment): number {
    return this.#options.firstHolder + segment.slot
  }

  /** Whether an answer may hold the segment's file: they hold half of the slots at most, so that none stops the drain. */
  mayHold(segment: Segment): boolean {
    if (segment.slot >= 0 && this.#options.holds.isHeld(this.holderOf(segment))) return true
    const taken = this.#slots.length / 2 + this.#openingToRead
    return this.#emptyCount > taken || this.#freeCount() > taken
  }

  /** As `open`, for answers: null also when they hold too many. */
  async openToRead(segment: Segment): Promise<DiskFile | null> {
    if (!this.mayHold(segment)) return null
    this.#openingToRead++
    try {
      return await this.open(segment)
    } finally {
      this.#openingToRead--
    }
  }

  /** Null when the segment is gone. */
  async open(segment: Segment): Promise<DiskFile | null> {
    if (segment.isGone) return null
    const open = this.fileOf(segment)
    if (open !== null) return open
    let opening = this.#opening.get(segment)
    if (opening === undefined) {
      opening = this.#open(segment).finally(() => this.#opening.delete(segment))
      this.#opening.set(segment, opening)
    }
    return opening
  }

  /** The segment is deleted: its file closes when the last answer that reads from it has left. */
  async forget(segment: Segment): Promise<void> {
    await this.#opening.get(segment)?.catch(() => undefined)
    if (segment.slot < 0) return
    this.#slots[segment.slot]!.isDoomed = true
    segment.slot = -1
    this.#doomed++
    await this.sweep()
  }

  /** Closes what is doomed and free; cheap when nothing is. */
  async sweep(): Promise<void> {
    if (this.#doomed === 0) return
    for (let i = 0; i < this.#slots.length; i++) {
      const slot = this.#slots[i]!
      if (slot?.isDoomed !== true || this.#options.holds.isHeld(this.#options.firstHolder + i)) continue
      this.#doomed--
      await this.#close(i, slot)
    }
  }

  /** For whoever finds no descriptor: closes the file that was used longest ago. False if all are in use. */
  async closeOldest(): Promise<boolean> {
    const index = this.#oldestUnheld()
    if (index < 0) return false
    const slot = this.#slots[index]!
    this.#slots[index] = null
    this.#emptyCount++
    await this.#evict(slot)
    return true
  }

  async closeAll(): Promise<void> {
    for (let i = 0; i < this.#slots.length; i++) {
      const slot = this.#slots[i]
      if (slot) await this.#close(i, slot)
    }
  }

  async #open(segment: Segment): Promise<DiskFile | null> {
    await this.sweep()
    // These may wait for other logs' files.
    if (segment.drainedBytes === 0) await this.#options.prepare(segment)
    await segment.arrival
    return this.#opens.run(() => this.#openPrepared(segment))
  }

  async #openPrepared(segment: Segment): Promise<DiskFile | null> {
    if (segment.isGone) return null
    const file = await this.#options.disk.open(segment.path, 'write')
    // Answers leave half of the slots, and no write or sync holds one for long.
    for (let waitedMs = 0; !segment.isGone; waitedMs += SLOT_RETRY_MS) {
      const index = this.#freeSlot()
      if (index >= 0) {
        // The slot changes hands before anything is awaited.
        const evicted = this.#slots[index] ?? null
        const slot = this.#take(index, segment, file)
        try {
          if (evicted !== null) await this.#evict(evicted)
        } finally {
          // By then the caller holds the file, if it needs it.
          this.#options.sleep(0).then(() => {
            slot.isNew = false
          })
        }
        return file
      }
      if (waitedMs >= SLOT_WAIT_MS_MAX) break
      await this.#options.sleep(SLOT_RETRY_MS)
    }
    await file.close()
    if (segment.isGone) return null
    throw new Error(`all ${this.#slots.length} segment files of the shard have been in use for a minute`)
  }

  /** A write that failed later is only told to a descriptor that was open then: nothing unsynced is closed. */
  async #evict({ file, segment }: Slot): Promise<void> {
    segment.slot = -1
    try {
      if (segment.syncedBytes < segment.drainedBytes) await file.sync()
    } catch (error) {
      this.#options.onSyncFailed(error as Error)
      throw error
    }
    await file.close()
  }

  #take(index: number, segment: Segment, file: DiskFile): Slot {
    if (this.#slots[index] === null) this.#emptyCount--
    const slot: Slot = { file, segment, usedAt: ++this.#uses, isNew: true, isDoomed: false }
    this.#slots[index] = slot
    segment.slot = index
    return slot
  }

  /** An empty slot, or the unheld one that was used longest ago; -1 if there is none. */
  #freeSlot(): number {
    return this.#emptyCount > 0 ? this.#slots.indexOf(null) : this.#oldestUnheld()
  }

  #oldestUnheld(): number {
    let oldest = -1
    for (let i = 0; i < this.#slots.length; i++) {
      const slot = this.#slots[i] ?? null
      if (slot === null || !this.#isFree(i)) continue
      if (oldest < 0 || slot.usedAt < this.#slots[oldest]!.usedAt) oldest = i
    }
    return oldest
  }

  #freeCount(): number {
    let count = 0
    for (let i = 0; i < this.#slots.length; i++) if (this.#isFree(i)) count++
    return count
  }

  #isFree(index: number): boolean {
    const slot = this.#slots[index] ?? null
    return (
      slot === null || !(slot.isNew || slot.isDoomed || this.#options.holds.isHeld(this.#options.firstHolder + index))
    )
  }

  async #close(index: number, slot: Slot): Promise<void> {
    this.#slots[index] = null
    this.#emptyCount++
    if (slot.segment.slot === index) slot.segment.slot = -1
    await slot.file.close()
  }
}
