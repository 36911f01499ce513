// Keeps the bytes that a repair cuts out of a segment, for someone who wants to rescue records by hand.
//
// They are plain files in the log directory, which Apache Kafka ignores. The shards of a directory share the limit
// without a lock, so it may be exceeded by one file for each shard.
import type { Disk, DiskFile } from '../../lib/env.ts'
import { dirname } from '../../lib/paths.ts'
import { type Readable, readAround } from '../../log/read/segment-scan.ts'
import type { CorruptRange, Segment } from '../../log/segment/segment.ts'
import type { Log } from '../../observe/log.ts'

const PREFIX = 'millrace.damaged-'
/** This is a whole segment of the default size. */
const BYTES_MAX = 2 ** 30
/** This is the default retention, so that the files do not outlive most records by much. */
const KEPT_MS = 7 * 86_400_000
const PIECE_BYTES = 1 << 20
const EXPIRY_CHECK_MS = 3_600_000
/** The first check waits until a start is over, because it lists the whole log directory. */
const FIRST_CHECK_MS = 60_000

/** The bad ranges of one segment, one after the other. */
export class SetAside {
  readonly #disk: Disk
  readonly #name: string
  #file: DiskFile | null = null
  #bytes = 0

  constructor(disk: Disk, { identity, baseOffset }: Segment, wallMs: number) {
    this.#disk = disk
    // A topic's name may be as long as a file's.
    const name = `${PREFIX}${Math.floor(wallMs)}-${identity.topicId}-${identity.partition}-${baseOffset}`
    this.#name = `${dirname(identity.directory)}/${name}`
  }

  /** It is null while nothing is set aside. */
  get path(): string | null {
    return this.#bytes > 0 ? this.#name : null
  }

  async add(source: Readable, { from, to }: CorruptRange): Promise<void> {
    const end = Math.min(to, from + BYTES_MAX - this.#bytes)
    const piece = new Uint8Array(Math.max(0, Math.min(PIECE_BYTES, end - from)))
    for (let position = from; position < end; position += piece.length) {
      const read = await readAround(source, piece.subarray(0, end - position), position)
      if (read === 0) return
      this.#file ??= await this.#disk.open(this.#name, 'write')
      await this.#file.write(piece.subarray(0, read), this.#bytes)
      this.#bytes += read
    }
  }

  /** Resolves when the bytes are durable. */
  async finish(): Promise<void> {
    if (this.#file === null) return
    await this.#file.sync()
    await this.#close()
    await this.#disk.syncDirectory(dirname(this.#name))
  }

  /** The repair was given up, so the segment still has the bytes. */
  async discard(): Promise<void> {
    await this.#close()
    await this.#disk.remove(this.#name)
  }

  async #close(): Promise<void> {
    const file = this.#file
    this.#file = null
    await file?.close()
  }
}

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
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => ({ path: `${directory}/${name}`, writtenMs: Number.parseInt(name.slice(PREFIX.length), 10) }))
    .filter(({ writtenMs }) => writtenMs >= 0)
    .sort((a, b) => b.writtenMs - a.writtenMs)
  let bytes = 0
  let keptCount = 0
  for (const { path, writtenMs } of files) {
    bytes += Math.max(0, await disk.sizeOf(path))
    if (bytes > BYTES_MAX || wallMs - writtenMs > KEPT_MS) await disk.remove(path)
    else keptCount++
  }
  return keptCount
}
