// Decides whether a suspicion is damage. Readers, followers, coordinators, the cleaner, uploads and the scrubber only
// suspect. The inspector reads the bytes again, past the page cache, and marks the segment if they are bad.
//
// Owner: the shard. No method rejects. A client can raise a suspicion, so one costs a small read unless that read is
// bad too, and each segment is read in full by one inspection at a time.
import pLimit from 'p-limit'
import type { Disk, DiskFile } from '../../../base/lib/env.ts'
import { readAround } from '../../../base/lib/read-around.ts'
import type { Native } from '../../../base/native/contract.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import type { Log } from '../../../base/observe/log.ts'
import { BATCH_HEADER_BYTES, batchBaseOffset, batchLeaderEpoch } from '../../../base/wire/record-batch.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { scanSegment } from '../../log/read/segment-scan.ts'
import { contradictsEpochs } from '../../log/segment/epoch-check.ts'
import { indexTurns } from '../../log/segment/index-turns.ts'
import type { LoadedIndexes } from '../../log/segment/loaded-indexes.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { FileChanges } from '../../shard-storage/disk/file-changes.ts'
import {
  type Findings,
  faultOfFile,
  inspectSegment,
  isFinal,
  MISSING_FILE,
  openIfThere,
  scanRulesOf,
} from './segment-inspection.ts'

const READS_AT_ONCE = 4
const INSPECTIONS_AT_ONCE = 2
/** A segment that was found intact is not read in full again for this long. Followers retry once a second. */
const INTACT_MS = 5000

export interface InspectorOptions {
  readonly disk: Disk
  readonly native: Pick<Native, 'crc32c' | 'evictFile'>
  readonly fileChanges: FileChanges
  readonly indexes: LoadedIndexes
  readonly nowMs: () => number
  /** Called when a log has got new damage. */
  readonly onDamaged: (log: PartitionLog) => void
  readonly counters: Counters
  readonly log: Log
}

export class Inspector {
  readonly #options: InspectorOptions
  readonly #reads = pLimit(READS_AT_ONCE)
  readonly #fullReads = pLimit(INSPECTIONS_AT_ONCE)
  /** Each resolves to false if the segment could not be inspected. */
  readonly #inspections = new Map<Segment, Promise<boolean>>()
  readonly #intactAtMs = new WeakMap<Segment, number>()
  #isClosed = false

  constructor(options: InspectorOptions) {
    this.#options = options
  }

