// Tells the program of offsets that a consumer passes over although its topic is not compacted. A broker serves such a
// gap once an operator has accepted a loss, of a disk's records or of the tier's.
//
// Nothing in a fetch response tells a loss from compaction. So at a topic's first gap the fetcher has its
// `cleanup.policy` looked up, and then fetches those records again. The notice thus comes before the records after it.
import { realClock } from '../../base/lib/real-env.ts'
import { holesInWords, type OffsetRange, withRange } from '../../base/model/damage.ts'
import { ErrorCode } from '../../base/model/error-codes.ts'
import {
  BATCH_HEADER_BYTES,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchRecordCount,
} from '../../base/wire/record-batch.ts'
import { optionalConfigsOf } from '../admin/configs.ts'
import type { Client } from '../client.ts'
import { isTransient, type Notify } from '../routing/retries.ts'

/** A topic may become compacted while it is read, so the answer that it is not lasts only this long. */
const UNCOMPACTED_MS = 10_000
const NO_GAPS: readonly OffsetRange[] = []

type Policy =
  /** Gaps are no news: the topic is compacted, or the program has had its one notice. */
  | { readonly type: 'quiet' }
  | { readonly type: 'uncompacted'; readonly untilMs: number }
  /** The client may not describe the topic's configs. */
  | { readonly type: 'hidden' }

export class Gaps {
  readonly #notify: Notify
  /** By the name of the topic. */
  readonly #policies = new Map<string, Policy>()

  constructor(notify: Notify) {
    this.#notify = notify
  }

  /** Returns the offsets from `from` up to `to` that the batches pass over. Those before `to` are validated. */
  find(topic: string, records: Uint8Array, from: number, to: number): readonly OffsetRange[] {
    if (this.#policies.get(topic)?.type === 'quiet') return NO_GAPS
    const view = new DataView(records.buffer, records.byteOffset, records.length)
    let gaps = NO_GAPS
    for (let at = 0, expected = from; expected < to && at + BATCH_HEADER_BYTES <= records.length;) {
      const nextOffset = batchLastOffset(view, at) + 1
      // A batch without records only carries a reader over a gap.
      const gapEnd = Math.min(to, batchRecordCount(view, at) === 0 ? nextOffset : batchBaseOffset(view, at))
      if (gapEnd > expected) gaps = withRange(gaps, { from: expected, to: gapEnd })
      expected = Math.max(expected, nextOffset)
      at += batchBytes(view, at)
    }
    return gaps
  }

  /** Returns false, and says nothing, if `lookUp` has to come first. */
  report({ topic, name }: { topic: string; name: string }, holes: readonly OffsetRange[]): boolean {
    const policy = this.#policies.get(topic)
    if (policy === undefined || (policy.type === 'uncompacted' && realClock.nowMs() > policy.untilMs)) return false
    const missingCount = holes.reduce((sum, { from, to }) => sum + to - from, 0)
    const where = holesInWords({ holes, missingCount })
    const cause = policy.type === 'hidden' ? 'compaction' : 'an earlier compaction'
    this.#notify(
      `${name}: there is no record at ${where}: the broker has lost data there, unless ${cause} has removed it`,
    )
    if (policy.type === 'hidden') this.#policies.set(topic, { type: 'quiet' })
    return true
  }

  /** Rejects only with an error that may pass. */
  async lookUp(broker: Client, topic: string): Promise<void> {
    const [result] = await optionalConfigsOf(broker, [{ topic }], ['cleanup.policy']).catch((error) => {
      if (isTransient(error)) throw error
      return []
    })
    const value = result?.errorCode === ErrorCode.None ? result.configs[0]?.value : undefined
    if (typeof value !== 'string') this.#policies.set(topic, { type: 'hidden' })
    else if (value.includes('compact')) this.#policies.set(topic, { type: 'quiet' })
    else this.#policies.set(topic, { type: 'uncompacted', untilMs: realClock.nowMs() + UNCOMPACTED_MS })
  }
}
