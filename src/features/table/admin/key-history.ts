// Finds the committed records of one key, by reading its whole partition. There is no index.

import { Alarm } from '../../../base/lib/alarm.ts'
import { realClock } from '../../../base/lib/real-env.ts'
import { ConnectionError } from '../../../client/connection.ts'
import type { FetchBudget } from '../../../client/consumer/fetcher.ts'
import type { TopicLeaders } from '../../../client/routing/topic-leaders.ts'
import { UnreadableError } from '../../../client/unreadable.ts'
import { CommittedRecords, copyOf } from './committed-records.ts'
import { Feed, type KeyedRecord } from './feed.ts'
import { type PartitionEnd, partitionEnds } from './partition-ends.ts'

/** A scan that waits looks this often whether it was called off. */
const POLL_MS = 100

export interface KeyScan {
  readonly leaders: TopicLeaders
  readonly budget: FetchBudget
  readonly key: Buffer
  /** The scan fails when its partition has brought nothing for this long. */
  readonly timeoutMs: number
  /** The scan throws the signal's reason. */
  readonly signal: AbortSignal
  /** Hears that the key's newest records are left out, because they are in an open transaction or behind one. */
  readonly onHeld?: (partition: number, fromOffset: number, isAnyCommitted: boolean) => void
  readonly onEnd?: (partition: number, end: PartitionEnd) => void
}

/** Yields the key's records in one partition, the oldest first, up to the end that the partition has at the start. */
export async function* recordsOfKey(scan: KeyScan, partition: number): AsyncGenerator<KeyedRecord, void, undefined> {
  const { leaders, budget, key, timeoutMs, signal } = scan
  const query = { partitions: [partition], partitionCount: null, timeoutMs, signal }
  const partitionEnd = (await partitionEnds(leaders, query)).get(partition)!
  const { start, end } = partitionEnd
  const starts = new Map([[partition, start]])
  scan.onEnd?.(partition, partitionEnd)

  const committed = new CommittedRecords()
  const alarm = new Alarm()
  const found: KeyedRecord[] = []
  let position = start
  let progressMs = realClock.nowMs()
  let failure: { readonly error: unknown } | null = null
  let resume = (): void => undefined
  const fail = (error: unknown) => {
    failure ??= { error }
    alarm.ring()
  }
  const feed = new Feed({
    leaders,
    budget,
    starts,
    key,
    onBatch(batch) {
      for (const record of committed.add(batch)) found.push(copyOf(record))
      position = batch.nextOffset
      progressMs = realClock.nowMs()
      if (found.length === 0 && position < end) return undefined
      alarm.ring()
      return new Promise((resolve) => (resume = resolve))
    },
    onJump: (notice) => fail(new UnreadableError(`the partition has changed during the scan: ${notice}`)),
    onFailure: fail,
  })

  try {
    for (;;) {
      const hasEnded = position >= end
      if (found.length > 0) {
        yield* found.splice(0)
        progressMs = realClock.nowMs()
      }
      if (hasEnded) break
      signal.throwIfAborted()
      if (failure !== null) throw (failure as { error: unknown }).error
      if (leaders.router.isPaused) progressMs = realClock.nowMs()
      if (realClock.nowMs() - progressMs > timeoutMs)
        throw new ConnectionError(`${leaders.topic}-${partition}: gave up after ${timeoutMs / 1000} s without a record`)
      resume()
      await alarm.wait(POLL_MS)
    }
  } finally {
    feed.close()
  }
  const heldKey = key.toString('latin1')
  const heldFrom = committed.heldFrom(heldKey)
  if (Number.isFinite(heldFrom)) scan.onHeld?.(partition, heldFrom, committed.holdsCommitted(heldKey))
}
