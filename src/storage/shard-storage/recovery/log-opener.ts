// Opens a shard's logs at a start, each by its evidence. One whose files cannot be used goes offline by itself.
//
// Owner: the shard, at startup. An offline log is closed, so it gets no row and no journal entry, and nothing changes
// its files. held-evidence.ts keeps what the next start needs for it.

import { type Disk, DiskError } from '../../../base/lib/env.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import { isUnreadable } from '../../../base/lib/unreadable.ts'
import type { DamageMark } from '../../../base/model/damage.ts'
import { ErrorCode } from '../../../base/model/error-codes.ts'
import type { Native } from '../../../base/native/contract.ts'
import { emptyLogAt } from '../../log/empty-log.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { clearOtherTopic } from '../disk/log-directories.ts'
import type { LogManager } from '../log-manager.ts'
import type { PartitionRoute } from '../routes.ts'
import type { WalkedPart } from './epoch-starts.ts'
import { type Evidence, isDrained, knownOf } from './evidence.ts'
import type { OfflinePartition } from './held-evidence.ts'
import { recoverLog } from './log-recovery.ts'
import { exposeLog } from './lost-ends.ts'
import type { RecoveryNotices } from './recovery-notices.ts'

const LOGS_AT_ONCE = 64

export interface LogOpenerOptions {
  readonly disk: Disk
  readonly native: Pick<Native, 'crc32c' | 'evictFile'>
  readonly manager: LogManager
  readonly notices: RecoveryNotices
  /** The records that only another broker's remote tier has are given up. */
  readonly ignoresForeignTier: boolean
  readonly nowMs: number
}

export class LogOpener {
  readonly offlinePartitions: OfflinePartition[] = []
  /** Those of them that have another replica, which must lead instead. */
  readonly offlineReplicas: DamageMark[] = []
  /** The logs of which millrace has written batches that only their segments had. */
  readonly walkedParts = new Map<PartitionLog, WalkedPart>()
  readonly #options: LogOpenerOptions

  constructor(options: LogOpenerOptions) {
    this.#options = options
  }

  /** `routes` says of each whether it may have a directory. `heldIn` is the place of evidence from an earlier run. */
  async openAll(
    routes: ReadonlyMap<PartitionRoute, boolean>,
    evidence: Evidence,
    heldIn: string | null,
  ): Promise<void> {
    const { manager, notices } = this.#options
    await forEachLimited(routes, LOGS_AT_ONCE, async ([route, hasDirectory]) => {
      try {
        await this.#open(route, hasDirectory, evidence)
      } catch (error) {
        if (!keepsOffline(error)) throw error
        const identity = manager.identityOf(route)
        const log = manager.open(route, emptyLogAt(identity, 0), 0)
        log.close(ErrorCode.KafkaStorageError)
        notices.onOfflineLog(log, error)

        const { topicId, partition } = identity
        this.offlinePartitions.push({ topicId, partition, heldIn, isDrained: isDrained(evidence) })
        if (!manager.isOnlyReplica(log)) this.offlineReplicas.push({ topicId, partition, isDamaged: true })
      }
    })
  }

  async #open(route: PartitionRoute, hasDirectory: boolean, evidence: Evidence): Promise<void> {
    const { disk, manager, native, nowMs, notices, ignoresForeignTier } = this.#options
    const identity = manager.identityOf(route)
    const { topic, topicId, partition } = identity
    const key = `${topic} ${partition}`
    const known = knownOf(identity, manager.configOf(topic), evidence)
    const { config, isForeign, checkpointRow, truncationOffset, fullTruncationOffset } = known
    // If the row or a reference says that the log has written to a segment, the directory is certainly this topic's.
    const hasWritten = (checkpointRow?.drainedOffset ?? 0) > 0 || (!isForeign && known.syncedOffset > 0)
    const isNew = hasDirectory && !hasWritten && (await clearOtherTopic(disk, identity))
    const { leaderEpoch, replicas } = route.topic.image.partitions[partition]!
    const state = await recoverLog({
      ...known,
      ...(isNew && { syncedOffset: 0 }),
      disk,
      leaderEpoch: 0,
      leaderEpochMax: leaderEpoch,
      isReplicated: replicas.length > 1,
      hasNoDirectory: !hasDirectory,
      evictFile: native.evictFile,
      onDiscarded: (...discarded) => notices.onDiscarded(...discarded),
      onDamagedFile: (path) => notices.onDamagedFile(path),
      crc32c: native.crc32c,
      nowMs,
    })
    const isForeignTier = isForeign && config.tiering.isOn && state.tier === undefined && !ignoresForeignTier
    if (isForeignTier && state.logStartOffset > (evidence.starts.get(key) ?? 0)) {
      throw new Error(
        `${topic}-${partition}: the records before offset ${state.logStartOffset} are only in the remote tier of Apache Kafka, ` +
          'which millrace cannot read. Reassign the replicas to a new node, or give those records up with millrace.metadata.ignore=tiering',
      )
    }

    const highWatermark = fullTruncationOffset ?? Math.min(checkpointRow?.highWatermark ?? 0, truncationOffset)
    const log = manager.open(route, state, highWatermark)
    log.markClean(evidence.cleanOffsets.get(key) ?? 0)
    if (!isForeign && state.walkedFrom < state.endOffset) this.walkedParts.set(log, state)
    const exposure = evidence.lostWrites?.exposureOf(topicId, partition) ?? 'none'
    exposeLog(log, exposure, checkpointRow, manager.isOnlyReplica(log))
  }
}

/** A name that cannot be removed or replaced concerns one partition as well. A failed write concerns the whole disk. */
export function keepsOffline(error: unknown): error is DiskError {
  const isOfName = error instanceof DiskError && (error.operation === 'remove' || error.operation === 'rename')
  return isUnreadable(isOfName ? new DiskError('open', error.path, error.code) : error)
}
