// Grows the journal while load keeps it busy, and shrinks it afterwards.
//
// Owner: the shard. A checkpoint fsyncs every segment that was written, and the journal needs one each time it wraps
// around. So the journal grows by one file, plus `LIMITS.journalBytesASegment` for each of those segments. It grows no
// further, because recovery must replay it.
import { LIMITS } from '../../../base/config/limits.ts'
import type { JournalFiles } from '../../journal/files.ts'
import type { Journal } from '../../journal/journal.ts'
import type { DiskSpace } from '../disk/disk-space.ts'

/** A journal is busy while it fills a file within this time. */
const BUSY_FILE_MS = 1000
/** The journal shrinks when it has not been busy for this long. */
const SHRINK_MS = 120_000

export interface JournalSizingOptions {
  journal: Journal
  files: JournalFiles
  space: DiskSpace
  fileBytes: number
  filesMax: number
  /** Called each tick while the journal has retired files that must be cleared. */
  onRetiring: () => void
  onResized: () => void
}

export class JournalSizing {
  readonly #options: JournalSizingOptions
  #state: 'steady' | 'changing' | 'retiring' = 'steady'
  #nowMs = 0
  #fileFullAtMs = Number.NEGATIVE_INFINITY
  #shrinkAtMs = Number.POSITIVE_INFINITY
  /** The number of segments that the last checkpoint fsynced. */
  #segments = 0

  constructor(options: JournalSizingOptions) {
    this.#options = options
  }

  /** The journal has moved to its next file. Adds a file if it is too small. */
  onFileFull(): void {
    const { files, space, fileBytes, filesMax } = this.#options
    const isBusy = this.#nowMs - this.#fileFullAtMs <= BUSY_FILE_MS
    this.#fileFullAtMs = this.#nowMs
    const wanted = Math.min(this.#filesFor(this.#segments), filesMax)
    if (!isBusy || this.#state === 'retiring') return
    this.#shrinkAtMs = this.#nowMs + SHRINK_MS
    if (this.#state === 'steady' && files.count < wanted && space.canSpare(fileBytes)) this.#change(files.grow())
  }

  /** A checkpoint has fsynced this many segments, and released what it could of the journal. */
  onCheckpoint(segments: number): void {
    this.#segments = segments
    this.#shrinkIfFree()
  }

  /** Called once a tick. The journal shrinks at once when the disk is full. */
  run(nowMs: number): void {
    this.#nowMs = nowMs
    const { journal, files, space, onRetiring } = this.#options
    if (this.#state === 'retiring') onRetiring()
    if (this.#shrinkAtMs === Number.POSITIVE_INFINITY || this.#state !== 'steady') return
    if (nowMs < this.#shrinkAtMs && !space.isShort) return
    this.#shrinkAtMs = Number.POSITIVE_INFINITY
    if (files.count <= LIMITS.journalFiles) return
    this.#state = 'retiring'
    journal.retireFiles(LIMITS.journalFiles)
    onRetiring()
    this.#shrinkIfFree()
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.#state === 'steady' ? this.#shrinkAtMs : Number.POSITIVE_INFINITY
  }

  /** The number of files that the journal should have if its checkpoints fsync this many segments. */
  #filesFor(segments: number): number {
    return Math.ceil((segments * LIMITS.journalBytesASegment) / this.#options.fileBytes) + LIMITS.journalFiles + 1
  }

  #shrinkIfFree(): void {
    const { journal, files } = this.#options
    if (this.#state === 'retiring' && !journal.files.isRetiring) this.#change(files.shrink())
  }

  #change(change: Promise<void>): void {
    this.#state = 'changing'
    change.then(() => {
      this.#state = 'steady'
      this.#options.onResized()
    })
  }
}
