// Nudges the idempotent producers with an old version of Produce, which kafkajs is among, by refusing a whole request
// once on each connection.
//
// kafkajs splits a send among the leaders. If one of them refuses, it refreshes its metadata and places all records
// again, but sends nothing to a leader that has succeeded. So it would drop the records that have moved there, and
// report success. Therefore all brokers begin to refuse at the same time, and whatever the keys are.
//
// The parts of a transactional send leave one after the other, and would often lie on both sides of that time. So its
// coordinator nudges such a producer first, when a transaction begins and nothing of it is written yet.
//
// Owner: the shard of the connections, or of the transaction coordinator.

import type { Clock } from '../../../base/lib/env.ts'
import { setNewest } from '../../../base/lib/set-newest.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { ScreenedCall } from '../../../server/api/request-policy.ts'
import type { Routes } from '../../../storage/shard-storage/routes.ts'
import type { Addition } from '../model/growth.ts'
import { ANNOUNCED_MS } from './grace-period.ts'
import { OLD_PARTITION_COUNT } from './refusals.ts'
import { PAUSE_MS } from './senders.ts'

/** This is the last version that kafkajs has. */
export const WHOLE_NUDGES_VERSION_MAX = 7
/** kafkajs refreshes its metadata after five minutes by itself, and Sarama after ten. */
const STALE_MS = 600_000
/**
 * The parts of a send may reach one leader just before the start and another just after it. To make that rare, the
 * responses of this last stretch wait until the start has passed, so a producer that awaits its sends has none on
 * the way.
 */
const LULL_MS = 100
const START_MARGIN_MS = 20
/** Leaders nudge transactional requests this much later, which is still before the earliest seal. */
const TRANSACTIONS_LATER_MS = 800
/** All additions of one send arrive within this time, and the shortest backoff of kafkajs is 240 ms. */
const TRANSACTION_PAUSE_MS = 200
/** The start is by the controller's clock, unless this broker's differs by more than that. */
const CLOCK_SKEW_MS_MAX = 100
const SENDERS_MAX = 100_000

interface Stretch {
  readonly startMs: number
  readonly firstChild: number
  /** The time of each transactional producer's nudge, by its id. */
  readonly deferredMs: Map<number, number>
  /** The time of each connection's nudge, by its id. */
  readonly nudgedMs: Map<number, number>
}

export class WholeNudges {
  readonly #clock: Clock
  readonly #stretches = new Map<Uuid, Stretch>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** `isNews` says that this shard has just learnt of the addition. */
  begin(topicId: Uuid, { atMs, from }: Pick<Addition, 'atMs' | 'from'>, isNews: boolean): void {
    const ageMs = this.#clock.wallMs() - atMs
    const trustedAgeMs = isNews ? Math.max(-CLOCK_SKEW_MS_MAX, Math.min(CLOCK_SKEW_MS_MAX, ageMs)) : ageMs
    const startMs = this.#clock.nowMs() - trustedAgeMs + ANNOUNCED_MS
    this.#stretches.set(topicId, { startMs, firstChild: from, deferredMs: new Map(), nudgedMs: new Map() })
  }

  end(topicId: Uuid): void {
    this.#stretches.delete(topicId)
  }

  /** Returns whether such producers get no nudge for a stray, because this class nudges them. */
  covers(topicId: Uuid): boolean {
    const stretch = this.#stretches.get(topicId)
    if (stretch !== undefined && this.#clock.nowMs() >= stretch.startMs + STALE_MS) this.end(topicId)
    return this.#stretches.has(topicId)
  }

  screen(call: ScreenedCall, routes: Routes): number {
    const { topicData, transactionalId } = call.request
    if (call.apiVersion > WHOLE_NUDGES_VERSION_MAX || !call.isIdempotent) return ErrorCode.None
    let isNudged = false
    for (let i = 0; i < topicData.count; i++) {
      const { name, partitionData } = topicData.at(i)
      const topic = routes.topicByName(name)
      if (topic === undefined) continue
      let lastPartition = 0
      for (let j = 0; j < partitionData.count; j++) lastPartition = Math.max(lastPartition, partitionData.at(j).index)
      const verdict = this.judge(topic.image.topicId, call.connectionId, lastPartition, transactionalId !== null)
      if (typeof verdict === 'boolean') isNudged ||= verdict
      else call.respondAfter(verdict)
    }
    return isNudged ? OLD_PARTITION_COUNT : ErrorCode.None
  }

  /** Returns true if a request with the topic is to be refused, a promise that its response must wait for, or false. */
  judge(topicId: Uuid, connectionId: number, lastPartition: number, isTransactional: boolean): boolean | Promise<void> {
    if (!this.covers(topicId)) return false
    const stretch = this.#stretches.get(topicId)!
    const { firstChild, nudgedMs } = stretch
    // A client that names a child knows of the growth.
    if (lastPartition >= firstChild) {
      remember(nudgedMs, connectionId, Number.NEGATIVE_INFINITY)
      return false
    }

    const startMs = stretch.startMs + (isTransactional ? TRANSACTIONS_LATER_MS : 0)
    const nowMs = this.#clock.nowMs()
    if (nowMs < startMs) return nowMs >= startMs - LULL_MS && this.#clock.sleep(startMs + START_MARGIN_MS - nowMs)
    return nowMs < remember(nudgedMs, connectionId, nowMs) + PAUSE_MS
  }

  /** Returns whether a transaction that begins with the topic is refused for now, so that its client refreshes. */
  defersTransaction(topicId: Uuid, producerId: number): boolean {
    if (!this.covers(topicId)) return false
    const { startMs, deferredMs } = this.#stretches.get(topicId)!
    const nowMs = this.#clock.nowMs()
    // Before the start, the refresh may go to a broker that does not know of the growth yet.
    return nowMs < startMs || nowMs < remember(deferredMs, producerId, nowMs) + TRANSACTION_PAUSE_MS
  }
}

/** Returns the time that the sender has. That is `ms` if it had none. */
function remember(times: Map<number, number>, sender: number, ms: number): number {
  if (!times.has(sender)) setNewest(times, sender, ms, SENDERS_MAX)
  return times.get(sender)!
}
