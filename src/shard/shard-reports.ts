// What a shard tells about itself: for metrics, for DescribeLogDirs, and at a clean stop.
//
// Owner: the shard.
import type { LogSize } from '../api/define-api.ts'
import type { RefusedMarker } from '../coordinator/transactions/contract.ts'
import type { Clock } from '../lib/env.ts'
import type { MetadataImage } from '../metadata/image.ts'
import type { PartitionOffset } from '../storage/disk/offset-checkpoint.ts'
import type { Routes } from '../storage/routes.ts'
import type { CleaningState } from '../upkeep/cleaning.ts'
import type { HeldState } from '../upkeep/retention-holds.ts'
import type { GroupCoordinators } from './coordinators/group-coordinators.ts'
import type { BrokerRequests } from './inter-broker/broker-requests.ts'
import type { LocalLogs } from './local-logs.ts'
import { type GroupLags, groupLags } from './reports/group-lags.ts'
import { logSizes } from './reports/log-sizes.ts'
import { type PartitionLoad, partitionLoads } from './reports/partition-loads.ts'
import { type AllPartitionOffsets, partitionOffsets } from './reports/partition-offsets.ts'
import type { HeldPartition } from './transactions/hanging-transactions.ts'
import type { Transactions } from './transactions/transactions.ts'

/** The load of partitions is measured for so long. */
const LOADS_MS = 500
/** Of what is wrong with transactions so many are named. */
const TROUBLES_MAX = 100

export interface ShardReportsOptions {
  image: MetadataImage
  clock: Clock
  routes: Routes
  logs: LocalLogs
  coordinators: GroupCoordinators
  transactions: Transactions
  brokerRequests: BrokerRequests
  /** Of this tick. */
  nowMs: () => number
  /** Has a tick run soon, if none is under way. */
  wake: () => void
}

export class ShardReports {
  readonly #options: ShardReportsOptions

  constructor(options: ShardReportsOptions) {
    this.#options = options
  }

  get groupHeldBytes(): number {
    return this.#options.coordinators.heldBytes
  }

  /** The clock has jumped: retention by time goes by what has passed. */
  get isRetentionHeld(): boolean {
    return this.#options.logs.upkeep.isRetentionHeld
  }

  /** The records that are kept for slow groups. */
  get heldForGroups(): HeldState {
    const { logs, nowMs } = this.#options
    return logs.upkeep.heldForGroups(nowMs())
  }

  /** Clients can't append: no room is left but what is kept for acknowledged records. */
  get isDiskFull(): boolean {
    return this.#options.logs.storage.isFull
  }

  get cleaning(): CleaningState {
    return this.#options.logs.upkeep.cleaning
  }

  /** Of the transactions that are coordinated here. */
  get refusedMarkers(): RefusedMarker[] {
    return this.#options.transactions.coordinators.rejectedMarkers(TROUBLES_MAX)
  }

  get heldPartitions(): HeldPartition[] {
    const { transactions, nowMs } = this.#options
    return transactions.hanging.partitions(nowMs(), TROUBLES_MAX)
  }

  partitionLoads(countMax: number): Promise<PartitionLoad[]> {
    const { clock, logs } = this.#options
    return partitionLoads(logs.manager.logs, countMax, () => clock.sleep(LOADS_MS))
  }

  logSizes(): LogSize[] {
    return logSizes(this.#options.logs.manager.summaries())
  }

  /** Not more than `countMax`. */
  partitionOffsets(countMax: number): AllPartitionOffsets {
    const { clock, logs } = this.#options
    return partitionOffsets(logs.manager.summaries(), countMax, clock.nowMs())
  }

  /** The ends of the logs that have ever had a record. */
  logEnds(): PartitionOffset[] {
    const { offsets } = this.partitionOffsets(Number.POSITIVE_INFINITY)
    return offsets.map(({ topic, partition, logEndOffset }) => ({ topic, partition, offset: logEndOffset }))
  }

  /** The lags of the groups that are coordinated here; not more than `countMax`. */
  groupLags(countMax: number): Promise<GroupLags> {
    const lags = groupLags(this.#options, countMax)
    // Between ticks: what was asked of others waits for one.
    this.#options.wake()
    return lags
  }
}
