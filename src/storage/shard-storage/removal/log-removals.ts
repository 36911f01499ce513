// Removes the files of partitions that were deleted, or reassigned to other brokers.
//
// Owner: the shard. A reassigned replica may come back at any time. It then starts empty, so nothing of the old one may
// survive:
//
//   1. A journal entry truncates the log fully. Older checkpoint rows and batches do not count from then on.
//   2. The directory is removed, durably. If it may have the last copy of some records, it becomes a stray instead.
//   3. A checkpoint follows that covers the entry. Until then recovery would drop any segment of the new log, so it
//      cannot be opened.
import type { Disk } from '../../../base/lib/env.ts'
import { dirname } from '../../../base/lib/paths.ts'
import type { Uuid } from '../../../base/model/uuid.ts'
import type { LogIdentity } from '../../log/identity.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import { removeSegmentFiles, type SegmentFiles } from '../../log/segment/segment-files.ts'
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
  /** Called for a log that is closed for deletion. Resolves when others have released its files. */
  onLeaving: (log: PartitionLog) => Promise<void>
  /** Resolves to the name under which the directory of a reassigned, tiered log must be kept, or to null. */
  keptPathOf: (log: PartitionLog) => Promise<string | null>
  /** Whether recovery is over and the journal is open. */
  isOpen: () => boolean
  /** Resolves when a durable journal entry has voided everything that is on disk for the log. */
  forget: (log: PartitionLog) => Promise<void>
  /** Resolves when a checkpoint is durable that began after this call. */
  checkpoint: () => Promise<void>
  /** Resolves when recovery needs none of the journal writes that are fsynced by now. */
  passJournal: () => Promise<void>
  hasTopic: (topicId: Uuid) => boolean
  isHere: (partition: LogIdentity) => boolean
  onFailure: (error: Error) => void
}

export class LogRemovals {
  readonly #options: LogRemovalsOptions
  /** Closed logs with batches that the journal still reads, each with the function that begins its removal. */
  readonly #waiting = new Map<PartitionLog, () => void>()
  /** Each resolves when a path is free again. */
  readonly #unfinished = new Set<Promise<void>>()
  /** The entries that have voided a log, and how many of them recovery no longer reads. */
  #voidedCount = 0
  #passedCount = 0
  readonly #copied = new WeakSet<PartitionLog>()
  /** The partitions whose directories are being removed or made, by path. */
  readonly #busy = new Map<string, Uuid>()

  constructor(options: LogRemovalsOptions) {
    this.#options = options
  }

  get isIdle(): boolean {
    return this.#busy.size === 0
  }

  /** The journal may have an entry that voids a log. Recovery would apply it to that partition's batches in another. */
  get hasVoided(): boolean {
    return this.#passedCount < this.#voidedCount
  }

  /** Any shard could open a log at the paths that partitions have left here. */
  get areFinished(): boolean {
    return this.#unfinished.size === 0 && !this.hasVoided
  }

  /** Resolves when any shard could open a log at the paths that partitions have left by now. */
  async finish(): Promise<void> {
    await Promise.all(this.#unfinished)
    const voidedCount = this.#voidedCount
    if (this.hasVoided) await this.#options.passJournal()
    this.#passedCount = Math.max(this.#passedCount, voidedCount)
  }

  /** Whether the partition's log has to wait before it is opened. */
  isBusy({ directory, topicId }: LogIdentity): boolean {
    return this.#busy.get(directory) === topicId
  }

  isBusyAt(directory: string): boolean {
    return this.#busy.has(directory)
  }

  /** Queues a closed log. `run` removes its files. With `isCopied`, another log directory has all of them. */
  add(log: PartitionLog, isCopied = false): void {
    if (isCopied) this.#copied.add(log)
    this.#options.directories.leave(log.identity)
    this.#busy.set(log.identity.directory, log.identity.topicId)
    const isDue = new Promise<void>((begin) => this.#waiting.set(log, begin))
    this.#track(isDue.then(() => this.#remove(log)))
  }

  /** Removes the closed logs whose batches the journal has finished with. Called after each journal write. */
  run(): void {
    const { isOpen } = this.#options
    // Until the journal is open, recovery still depends on the last run's files.
    if (this.#waiting.size === 0 || !isOpen()) return
    for (const [log, begin] of this.#waiting) {
      if (log.durableOffset < log.journaledOffset) continue
      this.#waiting.delete(log)
      begin()
    }
  }

  /**
   * Prepares for a replica that is assigned to this node, where an earlier one may have been set aside as a stray. The
   * next start would move the stray back if its place were empty. So the new replica gets its directory before its
   * first record.
   */
  prepare(identity: LogIdentity): void {
    if (this.isBusy(identity)) return
    this.#busy.set(identity.directory, identity.topicId)
    this.#track(this.#makeRoom(identity))
  }

  #track(work: Promise<void>): void {
    const ended = work.catch(this.#options.onFailure).finally(() => this.#unfinished.delete(ended))
    this.#unfinished.add(ended)
  }

  async #remove(log: PartitionLog): Promise<void> {
    const { disk, drainer, directWrites, files, directories, fileChanges } = this.#options
    const { onLeaving, storeLogStarts, storeCleanOffsets, hasTopic, forget, checkpoint, keptPathOf } = this.#options
    await onLeaving(log)
    await directWrites.whenIdle(log)
    const mayReturn = hasTopic(log.identity.topicId)
    if (mayReturn) {
      // A file change in flight may write journal entries too.
      await fileChanges.whenIdle(log)
      await forget(log)
      this.#voidedCount++
    }
    await drainer.discard(log)
    // Once the log is gone, its directory may belong to another topic.
    await fileChanges.whenIdle(log)
    for (const segment of log.segments) await files.forget(segment)
    const { topic, partition, directory } = log.identity
    const keptPath = mayReturn && log.tier !== null && !this.#copied.has(log) ? await keptPathOf(log) : null
    const isStored = log.checkpoint.logStart > 0 || log.cleanOffset > 0
    // On a full disk the writes below wait for space, which removing these files may free.
    if (isStored && keptPath === null)
      for (const { baseOffset } of log.segments) await removeSegmentFiles(disk, directory, baseOffset)
    // This comes before the directory is removed, because the directory's topic id tells which topic a stored offset
    // belongs to.
    if (log.checkpoint.logStart > 0) await storeLogStarts([{ topic, partition, offset: null }])
    if (log.cleanOffset > 0) await storeCleanOffsets([{ topic, partition, offset: null }])
    await directories.remove(log.identity, keptPath)
    if (mayReturn) {
      // After the checkpoint, recovery would trust a directory that a power cut has brought back.
      await disk.syncDirectory(dirname(directory))
      await checkpoint()
    }
    await this.#makeRoom(log.identity)
  }

  /** Allows the log to be opened again. If the replica is assigned here, its directory is created first. */
  async #makeRoom(identity: LogIdentity): Promise<void> {
    const { directories, isHere } = this.#options
    if (isHere(identity)) await directories.ensure(identity)
    if (this.isBusy(identity)) this.#busy.delete(identity.directory)
  }
}
