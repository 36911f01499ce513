// A file of Kafka's with an offset for each partition of a data directory, a line each.
//
// Owned by the control thread, since all partitions are in one file; the shards ask it, and go on when it is durable. What
// is asked while a write is under way goes into the next one.
//
// The file has names and no ids. So a line is only believed while the partition's directory is that of the topic of now: a
// deleted partition's line is gone before its directory is.
import type { Disk } from '../../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../lib/files.ts'
import { forEachLimited } from '../../lib/limited.ts'
import { dirname } from '../../lib/paths.ts'
import { topicIdIn } from './renamed-directories.ts'

/** How far logs are compacted. */
export const CLEAN_OFFSETS_FILE = 'cleaner-offset-checkpoint'

const VERSION = '0'
const READS_AT_ONCE = 64
/** A line for each of a million partitions with the longest of names. */
const BYTES_MAX = 2 ** 29

export interface PartitionOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** Null: the partition is deleted. */
export type OffsetChange = Omit<PartitionOffset, 'offset'> & { readonly offset: number | null }

export class OffsetCheckpoint {
  readonly #disk: Disk
  readonly #path: string
  /** By partition, as it is written. */
  readonly #offsets: Map<string, number>
  #writing: Promise<void> = Promise.resolve()
  /** Begins after the one that is under way. */
  #next: Promise<void> | null = null

  /** Drops the lines of partitions that are no more. `topicIdOf`: undefined if there is no such topic. */
  static async open(
    disk: Disk,
    path: string,
    topicIdOf: (topic: string) => string | undefined,
  ): Promise<OffsetCheckpoint> {
    const directory = dirname(path)
    const offsets = await readOffsets(disk, path)
    const checkpoint = new OffsetCheckpoint(disk, path, offsets)
    const stale: PartitionOffset[] = []
    await forEachLimited(checkpoint.offsets, READS_AT_ONCE, async (entry) => {
      const { topic, partition } = entry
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

  /** 0 if the file does not say. */
  offsetOf({ topic, partition }: Omit<PartitionOffset, 'offset'>): number {
    return this.#offsets.get(`${topic} ${partition}`) ?? 0
  }

  /** Durable when it resolves. Rejects for good once a write has failed. */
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

/** What such a file says, by `topic partition`; nothing if there is none. */
export async function readOffsets(disk: Disk, path: string): Promise<Map<string, number>> {
  return decode(path, (await readSmallFile(disk, path, BYTES_MAX)) ?? '')
}

/** Durable when it resolves. */
export function writeOffsets(disk: Disk, path: string, offsets: ReadonlyMap<string, number>): Promise<void> {
  const lines = Array.from(offsets, ([partition, offset]) => `${partition} ${offset}\n`)
  return replaceSmallFile(disk, path, `${VERSION}\n${lines.length}\n${lines.join('')}`)
}

/** Kafka makes the file empty before it writes it. */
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
  if (Number(count) !== lines.length) throw new Error(`${path}: ${lines.length} lines where ${count} are due`)
  return offsets
}
