// Drives Apache Kafka's controller classes, without a quorum, through the line protocol of Decide.java.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { compiled } from '../../../scripts/clients/lib/java.ts'
import type { AnyMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { readMetadataRecord, writeMetadataRecord } from '../../../src/base/wire/metadata-record.ts'
import { Reader } from '../../../src/base/wire/reader.ts'
import { Writer } from '../../../src/base/wire/writer.ts'
import { kafkaCommand, QUICK_JVM } from '../../kit/kafka.ts'

export class KafkaController {
  readonly #process
  readonly #lines

  constructor() {
    const options = {
      classes: compiled(new URL('./Decide.java', import.meta.url)),
      jvm: [...QUICK_JVM, '-Dlog4j2.level=OFF'],
    }
    const [java, ...parameters] = kafkaCommand('org.apache.kafka.controller.Decide', [], options)
    this.#process = spawn(java!, parameters, { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#lines = createInterface({ input: this.#process.stdout })[Symbol.asyncIterator]()
  }

  /** Resolves to the name of the error, the encoded response and the records. */
  async do(...words: (string | number | boolean)[]) {
    this.#process.stdin.write(`${words.join(' ')}\n`)
    const { value, done } = await this.#lines.next()
    if (done) throw new Error(`Kafka's controller exited at: ${words.join(' ')}`)
    const [error = '-', response = '-', ...records] = value.split(' ')
    return {
      error: error === '-' ? null : error,
      response: response === '-' ? null : Buffer.from(response, 'base64'),
      isMore: response === 'more',
      records: records.map((record) => readMetadataRecord(readerOf(Buffer.from(record, 'base64')))),
    }
  }

  /** Resolves to the replicas of each new partition, or to null if they cannot be placed. */
  async place(count: number, factor: number): Promise<number[][] | null> {
    this.#process.stdin.write(`place ${count} ${factor}\n`)
    const [error, lists] = (await this.#lines.next()).value!.split(' ')
    return error === '-' ? lists!.split(';').map((list: string) => JSON.parse(list)) : null
  }

  async stop() {
    this.#process.stdin.end()
    await once(this.#process, 'exit')
  }
}

export function recordText(record: AnyMetadataRecord): string {
  return encoded((writer) => writeMetadataRecord(writer, record)).toString('base64')
}

export function encoded(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  write(writer)
  return Buffer.from(writer.written())
}

export function readerOf(bytes: Buffer): Reader {
  const reader = new Reader()
  reader.reset(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length, 1 << 26)
  return reader
}
