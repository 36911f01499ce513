// Frees journal files, so that they can be written again: drains the batches of the oldest file or carries them forward, syncs the
// segments, and writes a checkpoint that says so. Runs when a journal file is full, when many segments wait to be synced, and at a
// clean stop.
//
// Owner: the shard. There is one run at a time; asked during a run, it runs once more. A run takes as many checkpoints as it needs,
// each with a bounded number of logs.
//
// Invariant: a journal file is free when each of its batches is in a synced segment that a checkpoint knows, or lies durably in a
//            later group too.
import { type CarryBounds, LIMITS } from '../config/limits.ts'
import type { PartitionCheckpoint } from '../journal/checkpoint.ts'
import type { CheckpointWriter } from '../journal/checkpoint-writer.ts'
import { GROUP_ENTRY_BYTES } from '../journal/group.ts'
import { forEachLimited } from '../lib/limited.ts'
import type { PartitionLog } from '../log/partition-log.ts'
import type { Carrier } from './carrier.ts'
import type { Drainer } from './drainer.ts'
import type { OffsetChange } from './offset-checkpoint.ts'
import type { RowChanges } from './row-changes.ts'

/** A log takes at most this part of what can still be carried, so that there is room for small logs. */
const CARRY_SHARE = 8
const FILES_AT_ONCE = 16

export interface CheckpointerOptions {
  drainer: Drainer
  carrier: Carrier
  bounds: CarryBounds
  rows: RowChanges
  writer: CheckpointWriter
  logs: () => Iterable<PartitionLog>
  sleepingRows: () => Iterable<PartitionCheckpoint>
  /** The journal needs the files of the groups before this one; 0 if it has free files. */
  sequenceToFree: () => number
  /** Every journal group before it is synced. */
  unsyncedSequence: () => number
  storeLeaderEpochs: (log: PartitionLog) => Promise<void>
  /** Writes Kafka's own checkpoint, which is for its tools. Our checkpoint and the journal have the starts before. */
  storeLogStarts: (changes: readonly OffsetChange[]) => Promise<void>
  /** The log's row is durable: `isWalked` if it says that recovery believes its segments. */
  onRow: (log: PartitionLog, isWalked: boolean) => void
  /** A checkpoint is durable: journal groups before `replayFromSequence` are not needed any more. */
  onCheckpoint: (replayFromSequence: number) => void
  onFailure: (error: Error) => void
}

export class Checkpointer {
  readonly #options: CheckpointerOptions
  #running: Promise<void> | null = null
  #isAskedAgain = false
  #isDue = false
  #failure: Error | null = null
  /** Callbacks that wait for the next checkpoint to be durable. */
  #awaiting: (() => void)[] = []
  /** The file that is to be freed, by the sequence at which its groups end, and how much may still be carried out of it. */
  #carriedFor = 0
  #carryBytesLeft = 0

  constructor(options: CheckpointerOptions) {
    this.#options = options
  }

