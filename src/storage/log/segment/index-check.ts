// Checks the index files of a sealed segment against its batches, which are passed in order.
//
// A missing or short index is not corrupt: it is rebuilt when it is needed.
import type { Disk } from '../../../base/lib/env.ts'
import { OffsetIndex } from './offset-index.ts'
import type { Segment } from './segment.ts'
import { TimeIndex } from './time-index.ts'

const INDEX_BYTES_MAX = 512 << 20

/** Resolves to the checker of the segment's index files, or to the reason why they cannot be checked. */
export async function checkerOfIndexFiles(disk: Disk, segment: Segment): Promise<IndexCheck | string> {
  const offsets = await readIndex(disk, segment.indexPath('index'))
  const times = await readIndex(disk, segment.indexPath('timeindex'))
  if (offsets === null || times === null) return `an index has more than ${INDEX_BYTES_MAX} bytes`
  return new IndexCheck(segment.baseOffset, OffsetIndex.decode(offsets), TimeIndex.decode(times))
}

async function readIndex(disk: Disk, path: string): Promise<Uint8Array | null> {
  const size = await disk.sizeOf(path)
  if (size <= 0) return new Uint8Array(0)
  if (size > INDEX_BYTES_MAX) return null

  const file = await disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(size)
    return bytes.subarray(0, await file.read(bytes, 0))
  } finally {
    await file.close()
  }
}

export class IndexCheck {
  readonly #baseOffset: number
  readonly #offsets: OffsetIndex
  readonly #times: TimeIndex
  /** The number of entries that have been checked against a batch. */
  #offsetEntries = 0
  #timeEntries = 0
  #largestTimestamp = -1
  /** The first fault that was found. */
  fault: string | null = null

  constructor(baseOffset: number, offsets: OffsetIndex, times: TimeIndex) {
    this.#baseOffset = baseOffset
    this.#offsets = offsets
    this.#times = times
  }

  onBatch(position: number, lastOffset: number, maxTimestamp: number): void {
    const relativeOffset = lastOffset - this.#baseOffset
    this.#checkOffsets(position, relativeOffset)
    this.#largestTimestamp = Math.max(this.#largestTimestamp, maxTimestamp)
    this.#checkTimes(relativeOffset)
  }

  /** Call it after the last batch, which ends at `bytes`. */
  end(bytes: number): void {
    if (this.#offsetEntries < this.#offsets.count) {
      this.#fail(`the offset index points to byte ${this.#offsets.positionAt(this.#offsetEntries)} of ${bytes}`)
    }
    if (this.#timeEntries < this.#times.count) this.#fail('the time index has entries past the last batch')
  }

  /** An entry must point to the start of a batch, and must not skip a batch that holds its offset or a later one. */
  #checkOffsets(position: number, relativeOffset: number): void {
    if (this.#offsetEntries === this.#offsets.count) return
    const indexed = this.#offsets.positionAt(this.#offsetEntries)
    if (indexed > position) return
    if (indexed < position) this.#fail(`the offset index points to byte ${indexed}, where no batch begins`)
    else if (this.#offsets.offsetAt(this.#offsetEntries) < relativeOffset) {
      this.#fail(`the offset index has a wrong offset for byte ${indexed}`)
    }
    this.#offsetEntries++
  }

  /** An entry has the largest timestamp up to its offset. */
  #checkTimes(relativeOffset: number): void {
    while (this.#timeEntries < this.#times.count && this.#times.offsetAt(this.#timeEntries) <= relativeOffset) {
      if (this.#times.timestampAt(this.#timeEntries) !== this.#largestTimestamp) {
        const offset = this.#baseOffset + this.#times.offsetAt(this.#timeEntries)
        this.#fail(`the time index has a wrong timestamp for offset ${offset}`)
      }
      this.#timeEntries++
    }
  }

  #fail(fault: string): void {
    this.fault ??= fault
  }
}
