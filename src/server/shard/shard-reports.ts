// A shard's reports about itself: for metrics, for DescribeLogDirs, and at a clean shutdown.
//
// Owner: the shard.

import type { Lazy } from '../../base/lib/lazy.ts'
import type { DamageReport } from '../../base/model/damage.ts'
import { LATEST } from '../../base/model/offset-marks.ts'
import type { RejectedMarker } from '../../groups/coordinator/transactions/contract.ts'
import type { QueueNotice } from '../../groups/share/contract.ts'
import type { PartitionOffset } from '../../storage/shard-storage/disk/offset-checkpoint.ts'
import type { CleaningState } from '../../storage/upkeep/cleaning.ts'
import type { HeldState } from '../../storage/upkeep/retention-holds.ts'
import type { LogSize, PartitionName } from '../api/define-api.ts'
import type { GroupCoordinators } from './coordinators/group-coordinators.ts'
import type { Brokers } from './inter-broker/broker-requests.ts'
import { type Found, LeaderOffsets } from './inter-broker/leader-offsets.ts'
import type { LocalLogs } from './local-logs.ts'
import {
  type GroupLag,
  type GroupLagsLimits,
  type GroupLagsOptions,
  groupLags,
  lagsAt,
  type Position,
} from './reports/group-lags.ts'
import { type GroupSizes, largestGroups } from './reports/group-sizes.ts'
import { KeptForecasts } from './reports/kept-forecasts.ts'
import { LagScrapes, type ScrapedLags } from './reports/lag-scrapes.ts'
import { logSizes } from './reports/log-sizes.ts'
import { type AllPartitionOffsets, partitionOffsets } from './reports/partition-offsets.ts'
import { topicSizes } from './reports/topic-usage.ts'
import type { ShardCore } from './shard-core.ts'
import type { ShareGroups } from './share/share-groups.ts'
import type { HeldPartition } from './transactions/hanging-transactions.ts'
import type { Transactions } from './transactions/transactions.ts'

/** The limit on the rejected markers, and on the blocked partitions, that a report names. */
const PROBLEMS_MAX = 100

export interface ShardReportsOptions extends Pick<ShardCore, 'clock' | 'time' | 'image' | 'routes' | 'nowMs' | 'wake'> {
  logs: LocalLogs
  coordinators: GroupCoordinators
  shareCoordinators: GroupLagsOptions['shareCoordinators']
  shareGroups: Lazy<ShareGroups>
  transactions: Transactions
  brokerRequests: Brokers
  settingsOf: GroupLagsOptions['settingsOf']
}

export class ShardReports {
  readonly #options: ShardReportsOptions
  readonly #forecasts = new KeptForecasts()
  readonly #lagScrapes: LagScrapes

  constructor(options: ShardReportsOptions) {
    this.#options = options
    this.#lagScrapes = new LagScrapes(options.clock)
  }

  get groupHeldBytes(): number {
    return this.#options.coordinators.heldBytes
  }

  /** The wall clock has jumped, so time-based retention follows the elapsed time. */
  get isRetentionHeld(): boolean {
    return this.#options.time.isCorrected
  }

  /** The records that retention holds keep for slow groups. */
  get heldForGroups(): HeldState {
    const { logs, nowMs } = this.#options
    return logs.upkeep.heldForGroups(nowMs())
  }

  /** Produce requests are rejected, because the only space left is reserved for acknowledged records. */
  get isDiskFull(): boolean {
    return this.#options.logs.storage.isFull
  }

  get hasLogs(): boolean {
    for (const { isClosed } of this.#options.logs.manager.logs) if (!isClosed) return true
    return false
  }

  /** Whether the in-sync followers have every record that this shard has acknowledged. */
  isAllReplicated(): boolean {
    for (const { isClosed, partition } of this.#options.logs.manager.logs)
      if (!isClosed && partition.hasUnreplicatedAcknowledgements) return false
    return true
  }

  get queueNotices(): QueueNotice[] {
    const { shareGroups, logs } = this.#options
    return [...(shareGroups.built?.shares.notices.report() ?? []), ...logs.upkeep.holdNotices()]
  }

  damage(isComplete = false): DamageReport {
    return this.#options.logs.upkeep.repairs.report(isComplete)
  }

  get cleaning(): CleaningState {
    return this.#options.logs.upkeep.cleaning
  }

  /** The rejected markers of the transactions that this shard coordinates. */
  get rejectedMarkers(): RejectedMarker[] {
    return this.#options.transactions.coordinators.rejectedMarkers(PROBLEMS_MAX)
  }

  get heldPartitions(): HeldPartition[] {
    const { transactions, nowMs } = this.#options
    return transactions.hanging.partitions(nowMs(), PROBLEMS_MAX)
  }

  logSizes(): LogSize[] {
    return logSizes(this.#options.logs.manager.summaries())
  }

  topicSizes(): Promise<Map<string, number>> {
    return topicSizes(this.#options.logs.manager.summaries())
  }

  /** Reports at most `countMax` partitions. */
  partitionOffsets(countMax: number): AllPartitionOffsets {
    const { clock, logs } = this.#options
    return partitionOffsets(logs.manager.summaries(), countMax, clock.nowMs())
  }

  /** The end offsets of the logs that ever had a record. */
  logEnds(): PartitionOffset[] {
    const { offsets } = this.partitionOffsets(Number.POSITIVE_INFINITY)
    return offsets.map(({ topic, partition, logEndOffset }) => ({ topic, partition, offset: logEndOffset }))
  }

  /** Reports the lags of the groups that this shard coordinates. */
  groupLags(limits: GroupLagsLimits): Promise<ScrapedLags> {
    return this.#lagScrapes.scrape(() => groupLags(this.#options, limits, this.#forecasts))
  }

  groupSizes(countMax: number): GroupSizes {
    return largestGroups([...this.#options.coordinators.sizes()], countMax)
  }

  endOffsets(partitions: readonly PartitionName[]): Promise<Found[]> {
    const leaders = new LeaderOffsets(this.#options)
    return Promise.all(partitions.map(({ topic, partition }) => leaders.lookUp(topic, partition, LATEST)))
  }

  lagsAt(positions: readonly Position[]): Promise<GroupLag[]> {
    return lagsAt(positions, this.#options)
  }
}
