// Sends the batches of a forwarding to the cluster. A key chooses its partition there, and the other records of a
// partition stay together.
//
// Invariant: a record is finished only when the cluster has it, or when it is set aside in a local topic.

import { DEAD_LETTER_HEADER } from '../../base/config/groups/dead-letter-topics.ts'
import { backoffMsAfter } from '../../base/lib/backoff.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import { AppendRefusedError, RecordTooLargeError, TopicNotFoundError } from '../../client/log/errors.ts'
import type { SentRecord } from '../../client/log/records.ts'
import { BACKOFF_MS, type Notify, pause } from '../../client/routing/retries.ts'
import type { ConsumedBatch } from '../node-api/consuming.ts'
import type { ConsumedRecord } from '../node-api/delivered.ts'
import { factsOf } from '../node-api/giving-up.ts'
import type { Log } from '../node-api/log.ts'
import { LETTER_BYTES_MAX } from '../node-api/needs/needs.ts'
import type { Topic } from '../node-api/topic.ts'

/** It waits for room after this many bytes, which is little beside the least memory that a log can have. */
const UNCHECKED_BYTES_MAX = 64 << 10
/** This stands for a record's headers, and for its promise. */
const RECORD_OVERHEAD_BYTES = 512
const BACKOFF_MS_MAX = 10_000
const NAME_LENGTH_MAX = 249
/** The topic keeps whatever a local topic has taken, whichever defaults the engine has. */
const ASIDE_CONFIG = {
  'cleanup.policy': 'delete',
  'retention.ms': -1,
  'retention.bytes': -1,
  'max.message.bytes': LETTER_BYTES_MAX,
  'message.timestamp.after.max.ms': Number.MAX_SAFE_INTEGER,
  'message.timestamp.before.max.ms': Number.MAX_SAFE_INTEGER,
}

type Result = SentRecord | Error

/** @internal */
export interface CopierOptions {
  readonly local: Log
  readonly remote: Log
  readonly to: string
  readonly group: string
  readonly notify: Notify
  onSetAside(record: ConsumedRecord, error: Error, topic: string): void
}

/** @internal */
export class Copier {
  readonly #options: CopierOptions
  /** It is opened once, so that no later batch undoes a deletion of the topic. */
  #target: Topic | null = null

  constructor(options: CopierOptions) {
    this.#options = options
  }

  async copy(batch: ConsumedBatch, signal: AbortSignal): Promise<void> {
    this.#target ??= await this.#options.remote.topic(this.#options.to)
    const results = await this.#sendAll(batch.records)

    // A refusal fails a whole batch, so its records go again one by one, which finds the culprits. Where one of them
    // then arrives, the later records of that remote partition go again too, so that each key ends with its newest.
    const overtaken = new Set<number>()
    for (const [i, record] of batch.records.entries()) {
      const first = results[i]!
      if (!isSent(first) && !isRefusal(first)) throw first
      if (!isSent(first) || overtaken.has(first.partition)) {
        const result = await this.#sendAlone(record, batch, signal)
        if (result === null) return
        if (isSent(result)) overtaken.add(result.partition)
        else await this.#setAside(record, result)
      }
      batch.finish(record)
    }
  }

  async #sendAll(records: readonly ConsumedRecord[]): Promise<Result[]> {
    const sending: Promise<Result>[] = []
    let uncheckedBytes = UNCHECKED_BYTES_MAX
    for (const record of records) {
      if (uncheckedBytes >= UNCHECKED_BYTES_MAX) await this.#options.remote.ready()
      uncheckedBytes %= UNCHECKED_BYTES_MAX
      uncheckedBytes += RECORD_OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0)
      sending.push(this.#send(record))
    }
    return Promise.all(sending)
  }

  /**
   * Waits out a refusal that time or an operator can end. A new attempt at the whole batch would repeat the records
   * behind this one. Resolves to an error if the cluster will never take the record, and to null at a stop.
   */
  async #sendAlone(record: ConsumedRecord, batch: ConsumedBatch, signal: AbortSignal): Promise<Result | null> {
    for (let attemptCount = 0; ; attemptCount++) {
      const result = await this.#send(record)
      if (isSent(result) || isRecordsFault(result)) return result
      if (!isRefusal(result)) throw result
      if (attemptCount === 0) this.#options.notify(`offset ${record.offset} waits, and is retried: ${result.message}`)
      // The engine's object for a deleted topic stays dead, also when another takes the name.
      if (result instanceof TopicNotFoundError) await this.#reopenIfCreated()

      // The consumer delivers the unfinished records again only if a handler has looked at this signal.
      const stopping = AbortSignal.any([batch.stopping, signal])
      await pause(backoffMsAfter(attemptCount, BACKOFF_MS, BACKOFF_MS_MAX), stopping)
      if (stopping.aborted) return null
    }
  }

  async #reopenIfCreated(): Promise<void> {
    const { remote, to } = this.#options
    if ((await remote.admin.listTopics()).includes(to)) this.#target = await remote.topic(to)
  }

  #send(record: ConsumedRecord): Promise<Result> {
    const target = this.#target!
    const partition = record.key === null ? record.partition % target.partitions : undefined
    return target.send(record, { partition }).catch(failed)
  }

  /** It gets the headers of a dead letter, so the same tools read it. */
  async #setAside(record: ConsumedRecord, error: Error): Promise<void> {
    const { local, group, onSetAside } = this.#options
    const { key, value, timestamp } = record
    const name = `dlq.forward.${record.topic}`.slice(0, NAME_LENGTH_MAX)
    const own = record.headers.filter((header) => !header.key.startsWith(DEAD_LETTER_HEADER))
    const headers = [...own, ...factsOf(record, group, error.message, 1, error)]
    // The program may have bounded a topic that exists.
    await local.admin.createTopic(name, { config: ASIDE_CONFIG })
    const aside = await local.topic(name)
    await aside.send({ key, value, timestamp, headers })
    onSetAside(record, error, name)
  }
}

const failed = (error: Error) => error

function isSent(result: Result): result is SentRecord {
  return !('message' in result)
}

function isRefusal(error: Error): boolean {
  return [AppendRefusedError, RecordTooLargeError, TopicNotFoundError].some((kind) => error instanceof kind)
}

/** A right may be granted, and a timestamp's time may come. But these refusals are for what the record is. */
function isRecordsFault(error: Error): boolean {
  return error instanceof RecordTooLargeError || (error.cause as { code?: unknown })?.code === ErrorCode.InvalidRecord
}
