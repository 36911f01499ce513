// When this node makes a snapshot, and what goes then. As Apache Kafka does: after so many bytes of log, or after an hour if there is
// anything new. Control thread.
//
// In a cluster the log goes back to the snapshot before the last, so that a follower that is a little behind needs none.
import type { Env } from '../../lib/env.ts'
import type { SnapshotId } from '../machine/snapshot-id.ts'
import type { SnapshotTask } from './make-snapshot.ts'
import type { MetadataLog } from './metadata-log.ts'
import { removeSnapshotsBefore } from './snapshot.ts'

const LOG_BYTES_MAX = 20 << 20
const INTERVAL_MS = 60 * 60 * 1000
/** After one that could not be made. */
const PAUSE_MS = 10_000

export interface LocalSnapshotsOptions {
  readonly env: Env
  readonly log: MetadataLog
  /** Where the newest snapshot ends; 0 if there is none. */
  readonly lastEnd: number
  /** Nobody follows this node. */
  readonly isAlone: boolean
  readonly logBytesMax: number | undefined
  /** Resolves to false if there can be none now. */
  make(task: SnapshotTask): Promise<boolean>
}

export class LocalSnapshots {
  readonly #options: LocalSnapshotsOptions
  /** Where the newest snapshot ends. */
  #lastEnd: number
  /** When the last one was begun. */
  #lastAtMs: number
  #notBeforeMs = 0
  #isMaking = false

  constructor(options: LocalSnapshotsOptions) {
    this.#options = options
    this.#lastEnd = options.lastEnd
    this.#lastAtMs = options.env.clock.nowMs()
  }

  /** Everything before `endOffset` is committed, and a batch ends there. */
  isDue(endOffset: number): boolean {
    const { env, log, logBytesMax = LOG_BYTES_MAX } = this.#options
    const nowMs = env.clock.nowMs()
    if (this.#isMaking || endOffset <= this.#lastEnd || nowMs < this.#notBeforeMs) return false
    return nowMs - this.#lastAtMs >= INTERVAL_MS || log.bytesFrom(this.#lastEnd) > logBytesMax
  }

  /** Resolves to null if there can be none now. */
  async make(endOffset: number): Promise<SnapshotId | null> {
    const { env, log, make } = this.#options
    const id = { endOffset, epoch: log.epochs.at(endOffset - 1) }
    this.#isMaking = true
    this.#lastAtMs = env.clock.nowMs()
    this.#notBeforeMs = this.#lastAtMs + PAUSE_MS
    try {
      if (!(await make({ directory: log.directory, id, wallMs: env.clock.wallMs() }))) return null
      this.#notBeforeMs = 0
      return id
    } finally {
      this.#isMaking = false
    }
  }

  /** The snapshot stands for the log before it, which may go. Nothing is written meanwhile. */
  async adopt({ endOffset }: SnapshotId): Promise<void> {
    const { env, log, isAlone } = this.#options
    const keptFrom = isAlone ? endOffset : this.#lastEnd
    this.#lastEnd = endOffset
    await log.dropBefore(keptFrom)
    await removeSnapshotsBefore(env.disk, log.directory, keptFrom)
  }

  /** The leader's snapshot took the place of everything. */
  restartAt(offset: number): void {
    this.#lastEnd = offset
  }
}
