// Decides whether the log directory takes more records.
//
// Acknowledged records are in the journal, whose files have their full length from the start; but they have to go on to segments. So room
// is kept for that: producers are refused, and followers stop copying, while there still is some. If other programs take that room, writes
// wait until there is more, and nothing is lost.
//
// Owner: the shard. `run` is called once a tick. While nothing is appended nobody looks.
import type { PatientDisk } from '../../lib/patient-disk.ts'
import { PROGRESS_PATIENT, PROGRESS_WAITING } from '../../native/contract.ts'

const CHECKED_EVERY_MS = 1000
/** Between checks no more than this part of what is kept may be appended. */
const CHECKED_PARTS = 8
/** Room is to spare while so many times what is kept stays free. */
const SPARE_RESERVES = 4

export interface DiskSpaceOptions {
  directory: string
  disk: PatientDisk
  /** The progress words of the disk queues that write there: see PROGRESS_WAITING. */
  progress: readonly Int32Array[]
  /** The bytes that are kept free. */
  reserveBytes: number
  /** It begins or ceases to take records. `freeBytes` as it was last seen. */
  onChange: (isShort: boolean, freeBytes: number) => void
  /** For so long nothing could be written that those who wait should be told. */
  onStuck: () => void
  onFailure: (error: Error) => void
}

export class DiskSpace {
  readonly #options: DiskSpaceOptions
  /** No more records are taken. */
  isShort = false
  #freeBytes = Number.POSITIVE_INFINITY
  #isChecking = false
  #checkAtMs = 0
  #checkedAppended = 0
  /** Since when something waits for room. */
  #waitingSinceMs = Number.POSITIVE_INFINITY

  constructor(options: DiskSpaceOptions) {
    this.#options = options
  }

  /** Whether what finds no room waits for it; else it fails. */
  setPatient(isPatient: boolean): void {
    this.#options.disk.isPatient = isPatient
    for (const words of this.#options.progress) Atomics.store(words, PROGRESS_PATIENT, isPatient ? 1 : 0)
  }

  /** Looks before the first record is taken. Else each restart would take some of the room that is kept. */
  async open(): Promise<void> {
    const { disk, directory } = this.#options
    this.#freeBytes = await disk.freeBytes(directory)
  }

  /** Whether so many bytes can be taken for something that is only useful. */
  canSpare(bytes: number): boolean {
    return !this.isShort && this.#freeBytes - bytes >= SPARE_RESERVES * this.#options.reserveBytes
  }

  /** `appendedBytes`: of all records since the start, from producers and from leaders. */
  run(nowMs: number, appendedBytes: number): void {
    const { reserveBytes, onChange, onStuck } = this.#options
    const appended = appendedBytes - this.#checkedAppended
    const isDue = nowMs >= this.#checkAtMs && (appended > 0 || this.isShort)
    if (isDue || appended * CHECKED_PARTS >= reserveBytes) this.#check(nowMs, appendedBytes)
    const isWaiting = this.#isWaiting()
    if (!isWaiting) this.#waitingSinceMs = Number.POSITIVE_INFINITY
    else if (this.#waitingSinceMs === Number.POSITIVE_INFINITY) this.#waitingSinceMs = nowMs
    else if (nowMs - this.#waitingSinceMs >= CHECKED_EVERY_MS) {
      this.#waitingSinceMs = nowMs
      onStuck()
    }
    const isShort = isWaiting || this.#freeBytes < reserveBytes
    if (isShort === this.isShort) return
    this.isShort = isShort
    onChange(isShort, this.#freeBytes)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.isShort ? this.#checkAtMs : Number.POSITIVE_INFINITY
  }

  #isWaiting(): boolean {
    const { disk, progress } = this.#options
    if (disk.isWaiting) return true
    for (let i = 0; i < progress.length; i++) if (Atomics.load(progress[i]!, PROGRESS_WAITING) !== 0) return true
    return false
  }

  #check(nowMs: number, appendedBytes: number): void {
    if (this.#isChecking) return
    const { disk, directory, onFailure } = this.#options
    this.#isChecking = true
    this.#checkAtMs = nowMs + CHECKED_EVERY_MS
    this.#checkedAppended = appendedBytes
    disk
      .freeBytes(directory)
      .then((freeBytes) => {
        this.#freeBytes = freeBytes
      }, onFailure)
      .finally(() => {
        this.#isChecking = false
      })
  }
}
