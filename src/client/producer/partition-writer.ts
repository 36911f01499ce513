// Writes records to one partition in order, with one batch in flight. The records that come meanwhile gather for the next batch.
//
// A batch is retried with the same sequence number, so it is stored once however often its leader changes.
import { compressedBatch } from '../../compression/record-batches.ts'
import { Codec } from '../../model/codec.ts'
import { ErrorCode } from '../../model/error-codes.ts'
import { crc32c } from '../../native/stand-in/crc32c.ts'
import { RefusedError } from '../client.ts'
import { ConnectionError } from '../connection.ts'
import { batchOf, produceBatch, type RecordToProduce } from '../records.ts'
import type { TopicLeaders } from '../routing/topic-leaders.ts'

/** This is half of the default max.message.bytes. */
const BATCH_BYTES = 512 << 10
/** A record takes at most this much besides its key and value, and so does a header. */
const RECORD_BYTES = 32
const SEQUENCES = 2 ** 31
/** A leader may respond with these after it has appended the batch. */
const AFTER_APPEND: ReadonlySet<number> = new Set([
  ErrorCode.RequestTimedOut,
  ErrorCode.NotEnoughReplicasAfterAppend,
  ErrorCode.NotLeaderOrFollower,
  ErrorCode.KafkaStorageError,
  ErrorCode.UnknownServerError,
])

export interface OutgoingRecord extends RecordToProduce {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  /** Null leaves the choice to the sender. */
  readonly partition: number | null
}

export interface Producer {
  readonly producerId: number
  readonly producerEpoch: number
  readonly codec: number
}

export class PartitionWriter {
  readonly #leaders: TopicLeaders
  readonly #partition: number
  readonly #producer: Producer
  readonly #failing: AbortController
  readonly #onProgress: () => void
  #gathered: OutgoingRecord[] = []
  isBusy = false
  unwrittenBytes = 0
  writtenCount = 0
  /** The records of a batch that the partition may have stored without an acknowledgement. */
  uncertainCount = 0

  /** `failing` is shared by all writers: the first that fails aborts it with its error, and the others send no further batch. */
  constructor(
    leaders: TopicLeaders,
    partition: number,
    producer: Producer,
    failing: AbortController,
    onProgress: () => void,
  ) {
    this.#leaders = leaders
    this.#partition = partition
    this.#producer = producer
    this.#failing = failing
    this.#onProgress = onProgress
  }

  add(record: OutgoingRecord): void {
    this.#gathered.push(record)
    this.unwrittenBytes += bytesOf(record)
  }

  start(): void {
    if (!this.isBusy && this.#gathered.length > 0) void this.#writeAll()
  }

  async #writeAll(): Promise<void> {
    this.isBusy = true
    try {
      while (this.#gathered.length > 0) {
        const gathered = this.#gathered
        let count = 1
        let bytes = bytesOf(gathered[0]!)
        while (count < gathered.length && bytes + bytesOf(gathered[count]!) <= BATCH_BYTES)
          bytes += bytesOf(gathered[count++]!)
        await this.#write(gathered.splice(0, count))
        this.unwrittenBytes -= bytes
        this.#onProgress()
      }
    } catch (error) {
      this.#failing.abort(error)
    }
    this.isBusy = false
    this.#onProgress()
  }

  async #write(records: readonly OutgoingRecord[]): Promise<void> {
    this.#failing.signal.throwIfAborted()
    const { codec, ...producer } = this.#producer
    const plain = batchOf(records, { ...producer, baseSequence: this.writtenCount % SEQUENCES })
    const batch = codec === Codec.None ? plain : compressedBatch(plain, codec, crc32c)
    try {
      await this.#send(batch, records.length)
    } catch (error) {
      const code = error instanceof RefusedError ? error.code : ErrorCode.None
      const isTooLarge = code === ErrorCode.MessageTooLarge || code === ErrorCode.RecordListTooLarge
      if (isTooLarge && records.length > 1) {
        const half = records.length >> 1
        await this.#write(records.slice(0, half))
        return this.#write(records.slice(half))
      }
      if (code === ErrorCode.MessageTooLarge) {
        const message = `${this.#leaders.topic} rejects a record of ${batch.length} bytes: it exceeds max.message.bytes`
        throw new RefusedError(code, message)
      }
      // An earlier attempt has written it.
      if (code !== ErrorCode.DuplicateSequenceNumber) throw error
    }
    this.writtenCount += records.length
    this.uncertainCount = 0
  }

  #send(batch: Uint8Array, recordCount: number): Promise<number> {
    const leaders = this.#leaders
    return leaders.retryAtLeader(this.#partition, this.#failing.signal, (leader) =>
      produceBatch(leader, leaders.topic, this.#partition, batch).catch((error) => {
        if (error instanceof ConnectionError || AFTER_APPEND.has(error.code)) this.uncertainCount = recordCount
        throw error
      }),
    )
  }
}

function bytesOf({ key, value, headers = [] }: OutgoingRecord): number {
  let bytes = RECORD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += RECORD_BYTES + 3 * header.key.length + (header.value?.length ?? 0)
  return bytes
}
