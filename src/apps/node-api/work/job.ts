// A share group's record as a worker's handler gets it.

import { DELAY_MS_MAX } from '../../../base/model/acknowledge-type.ts'
import type { HandlerCall } from '../../../client/handling/handler-call.ts'
import type { LogRecord } from '../../../client/log/records.ts'
import type { Acquired } from '../../../client/share/share-session.ts'
import type { DeliveredRecord } from '../delivered.ts'
import { laterOf } from '../delivery.ts'

/** A record that a share group has locked for this worker. The worker renews the lock until the job is settled. */
export interface Job<Value = Buffer> extends DeliveredRecord<Value> {}

/** @internal */
export type AcquiredJob = Acquired & {
  readonly topic: string
  readonly partition: number
  /** The number of its note while it runs. */
  note: number
}

/** @internal An engine notes the running jobs, because they may kill its process. */
export interface JobNotes {
  /** Returns the number that `end` takes. */
  begin(group: string, job: AcquiredJob): number
  end(note: number, isAccepted: boolean): void
}

/** @internal The job takes this much of the budget for fetched records. */
export function bytesOf({ record: { key, value } }: Acquired): number {
  return (key?.length ?? 0) + (value?.length ?? 0)
}

/** @internal */
export function recordOf({ record: { offset, timestampMs, key, value, headers } }: AcquiredJob): LogRecord {
  return {
    offset,
    timestamp: timestampMs,
    key: bufferOf(key),
    value: bufferOf(value),
    headers: headers.map((header) => ({ key: header.key, value: bufferOf(header.value) })),
  }
}

/** @internal The calls are its own fields, so that a spread of the job has them too. */
export class DeliveredJob implements Job<unknown> {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly deliveryCount: number
  readonly key: Buffer | null
  readonly value: unknown
  readonly headers: Job['headers']
  readonly release: Job['release'] = (options) => this.#call.release(this.offset, laterOf(DELAY_MS_MAX, options))
  readonly reject: Job['reject'] = (cause) => this.#call.reject(this.offset, cause)
  readonly renew: Job['renew'] = () => this.#call.renew(this.offset)
  readonly #call: HandlerCall

  constructor(acquired: AcquiredJob, record: LogRecord, value: unknown, call: HandlerCall) {
    this.topic = acquired.topic
    this.partition = acquired.partition
    this.offset = record.offset
    this.timestamp = record.timestamp
    this.deliveryCount = acquired.record.deliveryCount
    this.key = record.key
    this.value = value
    this.headers = record.headers
    this.#call = call
  }

  get stopping(): AbortSignal {
    return this.#call.stoppingOf(this.offset)
  }
}

function bufferOf(bytes: Uint8Array | null): Buffer | null {
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
