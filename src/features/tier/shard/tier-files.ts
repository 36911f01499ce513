// Changes the tier file of a partition: `millrace.tier` in its directory, which storage/log/tier-state.ts defines.
//
// A tiered log has two start offsets. The local start offset is the first on this disk, and the journal and the
// checkpoints keep it. The log start offset is the first that clients can read, from the disk or from the tier, and the
// tier file keeps it. Without that file the two are the same, so an eviction would count as a deletion.
//
// Owner: the shard. Whatever moves the log start calls `advanceStart`: retention, DeleteRecords, a follower, a mirror,
// and the clearing of a tier. Only the tiered replica calls the rest.
//
// Invariant: a change takes effect in memory only once it is durable, so that a crash takes back nothing that clients
// have seen.
import type { Disk } from '../../../base/lib/env.ts'
import { ENTRY_TIERED } from '../../../storage/log/entry-kinds.ts'
import type { PartitionLog } from '../../../storage/log/partition-log.ts'
import { dateOfRun, runsWithin, type StoredTier, storeTier } from '../../../storage/log/tier-state.ts'
import type { Storage } from '../../../storage/shard-storage/storage.ts'

/** Returns the file's new content, or null to remove the file. */
type TierFileChange = (content: StoredTier) => StoredTier | null

export class TierFiles {
  readonly #disk: Disk
  readonly #storage: Storage

  constructor(disk: Disk, storage: Storage) {
    this.#disk = disk
    this.#storage = storage
  }

  /**
   * Moves the log start offset up to `offset`, which deletes the evicted records before it for all readers. It does not
   * wait for the store: the leader writes the new start to the manifest in a later round.
   */
  async advanceStart(log: PartitionLog, offset: number): Promise<void> {
    if (log.tier === null || offset <= log.logStartOffset) return

    await this.#change(log, (content) => ({ ...content, startOffset: Math.max(content.startOffset, offset) }))
  }

  /**
   * Stores what must be durable before the log evicts up to `offset`. After this, the local start offset can move there
   * and leave the log start offset behind.
   *
   * A log that is about to be truncated fully to `offset` also passes the tier's start offset, and a seed: the leader
   * epochs and producers with which it begins there.
   */
  async prepareEviction(log: PartitionLog, offset: number, seed?: StoredTier['seed'], startOffset = 0): Promise<void> {
    const evictedRuns = runsWithin(log.tier!.runs, 0, offset)
    const newestMs = evictedRuns.reduce((latestMs, run) => Math.max(latestMs, dateOfRun(run)), 0)
    await this.#change(log, (content) => ({
      startOffset: Math.max(content.startOffset, startOffset),
      newestMs,
      seed: seed ?? content.seed,
    }))

    // A release without tiered storage would take the eviction for a deletion. This entry makes it reject the journal.
    const hasNothingEvicted = log.logStartOffset === log.localStartOffset
    if (hasNothingEvicted && !log.isClosed && !log.isMoving) {
      await this.#storage.entries.write(log, ENTRY_TIERED, offset, () => undefined)
    }
  }

  /** Writes the file with what the log has in memory. That creates a file which was lost, or has never existed. */
  store(log: PartitionLog): Promise<void> {
    return this.#change(log, (content) => content)
  }

  remove(log: PartitionLog): Promise<void> {
    return this.#change(log, () => null)
  }

  /**
   * The change takes its turn among the other changes to the log's files. A failure takes the log directory offline.
   */
  #change(log: PartitionLog, change: TierFileChange): Promise<void> {
    const storage = this.#storage
    return storage.fileChanges
      .run(log, () => this.#writeAndApply(log, change))
      .catch((error) => {
        storage.onFailure(error)
        throw error
      })
  }

  async #writeAndApply(log: PartitionLog, change: TierFileChange): Promise<void> {
    const { tier, identity, logStartOffset: previousStartOffset } = log
    if (log.isClosed || tier === null) return

    const previousContent = tier.stored ?? { startOffset: previousStartOffset, newestMs: 0, seed: null }
    const content = change(previousContent)
    await this.#storage.directories.ensure(identity)
    await storeTier(this.#disk, identity.directory, content)

    if (!log.isClosed) log.beforeRowChange()
    tier.stored = content
    tier.lacksFile = false
    if (log.isClosed || log.logStartOffset === previousStartOffset) return

    // The log start offset has moved. A fetch that waits for a deleted offset must learn that it is out of range.
    log.leaderEpochs.truncateBefore(log.logStartOffset)
    log.waits.wakeReaders()
  }
}
