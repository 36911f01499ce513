// Limits the age and the size of the files that hold bytes which were set aside: see
// storage/shard-storage/disk/set-aside.ts.
//
// The shards of a directory share the limit without a lock, so it may be exceeded by one file for each shard.
import type { Disk } from '../../../base/lib/env.ts'
import { DAY_MS } from '../../../base/lib/units.ts'
import type { Log } from '../../../base/observe/log.ts'
import { SET_ASIDE_BYTES_MAX, SET_ASIDE_PREFIX } from '../../shard-storage/disk/set-aside.ts'

/** This is the default retention, so that the files do not outlive most records by much. */
const KEPT_MS = 7 * DAY_MS
const EXPIRY_CHECK_MS = 3_600_000
/** The first check waits until a start is over, because it lists the whole log directory. */
const FIRST_CHECK_MS = 60_000

export interface SetAsideExpiryOptions {
  readonly disk: Disk
  readonly directory: string
  /** The wall-clock time, as far as it is trusted. */
  readonly trustedMs: () => number
  readonly log: Log
  /** Schedules a tick. */
  readonly wake: () => void
}

/** Looks at the files once after a start, and from time to time while there are any. */
export class SetAsideExpiry {
  readonly #options: SetAsideExpiryOptions
  #dueMs = Number.POSITIVE_INFINITY
  #check: Promise<void> | null = null
  #isOpen = false

  constructor(options: SetAsideExpiryOptions) {
    this.#options = options
  }

  open(nowMs: number): void {
    this.#isOpen = true
    this.#dueMs = nowMs + FIRST_CHECK_MS
  }

  async close(): Promise<void> {
    this.#isOpen = false
    await this.#check
  }

  onSetAside(): void {
    this.#dueMs = 0
  }

  nextDeadlineMs(): number {
    return this.#isOpen && this.#check === null ? this.#dueMs : Number.POSITIVE_INFINITY
  }

  run(nowMs: number): void {
    if (nowMs < this.nextDeadlineMs()) return
    const { disk, directory, trustedMs, log, wake } = this.#options
    this.#dueMs = Number.POSITIVE_INFINITY
    this.#check = expire(disk, directory, trustedMs())
      .catch((error: Error) => {
        log.warn({ err: error }, 'the bytes that repairs have set aside could not be expired')
        return 1
      })
      .then((keptCount) => {
        if (keptCount > 0) this.#dueMs = Math.min(this.#dueMs, nowMs + EXPIRY_CHECK_MS)
        this.#check = null
        wake()
      })
  }
}

/** Removes the files that have expired, and the oldest ones beyond the limit. Resolves to the number that remain. */
async function expire(disk: Disk, directory: string, wallMs: number): Promise<number> {
  const files = (await disk.list(directory))
    .filter((name) => name.startsWith(SET_ASIDE_PREFIX))
    .map((name) => ({
      path: `${directory}/${name}`,
      writtenMs: Number.parseInt(name.slice(SET_ASIDE_PREFIX.length), 10),
    }))
    .filter(({ writtenMs }) => writtenMs >= 0)
    .sort((a, b) => b.writtenMs - a.writtenMs)
  let bytes = 0
  let keptCount = 0
  for (const { path, writtenMs } of files) {
    bytes += Math.max(0, await disk.sizeOf(path))
    if (bytes > SET_ASIDE_BYTES_MAX || wallMs - writtenMs > KEPT_MS) await disk.remove(path)
    else keptCount++
  }
  return keptCount
}
