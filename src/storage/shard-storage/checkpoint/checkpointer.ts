// Frees journal files for reuse: fsyncs the segments, and writes a checkpoint that says so. It runs when the journal is
// short of files and the oldest is cleared (journal-clearer.ts), when many segments wait for an fsync, and at a clean
// shutdown.
//
// Owner: the shard. One checkpoint is in flight at most.
//
// Invariant: a journal file is free when each of its batches is in an fsynced segment that a checkpoint covers, or is
// durable in a later journal write too.
import { type CarryBounds, LIMITS } from '../../../base/config/limits.ts'
import { forEachLimited } from '../../../base/lib/limited.ts'
import type { PartitionCheckpoint } from '../../journal/checkpoint-row.ts'
import type { CheckpointWriter } from '../../journal/checkpoint-writer.ts'
import type { PartitionLog } from '../../log/partition-log.ts'
import type { OffsetChange } from '../disk/offset-checkpoint.ts'
import type { Drainer } from '../write/drainer.ts'
import type { RowChanges } from './row-changes.ts'

const FILES_AT_ONCE = 16

export interface CheckpointerOptions {
  drainer: Drainer
  bounds: CarryBounds
  rows: RowChanges
  writer: CheckpointWriter
  logs: () => Iterable<PartitionLog>
  sleepingRows: () => Iterable<PartitionCheckpoint>
  /** The journal needs the files of the writes before this sequence; 0 if it has free files. */
  sequenceToFree: () => number
  /** Every journal write before this sequence is fsynced. */
  unsyncedSequence: () => number
  storeLeaderEpochs: (log: PartitionLog) => Promise<void>
  /**
   * Writes Kafka's `log-start-offset-checkpoint`, for Kafka's tools. The journal and the shard's checkpoint have the
   * offsets earlier.
   */
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  /** Called when the log's row is durable. */
  onRow: (log: PartitionLog) => void
  /**
   * Called when a checkpoint is durable, with the first journal write that is still needed and the number of segments
   * that it fsynced.
   */
  onCheckpoint: (replayFromSequence: number, segments: number) => void
  onFailure: (error: Error) => void
}

export class Checkpointer {
  readonly #options: CheckpointerOptions
  #running: Promise<void> | null = null
  #isDue = false
  #failure: Error | null = null
  /** Callbacks that wait for the next checkpoint to be durable. */
  #awaiting: (() => void)[] = []

  constructor(options: CheckpointerOptions) {
    this.#options = options
  }

