// Builds the records of a dead-letter topic, with the headers and messages of Apache Kafka 4.4 (KIP-1191). Owner: the
// shard.

import { DEAD_LETTER_HEADER } from '../../../base/config/groups/dead-letter-topics.ts'
import { viewOf } from '../../../base/lib/view-of.ts'
import { BATCH_HEADER_BYTES, batchLastOffset } from '../../../base/wire/record-batch.ts'
import type { RecordToAppend } from '../../../base/wire/record-batch-builder.ts'
import { encodeText } from '../../../base/wire/text.ts'
import { letterDigest, SEAL_HEADER, sealOf } from '../../../client/dead-letter-seals.ts'
import { detached, RecordReader } from '../../../client/record-reader.ts'
import type { FetchedRecord } from '../../../client/records.ts'
import type { DeadLetter } from '../../../groups/share/contract.ts'
import { readRecords } from './batch-records.ts'

/** The lengths and deltas of a record, and the lengths of a header, take no more. */
const RECORD_OVERHEAD_BYTES = 32
const HEADER_OVERHEAD_BYTES = 8
const RECORDS_MAX = 2000
/** Only a single letter may be longer, whatever its topic takes. */
const BATCH_BYTES_MAX = 1 << 20

export interface Origin {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  /** Returns the last error that a worker has reported for the record, or null. */
  failureOf(offset: number): string | null
  /**
   * Resolves to the log's first batch that ends at or after this offset, in memory that stays valid, or to null if the
   * offset is gone. After a rejection it is called again.
   */
  readBatch(offset: number): Promise<Uint8Array | null>
}

type Copy = Pick<FetchedRecord, 'key' | 'value' | 'headers'>

export interface DeadLetterBatch {
  /** They stand for the first offsets of the letters. There is at least one. */
  readonly records: RecordToAppend[]
  /** The batch is at most this long. */
  bytes: number
  /** An offset whose copy was left out, because it does not fit into a batch. */
  oversizedOffset: number | null
}

export interface LetterRules {
  readonly copiesRecords: boolean
  /** With it, a letter that has a copy is sealed. */
  readonly secret: string | undefined
  readonly bytesMax: number
  /** A quota allows so much at once. Only a single letter may be longer, and it keeps its copy. */
  readonly burstBytes: number
  readonly timestampMs: number
}

/** A record that the log no longer has, or that cannot be read, gets its headers alone. */
export async function deadLetterBatch(
  origin: Origin,
  letters: readonly DeadLetter[],
  { copiesRecords, secret, bytesMax, burstBytes, timestampMs }: LetterRules,
): Promise<DeadLetterBatch> {
  const batch: DeadLetterBatch = { records: [], bytes: BATCH_HEADER_BYTES, oversizedOffset: null }
  const copies = copiesRecords ? new Copies(origin, letters.slice(0, RECORDS_MAX)) : null
  for (const letter of letters.slice(0, RECORDS_MAX)) {
    for (let offset = letter.firstOffset; offset <= letter.lastOffset; offset++) {
      const bare = { timestampMs, headers: headersOf(origin, letter, offset) }
      const copy = await copies?.of(offset)
      const whole =
        copy === undefined ? bare : sealed({ ...bare, ...copy, headers: [...copy.headers, ...bare.headers] }, secret)
      const record = whole !== bare && BATCH_HEADER_BYTES + bytesOf(whole) > bytesMax ? bare : whole
      const bytes = batch.bytes + bytesOf(record)
      const isFull = batch.records.length === RECORDS_MAX || bytes > Math.min(bytesMax, burstBytes, BATCH_BYTES_MAX)
      // A letter without its copy begins a batch, so that the ones before it need not wait with it.
      if ((isFull || record !== whole) && batch.records.length > 0) return batch
      batch.bytes = bytes
      if (record !== whole) batch.oversizedOffset = offset
      batch.records.push(record)
    }
  }
  return batch
}

/** Keeps the records of the letters that lie in the batch which it has read last. */
class Copies {
  readonly #origin: Origin
  readonly #letters: readonly DeadLetter[]
  readonly #copies = new Map<number, Copy>()
  #firstOffset = 0
  #lastOffset = -1

  constructor(origin: Origin, letters: readonly DeadLetter[]) {
    this.#origin = origin
    this.#letters = letters.toSorted((a, b) => a.firstOffset - b.firstOffset)
  }

  async of(offset: number): Promise<Copy | undefined> {
    if (offset < this.#firstOffset || offset > this.#lastOffset) await this.#read(offset)
    return this.#copies.get(offset)
  }

  async #read(from: number): Promise<void> {
    const batch = await this.#origin.readBatch(from)
    const letters = this.#letters
    this.#copies.clear()
    this.#firstOffset = from
    this.#lastOffset = batch === null ? from : batchLastOffset(viewOf(batch), 0)
    if (batch === null) return
    readRecords(batch, (bytes) => {
      const record = new RecordReader(bytes)
      for (let at = 0; at < letters.length && record.next(Math.max(from, letters[at]!.firstOffset));) {
        const { offset } = record
        while (at < letters.length && letters[at]!.lastOffset < offset) at++
        if (offset > this.#lastOffset || offset < (letters[at]?.firstOffset ?? offset + 1)) continue
        if (this.#copies.size === RECORDS_MAX) {
          this.#lastOffset = offset - 1
          return
        }
        this.#copies.set(offset, copyOf(detached(record)))
      }
    })
  }
}

/** A record's own headers cannot pass for those that say where it comes from. */
function copyOf({ key, value, headers }: FetchedRecord): Copy {
  return { key, value, headers: headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER)) }
}

function sealed(letter: RecordToAppend, secret: string | undefined): RecordToAppend {
  if (secret === undefined) return letter
  const seal = { key: SEAL_HEADER, value: encodeText(sealOf(letterDigest(letter), secret)) }
  return { ...letter, headers: [...(letter.headers ?? []), seal] }
}

function headersOf(origin: Origin, { deliveryCount, isRejected }: DeadLetter, offset: number) {
  const { topic, partition, groupId: group } = origin
  const message = isRejected ? 'Offset rejected by client.' : 'Offset delivery count exceeded the threshold.'
  const failure = origin.failureOf(offset)
  const texts = {
    topic,
    partition,
    offset,
    group,
    'delivery.count': deliveryCount,
    message,
    ...(failure && { failure }),
  }
  return Object.entries(texts).map(([name, text]) => ({ key: DEAD_LETTER_HEADER + name, value: encodeText(`${text}`) }))
}

function bytesOf({ key, value, headers = [] }: RecordToAppend): number {
  let bytes = RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers)
    bytes += HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  return bytes
}