  /** Resolves when no inspection is in flight. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#inspections.values())
  }

  /**
   * Checks the bytes around an offset. Resolves to `offset` if they are intact, and else to the next offset that can be
   * read. Resolves to null if that is unknown.
   */
  async verify(log: PartitionLog, offset: number): Promise<number | null> {
    if (log.isClosed || this.#isClosed) return null
    const isInFile = offset >= Math.max(log.localStartOffset, log.segments[0]!.baseOffset) && offset < log.drainedOffset
    if (!isInFile || log.readableFrom(offset) > offset) return log.readableFrom(offset)

    const segment = log.segmentOf(offset)
    const looksIntact =
      !this.#inspections.has(segment) &&
      (await this.#reads(() => this.#looksIntact(log, segment, offset)).catch(() => false))
    if (looksIntact) return offset
    const intactMs = this.#options.nowMs() - (this.#intactAtMs.get(segment) ?? Number.NEGATIVE_INFINITY)
    return intactMs >= INTACT_MS && (await this.inspect(log, segment)) ? log.readableFrom(offset) : null
  }

  /** Inspects every segment, for a caller that does not know where its read has failed. */
  async inspectLog(log: PartitionLog): Promise<void> {
    for (const segment of [...log.segments]) await this.inspect(log, segment)
  }

  /** Resolves to false if the segment could not be inspected. */
  inspect(log: PartitionLog, segment: Segment): Promise<boolean> {
    let inspection = this.#inspections.get(segment)
    if (inspection !== undefined) return inspection
    inspection = this.#fullReads(() => this.#inspect(log, segment))
      .catch((error: Error) => {
        if (!this.#isOver(segment)) this.#options.log.error({ err: error }, `${segment.path} could not be checked`)
        return false
      })
      .finally(() => this.#inspections.delete(segment))
    this.#inspections.set(segment, inspection)
    return inspection
  }

  #isOver(segment: Segment): boolean {
    return this.#isClosed || segment.isGone
  }

  /** Scans from the index entry before the offset to the batch after it. */
  async #looksIntact(log: PartitionLog, segment: Segment, offset: number): Promise<boolean> {
    const { disk, native, indexes } = this.#options
    await segment.arrival
    const rules = scanRulesOf(log, segment, native.crc32c)
    if ((await faultOfFile(disk, log, segment, native.crc32c)) !== null) return false
    const file = await disk.open(segment.path, 'read')
    try {
      const index =
        segment.offsetIndex ?? (await indexes.load(disk, segment, file, log.config.indexIntervalBytes)).offsets
      const position = index.floorPosition(offset - 1 - segment.baseOffset)
      const from = position === 0 ? segment.baseOffset : await baseOffsetAt(file, position)
      if (position > 0 && !(from >= segment.baseOffset && from < offset)) return false

      let isIntact = true
      let batchesAfter = 0
      await scanSegment(
        file,
        { ...rules, position, offsets: { from, to: rules.offsets.to } },
        {
          onBatch: (_batch, view, at) => {
            const baseOffset = batchBaseOffset(view, at)
            if (baseOffset > offset) batchesAfter++
            if (contradictsEpochs(log.leaderEpochs, baseOffset, batchLeaderEpoch(view, at))) isIntact = false
          },
          onDamage: () => {
            isIntact = false
          },
          isDone: () => !isIntact || batchesAfter > 0 || this.#isOver(segment),
        },
      )
      return isIntact && !this.#isOver(segment)
    } finally {
      await file.close()
    }
  }

  async #inspect(log: PartitionLog, segment: Segment): Promise<boolean> {
    const { disk, native, nowMs, log: lines } = this.#options
    await segment.arrival
    if (this.#isOver(segment)) return false
    if (segment.drainedBytes === 0 && segment === log.active) return true
    if (log.damage?.segments.has(segment.baseOffset)) return true

    const file = await openIfThere(disk, segment)
    let findings: Findings
    try {
      if (file !== null) native.evictFile(file.descriptor)
      const options = { disk, crc32c: native.crc32c, isDone: () => this.#isOver(segment) }
      findings = await inspectSegment(log, segment, file ?? MISSING_FILE, options)
    } finally {
      await file?.close()
    }
    const fileFault = await faultOfFile(disk, log, segment, native.crc32c)
    if (this.#isOver(segment)) return false

    const { fault, indexFault, hasOldFormat } = findings
    if ((fileFault ?? fault) !== null && !hasOldFormat) this.#mark(log, segment, (fileFault ?? fault)!)
    else if (hasOldFormat)
      lines.warn({ path: segment.path }, 'a segment has messages of format 0 or 1: it is not checked')
    else if (indexFault !== null) await this.#dropIndexes(log, segment, indexFault)
    this.#intactAtMs.set(segment, nowMs())
    return true
  }

  #mark(log: PartitionLog, segment: Segment, fault: string): void {
    const { counters, onDamaged, log: lines } = this.#options
    log.noteDamage({ type: 'segment-corrupt', baseOffset: segment.baseOffset, fault })
    counters.add(COUNTER.damagedSegments, 1)
    const { topic, partition } = log.identity
    lines.error({ topic, partition, path: segment.path }, `a segment is corrupt on disk: ${fault}`)
    onDamaged(log)
  }

  /** The next read rebuilds the indexes from the segment, which is intact. */
  #dropIndexes(log: PartitionLog, segment: Segment, fault: string): Promise<void> {
    const { disk, fileChanges, log: lines } = this.#options
    const drop = async () => {
      if (segment.isGone || segment.isHandedOver || !isFinal(log, segment)) return
      if (segment.offsetIndex !== null && !segment.isComplete && segment.isSealed) return
      await disk.remove(segment.indexPath('index'))
      await disk.remove(segment.indexPath('timeindex'))
      segment.offsetIndex = null
      segment.timeIndex = null
      lines.warn({ path: segment.path }, `the indexes of a segment are corrupt, and are rebuilt: ${fault}`)
    }
    return fileChanges.run(log, () => indexTurns.run(segment, drop))
  }
}

/** Resolves to NaN if the file ends before a header there. */
async function baseOffsetAt(file: DiskFile, position: number): Promise<number> {
  const header = new Uint8Array(BATCH_HEADER_BYTES)
  const isWhole = (await readAround(file, header, position)) === header.length
  return isWhole ? batchBaseOffset(new DataView(header.buffer), 0) : Number.NaN
}
