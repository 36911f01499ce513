// Changes what a partition's directory says about its tier: see storage/log/tier-state.ts.
//
// Owner: the shard. A change takes effect once it is durable.
import type { Disk } from '../../../base/lib/env.ts'
import { ENTRY_TIERED } from '../../../storage/log/entry-kinds.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { dateOfRun, runsWithin, type StoredTier, storeTier } from '../../../storage/log/tier-state.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'

export class TierFiles {
  readonly #disk: Disk
  readonly #storage: Storage

  constructor(disk: Disk, storage: Storage) {
    this.#disk = disk
    this.#storage = storage
  }

  /** Deletes the evicted records before `offset`. The leader takes the new start to the manifest later. */
  async advanceStart(log: PartitionLog, offset: number): Promise<void> {
    if (log.tier !== null && offset > log.logStartOffset)
      await this.change(log, (stored) => ({ ...stored, startOffset: Math.max(stored.startOffset, offset) }))
  }

  /** After this, the local start can move to `offset` without the log start. */
  async prepareEviction(log: PartitionLog, offset: number, seed?: StoredTier['seed'], startOffset = 0): Promise<void> {
    const runs = runsWithin(log.tier!.runs, 0, offset)
    await this.change(log, (stored) => ({
      startOffset: Math.max(stored.startOffset, startOffset),
      newestMs: runs.reduce((newest, run) => Math.max(newest, dateOfRun(run)), 0),
      seed: seed ?? stored.seed,
    }))
    const isFirst = log.logStartOffset === log.localStartOffset
    if (isFirst && !log.isClosed && !log.isMoving)
      await this.#storage.entries.write(log, ENTRY_TIERED, offset, () => undefined)
  }

  /** Null removes the file. */
  change(log: PartitionLog, derive: (stored: StoredTier) => StoredTier | null): Promise<void> {
    const storage = this.#storage
    const store = async () => {
      const { tier, identity, logStartOffset } = log
      if (log.isClosed || tier === null) return
      const stored = derive(tier.stored ?? { startOffset: logStartOffset, newestMs: 0, seed: null })
      await storage.directories.ensure(identity)
      await storeTier(this.#disk, identity.directory, stored)
      if (!log.isClosed) log.beforeRowChange()
      tier.stored = stored
      tier.lacksFile = false
      if (log.isClosed || log.logStartOffset === logStartOffset) return
      log.leaderEpochs.truncateBefore(log.logStartOffset)
      log.waits.wakeReaders()
    }
    return storage.fileChanges.run(log, store).catch((error) => {
      storage.onFailure(error)
      throw error
    })
  }
}
