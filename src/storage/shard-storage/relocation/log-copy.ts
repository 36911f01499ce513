// Copies a log's files to another log directory, in steps, while the log goes on taking records.
//
// The drained bytes of a `Segment` never change: a truncation, a compaction and a repair each put a new object in its
// place before they touch a file. So what was copied of a segment is right for as long as the log has that object. The
// other files of a segment are copied once they are final, and all remaining files by the last step.
//
// Owner: the log's shard. One step is in flight at a time. Whatever a step has written is fsynced when it resolves.
import { assert } from '../../../base/lib/assert.ts'
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { replaceSmallFile } from '../../../base/lib/files.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { indexTurns } from '../../log/segment/index-turns.ts'
import { type Segment, segmentPath } from '../../log/segment/segment.ts'
import { METADATA_FILE, metadataFileOf } from '../disk/renamed-directories.ts'

const BUFFER_BYTES = 1 << 20
/** Each file costs an fsync, so this keeps a step short however small the files are. */
const FILES_PER_STEP_MAX = 64
const OF_SEGMENT = /^(\d{20})\.(\w+)$/
/** A log makes these files anew if they are missing, so a copy can do without one that cannot be read. */
const SPARE_FILE = /^(\d{20}\.(index|timeindex|txnindex|txnsum|snapshot|checksums)|leader-epoch-checkpoint)$/

export interface CopyProgress {
  /** This step has copied so many bytes. */
  readonly stepBytes: number
  /** The copy has so many bytes of records, and lacks so many. */
  readonly copiedBytes: number
  readonly lagBytes: number
  /** This is an estimate, since only the ends of segments have known offsets. */
  readonly offsetLag: number
  /** The step has run out of work, so the last one would be short. */
  readonly isCaughtUp: boolean
}

/** What the copy has of one segment. */
interface CopiedSegment {
  logBytes: number
  /** The extensions of its other files that were copied in their final state. */
  readonly finalKinds: Set<string>
}

export interface LogCopyOptions {
  /** A full disk must fail its writes at once. */
  readonly disk: Disk
  readonly evictFile: (descriptor: number) => void
  readonly log: PartitionLog
  /** The copy's directory, which exists and is empty. */
  readonly path: string
  /** Called for a file that cannot be read, and that the copy does not need. */
  readonly onUnreadable: (path: string) => void
}

export class LogCopy {
  readonly #options: LogCopyOptions
  readonly #segments = new Map<Segment, CopiedSegment>()
  readonly #buffer = new Uint8Array(BUFFER_BYTES)
  #stepBytes = 0
  #stepFiles = 0

  constructor(options: LogCopyOptions) {
    this.#options = options
  }

  /** Copies about `bytesMax`, the oldest records first. Rejects if either disk fails or is full. */
  async step(bytesMax: number): Promise<CopyProgress> {
    const { disk, log } = this.#options
    this.#stepBytes = 0
    this.#stepFiles = 0
    const hasRoom = () => this.#stepBytes < bytesMax && this.#stepFiles < FILES_PER_STEP_MAX
    await this.#followSegments()
    for (const [segment, copied] of this.#segments) {
      if (!hasRoom()) break
      await this.#unlessReplaced(segment, () => this.#copyRecords(segment, copied, bytesMax - this.#stepBytes))
    }
    const byBase = this.#byBaseOffset()
    for (const name of hasRoom() ? await disk.list(log.identity.directory) : []) {
      const [, digits, kind = ''] = OF_SEGMENT.exec(name) ?? []
      const segment = byBase.get(Number(digits))
      if (segment !== undefined && kind !== 'log' && hasRoom()) await this.#copyIfFinal(segment, name, kind)
    }
    return this.#progress(hasRoom())
  }

  /** Makes the copy equal to the log, and durable. The log must be drained, and nothing may change its files. */
  async finish(): Promise<void> {
    const { disk, log, path } = this.#options
    assert(log.isMoving && log.drainedOffset === log.endOffset, 'a copy is finished from a log that stands still')
    await this.#followSegments()
    const names = new Set((await disk.list(log.identity.directory)).filter((name) => !name.endsWith('.tmp')))
    const present = new Set(await disk.list(path))
    for (const name of present) if (!names.has(name)) await disk.remove(`${path}/${name}`)
    for (const [segment, copied] of this.#segments) await this.#copyRecords(segment, copied, Number.POSITIVE_INFINITY)
    const byBase = this.#byBaseOffset()
    for (const name of names) {
      const [, digits, kind = ''] = OF_SEGMENT.exec(name) ?? []
      const segment = byBase.get(Number(digits))
      const copied = segment && this.#segments.get(segment)!
      // An empty segment's name may be all that says where the log goes on.
      if (copied !== undefined && kind === 'log') {
        if (copied.logBytes === 0) await this.#copyRange(name, 0, 0)
      } else if (!copied?.finalKinds.has(kind)) await this.#copyWhole(name)
    }
    await disk.syncDirectory(path)
  }

  /** Removes the copies of segments that the log no longer has, and begins those of new ones. */
  async #followSegments(): Promise<void> {
    const { disk, log, path } = this.#options
    const current = new Set(log.segments)
    for (const [segment, { logBytes, finalKinds }] of this.#segments) {
      if (current.has(segment)) continue
      this.#segments.delete(segment)
      for (const kind of ['log', ...finalKinds]) await disk.remove(segmentPath(path, segment.baseOffset, kind))
      // After a truncation the aborted transactions of earlier segments may be written anew.
      if (segment.baseOffset >= log.segments[0]!.baseOffset || logBytes === 0) this.#doubtTransactions()
    }
    for (const segment of current)
      if (!this.#segments.has(segment)) this.#segments.set(segment, { logBytes: 0, finalKinds: new Set() })
  }

  #doubtTransactions(): void {
    for (const { finalKinds } of this.#segments.values()) {
      finalKinds.delete('txnindex')
      finalKinds.delete('txnsum')
    }
  }

