// Remembers beside the metadata log how far producer ids were allocated, so that an older copy of that log allocates none again. A partition
// would take the first batch of the id's new producer for a duplicate, acknowledge it and not store it.
//
// Owner: the control thread of a controller. The mark covers ids wherever they are known: in partitions, in the transaction log, or only to
// a producer that has not written yet.
//
// Invariant: the mark is above the metadata's next id only if metadata was lost. See controller/producer-ids.ts for what follows.
import { PRODUCER_ID_GAP } from '../../controller/producer-ids.ts'
import type { Disk } from '../../lib/env.ts'
import { readSmallFile, replaceSmallFile } from '../../lib/files.ts'
import { join } from '../../lib/paths.ts'
import { readCleanShutdown } from '../../storage/checkpoint/clean-shutdown.ts'

const FILE = 'millrace.producer-ids'

export class ProducerIdMark {
  /** No id from here on was allocated, as far as this node has heard. */
  value: number
  readonly #disk: Disk
  readonly #path: string
  #stored: number
  #storing: Promise<void> = Promise.resolve()

  /** The metadata log ended at `endOffset` when it was found. */
  static async open(disk: Disk, logDirectory: string, endOffset: number): Promise<ProducerIdMark> {
    const path = join(logDirectory, FILE)
    const text = await readSmallFile(disk, path)
    if (text !== null && /^\d{1,15}\n$/.test(text)) return new ProducerIdMark(disk, path, Number(text))
    const mark = new ProducerIdMark(disk, path, 0)
    // Apache Kafka and earlier versions leave no mark. The broker epoch of their clean stop is an offset that the log must have.
    if (text !== null || ((await readCleanShutdown(disk, logDirectory)) ?? -1) >= endOffset)
      mark.value = PRODUCER_ID_GAP
    return mark
  }

  private constructor(disk: Disk, path: string, value: number) {
    this.#disk = disk
    this.#path = path
    this.value = value
    this.#stored = value
  }

  /** Resolves when the mark is `value` at least, also on disk. After a failure the next call tries again. */
  raise(value: number): Promise<void> {
    this.value = Math.max(this.value, value)
    if (this.value === this.#stored) return Promise.resolve()
    const stored = this.#storing.then(() => this.#store())
    this.#storing = stored.catch(() => undefined)
    return stored
  }

  /** Resolves when nothing is being written. */
  settled(): Promise<void> {
    return this.#storing
  }

  async #store(): Promise<void> {
    const { value } = this
    if (value === this.#stored) return
    await replaceSmallFile(this.#disk, this.#path, `${value}\n`)
    this.#stored = value
  }
}
