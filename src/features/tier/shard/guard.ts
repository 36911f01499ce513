// Stops a tiered replica's work when the replica has changed during an await.
//
// A call to the store can take minutes. Meanwhile the replica may lose its leadership, or be truncated, moved or
// deleted, and what was planned before the call would then be wrong. So each operation of tiered-replica.ts creates a
// guard before it calls the store, and calls `throwIfOutdated` after its awaits. Locking the replica for that time is
// not an option, because a leader change must not wait for the store.
//
// Owner: the shard.
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'

/** The replica has changed since the operation began. tiering.ts does not count this as a failure, and tries again. */
export class Outdated extends Error {}

export class ReplicaGuard {
  readonly #log: PartitionLog
  readonly #storage: Storage
  readonly #leaderEpoch: number
  readonly #wasLeader: boolean
  readonly #wasCleared: boolean

  /** Remembers the replica's present role. Throws `Outdated` if the log cannot be worked on even now. */
  constructor(log: PartitionLog, storage: Storage) {
    this.#log = log
    this.#storage = storage
    this.#leaderEpoch = log.partition.leaderEpoch
    this.#wasLeader = log.partition.isLeader
    this.#wasCleared = log.config.tiering.isCleared

    this.throwIfOutdated()
  }

  /** If this returns, the replica has the same role as before, and `log.tier` is not null. */
  throwIfOutdated(): void {
    const log = this.#log
    const hasSameRole = log.partition.leaderEpoch === this.#leaderEpoch && log.partition.isLeader === this.#wasLeader
    const hasSameTiering = log.tier !== null && log.config.tiering.isCleared === this.#wasCleared
    const isUsable = !log.isClosed && !log.isTruncating && !log.isMoving && !this.#storage.isLost

    if (!hasSameRole || !hasSameTiering || !isUsable) throw new Outdated()
  }
}