  #byBaseOffset(): Map<number, Segment> {
    return new Map(Array.from(this.#segments.keys(), (segment) => [segment.baseOffset, segment]))
  }

  async #copyRecords(segment: Segment, copied: CopiedSegment, bytesMax: number): Promise<void> {
    const end = Math.min(segment.drainedBytes, copied.logBytes + bytesMax)
    if (end <= copied.logBytes) return
    await segment.arrival
    await this.#copyRange(segment.path.slice(segment.identity.directory.length + 1), copied.logBytes, end)
    copied.logBytes = end
  }

  async #copyIfFinal(segment: Segment, name: string, kind: string): Promise<void> {
    const { finalKinds } = this.#segments.get(segment)!
    if (finalKinds.has(kind) || !hasFinalFiles(this.#options.log, segment)) return
    const copy = async () => {
      await this.#copyWhole(name)
      finalKinds.add(kind)
    }
    await this.#unlessReplaced(segment, () => indexTurns.run(segment, copy))
  }

  /** The files of a segment that the log has dropped meanwhile may be gone or short. */
  async #unlessReplaced(segment: Segment, copy: () => Promise<void>): Promise<void> {
    const { log } = this.#options
    try {
      await copy()
    } catch (error) {
      if (!isUnreadableIn(log, error) || log.segments.includes(segment)) throw error
    }
  }

  async #copyWhole(name: string): Promise<void> {
    const { disk, log, path, onUnreadable } = this.#options
    try {
      await this.#copyRange(name, 0, null)
    } catch (error) {
      if (!isUnreadableIn(log, error)) throw error
      // A start tells by this file whose directory it is, so the copy cannot wait for it to be made anew.
      if (name === METADATA_FILE) await replaceSmallFile(disk, `${path}/${name}`, metadataFileOf(log.identity.topicId))
      else if (SPARE_FILE.test(name)) await disk.remove(`${path}/${name}`)
      else throw error
      // The log itself may have removed the file since it was listed.
      if (error.code !== 'ENOENT') onUnreadable(error.path)
    }
  }

  /** Copies up to `end`, or with null to the end of the file. The copy ends there too. */
  async #copyRange(name: string, start: number, end: number | null): Promise<void> {
    const { disk, evictFile, log, path } = this.#options
    const source = await disk.open(`${log.identity.directory}/${name}`, 'read')
    try {
      const target = await disk.open(`${path}/${name}`, 'write')
      try {
        if ((await target.size()) > start) await target.truncate(start)
        for (let at = start; end === null || at < end;) {
          const wanted = this.#buffer.subarray(0, Math.min(BUFFER_BYTES, (end ?? Number.POSITIVE_INFINITY) - at))
          const count = await source.read(wanted, at)
          if (count < wanted.length && end !== null) throw new DiskError('read', source.path, 'ENODATA')
          if (count > 0) await target.write(wanted.subarray(0, count), at)
          at += count
          this.#stepBytes += count
          if (count < wanted.length) break
        }
        await target.sync()
        // A large copy would otherwise push the records that consumers read out of the page cache.
        if (!log.isMoving) evictFile(target.descriptor)
        this.#stepFiles++
      } finally {
        await target.close()
      }
    } finally {
      await source.close()
    }
  }

  #progress(isCaughtUp: boolean): CopyProgress {
    const { segments, endOffset } = this.#options.log
    const progress = { stepBytes: this.#stepBytes, copiedBytes: 0, lagBytes: 0, offsetLag: 0, isCaughtUp }
    for (const [i, segment] of segments.entries()) {
      const copiedBytes = this.#segments.get(segment)?.logBytes ?? 0
      const lagBytes = segment.appendedBytes - copiedBytes
      const offsets = (segments[i + 1]?.baseOffset ?? endOffset) - segment.baseOffset
      progress.copiedBytes += copiedBytes
      progress.lagBytes += lagBytes
      if (lagBytes > 0) progress.offsetLag += Math.ceil((offsets * lagBytes) / segment.appendedBytes)
    }
    return progress
  }
}

/** Whether the error is about the log's own files, and neither about the copy nor about a lack of resources. */
export function isUnreadableIn({ identity }: PartitionLog, error: unknown): error is DiskError {
  return isUnreadable(error) && `${error.path}/`.startsWith(`${identity.directory}/`)
}

/** Whether the indexes, the snapshot and the checksums of a segment are written, and will not change. */
function hasFinalFiles({ active, isTruncating }: PartitionLog, segment: Segment): boolean {
  const { offsetIndex, timeIndex, aborted } = segment
  if (segment === active || isTruncating || segment.arrival !== null || segment.producers !== null) return false
  return (
    segment.syncedBytes === segment.appendedBytes &&
    (offsetIndex === null || offsetIndex.count === segment.storedOffsetEntries) &&
    (timeIndex === null || timeIndex.count === segment.storedTimeEntries) &&
    (aborted === null || aborted.length === segment.storedAbortedEntries)
  )
}
