// Decides whether the log directory has room for more records.
//
// Acknowledged records are in the journal, whose files are preallocated, but they must still be drained to segments. So
// a reserve is kept: produce requests are rejected, and followers stop replicating, while some space is still free. If
// other programs take the reserve, writes wait until there is space again, and nothing is lost.
//
// Owner: the shard. `run` is called once a tick. Free space is not checked while nothing is appended.
import type { PatientDisk } from '../../../base/lib/patient-disk.ts'
import type { DiskQueues } from './disk-queues.ts'

const CHECKED_EVERY_MS = 1000
/** At most one part in this many of the reserve may be appended between two checks. */
const CHECKED_PARTS = 8
/** Space can be spared while this multiple of the reserve stays free. */
const SPARE_RESERVES = 4

export interface DiskSpaceOptions {
  directory: string
  disk: PatientDisk
  queues: Pick<DiskQueues, 'isWaitingForRoom' | 'setPatient'>
  /** The bytes that are kept free at first. */
  reserveBytes: number
  /** The reserve has room for this many undrained bytes of the shard. Batches that wait for the journal may be more. */
  undrainedBytesReserved: number
  /** Called when the directory stops or resumes accepting records, with the free space at the last check. */
  onChange: (isShort: boolean, freeBytes: number) => void
  /** Called when writes have waited for space so long that their requests should fail. */
  onStuck: () => void
  onFailure: (error: Error) => void
}

export class DiskSpace {
  readonly #options: DiskSpaceOptions
  /** Whether new records are rejected. */
  isShort = false
  /** The bytes that are kept free. They follow the number of the directory's shards. */
  reserveBytes: number
  #freeBytes = Number.POSITIVE_INFINITY
  #isChecking = false
  #checkAtMs = 0
  #checkedAppended = 0
  /** This many bytes were drained when `#freeBytes` was read, so that figure accounts for them already. */
  #checkedDrained = 0
  /** The time since which a write has been waiting for space. */
  #waitingSinceMs = Number.POSITIVE_INFINITY

  constructor(options: DiskSpaceOptions) {
    this.#options = options
    this.reserveBytes = options.reserveBytes
  }

  /** Sets whether a write to a full disk waits for space or fails. */
  setPatient(isPatient: boolean): void {
    this.#options.disk.isPatient = isPatient
    this.#options.queues.setPatient(isPatient)
  }

  /** Checks before the first record is accepted. Otherwise each restart would use up some of the reserve. */
  async open(): Promise<void> {
    const { disk, directory } = this.#options
    this.#freeBytes = await disk.freeBytes(directory)
  }

  /** Whether `bytes` can be spared for something optional. */
  canSpare(bytes: number): boolean {
    return !this.isShort && this.#freeBytes - bytes >= SPARE_RESERVES * this.reserveBytes
  }

  /** Whether `bytes` can be written for something necessary, without touching the reserve. */
  async hasRoomFor(bytes: number): Promise<boolean> {
    const { disk, directory } = this.#options
    return !this.isShort && (await disk.freeBytes(directory)) - bytes >= this.reserveBytes
  }

  /**
   * Whether the journal can be drained without a wait. That is what the reserve is for, unless others have taken it.
   */
  async mayDrain(): Promise<boolean> {
    const { disk, directory } = this.#options
    return (await disk.freeBytes(directory)) >= this.reserveBytes / 2
  }

  /**
   * `appendedBytes` is the total since startup, from producers and from leaders. `undrainedBytes` of them are in
   * memory.
   */
  run(nowMs: number, appendedBytes: number, undrainedBytes: number): void {
    const { disk, queues, undrainedBytesReserved, onChange, onStuck } = this.#options
    const { reserveBytes } = this
    const appended = appendedBytes - this.#checkedAppended
    const isDue = nowMs >= this.#checkAtMs && (appended > 0 || this.isShort)
    if (isDue || appended * CHECKED_PARTS >= reserveBytes) this.#check(nowMs, appendedBytes, undrainedBytes)
    const isWaiting = disk.isWaiting || queues.isWaitingForRoom()
    if (!isWaiting) this.#waitingSinceMs = Number.POSITIVE_INFINITY
    else if (this.#waitingSinceMs === Number.POSITIVE_INFINITY) this.#waitingSinceMs = nowMs
    else if (nowMs - this.#waitingSinceMs >= CHECKED_EVERY_MS) {
      this.#waitingSinceMs = nowMs
      onStuck()
    }
    const unreservedBytes = Math.max(0, appendedBytes - this.#checkedDrained - undrainedBytesReserved)
    const isShort = isWaiting || this.#freeBytes - unreservedBytes < reserveBytes
    if (isShort === this.isShort) return
    this.isShort = isShort
    onChange(isShort, isWaiting ? 0 : this.#freeBytes)
  }

  /** When `run` must be called at the latest: Infinity for never. */
  nextDeadlineMs(): number {
    return this.isShort ? this.#checkAtMs : Number.POSITIVE_INFINITY
  }

  #check(nowMs: number, appendedBytes: number, undrainedBytes: number): void {
    if (this.#isChecking) return
    const { disk, directory, onFailure } = this.#options
    this.#isChecking = true
    this.#checkAtMs = nowMs + CHECKED_EVERY_MS
    this.#checkedAppended = appendedBytes
    disk
      .freeBytes(directory)
      .then((freeBytes) => {
        this.#freeBytes = freeBytes
        this.#checkedDrained = appendedBytes - undrainedBytes
      }, onFailure)
      .finally(() => {
        this.#isChecking = false
      })
  }
}
