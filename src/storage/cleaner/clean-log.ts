// One compaction pass over a log. It builds the offset map from the dirty part, then rewrites every segment from the
// log start on without the obsolete records, and swaps the new segments in.
//
// It runs wherever there is a `CleaningWorld`, normally on a cleaner thread. It touches files only, never the shard's
// memory. It needs the offset map and a few buffers, and more only for a batch that is larger than those.
//
// A corrupt batch fails the pass, because rewriting it would hide the corruption behind a new CRC.

import type { Crc32c } from '../../base/lib/crc32c.ts'
import type { Disk, DiskFile } from '../../base/lib/env.ts'
import { viewOf } from '../../base/lib/view-of.ts'
import type { RecordSieve } from '../../base/native/contract.ts'
import {
  BATCH_MAGIC,
  batchBaseOffset,
  batchBytes,
  batchIsControl,
  batchIsTransactional,
  batchLastOffset,
  batchMagic,
  batchProducerId,
  isBatchIntactAt,
} from '../../base/wire/record-batch.ts'
import { RecordCursor } from '../../base/wire/record-cursor.ts'
import { withoutMovedKeys } from '../log/key-drop.ts'
import { ProducerState } from '../log/producers/producer-state.ts'
import { readWholeBatches } from '../log/read/whole-batches.ts'
import { TombstoneHold, type TombstoneReport } from '../log/retention-hold.ts'
import { segmentPath } from '../log/segment/segment.ts'
import { countUpTo } from '../log/segment/segment-list.ts'
import { BatchCleaner, plainBatchAt } from './batch-cleaner.ts'
import { CleanedSegment } from './cleaned-segment.ts'
import type { CleaningJob } from './cleaning-job.ts'
import type { KeyHash } from './key-hash.ts'
import { KEY_BYTES, OffsetMap } from './offset-map.ts'
import { groupSegments, type SegmentSizes } from './segment-groups.ts'
import { removeCleaned, type SegmentChange } from './segment-swap.ts'
import { Sifter } from './sifter.ts'
import { AbortedTransactions } from './transactions.ts'

const BUFFER_BYTES_MIN = 4096
/**
 * The offset map has this many slots for each dirty record, if memory allows. The fuller it is, the slower a lookup.
 */
const MAP_SPARE = 1.5

export interface CleaningMemory {
  /** The size of the offset map, which is filled up to `mapLoadFactor`. */
  readonly mapBytes: number
  readonly mapLoadFactor: number
  /** The size of the read and write buffers together. */
  readonly bufferBytes: number
}

export interface CleaningWorld {
  readonly disk: Disk
  readonly crc32c: Crc32c
  readonly hash: KeyHash
  /** Without the add-on's sieve, every record is handled in JavaScript, with the same result. */
  readonly sieve: RecordSieve | null
  readonly memory: CleaningMemory
  /** Returns a cheaper way to read through an open file than its own. */
  readonly readerOf?: (file: DiskFile) => Pick<DiskFile, 'path' | 'read'>
  /** Resolves when this many bytes may be read or written. */
  throttle(bytes: number): Promise<void>
  /**
   * Swaps the cleaned segment in, and resolves when that is durable. False means that the log has changed and the pass
   * must end.
   */
  swapIn(change: SegmentChange): Promise<boolean>
  /** Aborts the pass. */
  readonly signal: AbortSignal
}

export interface CleaningReport {
  /** The log is clean up to here, or free of the moved keys. */
  readonly cleanOffset: number
  readonly readBytes: number
  readonly writtenBytes: number
  readonly keys: number
  readonly tombstones: TombstoneReport
}

/** Resolves to null if the pass was aborted. Segments that were already swapped in stay. */
export function cleanLog(job: CleaningJob, world: CleaningWorld): Promise<CleaningReport | null> {
  return new CleaningPass(job, world).run()
}

class CleaningPass {
  readonly #job: CleaningJob
  readonly #world: CleaningWorld
  readonly #bufferBytes: number
  readonly #map: OffsetMap
  readonly #cursor = new RecordCursor()
  readonly #aborted = new AbortedTransactions()
  #knowsAborted = false
  /** The offset map covers the log up to this offset. */
  #mappedEndOffset: number
  /** The first offset of the earliest transaction that has no marker yet. */
  #firstOpenOffset = Number.POSITIVE_INFINITY
  /** The segments before this offset may have been replaced by this pass. */
  #replacedEndOffset = 0
  #readBytes = 0
  #writtenBytes = 0

