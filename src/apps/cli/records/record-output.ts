// Prints the records that `consume` has fetched. A record counts as written, and may be committed, only when the output
// has accepted it.

import { recordToJson } from '../../../client/record-to-json.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { Decode } from '../schema/coding.ts'
import type { RecordStreams } from '../terminal.ts'
import { type Encoding, encoded } from './encodings.ts'
import type { OutputFormat } from './output-format.ts'
import { type Field, recordToLine, safe } from './record-text.ts'

/** A command holds no more fetched records than this while its output is slow. */
export const FETCHED_BYTES_MAX = 32 << 20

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
  readonly #lineOf: (topic: string, partition: number, record: FetchedRecord) => Uint8Array
  readonly #decoding: Decoding | null
  readonly #onEnd: () => void
  /** Each ends the wait for one write. */
  readonly #waits = new Set<(isWritten: boolean) => void>()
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
    const plain = streams.isShown ? safe : (bytes: Uint8Array) => bytes
    const shown = encoding === undefined ? plain : (bytes: Uint8Array) => encoded(bytes, encoding)
    let number = 0
    this.#lineOf = (topic, partition, record) => {
      if (json) return Buffer.from(`${recordToJson(topic, partition, record)}\n`)
      return (
        format?.({ topic, partition, record, number: ++number, shown }) ??
        recordToLine(topic, partition, record, show, shown)
      )
    }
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
    const write = (some: readonly FetchedRecord[]) =>
      this.#write(Buffer.concat(some.map((record) => this.#lineOf(topic, partition, record))))
    if (await (this.#decoding === null ? write(wanted) : writeDecoded(topic, wanted, this.#decoding, write)))
      return wanted.length
    this.#onEnd()
    return 0
  }

  /** Stops waiting for a reader that has stopped reading. */
  abandon(): void {
    for (const end of this.#waits) end(false)
  }

  #write(bytes: Buffer): Promise<boolean> {
    return new Promise((resolve) => {
      const end = (isWritten: boolean) => {
        this.#waits.delete(end)
        resolve(isWritten)
      }
      this.#waits.add(end)
      this.#streams.output.write(bytes, (error) => end(!error))
    })
  }
}

async function writeDecoded(
  topic: string,
  records: readonly FetchedRecord[],
  { decode, fail }: Decoding,
  write: (records: readonly FetchedRecord[]) => Promise<boolean>,
): Promise<boolean> {
  try {
    for await (const decoded of decode(topic, records)) if (!(await write(decoded))) return false
    return true
  } catch (error) {
    fail(error)
    return false
  }
}
