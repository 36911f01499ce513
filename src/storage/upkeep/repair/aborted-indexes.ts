// Rebuilds a segment's index of aborted transactions that a reader has found missing or corrupt.
//
// Owner: the shard. A transaction may have begun in any earlier segment, so all of those are read.
import type { Crc32c } from '../../../base/lib/crc32c.ts'
import type { Disk } from '../../../base/lib/env.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { Log } from '../../../base/observe/log.ts'
import { Damage } from '../../log/damage.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { AbortedTransaction } from '../../log/producers/aborted-transactions.ts'
import type { RebuildAborted } from '../../log/read/aborted-search.ts'
import { replaceAborted } from '../../log/segment/aborted-index.ts'
import type { Segment } from '../../log/segment/segment.ts'
import type { FileChanges } from '../../shard-storage/disk/file-changes.ts'
import { TransactionScan } from '../../shard-storage/transaction-recovery.ts'

export interface AbortedIndexesOptions {
  readonly disk: Disk
  readonly crc32c: Crc32c
  readonly fileChanges: FileChanges
  /** Has the log's segments checked. */
  readonly suspect: (log: PartitionLog) => void
  readonly log: Log
}

export class AbortedIndexes {
  readonly #options: AbortedIndexesOptions

  constructor(options: AbortedIndexesOptions) {
    this.#options = options
  }

  readonly rebuild: RebuildAborted = (log, segment) =>
    this.#options.fileChanges.run(log, () => this.#rebuild(log, segment))

  async #rebuild(log: PartitionLog, segment: Segment): Promise<readonly AbortedTransaction[]> {
    const { disk, crc32c, suspect, log: lines } = this.#options
    // Another reader may have had it rebuilt meanwhile.
    if (segment.aborted !== null || segment.isGone) return segment.aborted ?? []
    const path = segment.indexPath('txnindex')
    const unreadable = new Error(`${path} is corrupt, and cannot be rebuilt before the segments are repaired`)
    if ((log.damage?.firstOffset ?? Number.POSITIVE_INFINITY) < log.endOffsetOf(segment)) throw unreadable

    const damage = new Damage()
    const scan = new TransactionScan(disk, { crc32c, damage, localProducersFrom: log.localProducersFrom })
    let aborted: readonly AbortedTransaction[] = []
    for (const each of log.segments.slice(0, log.segments.indexOf(segment) + 1)) aborted = await scan.abortedIn(each)
    if (!damage.isEmpty) {
      suspect(log)
      throw unreadable
    }
    await replaceAborted(disk, segment, aborted)
    warnOfDamagedFile(lines, path)
    return aborted
  }
}