  constructor(job: CleaningJob, world: CleaningWorld) {
    this.#job = job
    this.#world = world
    // Half is for reading and half for writing.
    this.#bufferBytes = Math.max(world.memory.bufferBytes >>> 1, BUFFER_BYTES_MIN)
    this.#map = newOffsetMap(job, world)
    world.sieve?.prepareMap(this.#map.slots)
    this.#mappedEndOffset = job.dirtyOffset
  }

  async run(): Promise<CleaningReport | null> {
    const { endOffset, segments, producers, timeMs, deleteRetentionMs, keepsTombstones, movedKeys } = this.#job
    const { sieve, signal } = this.#world
    await this.#buildOffsetMap()
    if (signal.aborted) return null
    const mappedEndOffset = this.#mappedEndOffset
    const sifter = sieve && new Sifter(sieve, this.#map, mappedEndOffset, this.#bufferBytes)
    const hold = new TombstoneHold(this.#job.hold)
    const cleaner = new BatchCleaner({
      map: this.#map,
      mappedEndOffset,
      endOffset,
      producers: producers && new ProducerState(producers),
      aborted: this.#aborted,
      timeMs,
      deleteRetentionMs,
      keepsTombstones,
      hold,
      filter: movedKeys && withoutMovedKeys(movedKeys),
      crc32c: this.#world.crc32c,
    })
    const cleaned = await this.#withIndexSizes(segments.filter(({ baseOffset }) => baseOffset < mappedEndOffset))
    let cleanOffset = mappedEndOffset
    for (const group of groupSegments(cleaned, endOffset, this.#job)) {
      this.#replacedEndOffset = group[0]!.baseOffset
      const outcome = await this.#cleanGroup(cleaner, sifter, group)
      if (outcome === 'ended') return null
      if (outcome === 'cleaned') continue
      // This group keeps obsolete records. The log must stay dirty from here on, or their tombstones would be removed
      // before them.
      cleanOffset = Math.max(movedKeys ? 0 : this.#job.dirtyOffset, group[0]!.baseOffset)
      break
    }
    const { heldBytes, heldStartOffset, heldEndOffset, unreadBytes } = hold
    return {
      cleanOffset,
      readBytes: this.#readBytes,
      writtenBytes: this.#writtenBytes,
      keys: this.#map.count,
      tombstones: { heldBytes, heldStartOffset, heldEndOffset, unreadBytes },
    }
  }

  /** Fills the offset map from the dirty part, up to its end or until the map is full. */
  async #buildOffsetMap(): Promise<void> {
    const { segments, dirtyOffset, endOffset } = this.#job
    for (const [i, segment] of segments.entries()) {
      if (segment.baseOffset >= endOffset) break
      const segmentEndOffset = segments[i + 1]?.baseOffset ?? endOffset
      if (segmentEndOffset <= dirtyOffset) continue
      if (!(await this.#readBatches(segment, (batches) => this.#mapBatches(batches)))) return
      // No record lies between the last batch and the segment's end.
      this.#mappedEndOffset = segmentEndOffset
    }
  }

  /** Returns false if the map ends within these batches. */
  #mapBatches(batches: Uint8Array): boolean {
    const { dirtyOffset } = this.#job
    const { sieve } = this.#world
    const { tables, slots, freeKeys } = this.#map
    const view = viewOf(batches)
    // The sieve is offered the batches up to `stretchEnd`, and has mapped those before `sievedEnd`.
    let stretchEnd = 0
    let sievedEnd = 0
    for (let at = 0; at < batches.length; at += batchBytes(view, at)) {
      const lastOffset = batchLastOffset(view, at)
      if (lastOffset < dirtyOffset) continue
      // The map stops at the first open transaction.
      if (lastOffset >= this.#firstOpenOffset) return false
      let fullAt: number | null = null
      if (at >= sievedEnd && this.#isToMap(view, at)) {
        if (sieve !== null) {
          stretchEnd = Math.max(stretchEnd, at)
          while (stretchEnd < batches.length && this.#isToMap(view, stretchEnd))
            stretchEnd += batchBytes(view, stretchEnd)
          sievedEnd = at + sieve.mapKeys(batches.subarray(at, stretchEnd), tables, slots, freeKeys, dirtyOffset)
        }
        if (at >= sievedEnd) fullAt = mapKeys(this.#map, batches, view, at, dirtyOffset, this.#cursor)
      }
      this.#mappedEndOffset = Math.max(this.#mappedEndOffset, fullAt ?? lastOffset + 1)
      if (fullAt !== null) return false
    }
    return true
  }

  /** Whether the keys of the batch supersede earlier records. */
  #isToMap(view: DataView, at: number): boolean {
    const lastOffset = batchLastOffset(view, at)
    if (lastOffset < this.#job.dirtyOffset || lastOffset >= this.#firstOpenOffset || batchIsControl(view, at))
      return false
    return !(batchIsTransactional(view, at) && this.#aborted.has(batchProducerId(view, at), batchBaseOffset(view, at)))
  }

  /**
   * Finds the aborted transactions. It reads on to the log's end, because a marker may come long after its records. The
   * segments that were replaced had no transaction, or this would have run before.
   */
  async #findAborted(): Promise<void> {
    const cursor = new RecordCursor()
    for (const segment of this.#job.segments.filter(({ baseOffset }) => baseOffset >= this.#replacedEndOffset)) {
      await this.#readBatches(segment, (batches) => {
        const view = viewOf(batches)
        for (let at = 0; at < batches.length; at += batchBytes(view, at)) {
          if (!batchIsTransactional(view, at)) continue
          let controlType = -1
          if (batchIsControl(view, at)) {
            cursor.reset(batches, view, at, batches.length)
            if (cursor.next()) controlType = cursor.controlType
          }
          this.#aborted.add(view, at, controlType)
        }
        return true
      })
    }
    this.#firstOpenOffset = this.#aborted.firstOpenOffset
  }

  async #withIndexSizes(segments: CleaningJob['segments']): Promise<SegmentSizes[]> {
    const { disk } = this.#world
    const { directory } = this.#job.identity
    const sizes: SegmentSizes[] = []
    for (const { baseOffset, bytes } of segments) {
      const offsetIndexBytes = await sizeOf(disk, segmentPath(directory, baseOffset, 'index'))
      const timeIndexBytes = await sizeOf(disk, segmentPath(directory, baseOffset, 'timeindex'))
      sizes.push({ baseOffset, bytes, offsetIndexBytes, timeIndexBytes })
    }
    return sizes
  }

  /**
   * `ended`: the pass was aborted. `too-long`: the result would exceed the largest segment size, so the group stays as
   * it is.
   */
  async #cleanGroup(
    cleaner: BatchCleaner,
    sifter: Sifter | null,
    group: readonly SegmentSizes[],
  ): Promise<'cleaned' | 'ended' | 'too-long'> {
    const { disk } = this.#world
    const { identity, indexIntervalBytes } = this.#job
    const { baseOffset } = group[0]!
    const original =
      group.length === 1 ? await disk.open(segmentPath(identity.directory, baseOffset, 'log'), 'read') : null
    const output = new CleanedSegment(disk, identity, baseOffset, indexIntervalBytes, this.#bufferBytes, original)
    let isSwapped = false
    try {
      for (const segment of group) {
        await this.#readBatches(
          segment,
          (batches) => {
            cleaner.cleanAll(batches, sifter, output)
            return true
          },
          () => this.#flush(output),
        )
        if (this.#world.signal.aborted) return 'ended'
      }
      if (output.isTooLong) return 'too-long'
      if (output.isSame) return 'cleaned'
      await output.finish()
      isSwapped = await this.#world.swapIn(this.#changeOf(group, output))
      return isSwapped ? 'cleaned' : 'ended'
    } finally {
      await original?.close()
      await output.close()
      this.#writtenBytes += output.writtenBytes
      if (!isSwapped && !output.isSame) await removeCleaned(disk, identity.directory, baseOffset)
    }
  }

  async #flush(output: CleanedSegment): Promise<void> {
    const before = output.writtenBytes
    await output.flush()
    if (output.writtenBytes > before) await this.#world.throttle(output.writtenBytes - before)
  }

  #changeOf(group: readonly SegmentSizes[], { segment }: CleanedSegment): SegmentChange {
    const replaced = group.map(({ baseOffset }) => baseOffset)
    const next = this.#job.segments[countUpTo(this.#job.segments, replaced.at(-1)!)]
    const { baseOffset, appendedBytes, firstTimestamp, largestTimestamp, largestTimestampOffset } = segment
    return {
      baseOffset,
      endOffset: next?.baseOffset ?? this.#job.endOffset,
      replaced,
      bytes: appendedBytes,
      fingerprint: segment.fingerprint,
      firstTimestamp,
      largestTimestamp,
      largestTimestampOffset,
    }
  }

  /**
   * Validates the segment's batches and passes them to `onBatches` in order, many at a time. Resolves to false if
   * `onBatches` returns false or the pass is aborted. `onRun` is awaited after each buffer.
   */
  async #readBatches(
    segment: CleaningJob['segments'][number],
    onBatches: (batches: Uint8Array) => boolean,
    onRun: () => Promise<void> = async () => undefined,
  ): Promise<boolean> {
    const { disk } = this.#world
    if (segment.bytes === 0) return true
    const file = await disk.open(segmentPath(this.#job.identity.directory, segment.baseOffset, 'log'), 'read')
    const reader = this.#world.readerOf?.(file) ?? file
    const buffer = new Uint8Array(Math.min(this.#bufferBytes, segment.bytes))
    try {
      for (let position = 0; position < segment.bytes;) {
        const run = await readWholeBatches(reader, position, segment.bytes, buffer)
        this.#readBytes += run.length
        await this.#world.throttle(run.length)
        if (this.#world.signal.aborted) return false
        const intactBytes = this.#intactBytes(run)
        if (!(await this.#deliver(run.subarray(0, intactBytes), onBatches))) return false
        if (intactBytes < run.length) {
          const fault =
            batchMagic(viewOf(run), intactBytes) === BATCH_MAGIC ? 'is corrupt' : 'has an old message format'
          throw new Error(`${file.path}: the batch at ${position + intactBytes} ${fault}`)
        }
        await onRun()
        position += run.length
      }
      return true
    } finally {
      await file.close()
    }
  }

  /** Finds the aborted transactions before it passes on the first transactional batch. */
  async #deliver(batches: Uint8Array, onBatches: (batches: Uint8Array) => boolean): Promise<boolean> {
    if (this.#knowsAborted) return onBatches(batches)
    const at = bytesBeforeTransactions(batches)
    if (!onBatches(batches.subarray(0, at))) return false
    if (at === batches.length) return true
    this.#knowsAborted = true
    await this.#findAborted()
    return !this.#world.signal.aborted && onBatches(batches.subarray(at))
  }

  /** Returns where the first batch with a wrong CRC or format begins, or the end. */
  #intactBytes(batches: Uint8Array): number {
    const { sieve, crc32c } = this.#world
    if (sieve !== null) return sieve.intactBytes(batches)
    const view = viewOf(batches)
    let at = 0
    while (at < batches.length && isBatchIntactAt(batches, view, at, batchBytes(view, at), crc32c))
      at += batchBytes(view, at)
    return at
  }
}

function bytesBeforeTransactions(batches: Uint8Array): number {
  const view = viewOf(batches)
  let at = 0
  while (at < batches.length && !batchIsTransactional(view, at)) at += batchBytes(view, at)
  return at
}

/** Sizes the map for at most one distinct key per record of the dirty part. */
export function newOffsetMap(
  { dirtyOffset, endOffset }: Pick<CleaningJob, 'dirtyOffset' | 'endOffset'>,
  { hash, memory }: { hash: KeyHash; memory: Pick<CleaningMemory, 'mapBytes' | 'mapLoadFactor'> },
): OffsetMap {
  const slotsMax = Math.max(2, Math.floor(memory.mapBytes / KEY_BYTES))
  const records = Math.max(1, endOffset - dirtyOffset)
  const slots = Math.min(slotsMax, Math.ceil(records * MAP_SPARE) + 1)
  const keysMax = Math.floor(slotsMax * memory.mapLoadFactor)
  return new OffsetMap(hash, slots, Math.min(slots - 1, Math.max(1, keysMax)))
}

async function sizeOf(disk: Disk, path: string): Promise<number> {
  if (!(await disk.exists(path))) return 0
  const file = await disk.open(path, 'read')
  try {
    return await file.size()
  } finally {
    await file.close()
  }
}

/**
 * Maps the keys of the batch at `at` and returns null. If the map fills up, returns the offset after the last record
 * that fitted.
 */
export function mapKeys(
  map: OffsetMap,
  bytes: Uint8Array,
  view: DataView,
  at: number,
  dirtyOffset: number,
  cursor: RecordCursor,
): number | null {
  const decompressed = plainBatchAt(bytes, view, at)
  const baseOffset = batchBaseOffset(view, at)
  let mappedOffset = 0
  cursor.reset(decompressed, decompressed === bytes ? view : viewOf(decompressed), 0, decompressed.length)
  while (cursor.next()) {
    const offset = baseOffset + cursor.offsetDelta
    if (cursor.keyLength < 0 || offset < dirtyOffset) continue
    if (map.isFull) return mappedOffset
    map.set(decompressed, cursor.keyOffset, cursor.keyLength, offset)
    mappedOffset = offset + 1
  }
  return null
}
