// The slots for consumers' fetch sessions, which all shards of a node share. Connections gather on the shards of their
// partitions, so a fixed part for each shard would leave most slots unused.
//
// Owner: the shard. Each shard counts its own sessions, and the node's count is their sum. Two shards that take the
// last slot at the same instant may both get it.
import { COUNTER } from '../../../base/observe/counters.ts'
import type { SessionSlots } from '../../api/fetch-sessions.ts'
import { evictSessions } from '../cross-shard/messages/evict-sessions.ts'
import type { ShardCore } from '../shard-core.ts'

/** A consumer without a session asks for one with every fetch, and the other shards must not be woken that often. */
const RECLAIM_INTERVAL_MS = 1000

type Options = Pick<ShardCore, 'settings' | 'counters' | 'totals' | 'channels' | 'shardIndex' | 'routes'>

export class NodeSessionSlots implements SessionSlots {
  readonly #options: Options
  #reclaimAtMs = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.#options = options
  }

  take(): boolean {
    const { settings, counters, totals } = this.#options
    if (totals.get(COUNTER.fetchSessions) >= settings['max.incremental.fetch.session.cache.slots']) return false
    counters.add(COUNTER.fetchSessions, 1)
    return true
  }

  give(): void {
    this.#options.counters.add(COUNTER.fetchSessions, -1)
  }

  reclaim(nowMs: number): void {
    const { counters, totals, channels, shardIndex, routes } = this.#options
    const haveOthersSessions = totals.get(COUNTER.fetchSessions) > counters.get(COUNTER.fetchSessions)
    if (nowMs < this.#reclaimAtMs || !haveOthersSessions) return

    this.#reclaimAtMs = nowMs + RECLAIM_INTERVAL_MS
    for (const shard of routes.shards.running) if (shard !== shardIndex) channels.send(shard, evictSessions)
  }
}
