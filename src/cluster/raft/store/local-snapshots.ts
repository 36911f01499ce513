// Decides when this node makes a snapshot, and what is deleted then. As in Apache Kafka, one is due after a number of
// bytes of log, or after an hour if there are new records. Control thread.
//
// In a cluster the log is kept back to the previous snapshot, so that a follower that lags a little needs no snapshot.
import type { Env } from '../../../base/lib/env.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import type { SnapshotTask } from './make-snapshot.ts'
import type { MetadataLog } from './metadata-log.ts'
import { removeSnapshotsBefore } from './snapshot.ts'

const LOG_BYTES_MAX = 20 << 20
const INTERVAL_MS = 60 * 60 * 1000
/** The backoff after a snapshot that could not be made. */
const BACKOFF_MS = 10_000

export interface LocalSnapshotsOptions {
  readonly env: Env
  readonly log: MetadataLog
  /** The end offset of the newest snapshot; 0 if there is none. */
  readonly lastEnd: number
  /** No other node follows this one. */
  readonly isAlone: boolean
  readonly logBytesMax: number | undefined
  /** Resolves to false if no snapshot can be made now. */
  make(task: SnapshotTask): Promise<boolean>
}

export class LocalSnapshots {
  readonly #options: LocalSnapshotsOptions
  /** The end offset of the newest snapshot. */
  #lastEnd: number
  /** The time at which the last snapshot was begun. */
  #lastAtMs: number
  #notBeforeMs = 0
  #isMaking = false

  constructor(options: LocalSnapshotsOptions) {
    this.#options = options
    this.#lastEnd = options.lastEnd
    this.#lastAtMs = options.env.clock.nowMs()
  }

  /** Everything before `endOffset` must be committed, and a batch must end there. */
  isDue(endOffset: number): boolean {
    const { env, log, logBytesMax = LOG_BYTES_MAX } = this.#options
    const nowMs = env.clock.nowMs()
    if (this.#isMaking || endOffset <= this.#lastEnd || nowMs < this.#notBeforeMs) return false
    return nowMs - this.#lastAtMs >= INTERVAL_MS || log.bytesFrom(this.#lastEnd) > logBytesMax
  }

  /** Resolves to null if no snapshot can be made now. */
  async make(endOffset: number): Promise<SnapshotId | null> {
    const { env, log, make } = this.#options
    const id = { endOffset, epoch: log.epochs.at(endOffset - 1) }
    this.#isMaking = true
    this.#lastAtMs = env.clock.nowMs()
    this.#notBeforeMs = this.#lastAtMs + BACKOFF_MS
    try {
      if (!(await make({ directory: log.directory, id, wallMs: env.clock.wallMs() }))) return null
      this.#notBeforeMs = 0
      return id
    } finally {
      this.#isMaking = false
    }
  }

  /** Deletes the segments and snapshots that the new snapshot makes obsolete. Nothing may be written meanwhile. */
  async adopt({ endOffset }: SnapshotId): Promise<void> {
    const { env, log, isAlone } = this.#options
    const keptFrom = isAlone ? endOffset : this.#lastEnd
    this.#lastEnd = endOffset
    await log.dropBefore(keptFrom)
    await removeSnapshotsBefore(env.disk, log.directory, keptFrom)
  }

  /** The leader's snapshot has replaced everything. */
  restartAt(offset: number): void {
    this.#lastEnd = offset
  }
}
