// Prints the records that `consume` has fetched. A record counts as written, and may be committed, only when the output
// has accepted it.
//
// Invariant: all records are printed into one buffer, which is lent to the output until its write has ended. So the
// calls of `take` run one after the other, and nothing is printed after a write that has not succeeded.

import { ByteSource } from '../../../base/lib/byte-source.ts'
import { TextWriter } from '../../../base/lib/text-writer.ts'
import { PlacedRecord, RecordPlacer } from '../../../client/placed-record.ts'
import { jsonLinesOf, type WriteRecord } from '../../../client/record-to-json.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { Decode } from '../schema/coding.ts'
import type { RecordStreams } from '../terminal.ts'
import type { Encoding } from './encodings.ts'
import { type Field, formatShowing, type OutputFormat, type Showing } from './output-format.ts'

/** A command holds no more fetched records than this while its output is slow. */
export const FETCHED_BYTES_MAX = 32 << 20
/** A small record can decode to megabytes, so the output gets parts of about this size. */
const PART_BYTES = 256 << 10

export interface OutputOptions {
  readonly count?: number
  readonly maxMessages?: number
  readonly show?: readonly Field[]
  readonly json?: boolean
  readonly format?: OutputFormat
  readonly encoding?: Encoding
}

interface Decoding {
  readonly decode: Decode
  /** The registry has failed. That must not look like a broker's failure, which is retried. */
  fail(error: unknown): void
}

export class RecordOutput {
  readonly #streams: RecordStreams
  /** It is null for JSON. */
  readonly #format: OutputFormat | null
  readonly #showing: Showing
  readonly #decoding: Decoding | null
  readonly #onEnd: () => void
  readonly #writer = new TextWriter()
  readonly #placer = new RecordPlacer()
  #lastTake: Promise<unknown> = Promise.resolve()
  /** This ends the wait for the last write. */
  #endWait: ((isWritten: boolean) => void) | null = null
  #isBroken = false
  #printedCount = 0
  #leftCount: number

  /** `onEnd` is called when there are enough records, or the output is closed. */
  constructor(options: OutputOptions, streams: RecordStreams, onEnd: () => void, decoding: Decoding | null = null) {
    const {
      maxMessages = Number.POSITIVE_INFINITY,
      count = maxMessages,
      json = false,
      show = [],
      format,
      encoding,
    } = options
    this.#streams = streams
    this.#format = json ? null : (format ?? formatShowing(show))
    this.#showing = encoding ?? (streams.isShown ? 'escaped' : 'stored')
    this.#onEnd = onEnd
    this.#decoding = decoding
    this.#leftCount = count
  }

  /** The number of records that are still wanted, or Infinity. */
  get leftCount(): number {
    return this.#leftCount
  }

  /** Resolves to how many of the records are written. */
  readonly take = async (topic: string, partition: number, records: readonly FetchedRecord[]): Promise<number> => {
    const wanted = records.slice(0, this.#leftCount)
    this.#leftCount -= wanted.length
    if (this.#leftCount === 0) this.#onEnd()
    const printing = this.#lastTake.then(() => !this.#isBroken && this.#print(topic, partition, wanted))
    this.#lastTake = printing
    if (await printing) return wanted.length
    this.#onEnd()
    return 0
  }

  /** Stops waiting for a reader that has stopped reading. */
  abandon(): void {
    this.#endWait?.(false)
  }

  async #print(topic: string, partition: number, records: readonly FetchedRecord[]): Promise<boolean> {
    const writer = this.#writer
    const write = this.#writerOf(topic, partition)
    const decode = this.#decoding?.decode(topic)
    try {
      for (let i = 0; i < records.length; i++) {
        const record = decode === undefined ? this.#placed(records[i]!) : decode(records[i]!)
        write(writer, 'then' in record ? await record : record)
        if (writer.length >= PART_BYTES && !(await this.#flush())) return false
      }
    } catch (error) {
      writer.length = 0
      if (this.#decoding === null) throw error
      this.#decoding.fail(error)
      return false
    }
    return writer.length === 0 || this.#flush()
  }

  #placed(record: FetchedRecord): PlacedRecord {
    return record instanceof PlacedRecord ? record : this.#placer.place(record, record.key, record.value)
  }

  #writerOf(topic: string, partition: number): WriteRecord {
    const format = this.#format
    if (format === null) return jsonLinesOf(topic, partition)
    const context = { topic: ByteSource.ofText(topic), partition, number: 0, showing: this.#showing }
    return (writer, record) => {
      context.number = ++this.#printedCount
      format(writer, record, context)
    }
  }

  async #flush(): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>()
    this.#endWait = resolve
    this.#streams.output.write(this.#writer.take(), (error) => resolve(!error))
    this.#isBroken = !(await promise)
    return !this.#isBroken
  }
}