  /** Starts a checkpoint in the background if one is needed, and checks again after each. */
  start(): void {
    if (this.#failure !== null || this.#running !== null || !this.#isNeeded()) return
    this.#isDue = false
    this.#begin(this.#write()).catch((error: Error) => this.#options.onFailure(error))
  }

  /**
   * Prevents further checkpoints after a disk failure in this shard. An fsync after a failed one succeeds, and would
   * hide that bytes were lost.
   */
  fail(error: Error): void {
    this.#failure ??= error
  }

  /** Like `start`, but writes at least one checkpoint. */
  startDue(): void {
    this.#isDue = true
    this.start()
  }

  /** Resolves when a checkpoint that began after the call is durable. */
  checkpoint(): Promise<void> {
    return new Promise((resolve) => {
      this.#awaiting.push(resolve)
      this.startDue()
    })
  }

  /** Resolves when the checkpoint in flight, if there is one, is durable. Rejects after a failure. */
  async whenWritten(): Promise<void> {
    await this.#running
    if (this.#failure !== null) throw this.#failure
  }

  /** Rejects after a failure. */
  async whenIdle(): Promise<void> {
    while (this.#running !== null) await this.#running
    if (this.#failure !== null) throw this.#failure
  }

  /** Writes the first checkpoint after a start, which has what recovery found. */
  begin(): Promise<void> {
    return this.#begin(this.#write())
  }

  /**
   * For a clean shutdown: drains everything that is durable, and writes a checkpoint. Each log needs a directory for
   * that, so if there are more than `logsMax`, the small ones stay in the journal. Resolves to how many stay.
   */
  async finish(logsMax: number): Promise<number> {
    // A checkpoint may begin between the end of the wait and this task's next step. Two would write one file.
    do await this.whenIdle()
    while (this.#running !== null)
    const { drainer, bounds } = this.#options
    const logs = [...drainer.dirty].filter(({ isClosed }) => !isClosed)
    const drained = logs.length <= logsMax ? logs : logs.filter(({ tail }) => tail!.byteLength > bounds.logBytesMax)
    await this.#begin(this.#drain(drained))
    return logs.length - drained.length
  }

  #begin(work: Promise<void>): Promise<void> {
    const failed = (error: Error) => {
      this.fail(error)
      throw error
    }
    this.#running = work.catch(failed).finally(() => {
      this.#running = null
      this.start()
    })
    return this.#running
  }

  async #drain(logs: readonly PartitionLog[]): Promise<void> {
    await this.#options.drainer.drainAndSync(logs)
    await this.#write()
  }

  #isNeeded(): boolean {
    const { sequenceToFree, drainer } = this.#options
    if (this.#isDue || drainer.unsyncedSegments >= LIMITS.checkpointSegmentsMax) return true
    const sequence = sequenceToFree()
    return sequence > 0 && drainer.oldestSequence >= sequence
  }

  async #write(): Promise<void> {
    const { drainer, rows, writer, logs, storeLeaderEpochs, storeLogStarts, onRow, onCheckpoint } = this.#options
    const awaiting = this.#awaiting
    this.#awaiting = []
    const unsyncedSequence = this.#options.unsyncedSequence()
    // The rows cover what is drained at this moment, which is fsynced below. They also have the batches that recovery
    // kept in memory, since the journal does not have those.
    const replayFromSequence = Math.max(1, drainer.oldestSequence)
    const isBase = writer.isBaseDue
    const snapshot = isBase ? rows.begin(logs(), this.#options.sleepingRows()) : rows.begin(null)
    const written = [...snapshot.changed]
      // A log that is about to be journaled becomes durable by a reference.
      .filter(({ isDirect, config }) => isDirect && !config.durable)
      .map((log) => [log, log.drainedOffset] as const)
    const segments = drainer.unsyncedSegments
    await drainer.syncAll()
    for (const [log, offset] of written) {
      // A log that is journaled by now is fsynced, and may have been truncated.
      if (log.isDirect && !log.config.durable && offset > log.durableOffset) log.advanceDurable(offset)
    }
    await forEachLimited(snapshot.changed, FILES_AT_ONCE, storeLeaderEpochs)
    // A base stores the start offsets of all logs, since Kafka's file may lack some that recovery found.
    const logStarts = logStartChanges(isBase ? logs() : snapshot.changed)
    if (logStarts.length > 0) await storeLogStarts(logStarts)
    if (this.#failure !== null) throw this.#failure
    await writer.write(replayFromSequence, unsyncedSequence, snapshot, isBase)
    rows.end()
    for (const log of snapshot.taken) {
      log.checkpoint.onRowDurable(log.isSparse)
      onRow(log)
    }
    onCheckpoint(replayFromSequence, segments)
    for (const resolve of awaiting) resolve()
  }
}

/**
 * The caller must store the result at once, or the start offset of a log that is deleted meanwhile would return to the
 * file.
 */
function logStartChanges(logs: Iterable<PartitionLog>): OffsetChange[] {
  const changes: OffsetChange[] = []
  for (const log of logs) {
    if (log.isClosed || log.localStartOffset === log.checkpoint.logStart) continue
    log.checkpoint.storeLogStart(log.localStartOffset)
    changes.push({ topic: log.identity.topic, partition: log.identity.partition, offset: log.localStartOffset })
  }
  return changes
}
