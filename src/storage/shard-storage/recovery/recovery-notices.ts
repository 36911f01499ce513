// Tells the operator what recovery has found, and sets the bytes aside that it is about to cut off or overwrite.
//
// Owner: the shard, at startup.

import type { Disk } from '../../../base/lib/env.ts'
import { COUNTER, type Counters } from '../../../base/observe/counters.ts'
import { warnOfDamagedFile } from '../../../base/observe/damaged-file.ts'
import type { Log } from '../../../base/observe/log.ts'
import type { JournalReader } from '../../journal/journal-reader.ts'
import { manifestPath } from '../../journal/manifest.ts'
import { firstFaultOf } from '../../log/damage.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { SET_ASIDE_BYTES_MAX, setRangeAside } from '../disk/set-aside.ts'

export interface RecoveryNoticesOptions {
  readonly disk: Disk
  readonly directory: string
  readonly wallMs: number
  readonly log: Log
  readonly counters: Counters
  /** Has the log repaired. */
  readonly onDamaged: (log: PartitionLog) => void
  /** Has the log reported as offline. */
  readonly onOffline: (log: PartitionLog, fault: string) => void
}

export class RecoveryNotices {
  readonly #options: RecoveryNoticesOptions

  constructor(options: RecoveryNoticesOptions) {
    this.#options = options
  }

  /** Recovery cuts these bytes off without a proof that nobody was told about them. */
  async onDiscarded(path: string, position: number, bytes: number): Promise<void> {
    const setAsidePath = await this.#setAside(path, position, bytes)
    this.#options.log.warn(
      { path, position, bytes, setAsidePath },
      'the end of a file is not intact, and is discarded: a crash has interrupted its last write, or it is damaged',
    )
  }

  onDamagedFile(path: string): void {
    warnOfDamagedFile(this.#options.log, path)
  }

  async onJournal({ place, damage, isManifestDamaged }: JournalReader): Promise<void> {
    const { log } = this.#options
    if (isManifestDamaged) {
      log.warn(
        { path: manifestPath(place) },
        "a journal's manifest is torn or damaged, so this start cannot tell whether the journal is complete",
      )
    }
    if (damage === null) return
    if (!damage.hasLoss) {
      const where = isManifestDamaged ? 'is not known to have' : 'has no'
      log.warn(`a journal is torn or damaged where it ${where} acknowledged records: ${damage.fault}`)
      return
    }
    const setAsidePaths: (string | null)[] = []
    for (const path of damage.paths) setAsidePaths.push(await this.#setAside(path, 0, SET_ASIDE_BYTES_MAX))
    log.error({ setAsidePaths }, `a journal is damaged, and only its intact records are recovered: ${damage.fault}`)
  }

  /** `isNew` says that the last run did not know of any damage to this log. */
  onDamagedLog(damaged: PartitionLog, isNew: boolean): void {
    const { log, counters, onDamaged } = this.#options
    const { isEmpty, segments } = damaged.damage!
    const { topic, partition } = damaged.identity
    // A repair may be over before the next scrape, so only the counter can raise an alert.
    if (isNew && !isEmpty) counters.add(COUNTER.damagedSegments, Math.max(1, segments.size))
    if (!isEmpty)
      log.warn({ topic, partition, fault: firstFaultOf(damaged) }, 'a replica starts damaged, and may lack records')
    onDamaged(damaged)
  }

  onOfflineLog(offline: PartitionLog, error: Error): void {
    const { log, counters, onOffline } = this.#options
    const { topic, partition } = offline.identity
    counters.add(COUNTER.damagedSegments, 1)
    log.error({ topic, partition, err: error }, 'a replica cannot be opened, and stays offline until the next start')
    onOffline(offline, error.message)
  }

  #setAside(path: string, position: number, bytes: number): Promise<string | null> {
    const { disk, directory, wallMs } = this.#options
    return setRangeAside(disk, directory, path, { from: position, to: position + bytes }, wallMs)
  }
}
