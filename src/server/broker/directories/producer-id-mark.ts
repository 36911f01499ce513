// Stores beside the metadata log how far producer ids were allocated, so that a restored, older copy of that log does
// not allocate them again. A partition would take the first batch of the id's new producer for a duplicate, and
// acknowledge it without storing it.
//
// Owner: the control thread of a controller. The mark covers ids wherever they are known: in partitions, in the
// transaction log, or only to a producer that has not written yet.
//
// Invariant: the mark exceeds the metadata's next producer id only if metadata was lost.
//            cluster/controller/producer-ids.ts handles that case.

import type { Disk } from '../../../base/lib/env.ts'
import { readSpareFile, replaceSmallFile } from '../../../base/lib/files.ts'
import { join } from '../../../base/lib/paths.ts'
import { PRODUCER_ID_GAP } from '../../../cluster/controller/producer-ids.ts'
import type { RecoveredMetadata } from '../../../cluster/raft/store/recovery.ts'
import { readLastRun } from '../../../storage/shard-storage/recovery/last-run.ts'

const FILE = 'millrace.producer-ids'

export class ProducerIdMark {
  /** The lowest id from which none was allocated, as far as this node knows. */
  value: number
  readonly #disk: Disk
  readonly #path: string
  #stored: number
  #storing: Promise<void> = Promise.resolve()

  /** `found` is the metadata log as the start found it. */
  static async open(disk: Disk, logDirectory: string, found: RecoveredMetadata): Promise<ProducerIdMark> {
    const path = join(logDirectory, FILE)
    const text = await readSpareFile(disk, path)
    if (text !== null && /^\d{1,15}\n$/.test(text)) return new ProducerIdMark(disk, path, Number(text))
    const mark = new ProducerIdMark(disk, path, 0)
    // Apache Kafka and earlier releases leave no mark. The broker epoch of their last run is an offset that the log
    // must contain.
    if (text !== null || (await readLastRun(disk, logDirectory, '', 0)).brokerEpoch >= found.log.endOffset)
      mark.value = Math.max(PRODUCER_ID_GAP, nextProducerIdIn(found) + 1)
    return mark
  }

  private constructor(disk: Disk, path: string, value: number) {
    this.#disk = disk
    this.#path = path
    this.value = value
    this.#stored = value
  }

  /** Resolves when the mark is at least `value`, on disk too. After a failure the next call retries. */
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

function nextProducerIdIn({ snapshot, batches }: RecoveredMetadata): number {
  const records = [snapshot?.outline ?? [], ...batches.map(({ batch }) => batch.records)].flat()
  return records.findLast((record) => record.type === 'ProducerIdsRecord')?.nextProducerId ?? 0
}
