// Takes the parents that this shard leads through their states, and reports each next one to the controller.
//
// Owner: the shard. Everything that matters is in the metadata, so a new leader goes on where the last one has stopped.

import type { Uuid } from '../../../base/model/uuid.ts'
import type { ShardCore } from '../../../server/shard/shard-core.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'
import { type CutReport, type Growth, SEALED, SPENT, UNSEALED } from '../model/growth.ts'
import { ANNOUNCED_MS, GracePeriod, HANG_UPS_FROM_MS } from './grace-period.ts'
import type { KeyGate } from './key-gate.ts'
import type { Senders } from './senders.ts'

/** A healthy controller has committed a report long before. */
const REPEAT_MS = 250

export interface CutsOptions extends Pick<ShardCore, 'shardIndex' | 'routes'> {
  readonly gate: KeyGate
  readonly reportCuts: (reports: readonly CutReport[]) => Promise<void>
}

export interface Announced {
  /** When this shard learnt of the topic's last growth, or -Infinity if it started with it. */
  readonly atMs: number
  readonly awaitsReconnects: boolean
}

/** A watch has what a leader knows of one parent in one step. */
interface Watch {
  readonly from: number
  readonly leaderEpoch: number
  readonly grace: GracePeriod
  readonly senders: Senders
  /** The log's end when the leader first saw the seal, or -1. */
  sealedEnd: number
  reported: { readonly cut: number; readonly atMs: number } | null
}

export class Cuts {
  readonly #options: CutsOptions
  readonly #watches = new WeakMap<PartitionLog, Watch>()
  readonly #reports: CutReport[] = []
  #isReporting = false

  constructor(options: CutsOptions) {
    this.#options = options
  }

  visit(topicId: Uuid, { steps }: Growth, announced: Announced, nowMs: number): void {
    const routes = this.#options.routes.topicById(topicId)?.partitions ?? []
    for (const { from, cuts, moves } of steps) {
      for (const [parent, stored] of cuts.entries()) {
        // The move of a compacted topic spends its cut.
        const isOver = stored === SPENT || (stored > 0 && moves !== undefined)
        const log = isOver ? null : this.#ledLogOf(routes[parent])
        if (log === null) continue
        const { leaderEpoch } = log.partition
        const cut = stored < 0 ? this.#advance(log, from, stored, announced, nowMs) : spentOrNull(log, stored)
        if (cut !== null) this.#reports.push({ topicId, from, parent, leaderEpoch, cut })
      }
    }
  }

  /** One request is in flight. The reports that are dropped meanwhile come again. */
  send(): void {
    const reports = this.#reports.splice(0)
    if (reports.length === 0 || this.#isReporting) return
    this.#isReporting = true
    void this.#options.reportCuts(reports).finally(() => (this.#isReporting = false))
  }

  /** Returns the state to report now, or null. */
  #advance(log: PartitionLog, from: number, stored: number, announced: Announced, nowMs: number): number | null {
    const watch = this.#watchOf(log, from, announced, nowMs)
    // A nudged producer waits for the children, so it is not nudged before the time that the hang-ups take has begun.
    watch.senders.mayNudgeEarly =
      nowMs >= announced.atMs + (announced.awaitsReconnects ? HANG_UPS_FROM_MS : ANNOUNCED_MS)
    const cut = stored === UNSEALED ? sealOrNull(log, watch, nowMs) : cutOrNull(log, watch)
    const isRecent = watch.reported?.cut === cut && nowMs < watch.reported.atMs + REPEAT_MS
    if (cut === null || isRecent || this.#isReporting) return null
    watch.reported = { cut, atMs: nowMs }
    return cut
  }

  #watchOf(log: PartitionLog, from: number, announced: Announced, nowMs: number): Watch {
    const { leaderEpoch } = log.partition
    const known = this.#watches.get(log)
    if (known?.from === from && known.leaderEpoch === leaderEpoch) return known

    const grace = new GracePeriod(nowMs, { ...announced, isSuccessor: nowMs > announced.atMs + ANNOUNCED_MS })
    const senders = this.#options.gate.renewSenders(log)
    const watch = { from, leaderEpoch, grace, senders, sealedEnd: -1, reported: null }
    this.#watches.set(log, watch)
    return watch
  }

  /** The cuts of a mirror topic come from its source. */
  #ledLogOf(route: PartitionRoute | undefined): PartitionLog | null {
    const { shardIndex, routes } = this.#options
    const log = route?.shard === shardIndex ? routes.logOf(route) : null
    if (log === null || log.isClosed || log.isMoving || log.isTruncating) return null
    return log.partition.isLeader && !log.config.isCopy ? log : null
  }
}

function sealOrNull(log: PartitionLog, { grace, senders }: Watch, nowMs: number): number | null {
  const progress = {
    endOffset: log.endOffset,
    highWatermark: log.highWatermark,
    hasEnoughInSync: log.partition.hasEnoughInSync,
    lastStrayMs: senders.lastStrayMs,
    awaitsRetry: senders.awaitsRetry(nowMs),
  }
  return grace.isOver(progress, nowMs) ? SEALED : null
}

/**
 * The cut must hold for every later leader. So everything before it has to be committed, and no follower may still have
 * strays of an earlier leader beyond it: each must have fetched from this one, and thereby truncated its log.
 */
function cutOrNull(log: PartitionLog, watch: Watch): number | null {
  if (watch.sealedEnd < 0) watch.sealedEnd = log.endOffset
  const { hasEnoughInSync, haveAllFetched } = log.partition
  // An idle follower's fetch counts only when it is read again.
  if (!haveAllFetched) log.waits.wakeFollowers()
  return hasEnoughInSync && haveAllFetched && log.highWatermark >= watch.sealedEnd ? watch.sealedEnd : null
}

function spentOrNull(log: PartitionLog, cut: number): number | null {
  return log.logStartOffset >= cut ? SPENT : null
}
