// An offset checkpoint file in Kafka's format: one line for each partition of a data directory.
//
// Owner: the control thread, since all partitions share one file. Shards send it their changes, and continue when those
// are durable. Changes that arrive while a write is in flight go into the next one.
//
// The file has topic names and no ids. So a line counts only while the partition's directory belongs to the current
// topic of that name, and a deleted partition's line is removed before its directory.
import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { dirname } from '../../../base/lib/paths.ts'
import { topicIdIn } from './renamed-directories.ts'

/** How far logs are compacted. */
export const CLEAN_OFFSETS_FILE = 'cleaner-offset-checkpoint'

const VERSION = '0'
const READS_AT_ONCE = 64
/** Enough for a million partitions with the longest topic names. */
const BYTES_MAX = 2 ** 29

export interface PartitionOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** A null offset removes the partition's line. */
export type OffsetChange = Omit<PartitionOffset, 'offset'> & { readonly offset: number | null }

export class OffsetCheckpoint {
  readonly #disk: Disk
  readonly #path: string
  /** The offsets by `topic partition`. */
  readonly #offsets: Map<string, number>
  #writing: Promise<void> = Promise.resolve()
  /** The write that follows the one in flight. */
  #next: Promise<void> | null = null

  /**
   * Drops the lines of partitions that no longer exist. `topicIdOf` returns undefined for an unknown topic. With
   * `onMalformed` a malformed file is replaced by an empty one, and otherwise it is rejected. The `displaced`
   * partitions exist, although their files are in another log directory.
   */
  static async open(
    disk: Disk,
    path: string,
    topicIdOf: (topic: string) => string | undefined,
    onMalformed?: (path: string) => void,
    displaced: readonly Omit<PartitionOffset, 'offset'>[] = [],
  ): Promise<OffsetCheckpoint> {
    const directory = dirname(path)
    const offsets = await readOffsets(disk, path).catch(async (error) => {
      if (error instanceof DiskError || onMalformed === undefined) throw error
      onMalformed(path)
      await writeOffsets(disk, path, new Map())
      return new Map<string, number>()
    })
    const checkpoint = new OffsetCheckpoint(disk, path, offsets)
    const kept = new Set(displaced.map(({ topic, partition }) => `${topic} ${partition}`))
    const stale: PartitionOffset[] = []
    await forEachLimited(checkpoint.offsets, READS_AT_ONCE, async (entry) => {
      const { topic, partition } = entry
      if (kept.has(`${topic} ${partition}`)) return
      const topicId = await topicIdIn(disk, `${directory}/${topic}-${partition}`)
      if (topicId === null || topicId !== topicIdOf(topic)) stale.push(entry)
    })
    if (stale.length > 0) await checkpoint.store(stale.map((entry) => ({ ...entry, offset: null })))
    return checkpoint
  }

  private constructor(disk: Disk, path: string, offsets: Map<string, number>) {
    this.#disk = disk
    this.#path = path
    this.#offsets = offsets
  }

  get offsets(): PartitionOffset[] {
    return partitionOffsetsOf(this.#offsets)
  }

  /** Returns 0 if the file has no line for the partition. */
  offsetOf({ topic, partition }: Omit<PartitionOffset, 'offset'>): number {
    return this.#offsets.get(`${topic} ${partition}`) ?? 0
  }

  /** Resolves when the changes are durable. After a failed write every call rejects. */
  store(changes: readonly OffsetChange[]): Promise<void> {
    for (const { topic, partition, offset } of changes) {
      const key = `${topic} ${partition}`
      if (offset === null) this.#offsets.delete(key)
      else this.#offsets.set(key, offset)
    }
    this.#next ??= this.#writing.then(() => {
      this.#writing = this.#next!
      this.#next = null
      return writeOffsets(this.#disk, this.#path, this.#offsets)
    })
    return this.#next
  }
}

export function partitionOffsetsOf(offsets: ReadonlyMap<string, number>): PartitionOffset[] {
  return Array.from(offsets, ([key, offset]) => {
    const [topic, partition] = key.split(' ')
    return { topic: topic!, partition: Number(partition), offset }
  })
}

/** Reads the offsets by `topic partition`. The map is empty if the file does not exist. */
export async function readOffsets(disk: Disk, path: string): Promise<Map<string, number>> {
  return decode(path, (await readSpareFile(disk, path, BYTES_MAX)) ?? '')
}

/** Resolves when the file is durable. */
export function writeOffsets(disk: Disk, path: string, offsets: ReadonlyMap<string, number>): Promise<void> {
  const lines = Array.from(offsets, ([partition, offset]) => `${partition} ${offset}\n`)
  return replaceSmallFile(disk, path, `${VERSION}\n${lines.length}\n${lines.join('')}`)
}

/** An empty file is valid, because Kafka creates the file before it writes it. */
function decode(path: string, text: string): Map<string, number> {
  const offsets = new Map<string, number>()
  if (text === '') return offsets
  const [version, count, ...lines] = text.replace(/\n$/, '').split('\n')
  if (version !== VERSION) throw new Error(`${path}: version ${version} is not ${VERSION}`)
  for (const line of lines) {
    const [, topic, partition, digits] = /^(\S+) (\d{1,10}) (\d{1,19})$/.exec(line) ?? []
    const offset = Number(digits)
    if (!Number.isSafeInteger(offset)) throw new Error(`${path}: '${line}' is not a topic, a partition and an offset`)
    offsets.set(`${topic} ${Number(partition)}`, offset)
  }
  if (Number(count) !== lines.length) throw new Error(`${path}: ${lines.length} lines where ${count} are expected`)
  return offsets
}
