// Ends a replica's step when its role or its log changes during an await.
//
// Owner: the shard.
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'

export class Outdated extends Error {}

/** It passes on the result of an await, or throws `Outdated`. */
export type Guard = <Result>(result: Result) => Result

export function guardOf(log: PartitionLog, storage: Storage): Guard {
  const { leaderEpoch, isLeader } = log.partition
  const { isCleared } = log.config.tiering
  const still: Guard = (result) => {
    const hasSameRole =
      log.partition.leaderEpoch === leaderEpoch &&
      log.partition.isLeader === isLeader &&
      log.config.tiering.isCleared === isCleared
    if (!hasSameRole || log.isClosed || log.isTruncating || log.isMoving || log.tier === null || storage.isLost)
      throw new Outdated()
    return result
  }
  return still(still)
}
