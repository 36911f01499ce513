// Hands over the partitions that this shard leads and whose followers cannot reach it: see
// cluster/replication/handover.ts.
//
// Owner: the shard. It has no timer while no link to this broker is broken. A partition without a log is looked at when
// its log is opened, which is before its first record.
import type { StrandedPartition } from '../../../base/model/health/links.ts'
import type { BrokenLink } from '../../../base/wire/generated/63-broker-heartbeat.ts'
import { avoidanceOf } from '../../../cluster/metadata/balance-state.ts'
import type { BrokenLinks } from '../../../cluster/replication/broken-links.ts'
import { type Handover, handoverOf } from '../../../cluster/replication/handover.ts'
import { inSyncMinOf } from '../../../cluster/replication/isr-tracker.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { ShardCore } from '../shard-core.ts'
import type { IsrChanges } from './isr-changes.ts'

const ROUND_MS = 1000
/** A round is spread over ticks, because a shard may lead very many partitions. */
const LOGS_PER_TICK = 1000

export interface HandoversOptions extends Pick<ShardCore, 'nodeId' | 'image' | 'clock' | 'log' | 'wake'> {
  readonly brokenLinks: BrokenLinks
  readonly isrChanges: IsrChanges
  readonly openLogs: () => Iterable<PartitionLog>
}

export class Handovers {
  readonly #options: HandoversOptions
  #due: PartitionLog[] = []
  #dueMs = Number.POSITIVE_INFINITY
  #begunCount = 0

  constructor(options: HandoversOptions) {
    this.#options = options
  }

  /** The controller has named these links, which are all that concern this broker. */
  onBrokenLinks(links: readonly BrokenLink[]): void {
    const { brokenLinks, clock, wake } = this.#options
    brokenLinks.update(links, clock.nowMs())
    this.#dueMs = 0
    wake()
  }

  onLed(log: PartitionLog): void {
    if (!this.#options.brokenLinks.isEmpty) this.#handOverIfDue(log)
  }

  /** Returns the partitions that stay here only because a handover would lose records. */
  stranded(): StrandedPartition[] {
    if (this.#options.brokenLinks.isEmpty) return []
    return [...this.#options.openLogs()].flatMap((log) => {
      const handover = this.#handoverOf(log)
      if (handover?.type !== 'loss') return []
      const { topic, partition } = log.identity
      return { topic, partition, successor: handover.successor, lostCount: handover.lostCount }
    })
  }

  run(nowMs: number): void {
    if (nowMs < this.#dueMs) return
    const { brokenLinks, isrChanges, openLogs, log: lines } = this.#options
    if (this.#due.length === 0 && !brokenLinks.isEmpty) this.#due = [...openLogs()]
    for (const log of this.#due.splice(-LOGS_PER_TICK)) {
      this.#handOverIfDue(log)
      isrChanges.review(log)
    }
    if (this.#due.length > 0) return

    this.#dueMs = brokenLinks.isEmpty ? Number.POSITIVE_INFINITY : nowMs + ROUND_MS
    if (this.#begunCount === 0) return
    lines.warn({ partitions: this.#begunCount }, 'the followers cannot reach this broker, so it hands partitions over')
    this.#begunCount = 0
  }

  nextDeadlineMs(): number {
    return this.#dueMs
  }

  #handOverIfDue(log: PartitionLog): void {
    const handover = this.#handoverOf(log)
    if (handover?.type === 'move' && this.#options.isrChanges.handOver(log, handover)) this.#begunCount++
  }

  #handoverOf(log: PartitionLog): Handover | null {
    const { nodeId, image, clock, brokenLinks, isrChanges } = this.#options
    const { isr, acknowledgedEnd, formerAcknowledgedEnd } = log.partition
    if (isr === null || log.isClosed || log.isMoving) return null
    const { all, inSync } = isr.others
    if (!all.some((id) => brokenLinks.has(id, nodeId))) return null

    const rankOf = (id: number) => Number(!inSync.includes(id)) + 2 * Number(avoidanceOf(image, id) !== null)
    const partition = {
      leader: nodeId,
      followers: all.filter((id) => image.brokers.isAlive(id)),
      inSync,
      candidates: isr.candidates(log, isrChanges).sort((a, b) => rankOf(a.id) - rankOf(b.id)),
      inSyncMin: inSyncMinOf(log.config.minInSyncReplicas, isr.others),
      // An earlier leader may have acknowledged any record before this epoch.
      acknowledgedEnd: Math.max(
        acknowledgedEnd,
        formerAcknowledgedEnd,
        log.highWatermark,
        log.leaderEpochs.latestStartOffset,
      ),
    }
    return handoverOf(partition, brokenLinks, clock.nowMs())
  }
}
