// A shard's part in the node's limit on producers. It counts those of its logs, asks for a round when the node has too
// many, and forgets those that the round assigns to it: see server/broker/threads/producer-limit.ts.
//
// Owner: the shard. It needs no tick, so the limit holds during a recovery too.

import type { Clock } from '../../base/lib/env.ts'
import { COUNTER, type Counters, type TotalCounters } from '../../base/observe/counters.ts'
import type { Log } from '../../base/observe/log.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { ProducerCaps, ProducerCensus } from '../log/producers/producer-shares.ts'
import type { ProducerTally } from '../log/producers/producer-state.ts'

/** The shard serves its sockets again after it has visited this many producers. */
const PRODUCERS_PER_TURN = 20_000
const WARNING_INTERVAL_MS = 60_000

export interface ShardProducersOptions {
  producersMax: number
  logs: () => Iterable<PartitionLog>
  counters: Counters
  totals: TotalCounters
  /** Resolves after a round. Never rejects. */
  limitProducers: (() => Promise<void>) | undefined
  clock: Pick<Clock, 'nowMs' | 'sleep'>
  log: Pick<Log, 'warn'>
}

export class ShardProducers implements ProducerTally {
  readonly #options: ShardProducersOptions
  #isAsking = false
  /** Producers have come since the shard last asked, so that round may have missed them. */
  #hasGrown = false
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(options: ShardProducersOptions) {
    this.#options = options
  }

  add(count: number): void {
    this.#options.counters.add(COUNTER.producers, count)
    if (count <= 0) return
    this.#hasGrown = true
    if (!this.#isAsking && this.#isOverLimit) void this.#ask()
  }

  onForgotten(count: number): void {
    const { counters, clock, log, producersMax } = this.#options
    counters.add(COUNTER.forgottenProducers, count)
    if (clock.nowMs() - this.#warnedMs < WARNING_INTERVAL_MS) return
    this.#warnedMs = clock.nowMs()
    log.warn(
      { forgotten: counters.get(COUNTER.forgottenProducers), producersMax },
      'idle producers are forgotten, because a partition has too many or the node has reached millrace.producers.max: ' +
        'their retries will be refused. Applications should reuse their producers',
    )
  }

  async census(): Promise<ProducerCensus> {
    const census: ProducerCensus = new Map()
    await this.#visitLogs((log) => log.producers!.addTo(census))
    return census
  }

  forget(caps: ProducerCaps): Promise<void> {
    const capMin = caps.values().reduce((min, cap) => Math.min(min, cap), Number.POSITIVE_INFINITY)
    return this.#visitLogs((log) => {
      if (log.producers!.size > capMin) log.forgetIdleProducers(caps)
    })
  }

  get #isOverLimit(): boolean {
    return this.#options.totals.get(COUNTER.producers) > this.#options.producersMax
  }

  async #ask(): Promise<void> {
    this.#isAsking = true
    while (this.#hasGrown && this.#isOverLimit) {
      this.#hasGrown = false
      await this.#options.limitProducers?.()
    }
    this.#isAsking = false
  }

  /** A log that moves, or arrives meanwhile, is left out, because another shard may have counted it. */
  async #visitLogs(visit: (log: PartitionLog) => void): Promise<void> {
    let visitedCount = 0
    for (const log of [...this.#options.logs()]) {
      if (log.isClosed || log.isMoving || log.producers === null) continue
      visitedCount += log.producers.size
      visit(log)
      if (visitedCount < PRODUCERS_PER_TURN) continue
      visitedCount = 0
      await this.#options.clock.sleep(0)
    }
  }
}
