// Defines how a feature keeps a share group with order by key from acquiring the records of a partition for a while.
//
// Owner: the shard of the partition.
import type { PartitionRoute } from '../../../storage/shard-storage/routes.ts'

export interface ShareBarrier {
  /** Once `check` has found this false, the partition is free until its state is loaded again. */
  readonly isClosed: boolean
  /** The time at which `check` is due again. */
  readonly dueMs: number
  check(nowMs: number): void
}

/** Returns null while the group has nothing to wait for. `onChange` is called when `check` may have another result. */
export type BarrierOf = (groupId: string, route: PartitionRoute, onChange: () => void) => ShareBarrier | null
