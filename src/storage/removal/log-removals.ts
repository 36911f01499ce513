// Removes the files of partitions that are not here any more. Their topic was deleted, or other brokers have it now.
//
// Owner: the shard. A replica that was moved away may come back at any time. It begins anew then, so nothing of the old one may count:
//
//   1. The journal gets a record that the log begins anew. Older checkpoints and batches do not count from then on.
//   2. The directory is removed, durably.
//   3. A checkpoint follows that knows of the record. Until then a start takes no segment for the new log's, and it cannot be opened.
import type { Disk } from '../../lib/env.ts'
import { dirname } from '../../lib/paths.ts'
import type { LogIdentity } from '../../log/identity.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { removeSegmentFiles, type SegmentFiles } from '../../log/segment/segment-files.ts'
import type { Uuid } from '../../model/uuid.ts'
import type { FileChanges } from '../disk/file-changes.ts'
import type { LogDirectories } from '../disk/log-directories.ts'
import type { OffsetChange } from '../disk/offset-checkpoint.ts'
import type { DirectWrites } from '../write/direct-writes.ts'
import type { Drainer } from '../write/drainer.ts'

export interface LogRemovalsOptions {
  disk: Disk
  directories: LogDirectories
  files: SegmentFiles
  drainer: Drainer
  directWrites: DirectWrites
  fileChanges: FileChanges
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  storeCleanOffsets: (changes: readonly OffsetChange[]) => Promise<void>
  /** A log is closed for deletion: resolves when others have let go of its files. */
  onLeaving: (log: PartitionLog) => Promise<void>
  /** There is a journal, and not only recovery. */
  isOpen: () => boolean
  /** Resolves when it is durable that nothing counts which is on disk of the log. */
  forget: (log: PartitionLog) => Promise<void>
  /** Resolves when a checkpoint is durable that began after this call. */
  checkpoint: () => Promise<void>
  hasTopic: (topicId: Uuid) => boolean
  isHere: (partition: LogIdentity) => boolean
  onFailure: (error: Error) => void
}

export class LogRemovals {
  readonly #options: LogRemovalsOptions
  /** Closed logs with batches that the journal still reads. */
  readonly #waiting = new Set<PartitionLog>()
  /** The partitions whose directories are being removed or made, by path. */
  readonly #busy = new Map<string, Uuid>()

  constructor(options: LogRemovalsOptions) {
    this.#options = options
  }

  /** Whether the partition's log has to wait before it is opened. */
  isBusy({ directory, topicId }: LogIdentity): boolean {
    return this.#busy.get(directory) === topicId
  }

  /** The log is closed. `run` has its files removed. */
  add(log: PartitionLog): void {
    this.#options.directories.leave(log.identity)
    this.#busy.set(log.identity.directory, log.identity.topicId)
    this.#waiting.add(log)
  }

  /** Removes the closed logs whose batches the journal is done with. After each journal group. */
  run(): void {
    const { isOpen, onFailure } = this.#options
    // What the last run has left counts until then.
    if (this.#waiting.size === 0 || !isOpen()) return
    for (const log of this.#waiting) {
      if (log.durableOffset < log.journaledOffset) continue
      this.#waiting.delete(log)
      this.#remove(log).catch(onFailure)
    }
  }

  /**
   * A replica comes to this node, where a start may have set an earlier one aside. The next start would put that one back if its place
   * were empty. So the new one has a directory before it has a record.
   */
  prepare(identity: LogIdentity): void {
    if (this.isBusy(identity)) return
    this.#busy.set(identity.directory, identity.topicId)
    this.#makeRoom(identity).catch(this.#options.onFailure)
  }

  async #remove(log: PartitionLog): Promise<void> {
    const { disk, drainer, directWrites, files, directories, fileChanges } = this.#options
    const { onLeaving, storeLogStarts, storeCleanOffsets, hasTopic, forget, checkpoint } = this.#options
    await onLeaving(log)
    await directWrites.whenIdle(log)
    const mayReturn = hasTopic(log.identity.topicId)
    if (mayReturn) {
      // A change under way writes records to the journal, too.
      await fileChanges.whenIdle(log)
      await forget(log)
    }
    await drainer.discard(log)
    // Its directory may be another topic's as soon as it is gone.
    await fileChanges.whenIdle(log)
    for (const segment of log.segments) await files.forget(segment)
    const { topic, partition, directory } = log.identity
    const isStored = log.checkpoint.logStart > 0 || log.cleanOffset > 0
    // On a full disk the writes below wait for room, which these files may have.
    if (isStored) for (const { baseOffset } of log.segments) await removeSegmentFiles(disk, directory, baseOffset)
    // Before the directory is removed, because a stored start is believed by the topic that the directory is of.
    if (log.checkpoint.logStart > 0) await storeLogStarts([{ topic, partition, offset: null }])
    if (log.cleanOffset > 0) await storeCleanOffsets([{ topic, partition, offset: null }])
    await directories.remove(log.identity)
    if (mayReturn) {
      // After the checkpoint a start would believe what a power cut has brought back of it.
      await disk.syncDirectory(dirname(directory))
      await checkpoint()
    }
    await this.#makeRoom(log.identity)
  }

  /** From now on the log can be opened. If it is to be here, its directory is made first. */
  async #makeRoom(identity: LogIdentity): Promise<void> {
    const { directories, isHere } = this.#options
    if (isHere(identity)) await directories.ensure(identity)
    if (this.isBusy(identity)) this.#busy.delete(identity.directory)
  }
}
