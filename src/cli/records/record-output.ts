// Prints the records that `consume` has fetched. A record counts as written, and may be committed, only when the output has accepted it.

import { recordToJson } from '../../client/record-to-json.ts'
import type { FetchedRecord } from '../../client/records.ts'
import type { RecordStreams } from '../terminal.ts'
import { type Field, recordToLine } from './record-text.ts'

export interface OutputOptions {
  readonly count?: number
  readonly maxMessages?: number
  readonly show?: readonly Field[]
  readonly json?: boolean
}

export class RecordOutput {
  readonly #streams: RecordStreams
  readonly #lineOf: (partition: number, record: FetchedRecord) => Buffer
  readonly #onEnd: () => void
  /** Each ends the wait for one write. */
  readonly #waits = new Set<(isWritten: boolean) => void>()
  #leftCount: number

  /** `onEnd` is called when there are enough records, or the output is closed. */
  constructor(topic: string, options: OutputOptions, streams: RecordStreams, onEnd: () => void) {
    const { maxMessages = Number.POSITIVE_INFINITY, count = maxMessages, json = false, show = [] } = options
    this.#streams = streams
    this.#lineOf = json
      ? (partition, record) => Buffer.from(`${recordToJson(topic, partition, record)}\n`)
      : (partition, record) => recordToLine(partition, record, show, streams.isShown)
    this.#onEnd = onEnd
    this.#leftCount = count
  }

  /** Resolves to how many of the records are written. */
  readonly take = async (partition: number, records: readonly FetchedRecord[]): Promise<number> => {
    const wanted = records.slice(0, this.#leftCount)
    this.#leftCount -= wanted.length
    if (this.#leftCount === 0) this.#onEnd()
    if (await this.#write(Buffer.concat(wanted.map((record) => this.#lineOf(partition, record))))) return wanted.length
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
