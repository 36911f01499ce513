// A share group's record as a worker's handler gets it.

import { checkOptions, checkWholeNumber } from '../../base/config/options.ts'
import { TIMER_MS_MAX } from '../../base/lib/timers.ts'
import { AcknowledgeType } from '../../base/model/acknowledge-type.ts'
import type { Acquired } from '../../client/share/share-session.ts'
import type { ConsumedRecord } from './delivered.ts'

/** The options of `Job.release`. */
export interface ReleaseOptions {
  /** This worker keeps the job's lock for so long, or until it closes. Its handlers are free meanwhile. */
  readonly delayMs?: number
}

/** A record that a share group has locked for this worker. `release` and `reject` take effect when the handler ends. */
export interface Job<Value = Buffer> extends ConsumedRecord<Value> {
  /** It is 1 for the first delivery. */
  readonly deliveryCount: number
  /** Has the job delivered again, up to the group's `share.delivery.count.limit`. */
  release(options?: ReleaseOptions): void
  /** Ends the job's deliveries. It goes to the group's dead-letter topic, if there is one. */
  reject(): void
}

/** @internal */
export type AcquiredJob = Acquired & { readonly topic: string; readonly partition: number }

/** @internal What a handler has decided by `release` or `reject`. */
export interface Verdict {
  type: number | null
  delayMs: number
}

/** @internal */
export function jobOf({ topic, partition, record }: AcquiredJob, verdict: Verdict): Job {
  const { offset, timestampMs: timestamp, deliveryCount } = record
  return {
    topic,
    partition,
    offset,
    timestamp,
    deliveryCount,
    key: bufferOf(record.key),
    value: bufferOf(record.value),
    headers: record.headers.map(({ key, value }) => ({ key, value: bufferOf(value) })),
    release(options = {}) {
      checkOptions('release', options, { delayMs: null })
      const { delayMs = 0 } = options
      checkWholeNumber('delayMs', delayMs, 0, TIMER_MS_MAX)
      Object.assign(verdict, { type: AcknowledgeType.Release, delayMs })
    },
    reject: () => void Object.assign(verdict, { type: AcknowledgeType.Reject, delayMs: 0 }),
  }
}

function bufferOf(bytes: Uint8Array | null): Buffer | null {
  return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}