  /** Starts a run in the background, or has one follow the present one. It ends when there is nothing to clear. */
  start(): void {
    if (this.#failure !== null) return
    if (this.#running !== null) this.#isAskedAgain = true
    else this.#begin(this.#run()).catch((error: Error) => this.#options.onFailure(error))
  }

  /**
   * The disk has failed somewhere in this shard, so no checkpoint follows. A sync after a failed one succeeds, and does not tell that
   * bytes were lost.
   */
  fail(error: Error): void {
    this.#failure ??= error
  }

  /** As `start`, but with one checkpoint at least. */
  startDue(): void {
    this.#isDue = true
    this.start()
  }

  /** Resolves when a checkpoint is durable that was begun later. */
  checkpoint(): Promise<void> {
    return new Promise((resolve) => {
      this.#awaiting.push(resolve)
      this.startDue()
    })
  }

  /** Rejects if a run has failed. */
  async whenIdle(): Promise<void> {
    while (this.#running !== null) await this.#running
    if (this.#failure !== null) throw this.#failure
  }

  /** Writes the first checkpoint after a start, which has what recovery found. */
  begin(): Promise<void> {
    return this.#begin(this.#write())
  }

  /**
   * Clean stop: drains everything that is durable, and writes a checkpoint. Each log needs a directory for that. So if there are more
   * than `logsMax`, the logs with little stay in the journal. Resolves to how many stay.
   */
  async finish(logsMax: number): Promise<number> {
    // A run may begin between the end of the wait and this task's next step. Two runs would write one file.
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
      if (!this.#isAskedAgain) return
      this.#isAskedAgain = false
      this.start()
    })
    return this.#running
  }

  async #drain(logs: readonly PartitionLog[]): Promise<void> {
    await this.#options.drainer.drainAndSync(logs)
    await this.#write()
  }

  async #run(): Promise<void> {
    const { sequenceToFree, drainer } = this.#options
    for (;;) {
      const sequence = sequenceToFree()
      if (sequence === 0 && drainer.unsyncedSegments < LIMITS.checkpointSegmentsMax && !this.#isDue) return
      this.#isDue = false
      if (sequence > 0) await this.#clearBefore(sequence)
      await this.#write()
    }
  }

  /** Carries or drains logs that have batches in journal groups before `sequence`: the oldest first, and a bounded number. */
  async #clearBefore(sequence: number): Promise<void> {
    const { drainer, carrier, bounds } = this.#options
    if (this.#carriedFor !== sequence) {
      this.#carriedFor = sequence
      this.#carryBytesLeft = bounds.bytesMax
    }
    const carried: PartitionLog[] = []
    const drained: PartitionLog[] = []
    let agedDrains = 0
    for (const log of drainer.dirtyBefore(sequence)) {
      if (carried.length === LIMITS.checkpointCarriesMax || drained.length === LIMITS.checkpointDrainsMax) break
      const { byteLength, count, timesCarried } = log.tail!
      const bytes = byteLength + count * GROUP_ENTRY_BYTES
      const isAged = timesCarried >= LIMITS.carriesMax && agedDrains++ < LIMITS.agedDrainsMax
      const isFew = bytes <= bounds.logBytesMax && bytes * CARRY_SHARE <= this.#carryBytesLeft
      if (isAged || !isFew || drainer.isDraining(log)) drained.push(log)
      else {
        this.#carryBytesLeft -= bytes
        carried.push(log)
      }
    }
    await Promise.all([carrier.carry(carried), drainer.drainEach(drained)])
  }

  async #write(): Promise<void> {
    const { drainer, rows, writer, logs, storeLeaderEpochs, storeLogStarts, onRow, onCheckpoint } = this.#options
    const awaiting = this.#awaiting
    this.#awaiting = []
    const unsyncedSequence = this.#options.unsyncedSequence()
    // The rows have what is drained at this moment, which is synced below. They also have the batches that recovery kept in memory,
    // since no journal group has those.
    const replayFromSequence = Math.max(1, drainer.oldestSequence)
    const isBase = writer.isBaseDue
    const snapshot = isBase ? rows.begin(logs(), this.#options.sleepingRows()) : rows.begin(null)
    const written = [...snapshot.changed]
      // A durable topic's logs have syncs of their own: see stream-syncs.ts.
      .filter(({ isDirect, config }) => isDirect && !config.durable)
      .map((log) => [log, log.drainedOffset] as const)
    await drainer.syncAll()
    for (const [log, offset] of written) {
      // A log that is journaled by now is synced, and may have been cut.
      if (log.isDirect && !log.config.durable && offset > log.durableOffset) log.advanceDurable(offset)
    }
    await forEachLimited(snapshot.changed, FILES_AT_ONCE, storeLeaderEpochs)
    // A base has all logs, since Kafka's file may have lost starts that recovery found.
    const logStarts = logStartChanges(isBase ? logs() : snapshot.changed)
    if (logStarts.length > 0) await storeLogStarts(logStarts)
    if (this.#failure !== null) throw this.#failure
    await writer.write(replayFromSequence, unsyncedSequence, snapshot)
    rows.end()
    for (const log of snapshot.taken) {
      log.checkpoint.onRowDurable(log.isSparse)
      onRow(log, snapshot.walked.has(log))
    }
    onCheckpoint(replayFromSequence)
    for (const tell of awaiting) tell()
  }
}

/** The caller stores them at once: the start of a log that is deleted later must not come back into the file. */
function logStartChanges(logs: Iterable<PartitionLog>): OffsetChange[] {
  const changes: OffsetChange[] = []
  for (const log of logs) {
    if (log.isClosed || log.logStartOffset === log.checkpoint.logStart) continue
    log.checkpoint.storeLogStart(log.logStartOffset)
    changes.push({ topic: log.identity.topic, partition: log.identity.partition, offset: log.logStartOffset })
  }
  return changes
}
